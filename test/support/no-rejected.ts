// A store of rejected webhooks that keeps nothing. Tests of keeping use Redis.
import type { RejectedStore } from '../../src/features/rejected/rejected-store.ts';

export const NO_REJECTED: RejectedStore = {
  add: async () => new Map(),
  read: async () => ({ count: 0, oldest: null, newest: null, notKept: [], webhooks: [] }),
  remove: async () => false,
  removeAll: async () => 0,
  remains: async () => ({ sources: [], goneMs: 0, acceptedMs: 0 }),
};
