// A script counts only if its replication is proved. Every doubt makes its result unknown.
import type { Redis } from 'ioredis';
import { expect, test, vi } from 'vitest';
import { type AckRule, countRule, everyReplicaRule } from '../../../../src/redis/confirm/acknowledgement.ts';
import { ConfirmedScript, ScriptWhenFull } from '../../../../src/redis/confirm/confirmed-script.ts';
import { UNCONFIRMED_REASONS } from '../../../../src/redis/connection/faults.ts';
import type { FreshView } from '../../../../src/redis/masters/watched-shard.ts';
import { useFakeTime } from '../../../support/fake-time.ts';

const MASTER = '10.0.0.1:6379';
const REPLICA = '10.0.0.2:6379';
const CALL = { keys: ['key'], args: ['argument'] };

/** A master whose replica has everything. Each command first uses up the replies in `next`; errors are thrown. */
class StubRedis {
  readonly status = 'ready';
  readonly stream = { remoteAddress: '10.0.0.1', remotePort: 6_379, writableCorked: 0, cork() {}, uncork() {} };
  readonly sent: string[][] = [];
  reconnects = 0;
  readonly #next: Record<string, unknown[]>;

  constructor(next: Record<string, unknown[]> = {}) {
    this.#next = next;
  }

  get names(): string[] {
    return this.sent.map(([name = '']) => name);
  }

  async call(name: string, ...args: unknown[]): Promise<unknown> {
    this.sent.push([name, ...args.map(String)]);
    const usual: Record<string, unknown> = { EVALSHA: 'reply', WAIT: 1, ROLE: roleWith(100), WAITAOF: [1, 1] };
    const reply = this.#next[name]?.shift() ?? usual[name] ?? 'OK';
    if (reply instanceof Error) throw reply;
    return reply;
  }

  readonly evalsha = (...args: unknown[]) => this.call('EVALSHA', ...args);
  readonly script = (...args: unknown[]) => this.call('SCRIPT', ...args);
  readonly disconnect = (): void => void this.reconnects++;
}

const roleWith = (replicaOffset: number) => ['master', 100, [['10.0.0.2', '6379', String(replicaOffset)]]];
const viewOf = (master: string) =>
  ({ required: new Set([REPLICA]), masterPeers: new Set([master]) }) as unknown as FreshView;

/** The real rule. `views` are the view before the commands and after them. There is no time to wait again. */
function ruleWith(views: readonly (FreshView | null)[] = [viewOf(MASTER)], isOnDisk = false): AckRule {
  let [looks, nowMs] = [0, 0];
  const view = (): FreshView | null => views[Math.min(looks++, views.length - 1)] ?? null;
  return everyReplicaRule(view, 500, isOnDisk, () => (nowMs += 3_600_000));
}

async function run(
  redis: StubRedis,
  ackRule = ruleWith(),
  Script: typeof ConfirmedScript | typeof ScriptWhenFull = ConfirmedScript,
) {
  const seen: string[] = [];
  const script = new Script('return 1', {
    acknowledged: (_seconds, shard) => seen.push(`acknowledged in ${shard}`),
    unconfirmed: (reason, shard) => seen.push(`${reason} in ${shard}`),
  });
  return { result: await script.run({ redis: redis as unknown as Redis, ackRule, shard: 'a' }, CALL), seen };
}

test('is confirmed by the commands that follow it', async () => {
  const redis = new StubRedis();
  expect(await run(redis)).toEqual({ result: { kind: 'confirmed', reply: 'reply' }, seen: ['acknowledged in a'] });
  expect(redis.names).toEqual(['EVALSHA', 'ROLE', 'WAIT', 'ROLE', 'PING']);
  expect(redis.sent[0]?.slice(2)).toEqual(['1', 'key', 'argument']);
});

test.each(UNCONFIRMED_REASONS)('is unknown if the rule has the doubt %s', async (reason) => {
  expect(await run(new StubRedis(), () => ({ commands: [], judge: () => reason }))).toEqual({
    result: { kind: 'unknown', reason, mayHaveRun: true },
    seen: [`${reason} in a`],
  });
});

const demoted = new Error('UNBLOCKED force unblock from blocking operation, instance state changed');
const fullDisk = new Error('MISCONF Errors writing to the AOF file: No space left on device');

test.each([
  ['a replica is behind', 'short_wait', { ROLE: [roleWith(0), roleWith(99)] }, ruleWith(), 0],
  ['the voters name another master', 'other_master', {}, ruleWith([viewOf(MASTER), viewOf(REPLICA)]), 1],
  ['the view has expired', 'no_view', {}, ruleWith([viewOf(MASTER), null]), 0],
  ['the node has become a replica', 'not_master', { ROLE: [roleWith(0), ['slave']] }, ruleWith(), 1],
  ['the node becomes a replica during WAIT', 'not_master', { WAIT: [demoted] }, ruleWith(), 1],
  ['the disk of the master is full', 'misconf', { PING: [fullDisk] }, ruleWith(), 0],
  ['the connection breaks', 'connection', { WAIT: [new Error('Connection is closed.')] }, ruleWith(), 0],
  ['the proof comes too late', 'timeout', { PING: [new Error('Command timed out')] }, ruleWith(), 0],
  ['it is not on the disk of the master', 'not_on_disk', { WAITAOF: [[0, 1]] }, ruleWith(undefined, true), 0],
  ['it is not on the disk of a replica', 'not_on_disk', { WAITAOF: [[1, 0]] }, ruleWith(undefined, true), 0],
  ['too few replicas have it', 'short_wait', {}, countRule(2, 500), 0],
  ['too few replicas have it on disk', 'not_on_disk', { WAIT: [2] }, countRule(2, 500, true), 0],
  ['a single server has it only in memory', 'not_on_disk', { WAITAOF: [[0, 0]] }, countRule(0, 500, true), 0],
  ['the disk is full, and replicas are only counted', 'misconf', { PING: [fullDisk] }, countRule(1, 500), 0],
])('has run but is unknown if %s', async (_name, reason, replies, rule, reconnects) => {
  const redis = new StubRedis(replies);
  expect((await run(redis, rule)).result).toEqual({ kind: 'unknown', reason, mayHaveRun: true });
  // Otherwise each retry would reach the former master again.
  expect(redis.reconnects).toBe(reconnects);
});

test.each([
  ['named replicas', ruleWith(undefined, true)],
  ['counted replicas', countRule(1, 500, true)],
])('waits for the disks after WAIT, with %s', async (_name, rule) => {
  const redis = new StubRedis();
  expect((await run(redis, rule)).result.kind).toBe('confirmed');
  expect(redis.sent.filter(([name]) => name?.startsWith('WAIT'))).toEqual([
    ['WAIT', '1', '500'],
    ['WAITAOF', '1', '1', '500'],
  ]);
});

test('waits again for a late replica, without running the script again', async () => {
  const redis = new StubRedis({ ROLE: [roleWith(0), roleWith(99)] });
  const patient = everyReplicaRule(
    () => viewOf(MASTER),
    500,
    false,
    () => 0,
  );
  expect((await run(redis, patient)).result.kind).toBe('confirmed');
  expect(redis.names).toEqual(['EVALSHA', 'ROLE', 'WAIT', 'ROLE', 'PING', 'WAIT', 'ROLE', 'PING']);
});

test.each([
  ['OOM command not allowed', ['EVALSHA']],
  ['NOSCRIPT No matching script.', ['SCRIPT', 'EVALSHA']],
])('does not wait again for a replica after "%s", because nothing was written', async (message, next) => {
  const redis = new StubRedis({ EVALSHA: [new Error(message)], ROLE: [roleWith(0), roleWith(99)] });
  const patient = everyReplicaRule(
    () => viewOf(MASTER),
    500,
    false,
    () => 0,
  );
  expect((await run(redis, patient, ScriptWhenFull)).result.kind).toBe('confirmed');
  const proof = ['ROLE', 'WAIT', 'ROLE', 'PING'];
  expect(redis.names).toEqual(['EVALSHA', ...proof, ...next, ...proof]);
});

test('leaves a former master also if that has rejected the script', async () => {
  const redis = new StubRedis({ EVALSHA: [new Error('OOM command not allowed')] });
  await run(redis, ruleWith([viewOf(MASTER), viewOf(REPLICA)]));
  expect(redis.reconnects).toBe(1);
});

test('stops waiting for a late replica in the end', async () => {
  const redis = new StubRedis({ ROLE: [roleWith(0), roleWith(99)] });
  await run(redis);
  expect(redis.names.filter((name) => name === 'WAIT')).toHaveLength(1);
});

test('reports a missing right, and no other error', async () => {
  const refusals: Error[] = [];
  const denied = Object.assign(new Error('NOPERM User app may not run the wait command'), { name: 'ReplyError' });
  for (const error of [denied, new Error('Command timed out')]) {
    const redis = new StubRedis({ WAIT: [error] }) as unknown as Redis;
    await new ConfirmedScript('return 1', { acknowledged() {}, unconfirmed() {} }).run(
      { redis, ackRule: ruleWith(), shard: 'a', onRefusal: (refusal) => refusals.push(refusal) },
      CALL,
    );
  }
  expect(refusals).toEqual([denied]);
});

test('is not sent without a view', async () => {
  const redis = new StubRedis();
  expect((await run(redis, ruleWith([null]))).result).toEqual({
    kind: 'unknown',
    reason: 'no_view',
    mayHaveRun: false,
  });
  expect(redis.sent).toEqual([]);
});

test.each([
  ['OOM command not allowed', 'oom', false],
  ['READONLY You cannot write against a read only replica.', 'readonly', true],
  ['Connection is closed.', 'connection', true],
  ['Command timed out', 'timeout', true],
])('is unknown after "%s", although the proof holds', async (message, reason, mayHaveRun) => {
  const { result } = await run(new StubRedis({ EVALSHA: [new Error(message)] }));
  expect(result).toEqual({ kind: 'unknown', reason, mayHaveRun });
});

test('is loaded if Redis does not have it, and then gets a new proof', async () => {
  const missing = new Error('NOSCRIPT No matching script.');
  const redis = new StubRedis({ EVALSHA: [missing] });
  expect(await run(redis)).toEqual({ result: { kind: 'confirmed', reply: 'reply' }, seen: ['acknowledged in a'] });
  expect(redis.names.slice(5)).toEqual(['SCRIPT', 'EVALSHA', 'ROLE', 'WAIT', 'ROLE', 'PING']);

  const broken = new StubRedis({ EVALSHA: [missing], SCRIPT: [new Error('Connection is closed.')] });
  expect((await run(broken)).result).toEqual({ kind: 'unknown', reason: 'connection', mayHaveRun: false });
});

test.each([
  ['OOM command not allowed', [['argument'], ['argument', '1']]],
  ['Command timed out', [['argument']]],
])('a script for a full Redis is sent again only if that is the reason: %s', async (message, expected) => {
  const redis = new StubRedis({ EVALSHA: [new Error(message)] });
  await run(redis, ruleWith(), ScriptWhenFull);
  expect(redis.sent.filter(([name]) => name === 'EVALSHA').map((command) => command.slice(4))).toEqual(expected);
});

test('a second replica that is connected must have it on disk too, and is waited for', async () => {
  const both = [
    'master',
    100,
    [
      ['10.0.0.2', '6379', '100'],
      ['10.0.0.3', '6379', '100'],
    ],
  ];
  const redis = new StubRedis({
    ROLE: [both, both, both],
    WAITAOF: [
      [1, 1],
      [1, 2],
    ],
  });
  const patient = everyReplicaRule(
    () => viewOf(MASTER),
    500,
    true,
    () => 0,
  );
  expect((await run(redis, patient)).result.kind).toBe('confirmed');
  expect(redis.sent.filter(([name]) => name === 'WAITAOF').map((command) => command[2])).toEqual(['1', '2']);
});

test('a replica that connects while another one is late is waited for on disk, too', async () => {
  const both = ['master', 100, ['10.0.0.2', '10.0.0.3'].map((host) => [host, '6379', '100'])];
  const redis = new StubRedis({
    ROLE: [roleWith(0), roleWith(99), both, both],
    WAITAOF: [0, 1, 2].map((replicas) => [1, replicas]),
  });
  const patient = everyReplicaRule(
    () => viewOf(MASTER),
    500,
    true,
    () => 0,
  );
  expect((await run(redis, patient)).result.kind).toBe('confirmed');
  expect(redis.sent.filter(([name]) => name === 'WAITAOF').map((command) => command[2])).toEqual(['1', '1', '2']);
});

test('a write that is on disk is still unknown if the master was replaced', async () => {
  const { result } = await run(new StubRedis(), ruleWith([viewOf(MASTER), viewOf(REPLICA)], true));
  expect(result).toMatchObject({ kind: 'unknown', reason: 'other_master' });
});

test('waiting for a late replica ends when the view is gone', async () => {
  const views = [viewOf(MASTER), viewOf(MASTER)];
  const patient = everyReplicaRule(
    () => views.shift() ?? null,
    500,
    false,
    () => 0,
  );
  const { result } = await run(new StubRedis({ ROLE: [roleWith(0), roleWith(99)] }), patient);
  expect(result).toEqual({ kind: 'unknown', reason: 'no_view', mayHaveRun: true });
});

test('has not run if Redis loses it again after it was loaded', async () => {
  const missing = new Error('NOSCRIPT No matching script.');
  const { result } = await run(new StubRedis({ EVALSHA: [missing, missing] }));
  expect(result).toEqual({ kind: 'unknown', reason: 'noscript', mayHaveRun: false });
});

test('reports a missing right to load it', async () => {
  const refusals: Error[] = [];
  const denied = Object.assign(new Error('NOPERM User app may not run the script command'), { name: 'ReplyError' });
  const redis = new StubRedis({ EVALSHA: [new Error('NOSCRIPT No matching script.')], SCRIPT: [denied] });
  await new ConfirmedScript('return 1', { acknowledged() {}, unconfirmed() {} }).run(
    { redis: redis as unknown as Redis, ackRule: ruleWith(), onRefusal: (refusal) => refusals.push(refusal) },
    CALL,
  );
  expect(refusals).toEqual([denied]);
});

test('reports in seconds how long its confirmation took', async () => {
  useFakeTime();
  vi.advanceTimersByTime(60_000);
  const acknowledged = vi.fn<() => void>();
  const running = new ConfirmedScript('return 1', { acknowledged, unconfirmed() {} }).run(
    { redis: new StubRedis() as unknown as Redis, ackRule: ruleWith(), shard: 'a' },
    CALL,
  );
  vi.advanceTimersByTime(250);
  await running;
  expect(acknowledged.mock.calls).toEqual([[0.25, 'a']]);
});
