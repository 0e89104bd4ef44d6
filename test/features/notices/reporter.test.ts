// The rounds of the reporter, while its store fails and others report, too.
import fc from 'fast-check';
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { ServiceFailure } from '../../../src/model/errors.ts';
import { itemAt } from '../../../src/model/item.ts';
import { bestOrigin, originAt } from '../../../src/features/notices/console-origin.ts';
import type { Notice } from '../../../src/features/notices/notice.ts';
import { Reporter, type ReporterDeps, ROUND_MS } from '../../../src/features/notices/reporter.ts';
import { problem, redisAway } from '../../../src/features/status/problems.ts';
import { readSubscriptions } from '../../../src/features/delivery/subscription-file.ts';
import { useFakeTime } from '../../support/fake-time.ts';

const PARKED = problem('items-parked', 'crm', '/console/subscriptions/crm', 'Parked.');
const OPS = { ops: { space: '_service' } };
const minutes = (count: number) => vi.advanceTimersByTimeAsync(count * 60_000);
const configsOf = (subscriptions: object) => readSubscriptions(JSON.stringify({ subscriptions }));

beforeEach(useFakeTime);

/** Every reporter gets the turn. `fault` decides about each call: it fails before or after its effect. */
function world(subscriptions: object = OPS) {
  const configs = configsOf(subscriptions);
  const state = {
    problems: [PARKED],
    stored: { version: 0, text: '' },
    items: new Map<string, Notice>(),
    calls: 0,
    fault: (_call: string): 'before' | 'after' | null => null,
  };
  const call = async <T>(name: string, effect: () => T): Promise<T> => {
    state.calls++;
    const fault = state.fault(name);
    const result = fault === 'before' ? null : effect();
    if (fault !== null) throw new ServiceFailure(name === 'save' ? 'storage-full' : 'store-unavailable', 'a fault');
    return result as T;
  };
  const start = (more: Partial<ReporterDeps> = {}): Reporter => {
    const reporter = new Reporter({
      store: {
        takeTurn: () => call('turn', () => true),
        read: () => call('read', () => state.stored),
        write: (_names, version, text) =>
          call(
            'write',
            () => version === state.stored.version && Boolean((state.stored = { version: version + 1, text })),
          ),
        exclude: () => call('exclude', () => {}),
      },
      subscriptionConfigs: () => configs,
      look: () =>
        call('look', () => ({
          problems: state.problems,
          endingOf: async () => ({ state: 'resolved', text: 'Done.' }),
        })),
      ownProblems: () => state.problems,
      canSave: () => true,
      unavailable: redisAway,
      save: ({ identity, item, source }) =>
        call('save', () => {
          if (!state.items.has(identity.hex)) state.items.set(identity.hex, JSON.parse(item.content.text) as Notice);
          return { kind: 'saved', item: itemAt({ ms: 1, seq: 0, partition: 0 }, item, source) };
        }),
      consoleOrigin: null,
      onFailure() {},
      intervalMs: ROUND_MS,
      ...more,
    });
    onTestFinished(() => reporter.stop());
    return reporter;
  };
  return { state, start, told: () => [...state.items.values()].map(({ kind, state: is }) => `${kind} ${is}`) };
}

test('without a subscription of the space, the store is not even asked', async () => {
  const { state, start } = world({ all: {}, named: { sources: ['notices'] } });
  const reporter = start();
  reporter.savedHeld(3, Date.now());
  await minutes(10);
  expect([await reporter.test(), state.calls]).toEqual([null, 0]);
});

test('whichever calls fail, two reporters tell a problem and its end once', async () => {
  const faults = fc.array(fc.constantFrom('before' as const, 'after' as const, null, null, null, null), {
    maxLength: 80,
    size: 'max',
  });
  await fc.assert(
    fc.asyncProperty(faults, faults, async (first, second) => {
      const { state, start, told } = world();
      let left = [...first];
      state.fault = () => left.shift() ?? null;
      const reporters = [start(), start()];
      await minutes(15);
      [state.problems, left] = [[], [...second]];
      await minutes(15);
      for (const reporter of reporters) reporter.stop();
      expect(told()).toEqual(['items-parked open', 'items-parked resolved']);
    }),
    { numRuns: 50 },
  );
});

test('a failover that loses the last versions of the ledger causes no second notice', async () => {
  const { state, start, told } = world();
  start();
  await minutes(0.2);
  const early = state.stored;
  await minutes(5);
  state.stored = early;
  await minutes(5);
  expect(told()).toEqual(['items-parked open']);
});

test('a heartbeat is saved every five minutes, and no notice for those who only want that', async () => {
  vi.setSystemTime(1_800_000_000_000);
  const { start, told } = world({ monitor: { space: '_service', sources: ['heartbeat'] } });
  for (const _ of [1, 2]) start();
  await minutes(14);
  expect(told()).toEqual(Array<string>(3).fill('heartbeat open'));
});

test('while nothing can be saved, the push workers learn of it and of the problems that were not told', async () => {
  const { state, start } = world();
  const reporter = start();
  state.fault = (call) => (call === 'save' ? 'before' : null);
  await minutes(1);
  expect(reporter.outage().problems).toMatchObject([{ kind: 'redis-away' }, PARKED]);
  expect(reporter.outage().problems[0]?.text).toMatch(/Redis is full.*REDIS_MAXMEMORY/);
  state.fault = () => null;
  await minutes(1);
  expect(reporter.outage().problems).toEqual([]);
  state.fault = () => 'before';
  await minutes(1);
  expect(reporter.outage().problems).toMatchObject([{ text: expect.stringContaining('Redis is down') }]);
});

test('with PUBLIC_URL, links lead there, wherever an operator has been', async () => {
  const { state, start } = world();
  start({ publicUrl: 'http://home.internal/hooks' }).reachedAt('https://hooks.example.com', 'operator');
  await minutes(1);
  expect([...state.items.values()]).toMatchObject([{ url: 'http://home.internal/hooks/console/subscriptions/crm' }]);
});

test('links lead to the address of an operator, also after a restart and a visit on localhost', async () => {
  const { state, start } = world();
  const first = start();
  first.reachedAt('https://hooks.example.com', 'operator');
  await minutes(0.1);
  first.stop();
  const second = start();
  second.reachedAt('http://localhost:8080', 'operator');
  second.reachedAt('http://api:3000', 'push');
  await minutes(1);
  expect([...state.items.values()]).toMatchObject([{ url: 'https://hooks.example.com/console/subscriptions/crm' }]);
});

test.each([
  ['hooks.example.com', false, 'https://hooks.example.com'],
  ['hooks.example.com:8080', false, 'http://hooks.example.com:8080'],
  ['10.0.0.1:8443', true, 'https://10.0.0.1:8443'],
  ['[::1]:8080', false, 'http://[::1]:8080'],
  ['user@evil.example/path', false, null],
  ['', false, null],
])('the Host %j (TLS: %s) is the origin %s', (host, isSecure, origin) => {
  expect(bestOrigin(null, originAt(host, isSecure))).toBe(origin);
});

test.each([
  [{ push: { url: 'https://a.example', as: 'slack' } }, 'only for notices'],
  [{ space: '_service', sources: ['notice'] }, 'only "notices" and "heartbeat"'],
  [{ space: '_service', push: { url: 'https://a.example', as: 'original' } }, 'no original request'],
  [{ space: '_other' }, 'begin with a letter or digit'],
])('the subscription %j is a mistake', (ops, message) => {
  expect(() => configsOf({ ops })).toThrow(message);
});

test('a pause with an end mutes notices, and only what is still open is reported afterwards', async () => {
  const { state, start, told } = world();
  const endMs = Date.now() + 600_000;
  const reporter = start({ pauses: () => new Map([['ops', endMs]]) });
  state.problems = [PARKED, problem('redis-node', 'redis-1', '/console', 'It is down.')];
  reporter.savedHeld(3, Date.now());
  await minutes(5);
  state.problems = [PARKED];
  await minutes(4);
  expect([told(), reporter.outage().mutedUntil]).toEqual([[], { ops: new Date(endMs).toISOString() }]);
  await minutes(5);
  expect([told(), reporter.outage().mutedUntil]).toEqual([['items-parked open'], undefined]);
});

test.each([
  ['another subscription of notices is not paused', { ...OPS, oncall: OPS.ops }, 600_000],
  ['the pause has no end', OPS, null],
])('notices are saved if %s', async (_why, subscriptions, forMs) => {
  const { start, told } = world(subscriptions);
  const pauses = new Map([['ops', forMs && Date.now() + forMs]]);
  start({ pauses: () => pauses });
  await minutes(2);
  expect(told()).toEqual(['items-parked open']);
});
