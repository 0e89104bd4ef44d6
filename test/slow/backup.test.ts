// backup.sh, restore.sh and digest.sh: a backup contains every item that was acknowledged before it began.
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { appendFile, cp, mkdir, readdir, rm, stat, truncate } from 'node:fs/promises';
import { type AddressInfo, connect, createServer } from 'node:net';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { askRedis } from '../../stack/ask-redis.ts';
import type { RedisNode } from '../../stack/redis-node.ts';
import { atEnd } from '../support/ending.ts';
import { contentsAt, post, expectUnnoticed } from '../support/http-load.ts';
import { openStack } from '../support/open-stack.ts';
import { asOperator, atNode, digestOf, runScript } from '../support/ops-script.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

const dir = temporaryFolder('backup');
const stack = await openStack({ instances: 2, downAfterMs: 1_000 });
const { redis } = stack;

async function healthy(role: 'master' | 'replica'): Promise<RedisNode> {
  await redis.settled();
  const master = await redis.masterNode();
  return role === 'master' ? master : redis.nodes.find((node) => node !== master)!;
}

const backUp = (node: RedisNode, to: string, env = {}) =>
  runScript('backup.sh', [], { env: { ...atNode(redis, node), ...env }, to: join(dir, to) });
const restore = (from: string, to: string) =>
  runScript('restore.sh', [], { env: { REDIS_DIR: join(dir, to) }, from: join(dir, from) });
const refused = (reason: string) => ({ code: 1, stderr: expect.stringContaining(reason) });

/** Lets Redis replace its append-only file again and again. */
async function rewriteMeanwhile<T>(node: RedisNode, work: () => Promise<T>): Promise<T> {
  const working = work();
  while (await Promise.race([working.then(() => false), setTimeout(50, true)]))
    await askRedis(node, ['BGREWRITEAOF']).catch(() => undefined);
  return working;
}

test.each([
  ['replica', 'whose file is rewritten', true],
  ['master', 'whose file is rewritten', true],
  ['replica', 'whose file is not', false],
] as const)(
  'from a %s %s, under load: no save fails, no acknowledged item is missing, log and index agree',
  async (role, _what, isRewritten) => {
    const node = await healthy(role);
    const earlier = await contentsAt(stack.url);
    const [tar, home] = [`${role}-${isRewritten}.tar`, `${role}-${isRewritten}`];
    let before = 0;
    const { created, unknown } = await expectUnnoticed(stack.url, async (load) => {
      await load.more(500);
      before = load.count();
      const ended = isRewritten ? await rewriteMeanwhile(node, () => backUp(node, tar)) : await backUp(node, tar);
      expect(ended).toMatchObject({ code: 0, stderr: expect.stringContaining('all items that were acknowledged') });
    });
    expect((await readdir(node.dir)).filter((name) => name.startsWith('backup.'))).toEqual([]);

    expect(await restore(tar, `${home}/redis/redis-1`)).toMatchObject({ code: 0, stderr: '' });
    await using restored = await openStack({ dir: join(dir, home), instances: 1 });
    const stored = await contentsAt(restored.url);
    expect(new Set([...earlier, ...created.slice(0, before)]).difference(new Set(stored))).toEqual(new Set());
    expect(new Set(stored).difference(new Set([...earlier, ...created, ...unknown]))).toEqual(new Set());
    expect(stored).toHaveLength(new Set(stored).size);

    const [first, ...others] = await Promise.all(restored.redis.nodes.map((one) => digestOf(restored.redis, one)));
    expect(first).toContain(`total ${stored.length}\n`);
    expect(others).toEqual([first, first]);
    // Without later items.
    expect(await digestOf(redis, node, first)).toBe(first);
    expect(await digestOf(redis, node)).not.toBe(first);
    // The restored set recognizes duplicates and saves new items.
    expect((await post(restored.url, created[0])).status).toBe(409);
    expect((await post(restored.url, 'saved after the restore')).status).toBe(201);
  },
);

/** Saves an item. Returns the key of its log, its id there, and the number of its partition. */
async function saved(content: string): Promise<[log: string, id: string, partition: string]> {
  const { id } = (await (await post(stack.url, content)).json()) as { id: string };
  const [ms, seq, partition = ''] = id.split('-');
  return [`items:{${partition}}`, `${ms}-${seq}`, partition];
}

test('the digest accepts that the log lacks expired items', async () => {
  const master = await healthy('master');
  const [log, id, partition] = await saved('expired');
  const ofIndex = async () => (await digestOf(redis, master)).split('\n').map((line) => line.split(' ')[4]);
  const before = await ofIndex();
  await askRedis(master, ['HSET', `counts:{${partition}}`, 'expired', id]);
  await askRedis(master, ['XDEL', log, id]);
  expect(await ofIndex()).toEqual(before);
});

test('a backup has the stored configuration, and the digest finds a change of it', async () => {
  const master = await healthy('master');
  const store = (name: string) => askRedis(master, ['HSET', 'sub:{0}:setup.entries', `sources/${name}`, `"${name}"`]);
  await store('stripe');
  const before = await digestOf(redis, master);
  expect(before).toMatch(/^setup [\da-f]{64}$/m);
  await backUp(master, 'setup.tar');
  await restore('setup.tar', 'setup/redis/redis-1');
  await using restored = await openStack({ dir: join(dir, 'setup'), instances: 1 });
  expect(await digestOf(restored.redis, await restored.redis.masterNode())).toBe(before);
  await store('shop');
  expect(await digestOf(redis, master, before)).not.toBe(before);
});

test('the digest finds a changed, a missing and an unknown entry', async () => {
  const master = await healthy('master');
  const [log, id, partition] = await saved('to be tampered with');
  const before = await digestOf(redis, master);
  const [[, fields]] = (await askRedis(master, ['XRANGE', log, id, id])) as [[string, string[]]];
  await askRedis(master, ['XDEL', log, id]);
  expect(await runScript('digest.sh', [master.address], { env: asOperator(redis) })).toMatchObject({
    code: 1,
    stderr: expect.stringMatching(
      new RegExp(`^digest: partition ${partition} has \\d+ items and \\d+ index entries\n$`),
    ),
  });
  // The same number of items, but a different digest.
  await askRedis(master, ['XADD', log, '*', ...fields]);
  const changed = (await digestOf(redis, master)).split('\n').filter((line, i) => line !== before.split('\n')[i]);
  expect(changed).toEqual([expect.stringMatching(new RegExp(`^${partition} `))]);
});

test('refused at a master without an open level, which may lack items', async () => {
  const master = await healthy('master');
  for (const keeper of redis.keepers) await keeper.stop();
  const users = (await askRedis(master, ['ACL', 'USERS'])) as string[];
  await askRedis(master, ['ACL', 'DELUSER', 'nobody', ...users.filter((user) => user.startsWith('fence/open/'))]);
  const result = await backUp(master, 'refused.tar');
  for (const keeper of redis.keepers) await keeper.start();
  expect(result).toMatchObject(refused(`${master.address}: no keeper has found that this master has all items`));
});

test('refused at a replica of another master, while it copies from its master, and without Sentinels', async () => {
  const replica = await healthy('replica');
  const backUpAstray = async () => {
    // Again, because a Sentinel corrects it.
    await askRedis(replica, ['REPLICAOF', '127.0.0.1', '1']);
    return backUp(replica, 'refused.tar');
  };
  await expect.poll(backUpAstray).toMatchObject(refused(`${replica.address}: it does not follow the master`));
  expect((await stat(join(dir, 'refused.tar'))).size).toBe(0);
  await redis.settled();
  // The temporary file that Redis writes during such a copy.
  const stale = join(replica.dir, 'appendonlydir', 'temp-appendonly.aof.incr');
  await appendFile(stale, '');
  // The replica follows its master again when a Sentinel has corrected it.
  await expect
    .poll(() => backUp(replica, 'refused.tar'))
    .toMatchObject(refused('the node is copying the data of its master'));
  await rm(stale);
  expect(await backUp(replica, 'refused.tar', { SENTINELS: '127.0.0.1:1' })).toMatchObject(refused('no majority'));
  // The next backup removes the remains of a killed one.
  await mkdir(join(replica.dir, 'backup.9999999'));
  expect(await backUp(replica, 'again.tar')).toMatchObject({ code: 0 });
  expect((await readdir(replica.dir)).filter((name) => name.startsWith('backup.'))).toEqual([]);
});

test('Sentinels that do not respond at first are queried again', async () => {
  const replica = await healthy('replica');
  const [first, ...others] = redis.sentinelNodes.map(({ port }) => port);
  const late = await Promise.all(others.map(silentAtFirst));
  const SENTINELS = [first, ...late.map(({ port }) => port)].map((port) => `127.0.0.1:${port}`).join();
  expect(await backUp(replica, 'patient.tar', { SENTINELS })).toMatchObject({ code: 0 });
  expect(Math.min(...late.map(({ connections }) => connections()))).toBeGreaterThan(1);
});

/** Forwards to a port of 127.0.0.1, except the first connection, which gets no response. */
async function silentAtFirst(target: number) {
  let connections = 0;
  const server = createServer((near) => {
    near.on('error', () => {});
    // Not closed, because redis-cli would reconnect.
    if (++connections === 1) return void near.resume();
    const far = connect(target, '127.0.0.1').on('error', () => near.destroy());
    near.pipe(far).pipe(near);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  atEnd(() => server.close());
  return { port: (server.address() as AddressInfo).port, connections: () => connections };
}

test('a backup does not overwrite data, and an incomplete backup is rejected', async () => {
  expect(await backUp(await healthy('master'), 'half.tar')).toMatchObject({ code: 0 });
  expect(await restore('half.tar', 'whole')).toMatchObject({ code: 0 });
  expect(await restore('half.tar', 'whole')).toMatchObject(refused('already has data'));
  // Redis would start without a file that its manifest names, and with nothing.
  const part = join(dir, 'part');
  await cp(join(dir, 'whole', 'appendonlydir'), join(part, 'appendonlydir'), { recursive: true });
  const last = (await readdir(join(part, 'appendonlydir'))).find((name) => name.endsWith('.incr.aof')) ?? '';
  await rm(join(part, 'appendonlydir', last));
  execFileSync('tar', ['-C', part, '-cf', join(dir, 'part.tar'), 'appendonlydir']);
  expect(await restore('part.tar', 'empty')).toMatchObject(refused(`the backup lacks these files: ${last}\n`));
  await truncate(join(dir, 'half.tar'), Math.floor((await stat(join(dir, 'half.tar'))).size / 2));
  expect(await restore('half.tar', 'empty')).toMatchObject(refused('refused: '));
  await appendFile(join(dir, 'no.tar'), 'no tar file');
  expect(await restore('no.tar', 'empty')).toMatchObject({ code: 1 });
  expect(await readdir(join(dir, 'empty'))).toEqual([]);
});
