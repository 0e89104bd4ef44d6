// The one Redis node of the small deployment. It has the name and directory of the first node of a Sentinel deployment, into which it can grow.
import { join } from 'node:path';
import type { Part } from './part.ts';
import type { Ports } from './ports.ts';
import { RedisNode } from './redis-node.ts';
import { type RedisOptions, RedisServers, startAll } from './redis-servers.ts';
import { makeSecrets } from './secrets.ts';
import { LONGEST_MS } from './wait.ts';

export const SINGLE_NODE = 'redis-1';

type Options = RedisOptions & { readonly ports: Ports; readonly maxMemory?: string | undefined };

/** Starts the node and waits until it has loaded its data. Stops it if that fails. */
export async function startSingleRedis(options: Options): Promise<SingleRedis> {
  const { launcher, dir, ports, redisArgs: args = [], secrets = join(dir, 'secrets') } = options;
  makeSecrets(secrets);
  await using cleanup = new AsyncDisposableStack();
  const env = { REDIS_KEY_PREFIX: options.keyPrefix ?? '', REDIS_MAXMEMORY: options.maxMemory ?? '' };
  const place = { name: SINGLE_NODE, port: await ports.get(SINGLE_NODE) };
  const node = cleanup.use(RedisNode.data({ ...place, launcher, dir, secrets, env, args }, 'start-small.sh'));
  await startAll([node], options);
  await node.ready(LONGEST_MS, options.signal);
  return new SingleRedis({ nodes: [node], keepers: [], secrets }, cleanup.move());
}

export class SingleRedis extends RedisServers {
  get node(): RedisNode {
    return this.nodes[0] as RedisNode;
  }

  get settings(): Readonly<Record<string, string>> {
    return { REDIS_URL: `redis://${this.node.address}` };
  }

  get parts(): readonly Part[] {
    return this.nodes;
  }

  async masters(): Promise<RedisNode[]> {
    return [this.node];
  }

  async settled(timeoutMs = LONGEST_MS, signal?: AbortSignal): Promise<void> {
    await this.node.ready(timeoutMs, signal);
  }
}
