// A store of evidence that keeps nothing, as when Redis is short of memory. Tests of evidence use Redis.
import type { EvidenceStore } from '../../src/features/history/store.ts';

export const NO_EVIDENCE: EvidenceStore = {
  addNotes: async () => {},
  markLost: () => {},
  addTallies: async () => {},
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
};
