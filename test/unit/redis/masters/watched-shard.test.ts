// One shard, poll by poll: when its view ends, and what the status page is told.
import { beforeEach, expect, test } from 'vitest';
import type { StoreAccess } from '../../../../src/redis/connection/connection-options.ts';
import type { ElectorAnswer } from '../../../../src/redis/masters/shard-view.ts';
import { VIEW_OF_INSTANCES } from '../../../../src/redis/masters/times.ts';
import { isDownForMost, WatchedShard } from '../../../../src/redis/masters/watched-shard.ts';

const [A, B, C] = ['10.0.0.1:6379', '10.0.0.2:6379', '10.0.0.3:6379'];

let nowMs = 0;
let shard: WatchedShard;
beforeEach(() => {
  nowMs = 0;
  shard = new WatchedShard(
    'all',
    () => ({}) as StoreAccess,
    { inSyncLagMs: 1_000 },
    () => nowMs,
  );
});

const naming = (master: string, ...down: string[]): ElectorAnswer => ({
  master,
  nodes: new Map([A, B, C].map((node) => [node, { isDown: down.includes(node), priority: 100, infoAgeMs: 1 }])),
  isFailingOver: false,
  isInTilt: false,
});
const thrice = (answer: ElectorAnswer): ElectorAnswer[] => [answer, answer, answer];

/** The next poll. `peer` answers that it is master, with these offsets of its replicas; null if no node answers. */
function poll(answers: readonly (ElectorAnswer | null)[], peer: string | null, offsets: Record<string, number> = {}) {
  nowMs += 300;
  const role = { offset: 100, replicas: new Map(Object.entries(offsets)) };
  return shard.update({
    askedAtMs: nowMs,
    answers: new Map(answers.map((answer, n) => [`s${n}`, answer])),
    roleOf: () => (peer === null ? null : { peer, role }),
  });
}

/** A poll in which all name this master, and it shows this level. Without a number, none is open. */
function pollLevel(master: string, number?: number, copy: 'memory' | 'disk' = 'memory') {
  const open = number === undefined ? null : { sequence: 's', number, members: [master, C] };
  const marks = { isFenced: true, requires: null, holds: null, copy, offers: null, open };
  return shard.update({
    askedAtMs: (nowMs += 300),
    answers: new Map(thrice(naming(master)).map((answer, n) => [`s${n}`, answer])),
    roleOf: () => ({ peer: master, role: { offset: 1, replicas: new Map() }, marks }),
  });
}

test('a promoted node is used only once it has an open level, whose members are then required', async () => {
  await pollLevel(A, 1);
  await pollLevel(B);
  expect([shard.master, shard.fresh(), shard.report('Sentinels').master]).toEqual([A, null, null]);
  await pollLevel(B, 2);
  expect([shard.master, shard.fresh()?.required]).toEqual([B, new Set([C])]);
});

test('a process that has just started uses no master that has not shown its marks', async () => {
  await poll(thrice(naming(B)), null);
  expect(shard.master).toBeNull();
});

test('a process that has just started does not take a promoted node for a master between two levels', async () => {
  await poll(thrice(naming(B)), null);
  await pollLevel(B);
  expect(shard.master).toBeNull();
});

test('a former master that still shows its last level is not used again', async () => {
  await pollLevel(B, 2);
  await pollLevel(A, 1);
  expect([shard.master, shard.fresh()]).toEqual([B, null]);
});

test('a master is used between two levels, but not after a restart', async () => {
  await pollLevel(A, 1);
  await pollLevel(A);
  expect(shard.master).toBe(A);
  await pollLevel(A, undefined, 'disk');
  expect(shard.master).toBeNull();
});

test('after one elector has named another master, only a majority brings the view back', async () => {
  await poll(thrice(naming(A)), A);
  await poll([naming(B), null, null], A);
  expect((await poll([naming(A), null, null], A)).confirmed).toBeNull();
  expect(shard.fresh()).toBeNull();
  await poll(thrice(naming(A)), A);
  expect(shard.fresh()).toMatchObject({ master: A });
});

test('a replica that is down is required again from the first poll without a majority', async () => {
  for (let n = 0; n < 3; n++) await poll(thrice(naming(A, C)), A, { [B]: 100 });
  expect(shard.fresh()?.required).toEqual(new Set([B]));
  await poll([naming(A, C), null, null], A, { [B]: 100 });
  expect(shard.fresh()?.required).toEqual(new Set([B, C]));
});

test('a node is down if more than half of the electors say so', async () => {
  const [up, down] = [naming(A), naming(A, C)];
  expect(isDownForMost(await poll([down, down, up, up], A), C)).toBe(false);
  expect(isDownForMost(await poll([down, down, down, up], A), C)).toBe(true);
});

test('the report has the state and the lag of each node', async () => {
  const states = () => shard.report('Sentinels').nodes.map(({ state, lagBytes }) => [state, lagBytes]);
  for (let n = 0; n < 5; n++) await poll(thrice(naming(A)), A, { [B]: 100, [C]: 40 });
  expect(states()).toEqual([
    ['master', null],
    ['in-sync', 0],
    ['behind', 60],
  ]);
  await poll(thrice(naming(A, C)), A);
  expect(states()).toEqual([
    ['master', null],
    ['absent', null],
    ['down', null],
  ]);
  nowMs += 1_001;
  expect(shard.report('Sentinels')).toMatchObject({ master: null, nodes: { 0: { state: 'unknown' } } });
});

test('the report names the last failover, and how long there was no master', async () => {
  for (let n = 0; n < 2; n++) await poll(thrice(naming(A)), A);
  expect(shard.report('Sentinels').failover).toBeNull();
  await poll(thrice(naming(A, A)), null);
  for (let n = 0; n < 2; n++) await poll(thrice(naming(B, A)), B);
  expect(shard.report('Sentinels').failover).toMatchObject({ from: A, to: B, withoutMasterMs: 600 });
});

test('the report names the electors that answer, a running failover, and the required nodes', async () => {
  const answers = [{ ...naming(A, C), isFailingOver: true }, naming(A, C), null];
  for (let n = 0; n < 2; n++) await poll(answers, A, { [B]: 120 });
  expect(shard.report('Sentinels')).toMatchObject({
    isFailingOver: true,
    voters: { answering: 2, all: 3 },
    nodes: [{ isRequired: false }, { isRequired: true, lagBytes: 0 }, { isRequired: false }],
  });
});

test('the last report of a silent elector counts for ten seconds', async () => {
  await poll(thrice(naming(A)), A);
  nowMs += 9_500;
  const counted = async () => (await poll([naming(A), naming(A), null], A)).answers.length;
  expect([await counted(), await counted()]).toEqual([3, 2]);
});

test('the setup is judged by the last poll with a master, until there was none for five seconds', async () => {
  await poll(thrice(naming(A)), A);
  nowMs += 4_500;
  await poll(thrice(naming(A)), null);
  expect(shard.steadyPoll?.confirmed?.master).toBe(A);
  await poll(thrice(naming(A)), null);
  expect(shard.steadyPoll?.confirmed).toBeNull();
});

test('a node that a majority has forgotten is not required again when the majority is lost', async () => {
  await poll(thrice(naming(A)), A);
  const without = { ...naming(A), nodes: new Map([...naming(A).nodes].filter(([node]) => node !== C)) };
  await poll(thrice(without), A);
  await poll([without, null, null], A);
  expect(shard.fresh()?.required).toEqual(new Set([B]));
});

test('an instance requires a replica that is down until the keeper has had time to bar it', async () => {
  shard = new WatchedShard(
    'all',
    () => ({}) as StoreAccess,
    VIEW_OF_INSTANCES,
    () => nowMs,
  );
  for (let n = 0; n < 5; n++) await poll(thrice(naming(A, C)), A);
  expect(shard.fresh()?.required).toEqual(new Set([B, C]));
  await poll(thrice(naming(A, C)), A);
  expect(shard.fresh()?.required).toEqual(new Set([B]));
});

test('before the first poll, there is no view, and the report is empty', () => {
  expect(shard.fresh()).toBeNull();
  expect(shard.report('Sentinels')).toMatchObject({ master: null, voters: { answering: 0, all: 0 }, nodes: [] });
});

test('a node that all electors name is no master while it says that it is a replica', async () => {
  const answers = new Map([['s0', naming(A)]]);
  const { confirmed } = await shard.update({ askedAtMs: 0, answers, roleOf: () => ({ peer: A, role: null }) });
  expect([confirmed, shard.fresh()]).toEqual([null, null]);
});

test('while the master is silent, the report keeps it for a second, and knows nothing of its replicas', async () => {
  await poll(thrice(naming(A)), A, { [B]: 100 });
  await poll(thrice(naming(A)), null);
  nowMs += 700;
  const unknown = { state: 'unknown', lagBytes: null };
  expect(shard.report('Sentinels')).toMatchObject({ master: A, nodes: [{ state: 'master' }, unknown, unknown] });
});

test('without polls, every node is required after a second, and the view ends after three', async () => {
  for (let n = 0; n < 2; n++) await poll(thrice(naming(A, C)), A);
  const polledAtMs = nowMs;
  const required = [1_000, 1_001, 3_000, 3_001].map((ageMs) => {
    nowMs = polledAtMs + ageMs;
    return shard.fresh()?.required.size;
  });
  expect(required).toEqual([1, 2, 2, undefined]);
});

test('the only shard of a Sentinel deployment has no label in the metrics', () => {
  expect(shard.label).toBeUndefined();
});
