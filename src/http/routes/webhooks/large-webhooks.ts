// A few kilobytes of gzip can become a webhook that takes many times its size while it is read and divided. Such webhooks
// wait for a share of memory, in turns by source. Other webhooks pay nothing for this.
import { isUtf8 } from 'node:buffer';
import type { Body } from '../../../model/body/body.ts';
import { charsetOf, kindOf } from '../../../model/body/media-type.ts';
import type { Element } from '../../../features/sources/elements.ts';
import type { Source } from '../../../features/sources/source.ts';
import { MAX_REPEATED_BYTES, maxEnvelopesBytes } from '../../../features/sources/webhook-items.ts';
import { ByteBudget } from '../../../features/delivery/byte-budget.ts';
import { isLarge, readsTreeEarly } from '../../../features/intake/read-large.ts';
import { envelopeBytesOf } from '../../../features/intake/webhook-limits.ts';
import { MAX_BODY_BYTES } from '../../server/limits.ts';
import { TOO_MANY } from '../../admission/overload/refusals.ts';

/** A form becomes UTF-8, a text, its decoded fields, and the text that is signed. */
const COPIES = 6;
/** Then the sender gets 503. nginx waits 20 s in its last round. */
export const MAX_MEMORY_WAIT_MS = 15_000;
/** Less is not counted. */
const MIN_REPEATED_BYTES = 1_048_576;

/** Apart, so that a webhook that has the first never waits for one that needs it. Each has room for two of the largest. */
export const createBudgets = () => ({
  copies: new ByteBudget(2 * COPIES * MAX_BODY_BYTES),
  envelopes: new ByteBudget(2 * MAX_REPEATED_BYTES),
});
export type Budgets = ReturnType<typeof createBudgets>;

/** The memory of one webhook. A result is undefined if it needs none, and rejects with `overloaded` after too long a wait. */
export class Reservation implements Disposable {
  readonly #budgets: Budgets;
  readonly #source: Source;
  readonly #held: Disposable[] = [];

  constructor(budgets: Budgets, source: Source) {
    this.#budgets = budgets;
    this.#source = source;
  }

  /** JSON in UTF-8 is read where it is. */
  forBody(unpacked: Buffer, type: string): Promise<void> | undefined {
    if (!isLarge(unpacked)) return undefined;
    const isForm = kindOf(type) === 'form' || kindOf(type) === 'multipart';
    const isCopied = isForm || charsetOf(type) !== null || readsTreeEarly(this.#source) || !isUtf8(unpacked);
    return isCopied ? this.#reserve(this.#budgets.copies, COPIES * unpacked.length) : undefined;
  }

  /** Each event of a list is stored with the rest of the body. */
  forEvents(elements: readonly Element[], body: Body): Promise<void> | undefined {
    if (elements.length * body.utf8.length < MIN_REPEATED_BYTES) return undefined;
    const bytes = Math.min(maxEnvelopesBytes(body), elements.length * envelopeBytesOf(elements));
    return bytes < MIN_REPEATED_BYTES ? undefined : this.#reserve(this.#budgets.envelopes, bytes);
  }

  async #reserve(budget: ByteBudget, bytes: number): Promise<void> {
    const reserved = await budget.reserve(this.#source.name, bytes, AbortSignal.timeout(MAX_MEMORY_WAIT_MS));
    if (reserved === null) throw TOO_MANY;
    this.#held.push(reserved);
  }

  [Symbol.dispose](): void {
    for (const one of this.#held) one[Symbol.dispose]();
  }
}
