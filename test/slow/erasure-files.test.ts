// After the steps in docs/erasure.md, no file of any node contains the erased item.
import { randomBytes } from 'node:crypto';
import { readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { askRedis } from '../../stack/ask-redis.ts';
import type { RedisNode } from '../../stack/redis-node.ts';
import { placeOf } from '../../src/redis/data/keys.ts';
import { waitFor } from '../../stack/wait.ts';
import { accessTo, command, openTestStore, saved } from '../support/open-store.ts';
import { ownRedisSet } from '../support/own-redis-set.ts';

const WAIT = { timeoutMs: 40_000, everyMs: 100 };
const PIECE_LENGTH = 8;

/** The files of a node that contain part of the text. Its parts cannot be compressed, because files may be. */
function filesWith(node: RedisNode, text: string): string[] {
  const pieces = text.match(new RegExp(`.{${PIECE_LENGTH}}`, 'g')) ?? [];
  return readdirSync(node.dir, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name))
    .filter((path) => {
      const bytes = readFileSync(path, 'latin1');
      return pieces.some((piece) => bytes.includes(piece));
    });
}

async function info(node: RedisNode, name: string): Promise<string | undefined> {
  return new RegExp(`^${name}:(.*?)\r?$`, 'm').exec(String(await askRedis(node, ['INFO'])))?.[1];
}

async function rewrite(node: RedisNode): Promise<void> {
  const isOver = async () =>
    (await info(node, 'aof_rewrite_in_progress')) === '0' && (await info(node, 'aof_rewrite_scheduled')) === '0';
  // After a full copy a replica starts its own rewrite, whose input may still have the erased item.
  await waitFor(isOver, { ...WAIT, what: `${node.name} did not end the rewrite that it had begun` });
  await askRedis(node, ['CONFIG', 'SET', 'aof-use-rdb-preamble', 'no']);
  await askRedis(node, ['BGREWRITEAOF']);
  await waitFor(isOver, { ...WAIT, what: `${node.name} did not rewrite its append-only file` });
  expect(await info(node, 'aof_last_bgrewrite_status')).toBe('ok');
}

// Redis only marks an erased entry if its block has others, and a snapshot contains the whole block.
test.each([
  ['alone in its block of the log', false],
  ['beside another one', true],
])(
  'a content %s that was copied to a new replica and erased is in no file after every node has rewritten its files',
  async (_where, isNeighbour) => {
    // Long enough that there is no failover while the replica is down.
    await using own = await ownRedisSet({ downAfterMs: 60_000 });
    const { nodes } = own;
    await using store = await openTestStore({ access: accessTo(own.sentinels) });
    const secret = randomBytes(60).toString('base64');
    const partitionOf = (text: string): number => placeOf(store.keyspace, command(text).identity).partition;
    const other = Array.from({ length: 1_000 }, (_, i) => `a content that stays ${i}`).find(
      (text) => (partitionOf(text) === partitionOf(secret)) === isNeighbour,
    ) as string;
    const [position] = await saved(store, command(secret), command(other));
    for (const node of nodes) expect(filesWith(node, secret), node.name).not.toEqual([]);

    // A full copy is another file in another format.
    const replica = nodes[2] as RedisNode;
    await replica.kill();
    rmSync(join(replica.dir, 'appendonlydir'), { recursive: true });
    await replica.start();
    const isBack = async () => (await info(replica, 'master_link_status').catch(() => '')) === 'up';
    await waitFor(isBack, { ...WAIT, what: 'the replica did not come back' });

    expect(await waitFor(() => store.erasure.erase(position!), { ...WAIT, what: 'not erased' })).toBe('erased');
    for (const node of nodes) await rewrite(node);
    // The file of an earlier full copy stays on the replica.
    expect(filesWith(replica, secret)).toEqual([join(replica.dir, 'dump.rdb')]);
    for (const node of nodes) rmSync(join(node.dir, 'dump.rdb'), { force: true });
    for (const node of nodes) expect(filesWith(node, secret), node.name).toEqual([]);
    expect(filesWith(nodes[0] as RedisNode, other)).not.toEqual([]);
  },
);
