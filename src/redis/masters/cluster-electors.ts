// Queries all nodes of a Redis Cluster.
import type { Redis } from 'ioredis';
import { connectOnly, connectToWatch, type ConnectionObserver } from '../connection/connect.ts';
import { peerOf } from '../connection/peers.ts';
import type { ClusterTarget, StoreAccess } from '../connection/connection-options.ts';
import { type ClusterNode, parseClusterNodes } from './cluster-nodes.ts';
import { askMarks } from './fence-marks.ts';
import { parseRole } from './in-sync.ts';
import { ShardDiscovery } from './shard-discovery.ts';
import type { Election, RoleReply, Electors } from './watched-shard.ts';

export class ClusterElectors implements Electors {
  readonly kind = 'Masters';
  readonly #connect: (address: string) => Redis;
  /** The nodes in the settings, as `host:port`. They know the others. */
  readonly #listed: readonly string[];
  readonly #discovery = new ShardDiscovery();
  readonly #clients = new Map<string, Redis>();

  constructor({ nodes }: ClusterTarget, access: StoreAccess, observer: ConnectionObserver, pollNow: () => void) {
    this.#connect = (address) => connectToWatch(address, access, observer).on('ready', pollNow);
    this.#listed = nodes.map(({ host, port }) => `${host}:${port}`);
    connectOnly(this.#clients, new Set(this.#listed), this.#connect);
  }

  async ask(): Promise<Election> {
    const replies = (await Promise.all([...this.#clients.values()].map(askNode))).filter((reply) => reply !== null);
    const { hasMajority, ...election } = this.#discovery.update(replies.map(({ nodes }) => nodes));
    const known = new Set(replies.flatMap(({ nodes }) => nodes.flatMap(({ address }) => address ?? [])));
    // One node is not enough to forget others: after a restart without its data, it knows none.
    const isWhole = hasMajority && known.size > 0;
    const nodes = isWhole ? known : new Set([...known, ...this.#clients.keys(), ...this.#listed]);
    connectOnly(this.#clients, nodes, this.#connect);
    const byAddress = new Map(replies.map((reply) => [reply.nodes.find(({ isMyself }) => isMyself)?.address, reply]));
    return { ...election, roleOf: (master) => byAddress.get(master) ?? null };
  }

  close(): void {
    connectOnly(this.#clients, new Set(), this.#connect);
  }
}

type Reply = NonNullable<RoleReply> & { readonly nodes: readonly ClusterNode[] };

async function askNode(client: Redis): Promise<Reply | null> {
  try {
    const peer = peerOf(client);
    const [nodes, role, marks] = await Promise.all([
      client.call('CLUSTER', 'NODES'),
      client.call('ROLE'),
      askMarks(client),
    ]);
    return { peer, nodes: parseClusterNodes(String(nodes)), role: parseRole(role), marks };
  } catch {
    return null;
  }
}
