// Finds the rows of one file that equal an earlier one, such as two equal payments on one day.
import { hash as digest } from 'node:crypto';
import { bytesOf, type ByteText } from './byte-text.ts';
import { UsageError } from './command.ts';

/** More than a sheet of Excel has. Each takes about 70 bytes of memory. */
const MAX_COMPARED = 2_000_000;
const MAX_COMPARED_TO_KEEP = 16_000_000;
const HASH_BYTES = 16;

const hashOf = (request: string): ByteText => digest('sha256', request, 'buffer').toString('latin1', 0, HASH_BYTES);

export type EqualRow = { readonly line: number; readonly earlier: number };

export class EqualRows {
  readonly #areKept: boolean;
  readonly #maxCompared: number;
  readonly #maxNamed: number;
  /** By the hash of a row. */
  readonly #firstLines = new Map<string, number>();
  /** How often the row has come, by its first line. */
  readonly #times = new Map<number, number>();
  readonly #named: EqualRow[] = [];
  #lastRemembered: number | null = null;
  count = 0;

  /** `areKept`: each of them becomes an item. `maxNamed`: how many `notes` names. */
  constructor(areKept: boolean, maxNamed: number, maxCompared = areKept ? MAX_COMPARED_TO_KEEP : MAX_COMPARED) {
    this.#areKept = areKept;
    this.#maxNamed = maxNamed;
    this.#maxCompared = maxCompared;
  }

  /**
   * The request for the row, from the request `{"content":…}`. If equal rows are kept, the second one gets a deduplication key
   * of its content and the number 2, so that it is known when it comes again, also at another place or in another file.
   */
  requestFor(request: string, line: number): string {
    const hash = hashOf(request);
    const earlier = this.#firstLines.get(hash);
    if (earlier === undefined) {
      this.#remember(hash, line);
      return request;
    }
    if (++this.count <= this.#maxNamed) this.#named.push({ line, earlier });
    if (!this.#areKept) return request;
    const times = (this.#times.get(earlier) ?? 1) + 1;
    this.#times.set(earlier, times);
    return `${request.slice(0, -1)},"dedupKey":"equal-row-${times}-${bytesOf(hash).toString('hex')}"}`;
  }

  /** The first rows that equal an earlier one. */
  get named(): readonly EqualRow[] {
    return this.#named;
  }

  /** Whether the row would be a duplicate of an earlier one. */
  wouldMerge(request: string): boolean {
    return !this.#areKept && this.#firstLines.has(hashOf(request));
  }

  #remember(hash: string, line: number): void {
    if (this.#firstLines.size < this.#maxCompared) this.#firstLines.set(hash, line);
    else if (!this.#areKept) this.#lastRemembered ??= line - 1;
    else throw new UsageError(`--keep-equal-rows can compare ${this.#maxCompared} different rows. Split the file.`);
  }

  /** Sentences for the user. */
  notes(): string[] {
    const notes = this.#named.map(({ line, earlier }) => `Line ${line} equals line ${earlier}.`);
    const more = this.count - this.#named.length;
    if (more > 0) notes.push(`${more} more lines equal an earlier one. --dry-run names them.`);
    if (this.count > 0) {
      notes.push(
        this.#areKept
          ? 'Each of them is an item of its own.'
          : 'Equal lines are one item. If they are not, such as two equal payments, import the file with --keep-equal-rows.',
      );
    }
    if (this.#lastRemembered !== null) {
      notes.push(`Lines after line ${this.#lastRemembered} that equal each other are duplicates, but are not named.`);
    }
    return notes;
  }
}
