// The keeper with a real deployment: marks, demotions, health and metrics.
import { describe, expect, test } from 'vitest';
import { askRedis, fields } from '../../stack/ask-redis.ts';
import type { Keeper } from '../../stack/keeper.ts';
import type { RedisNode } from '../../stack/redis-node.ts';
import { LONGEST_MS, waitFor } from '../../stack/wait.ts';
import { sampleOf } from '../support/metrics-text.ts';
import { failOver, ownSentinelDeployment, pauseAll, resumeAll } from '../support/own-redis.ts';

let keeper: Keeper;

// Longer than a busy machine delays a node, because an unplanned failover changes every count.
const own = await ownSentinelDeployment({ downAfterMs: 5_000 });
[keeper] = own.keepers as [Keeper];

const priorityOf = async (node: RedisNode) =>
  Number(fields(await askRedis(node, ['CONFIG', 'GET', 'replica-priority']))['replica-priority']);

const backlogMiBOf = async (node: RedisNode) =>
  Number(fields(await askRedis(node, ['CONFIG', 'GET', 'repl-backlog-size']))['repl-backlog-size']) / 2 ** 20;

const metric = (name: string) => sampleOf(keeper.url, name);

/** How often a replica got priority 100. If the reply was lost, it counts as a failure. */
const raises = async () =>
  (await metric('keeper_priority_changes_total{to="100"}')) + (await metric('keeper_action_failures_total'));

/** The same for nodes that were redirected. */
const demotions = async () => (await metric('keeper_demotions_total')) + (await metric('keeper_action_failures_total'));

const becomes = (node: RedisNode, priority: number) =>
  waitFor(
    () =>
      priorityOf(node)
        .then((found) => found === priority)
        .catch(() => false),
    {
      everyMs: 5,
      what: `${node.name} did not get priority ${priority}`,
    },
  );

async function replicas(): Promise<[RedisNode, RedisNode]> {
  const master = await own.masterNode();
  return own.nodes.filter((node) => node !== master) as [RedisNode, RedisNode];
}

async function expectMarks(): Promise<void> {
  await expect.poll(async () => priorityOf(await own.masterNode())).toBe(0);
  await expect.poll(async () => Promise.all((await replicas()).map(priorityOf))).toEqual([100, 100]);
}

describe('the keeper', () => {
  test('marks the replicas as promotable and the master as not, and logs it', async () => {
    await expectMarks();
    // The metrics show the state of the next poll.
    await keeper.ready(30_000);
    expect((await fetch(`${keeper.url}/livez`)).status).toBe(200);
    await expect.poll(() => metric('keeper_nodes{state="master"}')).toBe(1);
    await expect.poll(() => metric('keeper_nodes{state="promotable"}')).toBe(2);
    await expect.poll(raises).toBeGreaterThanOrEqual(2);
  });

  test('lowers the replication backlog of a small node, because it counts as used memory', async () => {
    const [small, other] = await replicas();
    await askRedis(small, ['CONFIG', 'SET', 'maxmemory', '64mb']);
    await expect.poll(() => backlogMiBOf(small)).toBe(4);
    expect(await backlogMiBOf(other)).toBe(64);
    await askRedis(small, ['CONFIG', 'SET', 'maxmemory', '1gb', 'repl-backlog-size', '64mb']);
  });

  test('marks a returning replica only after it has caught up', async () => {
    const [replica] = await replicas();
    const before = await raises();
    await replica.kill();
    await replica.start();
    // From its initial 0, so that the keeper has something to change.
    await waitFor(async () => (await raises()) > before, { what: 'the replica was not raised' });
    await becomes(replica, 100);
    const [, , , state] = (await askRedis(replica, ['ROLE'], LONGEST_MS)) as string[];
    expect(state).toBe('connected');
    await own.settled();
  });

  test('unmarks a replica that has hung, and marks it again', async () => {
    const [replica] = await replicas();
    await pauseAll(replica);
    const isGone = async () => (await metric('keeper_nodes{state="unreachable"}')) === 1;
    await waitFor(isGone, { what: 'the keeper did not miss the replica' });
    const { port } = replica;
    const isDownFor = async (sentinel: RedisNode) => {
      const seen = (await askRedis(sentinel, ['SENTINEL', 'REPLICAS', own.masterName])) as unknown[];
      return seen.map(fields).some((node) => node['port'] === `${port}` && node['flags']?.includes('s_down'));
    };
    const isDown = async () => (await Promise.all(own.sentinelNodes.map(isDownFor))).every(Boolean);
    await waitFor(isDown, { what: 'the Sentinels did not miss the replica' });
    // Two polls later, saves are confirmed without it.
    const looks = await metric('keeper_polls_total');
    const hasLooked = async () => (await metric('keeper_polls_total')) >= looks + 4;
    await waitFor(hasLooked, { what: 'the keeper does not look' });
    const before = await metric('keeper_priority_changes_total{to="0"}');
    await resumeAll(replica);
    const isLowered = async () => (await metric('keeper_priority_changes_total{to="0"}')) > before;
    await waitFor(isLowered, { what: 'the replica was not lowered' });
    await becomes(replica, 100);
    await own.settled();
    // At its next check.
    await expect.poll(() => metric('keeper_nodes{state="promotable"}')).toBe(2);
  });

  test('makes a former master follow the new one without the Sentinels', async () => {
    const before = await demotions();
    const former = await own.masterNode();
    const ask = (...command: [string, ...string[]]) => askRedis(former, command, LONGEST_MS);
    // Otherwise they do it after 8 s, which a keeper on a busy machine can miss.
    await ask('ACL', 'SETUSER', 'sentinel', '-slaveof');
    await failOver(own, former, async () => ((await ask('ROLE')) as string[])[0] === 'slave');
    await ask('ACL', 'SETUSER', 'sentinel', '+slaveof');
    expect((await own.refused()).filter((line) => !line.includes('sentinel, command slaveof'))).toEqual([]);
    await ask('ACL', 'LOG', 'RESET');
    await expect.poll(demotions).toBeGreaterThan(before);
    await own.settled();
    await expectMarks();
  });
});
