// Gives the index another number of buckets, inside Redis. README.md says why no process can use a former number.
import type { JournalPart } from '../features/archive/format/journal-file.ts';
import { FileError } from '../lib/object-store/errors.ts';
import { Interrupted, type ResizeRequest } from '../features/archive/redis/store/archiver-store.ts';
import type { PartitionState } from '../features/archive/redis/store/partition-state.ts';
import { bucketsFor, compactItems } from '../model/index-size.ts';
import type { Context } from './context.ts';

/** Of two requests that were made at the same time, the one for more buckets wins. As in resize.lua. */
const later = (a: ResizeRequest, b: ResizeRequest): ResizeRequest =>
  (b.resizes - a.resizes || b.to - a.to) > 0 ? b : a;

const requestIn = (meta: JournalPart['meta']): ResizeRequest => ({
  resizes: Number(meta['resizes'] ?? 0),
  to: Number(meta['buckets'] ?? 0),
});

export class IndexResize {
  readonly #context: Context;
  /** The number that the operator wants, until it has become a request. */
  #asked: number | undefined;
  /** The latest request that this process has seen. So a restored snapshot, or an emptied Redis, gets its number, too. */
  #request: ResizeRequest = { resizes: 0, to: 0 };

  constructor(context: Context, buckets?: number) {
    this.#context = context;
    this.#asked = buckets;
  }

  /** Whether a partition lacks the number of the latest request. The states must be those of a Redis with this archive. */
  isDue(states: readonly PartitionState[], journaled: readonly JournalPart[]): boolean {
    const described = [...states, ...journaled].map(({ meta }) => requestIn(meta)).filter(({ to }) => to > 0);
    const begun = states.map(({ resizes, resizeTo }) => ({ resizes, to: resizeTo }));
    this.#request = [...begun, ...described].reduce(later, this.#request);
    // An instance that could not read the archive has given an emptied Redis the buckets that fit its memory.
    if (this.#request.resizes === 0 && new Set(described.map(({ to }) => to)).size > 1)
      this.#request = { ...this.#request, resizes: 1 };
    if (this.#asked !== undefined && this.#asked !== this.#request.to) {
      this.#checkComplete(states);
      this.#checkFits(this.#asked, states, journaled);
      this.#request = { resizes: this.#request.resizes + 1, to: this.#asked };
    }
    this.#asked = undefined;
    const { resizes, to } = this.#request;
    return resizes > 0 && states.some((state) => state.resizes !== resizes || state.buckets !== to);
  }

  /** No partition finishes before all have moved their entries, because an instance uses one number for all. */
  async run(states: readonly PartitionState[]): Promise<void> {
    const { store, observer } = this.#context;
    const request = this.#request;
    this.#checkComplete(states);
    observer.noticed('info', `the index gets ${request.to} buckets: saves and reads wait, and webhooks are held`);
    await store.resize(states, 'beginResize', request);
    for (const [i, state] of states.entries()) {
      for (let left = Infinity; left !== 0;) [left = 0] = await store.resize([state], 'moveEntries', request);
      observer.noticed('info', `${i + 1} of ${states.length} partitions have their new buckets`);
    }
    await store.resize(states, 'finishResize', request);
  }

  #checkComplete(states: readonly PartitionState[]): void {
    if (states.length < this.#context.store.keyspace.partitions)
      throw new Interrupted('the index cannot be resized while some partitions are not available');
  }

  /** A bucket with too many entries multiplies the memory, and the work of each script that reads it. */
  #checkFits(buckets: number, states: readonly PartitionState[], journaled: readonly JournalPart[]): void {
    const { partitions } = this.#context.store.keyspace;
    const items = Math.max(
      states.reduce((sum, { saved, deleted, forgotten }) => sum + saved - deleted - forgotten.items, 0),
      journaled.reduce(
        (sum, { counts, forgotten }) => sum + (counts.saved ?? 0) - counts.deleted - (forgotten?.items ?? 0),
        0,
      ),
    );
    const present = this.#request.to;
    const fits = (count: number): boolean => items <= compactItems(partitions * count);
    // With any other number, a bucket gets its new entries while it still has its former ones.
    const fitsMeanwhile = present % buckets === 0 || fits((present * buckets) / (present + buckets));
    if (buckets % present === 0 || (fits(buckets) && fitsMeanwhile)) return;
    const advice = bucketsFor(items, partitions, present);
    throw new FileError(
      'refused',
      `with ${buckets} buckets, the index of ${items} items would need more than twice the memory: name a multiple of ${present}, such as ${advice}`,
    );
  }
}
