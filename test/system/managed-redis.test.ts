// The promise of docs/redis.md, at an imitated provider. The chaos suite tests it under load.
import { once } from 'node:events';
import { connect } from 'node:net';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { askRedis } from '../../stack/ask-redis.ts';
import { LocalLauncher } from '../../stack/local-launcher.ts';
import { type ManagedRedis, startManagedRedis } from '../../stack/managed-redis.ts';
import type { RedisNode } from '../../stack/redis-node.ts';
import { loginSettings } from '../../stack/secrets.ts';
import { waitFor } from '../../stack/wait.ts';
import { opened } from '../support/ending.ts';
import { statusOfPost } from '../support/http-load.ts';
import { RedisServer } from '../support/redis-server.ts';
import { ServiceProcess } from '../support/service-process.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

/** For saves that must fail. Those that must succeed are repeated. */
const HASTY = { SAVE_DEADLINE_MS: '1500', LOCK_WAIT_MS: '0', ACK_TIMEOUT_MS: '200' };

function provider(replicas: number, ...redisArgs: string[]): Promise<ManagedRedis> {
  const dir = temporaryFolder('provider');
  return opened(startManagedRedis({ launcher: new LocalLauncher(join(dir, 'logs')), dir, replicas, redisArgs }));
}

const instanceAt = (redis: ManagedRedis, settings: Record<string, string> = {}): ServiceProcess =>
  new ServiceProcess({ ...redis.settings, ...loginSettings(redis.secrets, 'service'), ...HASTY, ...settings });

async function post(service: ServiceProcess, content: string): Promise<Response> {
  const headers = { 'content-type': 'application/json', 'idempotency-key': content };
  return fetch(`${await service.ready()}/v1/items`, { method: 'POST', headers, body: JSON.stringify({ content }) });
}

/** Repeats the request until it gets 201, and returns the id. */
async function save(service: ServiceProcess, content: string): Promise<string> {
  const saved = async () => {
    const response = await post(service, content);
    return response.status === 201 && ((await response.json()) as { id: string });
  };
  return (await service.until(saved, `${content} was not saved`)).id;
}

const statusOf = async (service: ServiceProcess, id: string): Promise<number> =>
  (await fetch(`${await service.url()}/v1/items/${id}`)).status;

const logged = (service: ServiceProcess, text: RegExp) =>
  service.until(() => service.lines.find(({ msg }) => text.test(msg)), `the log did not say ${text}`);

async function untilProblems(service: ServiceProcess, kind: string, count: number): Promise<void> {
  const url = await service.url();
  const isSo = async () =>
    (await (await fetch(`${url}/metrics`)).text()).includes(`setup_problems{kind="${kind}"} ${count}`);
  await service.until(isSo, `there were not ${count} problems of the kind ${kind}`);
}

async function dropOut(redis: ManagedRedis, replica: RedisNode): Promise<void> {
  redis.linkOf(replica).reset(null);
  const isGone = async () => !String(await askRedis(redis.master, ['INFO'])).includes(`,port=${replica.port},`);
  await waitFor(isGone, { what: 'the master still lists the replica' });
}

const connectionsAt = async (node: RedisNode): Promise<string[]> =>
  String(await askRedis(node, ['CLIENT', 'LIST'])).match(/user=service/g) ?? [];

describe('a save waits', () => {
  test('for each replica, so the one that lags can be promoted', async () => {
    const redis = await provider(2);
    const [lagging, other] = redis.replicas as [RedisNode, RedisNode];
    await using service = instanceAt(redis);
    const id = await save(service, 'before');
    redis.linkOf(lagging).hold();
    expect((await post(service, 'late')).status).toBe(503);
    await redis.master.kill();
    await redis.promote(lagging);
    // The other replica could be promoted next.
    await logged(service, /has dropped out/);
    expect((await post(service, 'late')).status).toBe(503);
    await redis.attach(other);
    await save(service, 'late');
    expect(await statusOf(service, id)).toBe(200);
    expect(service.stdout).not.toContain('vanished');
  });

  test('for a replica that has dropped out, also at an instance that starts later', async () => {
    const redis = await provider(2);
    const [replica] = redis.replicas as [RedisNode];
    await using first = instanceAt(redis);
    await save(first, 'before');
    await waitFor(() => askRedis(redis.master, ['HGET', 'counts:{0}', 'replicas']), { what: 'nothing was shared' });
    await dropOut(redis, replica);
    expect((await post(first, 'a')).status).toBe(503);
    await using second = instanceAt(redis);
    expect((await post(second, 'b')).status).toBe(503);
    await redis.attach(replica);
    await Promise.all([save(first, 'a'), save(second, 'b')]);
  });

  test('for the only replica, even if no instance has ever seen it', async () => {
    const redis = await provider(1);
    await dropOut(redis, redis.replicas[0]!);
    await using service = instanceAt(redis);
    expect((await post(service, 'a')).status).toBe(503);
  });

  test('for a new replica from the moment that it has the data', async () => {
    const redis = await provider(1);
    const [replica] = redis.replicas as [RedisNode];
    await dropOut(redis, replica);
    await using service = instanceAt(redis, { REPLICA_GRACE_MS: '0' });
    await save(service, 'alone');
    await redis.settled();
    redis.linkOf(replica).hold();
    expect((await post(service, 'a')).status).toBe(503);
  });

  test('for replicas that only WAIT reveals', async () => {
    const redis = await provider(1, '--rename-command', 'INFO', '');
    await using service = instanceAt(redis);
    await waitFor(() => askRedis(redis.master, ['HGET', 'counts:{0}', 'replicas']), { what: 'no replica was found' });
    await save(service, 'before');
    redis.linkOf(redis.replicas[0]!).hold();
    expect((await post(service, 'a')).status).toBe(503);
  });
});

describe('saves go on, and the service says what can be lost,', () => {
  test('after the time for a missing replica, until it is back', async () => {
    const redis = await provider(2);
    await using service = instanceAt(redis, { REPLICA_GRACE_MS: '500' });
    await save(service, 'before');
    await dropOut(redis, redis.replicas[0]!);
    await save(service, 'after');
    expect(await logged(service, /has 1 of its 2 replicas.*acknowledged items are lost/)).toMatchObject({
      kind: 'replicas',
    });
    await untilProblems(service, 'replicas', 1);
    await redis.settled();
    await untilProblems(service, 'replicas', 0);
  });

  test('at once after the only replica was promoted', async () => {
    const redis = await provider(1);
    await using service = instanceAt(redis);
    await save(service, 'before');
    await redis.master.kill();
    await redis.promote(redis.replicas[0]!);
    await save(service, 'after');
    expect(await logged(service, /has 0 of its 1 replicas/)).toMatchObject({ kind: 'replicas' });
  });

  test('where WAIT is refused, with ACKS=0', async () => {
    await using service = instanceAt(await provider(1, '--rename-command', 'WAIT', ''), { ACKS: '0' });
    await save(service, 'a');
    expect(await logged(service, /ACKS is 0.*failover can lose/)).toMatchObject({ kind: 'durability' });
    // These kinds would cause alerts that nobody can end.
    for (const kind of ['persistence', 'acks', 'refused', 'replicas']) await untilProblems(service, kind, 0);
  });

  test('at a single node that refuses WAIT and was copied with redis-cli, until it gets a replica', async () => {
    await using redis = await RedisServer.reserve();
    redis.start(undefined, { 'repl-diskless-sync-delay': '0' });
    const node = { host: '127.0.0.1', port: redis.port };
    await waitFor(() => askRedis(node, ['ACL', 'SETUSER', 'default', '-wait']).catch(() => null), { what: 'no Redis' });
    const copy = connect(redis.port, node.host);
    copy.write('SYNC\r\n');
    await once(copy, 'data');
    copy.destroy();
    const isGone = async () => String(await askRedis(node, ['INFO'])).includes('connected_slaves:0');
    await waitFor(isGone, { what: 'the copy did not end' });
    await using service = new ServiceProcess({ REDIS_URL: redis.url, ...HASTY });
    await save(service, 'alone');
    await using replica = await RedisServer.started();
    const follow: [string, ...string[]] = ['REPLICAOF', node.host, `${node.port}`];
    await waitFor(() => askRedis({ ...node, port: replica.port }, follow).catch(() => null), { what: 'no replica' });
    await logged(service, /refuses WAIT.*ACKS=0/);
    expect(await statusOfPost(await service.url(), 'later')).toBe(503);
  });

  test('with fewer ACKS than replicas', async () => {
    const redis = await provider(2);
    await using service = instanceAt(redis, { ACKS: '1' });
    expect(await logged(service, /ACKS is 1, and REDIS_URL has 2 replicas/)).toMatchObject({ kind: 'acks' });
    redis.linkOf(redis.replicas[0]!).hold();
    await save(service, 'a');
  });
});

describe('a refused command is named', () => {
  test.each([
    ['WAIT', {}, /refuses WAIT.*ACKS=0.*unknown command 'WAIT'/, 'refused'],
    ['WAIT', { ACKS: '1' }, /unknown command 'WAIT'/, 'refused'],
    ['EVALSHA', {}, /Missing: EVALSHA for the keys/, 'login'],
    ['XADD', {}, /Missing: XADD for the keys/, 'login'],
  ])('at the start, and the instance is not ready: %s', async (command, settings, quote, kind) => {
    await using service = instanceAt(await provider(1, '--rename-command', command, ''), settings);
    expect(await logged(service, quote)).toMatchObject({ level: 'error', kind });
    expect((await fetch(`${await service.url()}/readyz`)).status).toBe(503);
  });

  test('when a save meets it later', async () => {
    const redis = await provider(0);
    await using service = instanceAt(redis);
    await save(service, 'before');
    await askRedis(redis.master, ['ACL', 'SETUSER', 'service', '-xadd']);
    expect((await post(service, 'a')).status).toBe(503);
    await logged(service, /Redis refuses a command.*(can't run|no permissions)/);
  });
});

describe('all connections leave a former master', () => {
  test.each(['that becomes a replica', 'that is never told'])('%s', async (how) => {
    const redis = await provider(1);
    const former = redis.master;
    await using service = instanceAt(redis);
    await save(service, 'before');
    await redis.promote(redis.replicas[0]!);
    if (how === 'that becomes a replica') await redis.attach(former);
    await service.until(async () => (await connectionsAt(former)).length === 0, 'connections stayed');
    expect(await statusOf(service, await save(service, 'after'))).toBe(200);
  });

  test('that is never told, and refuses INFO and SCRIPT EXISTS', async () => {
    const redis = await provider(1, '--rename-command', 'INFO', '');
    for (const node of redis.nodes) await askRedis(node, ['ACL', 'SETUSER', 'service', '-script|exists']);
    const former = redis.master;
    await using service = instanceAt(redis, { REPLICA_GRACE_MS: '1000', SAVE_DEADLINE_MS: '10000' });
    await waitFor(() => askRedis(former, ['HGET', 'counts:{0}', 'replicas']), { what: 'no replica was found' });
    await save(service, 'before');
    // The save waits at the former master, whose last reply arrives after the instance has given up the replica.
    redis.address.keepHalfOpen();
    await redis.promote(redis.replicas[0]!);
    const id = await save(service, 'after');
    await former.kill();
    expect(await statusOf(service, id)).toBe(200);
  });

  test('that is never told, and refuses INFO, if the new master has as many replicas', async () => {
    const redis = await provider(2, '--rename-command', 'INFO', '');
    const [former, promoted, spare] = [redis.master, ...redis.replicas] as [RedisNode, RedisNode, RedisNode];
    redis.linkOf(spare).reset(null);
    const hasOne = async () => ((await askRedis(former, ['ROLE'])) as unknown[][])[2]?.length === 1;
    await waitFor(hasOne, { what: 'the master still lists the spare node' });
    await using service = instanceAt(redis);
    await waitFor(() => askRedis(former, ['HGET', 'counts:{0}', 'replicas']), { what: 'no replica was found' });
    await save(service, 'before');
    await redis.promote(promoted);
    await redis.attach(spare);
    const id = await save(service, 'after');
    await former.kill();
    expect(await statusOf(service, id)).toBe(200);
  });

  // With an archive, connections have a gate that the proof of their node must pass.
  test.each([false, true])('that refuses INFO and WAIT, although DNS is stale (archive: %s)', async (hasArchive) => {
    const redis = await provider(1, '--rename-command', 'INFO', '', '--rename-command', 'WAIT', '');
    const former = redis.master;
    await using service = instanceAt(redis, { ACKS: '0', ARCHIVE_URL: hasArchive ? temporaryFolder('archive') : '' });
    await save(service, 'before');
    const [replica] = redis.replicas as [RedisNode];
    const [, offset] = (await askRedis(former, ['ROLE'])) as [string, number];
    const hasAll = async () => Number(((await askRedis(replica, ['ROLE'])) as unknown[])[4]) >= offset;
    await waitFor(hasAll, { what: 'the replica did not catch up' });
    await redis.promote(replica);
    // The watch finds the new master, and the connections that follow it reach the former one.
    const { next } = redis.address;
    next.push(replica.port, ...Array<number>(4).fill(former.port));
    await service.until(
      async () => next.length === 0 && (await connectionsAt(former)).length === 0,
      'connections stayed',
    );
    const id = await save(service, 'after');
    await former.kill();
    await expect.poll(() => statusOf(service, id)).toBe(200);
  });
});

test('a master that has been replaced, and still gets the requests, denies no item', async () => {
  const redis = await provider(1);
  const [former, promoted] = [redis.master, redis.replicas[0]!];
  const atFormer = { REDIS_URL: `redis://${former.address}` };
  await using outdated = instanceAt(redis, atFormer);
  const before = await save(outdated, 'before');
  await redis.promote(promoted);
  await using current = instanceAt(redis, { REPLICA_GRACE_MS: '0' });
  const id = await save(current, 'after');
  const url = await outdated.url();
  const ask = (path: string, init?: RequestInit) => fetch(`${url}/v1${path}`, init);
  const lookup = { method: 'POST', headers: { 'content-type': 'application/json' }, body: '{"content":"after"}' };
  const pageOf = async (path: string) =>
    (await (await ask(path)).json()) as { items: { id: string }[]; nextCursor: string };
  const [listed, exported] = await Promise.all([pageOf('/items?order=asc'), pageOf('/items/export')]);
  for (const page of [listed, exported]) expect(page).toMatchObject({ items: [{ id: before }] });
  const responses = await Promise.all([
    ask(`/items/${id}`),
    ask(`/items/${id}/timeline`),
    ask(`/items/${id}`, { method: 'DELETE' }),
    ask('/items/lookup', lookup),
    ask('/items?order=desc'),
    ask(`/items?cursor=${listed.nextCursor}`),
    ask(`/items/export?cursor=${exported.nextCursor}`),
    ask('/items/export?limit=1&until=2020-01-01T00:00:00Z'),
    ask('/events'),
    ask(`/events/${id}`),
  ]);
  expect(responses.map(({ status }) => status)).toEqual(responses.map(() => 503));
  expect(await statusOf(outdated, before)).toBe(200);
  const rest = await fetch(`${await current.url()}/v1/items?cursor=${listed.nextCursor}`);
  expect(await rest.json()).toMatchObject({ items: [{ id }], nextCursor: null });
});

describe('vanished data is reported', () => {
  test('when Redis comes back empty, also by later instances, until an operator ends it', async () => {
    const redis = await provider(0);
    await using first = instanceAt(redis);
    await save(first, 'a');
    await redis.master.kill();
    await redis.master.start();
    expect(await logged(first, /data has vanished: Redis came back empty/)).toMatchObject({ level: 'error' });
    await using second = instanceAt(redis);
    const { msg } = await logged(second, /data vanished at/);
    await untilProblems(second, 'data_lost', 1);
    await askRedis(redis.master, ['HDEL', ...(msg.split('HDEL ')[1] ?? '').split(' ')]);
    await Promise.all([first, second].map((service) => untilProblems(service, 'data_lost', 0)));
  });

  test('when Redis comes back from an older snapshot', async () => {
    const redis = await provider(0);
    await using service = instanceAt(redis);
    await save(service, 'in the snapshot');
    await askRedis(redis.master, ['SAVE']);
    await save(service, 'later');
    await redis.master.kill();
    await redis.master.start();
    await save(service, 'hides nothing');
    expect(await logged(service, /data has vanished: the newest items are missing/)).toMatchObject({ level: 'error' });
  });

  test('but not when it comes back with everything', async () => {
    const redis = await provider(0, '--appendonly', 'yes', '--appendfsync', 'always');
    await using service = instanceAt(redis);
    await save(service, 'before');
    await redis.master.kill();
    await redis.master.start();
    await save(service, 'after');
    expect(service.stdout).not.toContain('vanished');
  });
});
