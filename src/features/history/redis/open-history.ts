// The store of the history in Redis.
import type { HistoryStore } from '../store.ts';
import type { ItemStore } from '../../../model/ports.ts';
import { PollLoop } from '../../../lib/poll-loop.ts';
import type { AckObserver } from '../../../redis/confirm/confirmed-script.ts';
import type { Shards } from '../../../redis/data/shards.ts';
import { Budget } from './budget.ts';
import { RedisNotes } from './notes.ts';
import { RedisCounters } from './counters.ts';

/** Each write tidies its own partition, too. */
const TIDY_EVERY_MS = 30_000;
/** The notes of an item should leave soon after its content. */
const TIDY_WITH_RETENTION_EVERY_MS = 5_000;

export type OpenHistory = HistoryStore & {
  /** Tidies regularly. Call it when the layout of the data is known. */
  run(hasRetention: boolean): void;
  close(): void;
};

export function openHistory(shards: Shards, items: Pick<ItemStore, 'find'>, observer: AckObserver): OpenHistory {
  const budget = new Budget(shards);
  const notes = new RedisNotes({ shards, budget, items });
  const counters = new RedisCounters(shards, observer);
  let tidying: PollLoop | null = null;
  return {
    addNotes: (some) => notes.add(some),
    markLost: (position) => notes.markLost(position),
    addCounters: (some) => counters.add(some),
    notesOf: (position) => notes.notesOf(position),
    redact: (position, text) => notes.redact(position, text),
    withNotes: (partition) => notes.withNotes(partition),
    notesIn: (partition, positions) => notes.notesIn(partition, positions),
    lastFailures: (subscription, positions) => notes.lastFailures(subscription, positions),
    haveDifferingRepeat: (positions) => notes.haveDifferingRepeat(positions),
    withDifferingRepeat: (partition) => notes.withDifferingRepeat(partition),
    read: (series, range, nowMs) => counters.read(series, range, nowMs),
    lastEvents: (series) => counters.lastEvents(series),
    rejectionsOf: (source) => counters.rejectionsOf(source),
    eraseSeries: (sources, shared) => counters.erase(sources, shared),
    run(hasRetention) {
      tidying ??= new PollLoop(() => notes.tidy(), hasRetention ? TIDY_WITH_RETENTION_EVERY_MS : TIDY_EVERY_MS);
    },
    close: () => tidying?.close(),
  };
}
