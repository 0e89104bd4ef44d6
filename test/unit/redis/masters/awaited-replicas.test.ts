// How many replicas must confirm a save with REDIS_URL.
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { AwaitedReplicas, type Sighting } from '../../../../src/redis/masters/awaited-replicas.ts';
import { listedIn } from '../../../../src/redis/masters/replication-info.ts';

const GRACE_MS = 30_000;
const seeing = (listed: string[], more: Partial<Sighting> = {}): Sighting => ({
  id: 'one',
  wasPromoted: false,
  hadReplica: false,
  listed,
  confirming: listed.length,
  ...more,
});

function after(listed: string[]): AwaitedReplicas {
  const replicas = new AwaitedReplicas(GRACE_MS);
  replicas.update(seeing(listed), null, 0);
  return replicas;
}

test('each replica counts until it has been missing for the whole time, whichever others come', () => {
  const poll = fc.record({ listed: fc.subarray(['a', 'b', 'c']), laterMs: fc.nat(20_000) });
  fc.assert(
    fc.property(fc.array(poll), (polls) => {
      const replicas = new AwaitedReplicas(GRACE_MS);
      const awaitedUntilMs = new Map<string, number>();
      let nowMs = 0;
      for (const { listed, laterMs } of polls) {
        nowMs += laterMs;
        for (const [name, untilMs] of awaitedUntilMs) awaitedUntilMs.set(name, Math.min(untilMs, nowMs + GRACE_MS));
        for (const name of listed) awaitedUntilMs.set(name, Infinity);
        replicas.update(seeing(listed), null, nowMs);
        expect(replicas.count).toBe([...awaitedUntilMs.values()].filter((untilMs) => nowMs < untilMs).length);
      }
    }),
    { seed: 1 },
  );
});

test.each([
  ['a failover, one fewer', true, 1],
  ['a restart, all', false, 2],
])('after %s must come back', (_, wasPromoted, count) => {
  const running = after(['a', 'b']);
  const { record } = running;
  const starting = new AwaitedReplicas(GRACE_MS);
  for (const replicas of [running, starting]) {
    replicas.update(seeing([], { id: 'two', wasPromoted }), record, 1_000);
    expect(replicas.count).toBe(count);
  }
});

test('an instance awaits the replicas of the former master, also if the new one lacks their record', () => {
  const replicas = after(['a', 'b']);
  replicas.update(seeing([], { id: 'two', wasPromoted: true }), null, 1_000);
  expect(replicas.count).toBe(1);
});

test('replicas count also if the master hides their addresses', () => {
  const replicas = new AwaitedReplicas(GRACE_MS);
  replicas.update(seeing([], { confirming: 2 }), null, 0);
  expect([replicas.count, replicas.usual]).toEqual([2, 2]);
});

test('a starting instance awaits a missing replica of the record, also if another one has taken its place', () => {
  const starting = new AwaitedReplicas(GRACE_MS);
  starting.update(seeing(['a', 'c']), after(['a', 'b']).record, 0);
  expect(starting.count).toBe(3);
});

test('a starting instance takes the usual number from the record', () => {
  const starting = new AwaitedReplicas(GRACE_MS);
  starting.update(seeing(['a']), after(['a', 'b']).record, 0);
  expect(starting.usual).toBe(2);
});

test.each([
  ['without a record, for a limited time', null, [1, 0, 0]],
  ['not if the record has none', after([]).record, [0, 0, 0]],
])('a starting instance awaits a replica that the master had lately %s', (_name, record, expected) => {
  const replicas = new AwaitedReplicas(GRACE_MS);
  const counts = [0, GRACE_MS, GRACE_MS + 1].map((nowMs) => {
    replicas.update(seeing([], { hadReplica: true }), record, nowMs);
    return replicas.count;
  });
  expect(counts).toEqual(expected);
});

test('by default, a replica is awaited until it is back or replaced, also by an instance that starts later', () => {
  const running = new AwaitedReplicas(undefined);
  running.update(seeing(['a', 'b']), null, 0);
  const countsWith = (replicas: AwaitedReplicas, listed: string[], fromMs: number) =>
    [0, 86_400_000].map((laterMs) => {
      replicas.update(seeing(listed), running.record, fromMs + laterMs);
      return replicas.count;
    });
  expect(countsWith(running, ['a'], 0)).toEqual([2, 2]);
  expect(countsWith(new AwaitedReplicas(undefined), ['a'], 0)).toEqual([2, 2]);
  expect(countsWith(running, ['a', 'c'], 100_000_000)).toEqual([2, 2]);
});

test('by default, a replica that only a commit has revealed is awaited, too', () => {
  const replicas = new AwaitedReplicas(undefined);
  replicas.update(seeing([]), null, 0);
  replicas.include(['a']);
  for (const nowMs of [0, 86_400_000]) replicas.update(seeing([]), null, nowMs);
  expect(replicas.count).toBe(1);
});

test('a record that nobody can replace delays saves only once', () => {
  const { record } = after(['a']);
  const replicas = new AwaitedReplicas(GRACE_MS);
  const counts = [0, GRACE_MS, GRACE_MS + 1].map((nowMs) => {
    replicas.update(seeing([]), record, nowMs);
    return replicas.count;
  });
  expect(counts).toEqual([1, 0, 0]);
});

test('a changed record does not prolong the wait for a replica that is missing', () => {
  const replicas = after(['a']);
  replicas.update(seeing([]), null, 0);
  replicas.update(seeing([]), after(['a']).record, GRACE_MS);
  expect(replicas.count).toBe(0);
});

test('fewer replicas are usual after an hour, and a replaced one at once', () => {
  const replicas = after(['a', 'b']);
  const usual = (listed: string[], nowMs: number): number => {
    replicas.update(seeing(listed), null, nowMs);
    return replicas.usual;
  };
  expect([usual(['a', 'c'], 0), usual(['a'], 1_000), usual(['a'], 60_000), usual(['a'], 3_700_000)]).toEqual([
    2, 2, 2, 1,
  ]);
});

test('the hour counts from when all replicas were last seen', () => {
  const replicas = after(['a', 'b']);
  replicas.update(seeing(['a', 'b']), null, 3_000_000);
  const usual = [1_000, 60_000, 3_600_000, 3_600_001].map((laterMs) => {
    replicas.update(seeing(['a']), null, 3_000_000 + laterMs);
    return replicas.usual;
  });
  expect(usual).toEqual([2, 2, 2, 1]);
});

test('a listed replica is usual also if it does not confirm', () => {
  const replicas = new AwaitedReplicas(GRACE_MS);
  replicas.update(seeing(['a', 'b'], { confirming: 1 }), null, 0);
  expect([replicas.count, replicas.usual]).toEqual([2, 2]);
});

test('a missing replica is still awaited if the record vanishes', () => {
  const replicas = after(['a']);
  replicas.update(seeing([]), replicas.record, 1_000);
  replicas.update(seeing([]), null, 2_000);
  expect(replicas.count).toBe(1);
});

const line = (state: string): string => `ip=10.0.0.1,port=6379,state=${state},offset=0,lag=0`;

test('replicas with one address count each, and one that still copies does not', () => {
  const fields = new Map(['online', 'send_bulk', 'online'].map((state, i) => [`slave${i}`, line(state)]));
  expect(new Set(listedIn(fields)).size).toBe(2);
});
