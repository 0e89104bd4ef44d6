// Power cuts: a node dies, and its disk lacks what was written in the last second.
import { readdirSync, statSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import type { Part } from '../../stack/part.ts';
import type { RedisNode } from '../../stack/redis-node.ts';
import type { Chaos } from './chaos.ts';

const UNWRITTEN_MS = 1_000;

/** Cuts the power of machines: kills these parts at once, and removes the last second from the logs of `nodes`. */
export async function cutPower(chaos: Chaos, nodes: readonly RedisNode[], others: readonly Part[] = []): Promise<void> {
  const cutLogs = nodes.map(noteLogSize);
  await chaos.rest(UNWRITTEN_MS);
  await chaos.kill(...nodes, ...others);
  nodes.forEach((node, i) => chaos.fault(`${cutLogs[i]?.()} bytes of the log of ${node.name} are gone`));
}

/** The Sentinel and the keeper on the machine of this node. */
export function neighboursOf(chaos: Chaos, node: RedisNode): readonly Part[] {
  const number = node.name.split('-').at(-1);
  return [...chaos.sentinels, ...chaos.keepers].filter(({ name }) => name.split('-').at(-1) === number);
}

/** The append-only file that the node writes to. */
export function newestLogOf({ dir }: RedisNode): string {
  const logs = join(dir, 'appendonlydir');
  const newest = readdirSync(logs)
    .filter((name) => name.endsWith('.incr.aof'))
    .map((name) => join(logs, name))
    .toSorted((a, b) => statSync(a).mtimeMs - statSync(b).mtimeMs)
    .at(-1);
  if (newest === undefined) throw new Error(`${logs} has no log.`);
  return newest;
}

/** Returns a function that removes what was written to the log since. It returns the number of bytes. */
export function noteLogSize(node: RedisNode): () => number {
  const newest = newestLogOf(node);
  const before = statSync(newest).size;
  return () => {
    const { size } = statSync(newest);
    truncateSync(newest, before);
    return size - before;
  };
}
