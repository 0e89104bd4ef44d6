// Even if a master stops answering during a move, the slot ends up with either the source or the target.
import { describe, expect, test, vi } from 'vitest';
import { feedMarkKey } from '../../../src/redis/data/keys.ts';
import { slotOf } from '../../../src/redis/masters/cluster-nodes.ts';
import { NOT_LATEST } from '../../../src/operator/reshard/epochs.ts';
import { handOver, IF_LATEST_EPOCH } from '../../../src/operator/reshard/hand-over.ts';
import { openMove } from '../../../src/operator/reshard/transfer.ts';
import { replyError } from '../../support/answering-redis.ts';
import {
  epochs,
  KEYSPACE,
  outcomeOf,
  replicaOf,
  scriptedMasters,
  SOURCE,
  TARGET,
} from '../../support/scripted-masters.ts';

const SLOT = slotOf(0);
const MOVED = replyError(`MOVED ${SLOT} ${TARGET}`);
const CLOSED = new Error('Connection is closed.');
const pass = (ms: number) => vi.advanceTimersByTimeAsync(ms);

/** A locked partition. `replies` are by the beginning of a command, with or without the address of the node before it. */
async function locked(replies: Record<string, unknown> = {}) {
  const masters = scriptedMasters(
    (command, node) =>
      Object.entries(replies).find(
        ([words]) => command.startsWith(words) || `${node} ${command}`.startsWith(words),
      )?.[1],
  );
  const move = await openMove(masters.resharding, 0, masters.from, masters.to);
  masters.stored.set(`${SOURCE} ${move.lock}`, move.mover);
  masters.sent.length = 0;
  const sentWith = (text: string): string[] => masters.sent.filter((line) => line.includes(text));
  function start() {
    const ended = vi.fn<() => void>();
    const handing = handOver(move, 'new', performance.now());
    handing.then(ended, ended);
    return { handing, hasEnded: () => ended.mock.calls.length > 0 };
  }
  return { ...masters, move, replies, sentWith, start };
}

test.each([
  ['Redis', 'redis_version:8.2.9', `["SETSLOT","${SLOT}","NODE","new"]`],
  ['Valkey', 'redis_version:7.2.4\r\nvalkey_version:8.1.5', `["DELSLOTS","${SLOT}"] ["ADDSLOTS","${SLOT}"]`],
])('%s takes the slot in one transaction, if it has the latest epoch', async (_name, INFO, commands) => {
  const { sent, start } = await locked({ INFO });
  start();
  await pass(0);
  expect(sent.slice(sent.indexOf(`${TARGET} MULTI`) + 1, sent.indexOf(`${TARGET} EXEC`))).toEqual([
    `${TARGET} EVAL ${IF_LATEST_EPOCH} 0 ${commands}`,
  ]);
});

test('the source stays locked until it gives up the slot, and the hand-over ends when most masters know that', async () => {
  const { move, watch, to, replies, sent, sentWith, start } = await locked();
  const { handing, hasEnded } = start();
  await pass(1_000);
  const ofLock = sentWith(move.lock).filter((line) => !/ (GET|EXISTS) /.test(line));
  expect(ofLock.at(-1)).toBe(`${SOURCE} SET ${move.lock} offered to new XX`);
  expect(sent.indexOf(ofLock.at(-1)!)).toBeLessThan(sent.indexOf(`${TARGET} MULTI`));
  replies['EXISTS'] = MOVED;
  const movedAtMs = performance.now();
  await pass(5_000);
  expect(hasEnded()).toBe(false);
  watch.shardOf = () => to;
  expect(Number(await outcomeOf(handing)) - movedAtMs).toBeLessThan(100);
  expect(sentWith('SETSLOT')).toHaveLength(1);
});

test('it does not end while the source still serves the slot, although the other masters name the target', async () => {
  const { watch, to, replies, start } = await locked();
  watch.shardOf = () => to;
  const { handing, hasEnded } = start();
  await pass(5_000);
  expect(hasEnded()).toBe(false);
  replies['EXISTS'] = CLOSED;
  expect(await outcomeOf(handing)).toBeTypeOf('number');
});

test('it fails if the masters do not agree within the time of a failover', async () => {
  const { replies, start } = await locked();
  const { handing, hasEnded } = start();
  await pass(0);
  replies['EXISTS'] = MOVED;
  await pass(14_000);
  expect(hasEnded()).toBe(false);
  await pass(2_000);
  expect(hasEnded()).toBe(true);
  await expect(handing).rejects.toThrow('the masters do not agree');
});

test('a hand-over late in a long command has its full time', async () => {
  const { watch, to, replies, start } = await locked();
  await pass(600_000);
  const { handing } = start();
  await pass(0);
  replies['EXISTS'] = MOVED;
  await pass(1_000);
  watch.shardOf = () => to;
  expect(await outcomeOf(handing)).toBeTypeOf('number');
});

test('the target is not asked if its time cannot be limited', async () => {
  const { sentWith, start } = await locked({ WATCH: replyError('NOPERM') });
  const { handing } = start();
  await pass(0);
  expect(sentWith('EXEC')).toEqual([]);
  await expect(handing).rejects.toThrow('NOPERM');
});

test('the target is not asked if the lock expires just before it is extended', async () => {
  const { sentWith, start } = await locked({ PEXPIRE: 0 });
  const { handing } = start();
  await pass(0);
  expect(sentWith('EXEC')).toEqual([]);
  await expect(handing).rejects.toThrow('the lock of the partition has expired');
});

test('the target is not asked before the replicas of the source have a lock that does not expire', async () => {
  const { lagging, stored, sentWith, start } = await locked();
  lagging.add(SOURCE);
  expect(await outcomeOf(start().handing)).toContain('not on all replicas');
  expect([sentWith('EXEC'), [...stored.keys()].filter((key) => key.startsWith(SOURCE))]).toEqual([[], []]);
});

test.each([
  ['rejects the slot', replyError('EXECABORT Transaction discarded'), 'EXECABORT'],
  ['fails in the script', [replyError('NOPERM')], 'NOPERM'],
  ['knows a later epoch than its own', [0], NOT_LATEST],
  ['gets the slot too late', null, 'the hand-over took too long'],
])('it fails at once if the target %s', async (_name, EXEC, reason) => {
  const { move, stored, start } = await locked({ EXEC });
  const { handing, hasEnded } = start();
  await pass(0);
  expect([hasEnded(), stored.has(`${SOURCE} ${move.lock}`)]).toEqual([true, false]);
  await expect(handing).rejects.toThrow(reason);
});

test('a target whose reply is lost can have the slot nevertheless', async () => {
  const { move, watch, to, replies, start } = await locked({ EXEC: CLOSED });
  move.target.status = 'end';
  const { handing } = start();
  await pass(500);
  replies['EXISTS'] = MOVED;
  watch.shardOf = () => to;
  expect(await outcomeOf(handing)).toBeTypeOf('number');
});

test.each([
  ['has given it up', MOVED, true],
  ['still has it', 1, false],
  ['does not respond', CLOSED, false],
])('whether the successor of the target claims the slot if the source %s', async (_name, reply, claims) => {
  const { to, replies, sent, start } = await locked();
  start();
  await pass(0);
  const successor = replicaOf(TARGET);
  [to.master, replies['EXISTS']] = [successor, reply];
  await pass(100);
  expect(sent.includes(`${successor} CLUSTER SETSLOT ${SLOT} NODE ${successor}`)).toBe(claims);
});

describe('if the target falls silent', () => {
  const SUCCESSOR = replicaOf(TARGET);

  /** The target does not reply to the offer. `replace` promotes its replica, whose copy has this mark. */
  async function silent() {
    const late = Promise.withResolvers<null>();
    const masters = await locked({ [`${TARGET} EXEC`]: late.promise });
    const { move, to, stored } = masters;
    const started = masters.start();
    await pass(2_000);
    function replace(mark = move.mover, master = SUCCESSOR): void {
      stored.set(`${master} ${feedMarkKey(KEYSPACE, 0)}`, mark);
      to.master = master;
      to.fresh = () => ({ master, masterPeers: new Set([master]), required: new Set([replicaOf(master)]) });
    }
    const isOffered = (): boolean => masters.sent.includes(`${SUCCESSOR} EXEC`);
    return { ...masters, ...started, late, replace, isOffered, holder: () => stored.get(`${SOURCE} ${move.lock}`) };
  }

  test('the source stays locked, and no node gets a new epoch', async () => {
    const { handing, hasEnded, holder, sentWith } = await silent();
    await pass(10_000);
    expect(hasEnded()).toBe(false);
    expect(await outcomeOf(handing)).toContain('the target fell silent');
    expect([holder(), sentWith('BUMPEPOCH'), sentWith('FAILOVER')]).toEqual(['offered to new', [], []]);
  });

  test('it fails as soon as the target responds to the watch without the slot', async () => {
    const { to, handing, hasEnded, holder } = await silent();
    to.lastPoll.askedAtMs = performance.now();
    await pass(100);
    expect([hasEnded(), holder()]).toEqual([true, 'offered to new']);
    await expect(handing).rejects.toThrow('the target fell silent');
  });

  test('it waits while its successor responds to the watch, but has no level yet', async () => {
    const { to, replace, isOffered, hasEnded } = await silent();
    Object.assign(to, { fresh: () => null });
    to.lastPoll.askedAtMs = performance.now();
    await pass(1_000);
    expect(hasEnded()).toBe(false);
    replace();
    await pass(100);
    expect(isOffered()).toBe(true);
  });

  test('its successor is offered the slot once the lock names both, and a late refusal unlocks nothing', async () => {
    const { move, replace, isOffered, late, sent, holder } = await silent();
    replace();
    await pass(100);
    const both = `offered in turn to new ${SUCCESSOR}`;
    expect(isOffered()).toBe(true);
    expect(sent.slice(0, sent.indexOf(`${SUCCESSOR} EXEC`))).toContain(`${SOURCE} SET ${move.lock} ${both} XX`);
    late.resolve(null);
    await pass(100);
    expect(holder()).toBe(both);
  });

  test('a successor without the latest epoch is not offered the slot, but a replica is elected in its place', async () => {
    const { replies, replace, isOffered, sent, hasEnded } = await silent();
    const next = '192.0.2.2:3';
    replies[`${SUCCESSOR} CLUSTER INFO`] = epochs(2, 3);
    replies[`${SUCCESSOR} ROLE`] = ['master', 1, [[...next.split(':'), '1']]];
    replies[`${SUCCESSOR} CLUSTER NODES`] = `${next} ${next}@1 slave ${SUCCESSOR} 0 0 2 connected`;
    replace();
    // The first election is in vain.
    await pass(15_000);
    expect([sent.filter((line) => line === `${next} CLUSTER FAILOVER`).length, hasEnded()]).toEqual([2, false]);
    replace(undefined, next);
    await pass(200);
    expect([isOffered(), sent.includes(`${next} EXEC`)]).toEqual([false, true]);
  });

  test.each([
    ['its copy is not that of this attempt', 'another mover', []],
    ['the replicas of the source lack the new lock', undefined, [SOURCE]],
    ['its own replicas lack the copy', undefined, [SUCCESSOR]],
  ])('the successor is not offered the slot if %s', async (_name, mark, behind) => {
    const { replace, isOffered, lagging } = await silent();
    for (const master of behind) lagging.add(master);
    replace(mark);
    await pass(5_000);
    expect(isOffered()).toBe(false);
  });
});
