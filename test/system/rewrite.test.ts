// ops/redis/rewrite.sh beside the node of the small deployment. test/slow/erasure-files.test.ts has several nodes.
import { randomBytes } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Redis } from 'ioredis';
import { expect, test } from 'vitest';
import { askRedis, clientOptions } from '../../stack/ask-redis.ts';
import { Ports } from '../../stack/ports.ts';
import { startSingleRedis } from '../../stack/single-redis.ts';
import { LONGEST_MS } from '../../stack/wait.ts';
import { atEnd } from '../support/ending.ts';
import { accessTo, expire, openTestStore, saveAged } from '../support/open-store.ts';
import { atNode, runScript } from '../support/ops-script.ts';
import {
  eagerNodes,
  erase,
  filesWith,
  KEYSPACE,
  META,
  reportOf,
  requestRewrites,
  runRequest,
  saveBetween,
  untilLogged,
} from '../support/rewrites.ts';

const MARKER = 'erika.beispiel@example.com';
const HOUR_SECONDS = 3_600;

async function startNode(options = eagerNodes()) {
  const ports = await Ports.reserve();
  const single = await startSingleRedis({ ...options, ports });
  const { node } = single;
  atEnd(async () => {
    const refused = await single.refused();
    await single.stop();
    await ports[Symbol.asyncDispose]();
    expect(refused).toEqual([]);
  });
  const target = { kind: 'standalone', url: `redis://${node.address}`, isSmall: true } as const;
  const report = () => reportOf(node, 'small');
  return {
    single,
    node,
    report,
    programs: options.dir,
    ask: (...words: [string, ...string[]]) => askRedis(node, words, LONGEST_MS),
    openStore: () => openTestStore({ access: { ...accessTo('any:1'), target }, keyspace: KEYSPACE }),
    base: () => readdirSync(join(node.dir, 'appendonlydir')).find((name) => name.includes('.base.')),
    rewrite: async () => {
      const atMs = await requestRewrites(node);
      await expect.poll(report).toBeGreaterThanOrEqual(atMs);
    },
  };
}

async function withErasedItem() {
  const started = await startNode();
  const store = await started.openStore();
  await erase(store, await saveBetween(store, MARKER));
  expect(filesWith(started.node.dir, MARKER)).not.toEqual([]);
  return started;
}

test('a node rewrites its files when a day is nearly over, and again 20 to 23 hours later', async () => {
  const { node, report } = await withErasedItem();
  const state = join(node.dir, 'rewritten');
  const expectPlanned = async (sinceMs: number): Promise<void> => {
    await expect.poll(() => existsSync(state)).toBe(true);
    const dueSeconds = Number.parseInt(readFileSync(state, 'utf8'));
    expect(dueSeconds).toBeGreaterThan(sinceMs / 1_000 + 19.9 * HOUR_SECONDS);
    expect(dueSeconds).toBeLessThanOrEqual(Date.now() / 1_000 + 23 * HOUR_SECONDS);
  };
  await expectPlanned(performance.timeOrigin);
  expect(await report()).toBe(0);

  // The second one is what a clock leaves that was a week ahead.
  for (const hours of [0, 7 * 24]) {
    await node.stop();
    const atMs = Date.now();
    writeFileSync(state, `${Math.floor(atMs / 1_000) + hours * HOUR_SECONDS} 0\n`);
    await node.restartWith({});
    await expect.poll(report).toBeGreaterThan(atMs);
    expect(filesWith(node.dir, MARKER)).toEqual([]);
    expect(filesWith(node.dir, 'stays')).not.toEqual([]);
    await expectPlanned(atMs);
  }
});

test('the preamble stays until a content expires, and then stays off, also after a restart', async () => {
  const { node, ask, base, openStore, rewrite } = await startNode();
  await openStore();
  const redis = new Redis(clientOptions(node));
  atEnd(() => redis.disconnect());
  await saveAged(redis, KEYSPACE, MARKER, 2 * HOUR_SECONDS * 1_000);
  await saveAged(redis, KEYSPACE, 'stays', 0);
  await rewrite();
  expect(base()).toMatch(/\.rdb$/);

  await expire(redis, KEYSPACE, HOUR_SECONDS * 1_000);
  redis.disconnect();
  await rewrite();
  expect(filesWith(node.dir, MARKER)).toEqual([]);
  await node.restartWith({});
  expect(await ask('CONFIG', 'GET', 'aof-use-rdb-preamble')).toContain('no');
  expect(await ask('XLEN', 'test-items:{0}')).toBe(1);
});

test('a request works after CONFIG REWRITE, which the Sentinels send in each failover', async () => {
  const { node, ask, rewrite } = await withErasedItem();
  await ask('CONFIG', 'REWRITE');
  await rewrite();
  expect(filesWith(node.dir, MARKER)).toEqual([]);
});

test('a node writes nothing into an empty Redis, and reports to a full one', async () => {
  const { node, ask, openStore, rewrite } = await startNode();
  expect(await runRequest(node)).toMatchObject({ code: 1, stderr: expect.stringContaining('empty') });
  expect(await ask('DBSIZE')).toBe(0);

  await openStore();
  await ask('CONFIG', 'SET', 'maxmemory', '1');
  await rewrite();
});

test('without room on the disk, a node neither rewrites nor reports until there is some', async () => {
  const { node, report, programs, base } = await withErasedItem();
  const before = base();
  const df = join(programs, 'df');
  writeFileSync(df, "#!/bin/sh\nprintf 'Filesystem\\n/dev/my disk 900000 899000 1000 99%% /data\\n'\n", {
    mode: 0o755,
  });
  const atMs = await requestRewrites(node);
  await untilLogged(node, 'this node tries again: it needs about 128 MB of free space');
  expect([await report(), base()]).toEqual([0, before]);

  rmSync(df);
  await expect.poll(report).toBeGreaterThan(atMs);
  expect(filesWith(node.dir, MARKER)).toEqual([]);
});

test('a node waits for its turn and for a running backup, and deletes what killed ones have left', async () => {
  const { node, ask, report, base } = await withErasedItem();
  const left = [
    'backup.1/file',
    'restore.1/file',
    'backup.2/file',
    'dump.rdb',
    'appendonlydir/appendonly.aof.2.base.rdb',
  ];
  for (const folder of ['backup.1', 'restore.1', 'backup.2']) mkdirSync(join(node.dir, folder));
  for (const file of left) writeFileSync(join(node.dir, file), MARKER);
  const setAge = (folder: string, seconds: number): void =>
    utimesSync(join(node.dir, folder), Date.now() / 1_000 - seconds, Date.now() / 1_000 - seconds);
  setAge('backup.1', HOUR_SECONDS);
  setAge('restore.1', HOUR_SECONDS);
  // It counts as running, however long this test takes.
  setAge('backup.2', -HOUR_SECONDS);
  const before = base();
  const scripts = async () => Number(/cmdstat_eval:calls=(\d+)/.exec(String(await ask('INFO', 'commandstats')))?.[1]);
  const untilAskedForTurn = async (): Promise<void> => {
    const count = await scripts();
    await expect.poll(scripts).toBeGreaterThan(count + 1);
  };

  await ask('HSET', META, 'rewrite-turn', `another ${Date.now() + 119_000}`);
  const atMs = await requestRewrites(node);
  await untilAskedForTurn();
  expect(base()).toBe(before);

  await ask('HDEL', META, 'rewrite-turn');
  await expect
    .poll(() => filesWith(node.dir, MARKER).filter((file) => !/^(restore|dump)/.test(file)))
    .toEqual(['backup.2/file']);
  await untilAskedForTurn();
  expect(await report()).toBe(0);
  setAge('backup.2', HOUR_SECONDS);
  await expect.poll(report).toBeGreaterThan(atMs);
  expect(filesWith(node.dir, MARKER)).toEqual([]);
});

test('neither a rewrite nor a backup deletes what a person has put into the folder of the node', async () => {
  const { single, node, rewrite } = await withErasedItem();
  for (const folder of ['backup.20270131', 'backup.old']) mkdirSync(join(node.dir, folder));
  const own = ['backup.20270131', 'backup.old', 'backup.tar', 'restore.tar.gz'];
  for (const name of own) {
    if (!existsSync(join(node.dir, name))) writeFileSync(join(node.dir, name), 'mine');
    utimesSync(join(node.dir, name), 1, 1);
  }
  const left = () => readdirSync(node.dir).filter((name) => /^(backup|restore)\./.test(name));
  await rewrite();
  expect(left().toSorted()).toEqual(own);
  const env = { ...atNode(single, node), NOTE: 'no' };
  expect(await runScript('backup.sh', [join(node.dir, 'items.tar')], { env })).toMatchObject({ code: 0 });
  expect(left().toSorted()).toEqual(own);
});

test.each([
  ['with', false],
  ['without', true],
])('a backup %s the preamble is restored, and the reports in it do not count', async (_, isErased) => {
  const { single, node, ask, openStore, rewrite } = await startNode();
  const store = await openStore();
  const position = await saveBetween(store, MARKER);
  if (isErased) await erase(store, position);
  await rewrite();
  // No request in the backup starts a rewrite.
  await ask('HDEL', META, 'rewrite-request');
  const options = eagerNodes();
  const tar = join(options.dir, 'backup.tar');
  expect(await runScript('backup.sh', [tar], { env: { ...atNode(single, node), NOTE: 'no' } })).toMatchObject({
    code: 0,
  });
  const env = { REDIS_DIR: join(options.dir, node.name) };
  mkdirSync(env.REDIS_DIR);
  writeFileSync(join(env.REDIS_DIR, 'rewritten'), readFileSync(join(node.dir, 'rewritten')));
  expect(await runScript('restore.sh', [], { env, from: tar })).toMatchObject({ code: 0 });

  const restored = await startNode(options);
  expect(restored.base()).toMatch(isErased ? /\.aof$/ : /\.rdb$/);
  const log = ['XRANGE', 'test-items:{0}', '-', '+'] as const;
  expect(await restored.ask(...log)).toEqual(await ask(...log));
  await expect.poll(restored.report).toBe(0);
});

test('the start of a node does not time out while it loads its data', async () => {
  const options = eagerNodes();
  const slowly = ['--key-load-delay', '300000', '--loading-process-events-interval-bytes', '1024'];
  const { node, ask } = await startNode({ ...options, redisArgs: slowly });
  await ask('MSET', ...Array.from({ length: 8 }, (_, i) => [`test-${i}`, randomBytes(2_000).toString('hex')]).flat());
  await ask('BGREWRITEAOF');
  await expect.poll(() => ask('INFO', 'persistence')).toContain('aof_rewrite_in_progress:0');
  await node.stop();
  await node.start();
  await untilLogged(node, 'Reading RDB base file');
  await node.ready(1);
  expect(await ask('DBSIZE')).toBe(8);
});

test('with REDIS_REWRITE=off, a node uses the preamble again, and withdraws its report', async () => {
  const { node, ask, report, rewrite } = await withErasedItem();
  await rewrite();
  await node.restartWith({ REDIS_REWRITE: 'off' });
  expect(await ask('CONFIG', 'GET', 'aof-use-rdb-preamble')).toContain('yes');
  await expect.poll(report).toBe(0);
  expect(await runRequest(node)).toMatchObject({ code: 1, stderr: expect.stringContaining('REDIS_REWRITE=off') });
});

test('after a release that has used the preamble again, a node rewrites its files at once', async () => {
  const { node, ask, base, rewrite } = await withErasedItem();
  await rewrite();
  await ask('CONFIG', 'SET', 'aof-use-rdb-preamble', 'yes');
  await ask('BGREWRITEAOF');
  await expect.poll(() => ask('INFO', 'persistence')).toContain('aof_rewrite_in_progress:0');
  expect(filesWith(node.dir, MARKER)).toEqual([`appendonlydir/${base()}`]);
  await node.restartWith({});
  await expect.poll(() => filesWith(node.dir, MARKER)).toEqual([]);
});
