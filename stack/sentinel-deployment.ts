// A Redis master with replicas, Sentinels and keepers, on free ports of 127.0.0.1.
import { join } from 'node:path';
import type { Part } from './part.ts';
import { Ports } from './ports.ts';
import { MASTER_NAME, RedisNode } from './redis-node.ts';
import {
  createKeepers,
  onLoopback,
  portsFor,
  type RedisOptions,
  RedisServers,
  type ServerParts,
  startAll,
  stopAll,
} from './redis-servers.ts';
import { makeSecrets } from './secrets.ts';
import { masterAddress, waitUntilSettled } from './sentinels.ts';
import { LONGEST_MS, waitFor } from './wait.ts';

export type SentinelDeploymentOptions = RedisOptions & { readonly sentinels?: number };

/** Starts the deployment and waits until it has settled, see `SentinelDeployment.settled`. Stops it if that fails. */
export async function startSentinelDeployment(options: SentinelDeploymentOptions): Promise<SentinelDeployment> {
  const { launcher, dir, replicas = 2, sentinels = 3, keepers = 1, downAfterMs, redisArgs = [] } = options;
  const { signal, secrets = join(dir, 'secrets'), tls, hostOf = onLoopback } = options;
  makeSecrets(secrets);
  await using cleanup = new AsyncDisposableStack();
  const ports = options.ports ?? cleanup.use(await Ports.reserve());
  const redisPorts = await portsFor('redis', replicas + 1, ports);
  const sentinelPorts = await portsFor('sentinel', sentinels, ports);
  const addresses = sentinelPorts.map(([name, port]) => `${hostOf(name)}:${port}`).join(',');
  const env = {
    INITIAL_MASTER: `${hostOf('redis-1')}:${redisPorts[0]?.[1]}`,
    QUORUM: `${Math.floor(sentinels / 2) + 1}`,
    ...(downAfterMs === undefined ? {} : { DOWN_AFTER_MS: `${downAfterMs}` }),
  };
  const nodeEnv = {
    SENTINELS: addresses,
    REPLICA_PRIORITY: (options.hasFence ?? keepers > 0) ? '0' : '100',
    REDIS_KEY_PREFIX: options.keyPrefix ?? '',
  };
  const sentinelNodes = sentinelPorts.map(([name, port]) =>
    RedisNode.sentinel({ launcher, dir, secrets, tls, name, port, host: hostOf(name), env }),
  );
  const nodes = redisPorts.map(([name, port]) =>
    RedisNode.data({ launcher, dir, secrets, tls, name, port, host: hostOf(name), env: nodeEnv, args: redisArgs }),
  );
  const keeperParts = await createKeepers(options, ports, secrets, settingsFor(addresses));
  // Stopped in reverse order: without Sentinels, there is no failover during the stop.
  cleanup.defer(() => stopAll(nodes));
  cleanup.defer(() => stopAll(sentinelNodes));
  cleanup.defer(() => stopAll(keeperParts));
  await startAll([...sentinelNodes, ...nodes, ...keeperParts], options);
  await Promise.all([...sentinelNodes, ...nodes].map((part) => part.ready(LONGEST_MS, signal)));
  if (options.settle !== false) await waitUntilSettled(nodes, sentinelNodes, LONGEST_MS, signal);
  return new SentinelDeployment({ nodes, sentinelNodes, keepers: keeperParts, secrets }, cleanup.move());
}

const settingsFor = (sentinels: string) => ({ REDIS_SENTINELS: sentinels, REDIS_MASTER_NAME: MASTER_NAME });

export class SentinelDeployment extends RedisServers {
  readonly masterName = MASTER_NAME;
  readonly sentinelNodes: readonly RedisNode[];

  constructor(parts: ServerParts & { readonly sentinelNodes: readonly RedisNode[] }, cleanup: AsyncDisposableStack) {
    super(parts, cleanup);
    this.sentinelNodes = parts.sentinelNodes;
  }

  /** As in REDIS_SENTINELS. */
  get sentinels(): string {
    return this.sentinelNodes.map(({ address }) => address).join(',');
  }

  get settings(): Readonly<Record<string, string>> {
    return settingsFor(this.sentinels);
  }

  get parts(): readonly Part[] {
    return [...this.nodes, ...this.sentinelNodes, ...this.keepers];
  }

  async masters(timeoutMs?: number): Promise<RedisNode[]> {
    return [await this.masterNode(timeoutMs)];
  }

  /** The `host:port` of the master that a majority of the Sentinels names. */
  async master(): Promise<string> {
    return (await this.masterNode()).address;
  }

  /** The master as a node, to kill or pause it. */
  async masterNode(timeoutMs = LONGEST_MS): Promise<RedisNode> {
    const named = async (): Promise<RedisNode | undefined> => {
      const address = await masterAddress(this.sentinelNodes);
      return this.nodes.find((node) => node.address === address);
    };
    return waitFor(named, { timeoutMs, what: 'No majority of the Sentinels named a master' });
  }

  /**
   * Waits until all Sentinels see one healthy master, all other nodes as healthy replicas of it that could be promoted,
   * and each other, and all data is on every disk.
   */
  async settled(timeoutMs = LONGEST_MS, signal?: AbortSignal): Promise<void> {
    await waitUntilSettled(this.nodes, this.sentinelNodes, timeoutMs, signal);
  }
}
