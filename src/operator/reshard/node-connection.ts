// Sends commands to single nodes.
import type { Redis } from 'ioredis';
import { type ClusterNode, parseClusterNodes } from '../../redis/masters/cluster-nodes.ts';
import { repliesOf } from '../../redis/connection/connect.ts';
import { newClient, nodeIn, type StoreAccess } from '../../redis/connection/connection-options.ts';

/** The longest time that a node needs for one command. Some read megabytes. */
export const COMMAND_SILENCE_MS = 10_000;

/** The simulation sets `connect`. */
export type NodeAccess = StoreAccess & { readonly connect?: (address: string) => Promise<Redis & Disposable> };

/**
 * Never reconnects: a node that restarted or was replaced may have other data than the part that was copied before. Throws
 * if the node does not answer.
 */
export async function connectToOne(address: string, access: NodeAccess): Promise<Redis & Disposable> {
  if (access.connect !== undefined) return access.connect(address);
  const client = newClient('shards', nodeIn(access, address), COMMAND_SILENCE_MS, {
    lazyConnect: true,
    enableReadyCheck: false,
    retryStrategy: () => null,
    reconnectOnError: () => false,
  });
  // Commands fail with the same error.
  client.on('error', () => {});
  await client.connect();
  return Object.assign(client, { [Symbol.dispose]: () => client.disconnect() });
}

export type Command = readonly [name: string, ...args: (string | number | Buffer)[]];

/** Sends the commands together. Throws the first error. Replies to `callBuffer` are binary. */
export function sendAll(
  redis: Redis,
  commands: readonly Command[],
  call: 'call' | 'callBuffer' = 'call',
): Promise<unknown[]> {
  const pipeline = redis.pipeline();
  for (const [name, ...args] of commands) pipeline[call](name, ...args);
  return repliesOf(pipeline);
}

/** Like `sendAll`, for a slot that the node imports. Each command needs its own ASKING. */
export async function sendImported(redis: Redis, commands: readonly Command[]): Promise<unknown[]> {
  const asking = commands.flatMap((command): Command[] => [['ASKING'], command]);
  return (await sendAll(redis, asking)).filter((_, i) => i % 2 === 1);
}

/** Sends the commands on a new connection. */
export async function ask(address: string, access: StoreAccess, commands: readonly Command[]): Promise<unknown[]> {
  using node = await connectToOne(address, access);
  return await sendAll(node, commands);
}

/** All nodes, as this one sees them. */
export const nodesAt = async (node: Redis): Promise<ClusterNode[]> =>
  parseClusterNodes(String(await node.call('CLUSTER', 'NODES')));

/** All nodes, as the one at this address sees them. */
export async function nodesSeenBy(address: string, access: StoreAccess): Promise<ClusterNode[]> {
  const [reply] = await ask(address, access, [['CLUSTER', 'NODES']]);
  return parseClusterNodes(String(reply));
}

/** The names of all keys that match, in parts. Keys that appear or disappear meanwhile may be missing. */
export const keysLike = (redis: Redis, match: string): AsyncIterable<string[]> =>
  redis.scanStream({ match, count: 1_000 });
