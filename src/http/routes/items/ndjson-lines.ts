// Splits a stream into lines.
import { MAX_BODY_BYTES } from '../../server/limits.ts';
import { ProblemError } from '../../server/response/problems.ts';

/** The bytes of a line without its line feed, or the reason why it cannot be read. */
export type Line = Buffer | ProblemError;

export const tooLong = (maxBytes: number): ProblemError =>
  new ProblemError('payload-too-large', `a line may have at most ${maxBytes} bytes`);
const LINE_FEED = 0x0a;
const CARRIAGE_RETURN = 0x0d;
/** Chunks of an incomplete line that are joined, because thousands of tiny ones would take much memory. */
const MAX_CHUNKS = 1_024;

export class NdjsonLines {
  /** The incomplete line; empty if it is too long. */
  #chunks: Buffer[] = [];
  /** How many of them are joined already. */
  #joined = 0;
  #bytes = 0;
  /** An empty line if it was the last one. At the end of the body, it does not count. */
  #held: Line | null = null;
  readonly #maxBytes: number;

  constructor(maxBytes = MAX_BODY_BYTES) {
    this.#maxBytes = maxBytes;
  }

  /** The memory that the incomplete line takes. */
  get keptBytes(): number {
    return this.#bytes > this.#maxBytes ? 0 : this.#bytes;
  }

  /** The lines that end in this chunk, one at a time, because there can be thousands. Take all before the next call. */
  *push(chunk: Buffer): Generator<Line, void> {
    let start = 0;
    for (let end; (end = chunk.indexOf(LINE_FEED, start)) !== -1; start = end + 1) {
      const line = this.#complete(chunk.subarray(start, end));
      if (this.#held !== null) yield this.#held;
      this.#held = isEmpty(line) ? line : null;
      if (this.#held === null) yield line;
    }
    if (start < chunk.length) this.#keep(chunk.subarray(start));
  }

  /** The last line, if it has no line feed. */
  *end(): Generator<Line, void> {
    if (this.#bytes > 0) yield* this.push(Buffer.of(LINE_FEED));
  }

  #complete(rest: Buffer): Line {
    if (this.#bytes === 0 && rest.length <= this.#maxBytes) return rest;
    this.#keep(rest);
    const line = this.#bytes > this.#maxBytes ? tooLong(this.#maxBytes) : Buffer.concat(this.#chunks);
    this.#chunks = [];
    this.#joined = this.#bytes = 0;
    return line;
  }

  #keep(chunk: Buffer): void {
    this.#bytes += chunk.length;
    if (this.#bytes > this.#maxBytes) this.#chunks = [];
    else if (this.#chunks.push(chunk) === this.#joined + MAX_CHUNKS)
      this.#joined = this.#chunks.push(Buffer.concat(this.#chunks.splice(this.#joined)));
  }
}

const isEmpty = (line: Line): boolean =>
  Buffer.isBuffer(line) && (line.length === 0 || (line.length === 1 && line[0] === CARRIAGE_RETURN));
