// Redis nodes that look for a request to rewrite their files several times a second, and a search through all files.
import { readdirSync, readFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { zstdDecompressSync } from 'node:zlib';
import { expect, inject } from 'vitest';
import type { ItemPosition } from '../../src/model/log-id.ts';
import { askRedis } from '../../stack/ask-redis.ts';
import type { Launcher } from '../../stack/launcher.ts';
import { LocalLauncher } from '../../stack/local-launcher.ts';
import type { RedisNode } from '../../stack/redis-node.ts';
import { secretsOf } from '../../stack/secrets.ts';
import { LONGEST_MS, waitFor } from '../../stack/wait.ts';
import { command, saved, type TestStore } from './open-store.ts';
import { runScript } from './ops-script.ts';
import { temporaryFolder } from './temporary-folder.ts';

export const KEYSPACE = { prefix: 'test-', partitions: 1, buckets: 8 };
export const META = 'test-meta:{0}';

const ZSTD_MAGIC = Buffer.from([0x28, 0xb5, 0x2f, 0xfd]);

/** The options of Redis servers. They find programs in `dir` first. Compression would hide a text from the search. */
export function eagerNodes(dir = temporaryFolder('rewrite')) {
  const local = new LocalLauncher(join(dir, 'log'));
  const env = { REWRITE_LOOK_SECONDS: '0.3', PATH: `${dir}:${process.env['PATH']}` };
  const launcher: Launcher = { start: (started) => local.start({ ...started, env: { ...env, ...started.env } }) };
  const redisArgs = ['--rdbcompression', 'no'];
  return { dir, launcher, redisArgs, secrets: inject('secrets'), keyPrefix: KEYSPACE.prefix };
}

/** The files under `dir` that contain the text, also in a zstd frame. */
export const filesWith = (dir: string, text: string): string[] =>
  readdirSync(dir, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name))
    .filter((path) =>
      contains(
        unlessFailed(() => readFileSync(path)),
        text,
      ),
    )
    .map((path) => relative(dir, path));

function contains(bytes: Buffer, text: string): boolean {
  for (let at = bytes.indexOf(ZSTD_MAGIC); at >= 0; at = bytes.indexOf(ZSTD_MAGIC, at + 1))
    if (unlessFailed(() => zstdDecompressSync(bytes.subarray(at))).includes(text)) return true;
  return bytes.includes(text);
}

/** For a file that has just been deleted, and for bytes that only begin like a frame. */
function unlessFailed(read: () => Buffer): Buffer {
  try {
    return read();
  } catch {
    return Buffer.alloc(0);
  }
}

/** Saves the text between two others. Redis only flags an erased entry whose block has others. */
export async function saveBetween(store: TestStore, text: string): Promise<ItemPosition> {
  const [, position] = await saved(
    store,
    command(`before ${text.length}`),
    command(text),
    command(`stays ${text.length}`),
  );
  return position!;
}

export const erase = (store: TestStore, position: ItemPosition): Promise<unknown> =>
  waitFor(() => store.erasure.erase(position), { what: 'the item was not erased' });

/** As `./items erase --now --data DIR` calls it. */
export const runRequest = ({ dir }: RedisNode) =>
  runScript('rewrite.sh', ['request'], {
    env: { REDIS_DIR: dir, SECRETS: secretsOf(inject('secrets'), 'replication'), REDIS_KEY_PREFIX: KEYSPACE.prefix },
  });

/** Asks all nodes to rewrite their files. Returns the time before. */
export async function requestRewrites(node: RedisNode): Promise<number> {
  const atMs = Date.now();
  await expect.poll(() => runRequest(node)).toMatchObject({ code: 0 });
  return atMs;
}

/** What `master` has as the report of a node; 0 without one. */
export const reportOf = async (master: RedisNode, name: string): Promise<number> =>
  Number(await askRedis(master, ['HGET', META, `rewritten:${name}`], LONGEST_MS));

export async function untilLogged(node: RedisNode, text: string): Promise<void> {
  await expect.poll(() => readFileSync(node.logPath, 'utf8')).toContain(text);
}
