// Even if a master stops answering during a move, the slot ends up with either the source or the target.
import { describe, expect, test, vi } from 'vitest';
import { slotOf } from '../../../src/redis/masters/cluster-nodes.ts';
import { handOver } from '../../../src/reshard/hand-over.ts';
import { openMove } from '../../../src/reshard/transfer.ts';
import { replyError } from '../../support/answering-redis.ts';
import { outcomeOf, replicaOf, scriptedMasters, SOURCE, TARGET } from '../../support/scripted-masters.ts';

const SLOT = slotOf(0);
const MOVED = replyError(`MOVED ${SLOT} ${TARGET}`);
const CLOSED = new Error('Connection is closed.');
const SILENCE = new Promise(() => {});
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
  ['Redis', 'redis_version:8.2.9', [`SETSLOT ${SLOT} NODE new`, 'BUMPEPOCH']],
  ['Valkey', 'redis_version:7.2.4\r\nvalkey_version:8.1.5', [`DELSLOTS ${SLOT}`, `ADDSLOTS ${SLOT}`, 'BUMPEPOCH']],
])('%s takes the slot in one transaction', async (_name, INFO, commands) => {
  const { sent, start } = await locked({ INFO });
  start();
  await pass(0);
  expect(sent.slice(sent.indexOf(`${TARGET} MULTI`) + 1, sent.indexOf(`${TARGET} EXEC`))).toEqual(
    commands.map((command) => `${TARGET} CLUSTER ${command}`),
  );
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
  const OF_REPLICAS = [SOURCE, TARGET].map((master) => `${replicaOf(master)} CLUSTER BUMPEPOCH`);

  /** The masters were asked so long after the hand-over began. */
  async function silent(askedAfterMs = 1_200) {
    const masters = await locked({
      EXEC: SILENCE,
      [`${replicaOf(SOURCE)} CLUSTER BUMPEPOCH`]: 'BUMPED 12',
      [`${replicaOf(TARGET)} CLUSTER BUMPEPOCH`]: 'STILL 11',
      'CLUSTER INFO': 'cluster_current_epoch:11\r\ncluster_my_epoch:3',
    });
    masters.from.lastPoll.askedAtMs = performance.now() + askedAfterMs;
    // The first one is in the transaction of the target.
    return { ...masters, bumps: () => masters.sentWith('BUMPEPOCH').slice(1) };
  }

  test('the source gets a later epoch than any that the target could have', async () => {
    const { replies, sentWith, bumps, start } = await silent();
    const { handing } = start();
    await pass(5_000);
    expect(bumps()).toEqual(OF_REPLICAS);
    replies['CLUSTER INFO'] = 'cluster_current_epoch:12';
    expect(await outcomeOf(handing)).toContain('the target fell silent');
    expect(bumps()).toEqual([...OF_REPLICAS, `${SOURCE} CLUSTER BUMPEPOCH`]);
    expect(sentWith(`${SOURCE} DEL`)).toEqual([]);
  });

  test.each([
    ['fails', CLOSED],
    ['is silent, too', SILENCE],
  ])('a replica that %s does not keep the source from that', async (_name, reply) => {
    const { replies, sent, start } = await silent();
    replies[OF_REPLICAS[0]!] = reply;
    start();
    await pass(5_000);
    expect(sent.at(-1)).toBe(`${SOURCE} CLUSTER BUMPEPOCH`);
  });

  test('the source gets no new epoch while the other masters name the target', async () => {
    const { watch, to, bumps, start } = await silent();
    watch.shardOf = () => to;
    start();
    await pass(5_000);
    expect(bumps()).toEqual([]);
  });

  test('neither it nor its successor gets a new epoch', async () => {
    const { to, bumps, start } = await silent();
    start();
    await pass(0);
    to.master = replicaOf(TARGET);
    await pass(5_000);
    expect(bumps()).toEqual([OF_REPLICAS[0]]);
  });

  test('and returns with the slot, the source does not take it back', async () => {
    const { replies, bumps, start } = await silent();
    const { hasEnded } = start();
    await pass(5_000);
    Object.assign(replies, { EXISTS: MOVED, 'CLUSTER INFO': 'cluster_current_epoch:12' });
    await pass(200);
    expect([hasEnded(), bumps()]).toEqual([true, OF_REPLICAS]);
  });

  test.each([
    ['were last asked while it could still take the slot', 900, []],
    ['name no owner of the slot', 1_200, [0]],
  ])('the source only stays locked while the masters %s', async (_name, askedAfterMs, unowned) => {
    const { watch, bumps, start } = await silent(askedAfterMs);
    watch.unowned = unowned;
    const { hasEnded } = start();
    await pass(5_000);
    expect([hasEnded(), bumps()]).toEqual([false, []]);
  });
});
