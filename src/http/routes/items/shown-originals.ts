// Limits how much larger than its request the response to a batch or stream can be. A short line can repeat the deduplication key of a large item.
import { lengthOf, type NewItem } from '../../../model/content.ts';
import { contentJson } from '../../../model/item.ts';
import type { ItemOutcome } from './batch-result.ts';

/** An original that is at most this much longer than the sent item is always shown. */
export const FREE_EXCESS_LENGTH = 4_096;
/** Of the others in one request, together. */
export const MAX_EXCESS_LENGTH = 4_194_304;

export class ShownOriginals {
  #lengthLeft = MAX_EXCESS_LENGTH;

  /** The outcome, or beyond the limit the same with only the id of its item. */
  within(outcome: ItemOutcome, sent: NewItem): ItemOutcome {
    if (outcome.kind === 'saved' || !('item' in outcome) || 'contentExpired' in outcome.item) return outcome;
    const { item } = outcome;
    const excess = keptLengthOf(item) - keptLengthOf(sent);
    if (excess <= FREE_EXCESS_LENGTH) return outcome;
    // Escapes make a string up to six times as long. Counting them takes time, so it ends with the limit.
    const hasEscapes = item.content.kind === 'string' && excess <= this.#lengthLeft;
    this.#lengthLeft -= excess + (hasEscapes ? contentJson(item.content).length - item.content.text.length : 0);
    return this.#lengthLeft >= 0 ? outcome : { ...outcome, showsOnlyId: true };
  }
}

/** What an item takes in memory. That includes the request of a webhook, although no result shows it. */
export const keptLengthOf = ({ content, original }: NewItem): number =>
  lengthOf(content) +
  (original?.body?.length ?? 0) +
  (original?.around?.[0].length ?? 0) +
  (original?.around?.[1].length ?? 0);
