// The configuration of a test application: no key, and nothing stored.
import { EventEmitter } from 'node:events';
import { SetupEditor } from '../../src/features/setup/editor.ts';
import { KnownSetup } from '../../src/features/setup/known-setup.ts';
import type { SetupStore } from '../../src/features/setup/stored-entry.ts';
import type { SetupDeps } from '../../src/features/setup/ports.ts';
import type { SourceRetention } from '../../src/features/erasure/retention/ports.ts';
import { MemoryDeliveries } from './memory-deliveries.ts';

const store: SetupStore = {
  read: async () => ({ stamp: '', records: {} }),
  commit: () => Promise.reject(new Error('this test stores no configuration')),
  history: async () => [],
};
const known = new KnownSetup({ store, supportsOrderKeys: true, changed: () => {} });
const shared = { known, store, inFile: () => new Map(), whyNoKey: () => 'This test has no key.' };

export const NOTHING_DUE = { countDue: async () => ({ events: 0, isComplete: true }), contentRetentionMs: null };
export const EMPTY_SOURCES = { countRejected: async () => 0, newestEvents: async () => [] };
export const NO_RETENTION: SourceRetention = {
  contentRetentionMs: null,
  nextErasureMs: () => null,
  problemsOf: () => [],
};

export const NO_SETUP: SetupDeps = {
  ...shared,
  editor: new SetupEditor({
    ...shared,
    sources: () => new Map(),
    subscriptionConfigs: () => new Map(),
    clients: () => new Set(),
    senders: () => [],
    deliveries: new MemoryDeliveries(),
    pushTargets: [],
    heldWebhooks: async () => 0,
    ...NOTHING_DUE,
    ...EMPTY_SOURCES,
    deadlineMs: 0,
    spreadMs: 0,
    stored: async () => {},
  }),
  changes: new EventEmitter(),
  isOn: () => false,
  problems: () => [],
  reach: 'machine',
};
