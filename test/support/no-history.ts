// A history store that keeps nothing, as when Redis is short of memory. Tests of the history use Redis.
import type { HistoryStore } from '../../src/features/history/store.ts';

export const NO_HISTORY: HistoryStore = {
  addNotes: async () => {},
  markLost: () => {},
  addCounters: async () => {},
  notesOf: async () => ({ notes: [], mayLackSome: true }),
  withNotes: async () => [],
  notesIn: async (_partition, positions) => positions.map(() => []),
  redact: async () => {},
  lastFailures: async (_subscription, positions) => positions.map(() => null),
  haveDifferingRepeat: async (positions) => positions.map(() => false),
  withDifferingRepeat: async () => [],
  read: async () => ({ points: [], lastEventMs: null }),
  lastEvents: async (series) => series.map(() => null),
  rejectionsOf: async () => [],
  eraseSeries: async () => {},
};
