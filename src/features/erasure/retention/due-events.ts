// Finds the events of sources that are old enough, and counts or erases them.
import { ServiceFailure } from '../../../model/errors.ts';
import { earliest, idBefore, type ItemPosition, latest, type LogId, NO_ID, positionOf } from '../../../model/log-id.ts';
import type { Subscription } from '../../delivery/deliveries.ts';
import { takesSource } from '../../delivery/taken-spaces.ts';
import type { RetentionStore, SavedEvent, State } from './ports.ts';
import type { Count, Run } from './schedule.ts';

export const LIMITS = {
  /** Each erasure empties the log cache of its partition, so subscriptions need the pauses between batches. */
  batch: 100,
  batchMs: 1_000,
  /** A pass of a sweep takes fewer than 10,000 ids at random. With more, it would rewrite the same segments in each pass. */
  unswept: 9_000,
  /** An archiver that is down must not keep events readable. */
  sweepWaitMs: 7_200_000,
};

/** Of a partition. It is stored as JSON. */
type Progress = {
  /** No event of the source is left up to this id. */
  readonly positions: readonly (readonly [source: string, id: LogId])[];
  /** They are stored before they are erased, because subscriptions can have errors that quote their contents. */
  readonly batch: readonly LogId[];
  /** How many were erased since the last sweep, and when the last batch began. */
  readonly unswept: { readonly events: number; readonly atMs: number };
};

const NO_PROGRESS: Progress = { positions: [], batch: [], unswept: { events: 0, atMs: 0 } };
const progressIn = ({ text }: State): Progress => (text === '' ? NO_PROGRESS : (JSON.parse(text) as Progress));
const positionIn = ({ positions }: Progress, source: string): LogId => new Map(positions).get(source) ?? NO_ID;
const lastIdBefore = (ms: number): LogId => idBefore(`${Math.max(0, ms)}-0`);

export type DueEventsDeps = {
  readonly store: RetentionStore;
  readonly subscriptions: () => Iterable<Subscription>;
  readonly erased: (position: ItemPosition, source: string) => void;
  /** Tests lower them. */
  readonly limits?: Partial<typeof LIMITS>;
};

/** All methods throw `ServiceFailure`, unless they say otherwise. */
export class DueEvents {
  readonly #deps: DueEventsDeps;
  readonly #limits: typeof LIMITS;

  constructor(deps: DueEventsDeps) {
    this.#deps = deps;
    this.#limits = { ...LIMITS, ...deps.limits };
  }

  get partitions(): number[] {
    return [...Array.from({ length: this.#deps.store.partitions() }).keys()];
  }

  /** Those that were saved before this time. What cannot be read, and what is left when `goesOn` says no, makes it incomplete. */
  async count(source: string, beforeMs: number, goesOn: () => boolean | Promise<boolean>): Promise<Count> {
    const { store } = this.#deps;
    let [events, isComplete] = [0, true];
    for (const partition of this.partitions) {
      try {
        let after = positionIn(progressIn(await store.read('progress', partition)), source);
        for (let isEnd = false; !isEnd;) {
          if (!(await goesOn())) return { events, isComplete: false };
          const page = await store.page(partition, { after, last: lastIdBefore(beforeMs) });
          events += page.events.filter((event) => event.source === source).length;
          ({ last: after, isEnd } = page);
        }
      } catch (error) {
        if (!(error instanceof ServiceFailure)) throw error;
        isComplete = false;
      }
    }
    return { events, isComplete };
  }

  /** Completes the erasures of a batch that was interrupted. Its other events stay, because their rule may be gone. */
  async completeBatch(partition: number): Promise<void> {
    const { store } = this.#deps;
    const state = await store.read('progress', partition);
    const progress = progressIn(state);
    if (progress.batch.length === 0) return;
    for (const id of progress.batch) await store.complete(positionOf(id, partition));
    await this.#write(partition, state.text, { ...progress, batch: [] });
  }

  /** Erases the next batch. `later`: the archive must be swept first, or the clock of this master is behind. */
  async eraseSome(partition: number, run: Run): Promise<'more' | 'done' | 'later'> {
    const { store, subscriptions, erased } = this.#deps;
    await this.completeBatch(partition);
    const state = await store.read('progress', partition);
    const progress = progressIn(state);
    const unswept = this.#unsweptIn(progress, state);
    if (state.nowMs < run.atMs || unswept >= this.#limits.unswept) return 'later';

    const after = earliest(...run.sources.map((source) => positionIn(progress, source)));
    const { events, last, isEnd } = await this.#nextBatch(partition, after, run);
    let next = progress;
    let { text } = state;
    if (events.length > 0) {
      next = { ...next, unswept: { events: unswept + events.length, atMs: state.nowMs } };
      text = await this.#write(partition, text, { ...next, batch: events.map(({ id }) => id) });
    }
    for (const { id, source } of events) {
      const position = positionOf(id, partition);
      const takers = [...subscriptions()].filter((one) => takesSource(one, source));
      if (await store.erase(position, source, takers)) erased(position, source);
    }
    const moved = run.sources.map((source) => [source, latest(last, positionIn(progress, source))] as const);
    if (last !== after)
      await this.#write(partition, text, { ...next, positions: [...new Map([...next.positions, ...moved])] });
    return isEnd ? 'done' : 'more';
  }

  #unsweptIn({ unswept }: Progress, { sweptMs, nowMs }: State): number {
    const isOver =
      sweptMs === null || sweptMs > unswept.atMs || Math.abs(nowMs - unswept.atMs) > this.#limits.sweepWaitMs;
    return isOver ? 0 : unswept.events;
  }

  async #nextBatch(partition: number, after: LogId, { sources, periodMs, atMs }: Run) {
    const { batch, batchMs } = this.#limits;
    const endMs = performance.now() + batchMs;
    const found: SavedEvent[] = [];
    let [last, isEnd] = [after, false];
    do {
      const page = await this.#deps.store.page(partition, { after: last, last: lastIdBefore(atMs - periodMs) });
      found.push(...page.events.filter(({ source }) => sources.includes(source)));
      ({ last, isEnd } = page);
    } while (!isEnd && found.length < batch && performance.now() < endMs);
    const events = found.slice(0, batch);
    return found.length > batch ? { events, last: events.at(-1)?.id ?? after, isEnd: false } : { events, last, isEnd };
  }

  async #write(partition: number, before: string, progress: Progress): Promise<string> {
    const text = JSON.stringify(progress);
    if (await this.#deps.store.replace('progress', partition, before, text)) return text;
    throw new ServiceFailure('overloaded', 'another instance erases the same events');
  }
}
