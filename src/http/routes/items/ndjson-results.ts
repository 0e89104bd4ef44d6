// Formats the results of a stream: one for each line, or only those that need attention, and totals.
import { onOneLine } from '../../../model/item.ts';
import type { Preferences } from '../../server/request/prefer.ts';
import type { ProblemError } from '../../server/response/problems.ts';
import type { BatchCounts } from '../../server/request-log.ts';
import { type BatchResult, failureResult, listedAs, resultJson } from './batch-result.ts';

/** The size limit of listed results, over 5,000 of them. Each kind has its own, so that none crowds out another. */
export const MAX_LISTED_BYTES = 1_048_576;

export class NdjsonResults {
  #number: number;
  #bytesLeft: number;
  #isCut: boolean;
  readonly #listed: string[] = [];
  readonly #listedBytes = new Map<string, number>();
  readonly #form: Pick<Preferences, 'changes'>;
  #unlisted = 0;

  /** `firstNumber` is that of the first line. After `maxBytes` of results, it lists only some, see `listedAs`. */
  constructor(firstNumber: number, maxBytes: number, form = { changes: false }) {
    this.#form = form;
    this.#number = firstNumber;
    this.#bytesLeft = maxBytes;
    this.#isCut = maxBytes === 0;
  }

  /** The text for the results of the next lines. */
  add(results: readonly BatchResult[]): string {
    let text = '';
    for (const result of results) {
      this.#isCut ||= this.#bytesLeft <= 0;
      if (!this.#isCut) {
        const line = `${onOneLine(resultJson(result))}\n`;
        this.#bytesLeft -= line.length;
        text += line;
      } else {
        this.#list(result);
      }
      this.#number++;
    }
    return text;
  }

  /** The end of the response: failures, why further lines were rejected, and totals. */
  end(counts: BatchCounts, fault: ProblemError | null): string {
    return `${this.failures(fault)}${this.#isCut ? `${JSON.stringify(this.totals(counts))}\n` : ''}`;
  }

  /** The results that `add` has put aside, and why further lines were rejected. */
  failures(fault: ProblemError | null): string {
    return `${this.#listed.join('')}${fault === null ? '' : `${JSON.stringify(failureResult(fault))}\n`}`;
  }

  totals(counts: BatchCounts): BatchCounts & { readonly unlisted?: number } {
    return { ...counts, ...(this.#unlisted > 0 && { unlisted: this.#unlisted }) };
  }

  #list(result: BatchResult): void {
    const kind = listedAs(result, this.#form);
    if (kind === null) return;
    const text = `${JSON.stringify({ number: this.#number, ...result, item: undefined })}\n`;
    const bytes = (this.#listedBytes.get(kind) ?? 0) + text.length;
    this.#listedBytes.set(kind, bytes);
    if (bytes > MAX_LISTED_BYTES) this.#unlisted++;
    else this.#listed.push(text);
  }
}
