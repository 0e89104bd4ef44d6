// Which rules an instance takes from its sources, and that it costs nothing without one.
import { EventEmitter } from 'node:events';
import { expect, test, vi } from 'vitest';
import type { RetentionStore } from '../../../src/features/erasure/retention/ports.ts';
import { createLogger } from '../../../src/lib/observability/logger.ts';
import { openRetention } from '../../../src/app/open-retention.ts';
import { sourceOf } from '../../../src/features/setup/definition.ts';
import { atEnd } from '../../support/ending.ts';
import { useFakeTime } from '../../support/fake-time.ts';
import { MemoryDeliveries } from '../../support/memory-deliveries.ts';

const HOUR_MS = 3_600_000;

function start(
  entry: object,
  { clients = [] as string[], isFileInvalid = false, isInFile = true, canServe = true } = {},
) {
  useFakeTime();
  const source = sourceOf('health', { verify: 'none', ...entry }, []);
  let schedule = '';
  const read = vi.fn<RetentionStore['read']>(async () => ({ text: schedule, nowMs: Date.now(), sweptMs: null }));
  const replace: RetentionStore['replace'] = async (_name, _partition, _before, text) => (schedule = text) === text;
  const retention = openRetention({
    store: {
      partitions: () => 0,
      read,
      replace,
      page: vi.fn<never>(),
      erase: vi.fn<never>(),
      complete: vi.fn<never>(),
    },
    deliveries: new MemoryDeliveries(),
    subscriptions: () => [],
    sources: {
      entries: () => new Map([['health', source]]),
      written: () => new Map(isInFile ? [['health', {}]] : []),
      isFileInvalid: () => isFileInvalid,
    },
    refreshSetup: async () => {},
    changes: new EventEmitter(),
    clients: () => new Set(clients),
    contentRetentionMs: null,
    readiness: { hasStarted: true, canServe },
    auditLog: null,
    logger: createLogger('silent'),
  });
  atEnd(retention.stop);
  return { retention, source, read };
}

test.each([
  ['without forgetAfter', {}, true, 1],
  ['at a site that is not active', { forgetAfter: '7d' }, false, 0],
])('%s, it leaves Redis alone', async (_, entry, canServe, reads) => {
  const { read } = start(entry, { canServe });
  await vi.advanceTimersByTimeAsync(HOUR_MS);
  expect(read).toHaveBeenCalledTimes(reads);
});

test.each([
  [{ clients: ['health', 'other/health'] }, /^$/],
  [{ clients: ['acme/health'] }, /An API client has the same name/],
  [{ isFileInvalid: true }, /sources file is invalid/],
  [{ isFileInvalid: true, isInFile: false }, /^$/],
])('with %j, the rule is scheduled unless there is a problem: %s', async (options, why) => {
  const { retention, source } = start({ space: 'acme', forgetAfter: '7d' }, options);
  await vi.advanceTimersByTimeAsync(1);
  const problems = retention.problemsOf(source);
  expect(problems.map(({ text }) => text).join()).toMatch(why);
  expect(retention.nextErasureMs(source) === null).toBe(problems.length > 0);
});
