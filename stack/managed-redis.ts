// Imitates a provider of managed Redis: one address, a master with replicas, no append-only file, and few commands.
// It fails over only when it is told to, and then promotes whichever replica it is given.
import { join } from 'node:path';
import { askRedis } from './ask-redis.ts';
import type { Part } from './part.ts';
import { Ports } from './ports.ts';
import { RedisNode } from './redis-node.ts';
import { portsFor, type RedisOptions, RedisServers, type ServerParts, startAll, stopAll } from './redis-servers.ts';
import { Relay } from './relay.ts';
import { loginAs, makeSecrets, type Role } from './secrets.ts';
import { LONGEST_MS, waitFor } from './wait.ts';

const NODE_ARGS = ['--save', '', '--repl-diskless-sync-delay', '0'];
const ALL_RIGHTS = ['~*', '&*', '+@all'];
/** What providers keep from their customers. CONFIG, ROLE and REPLICAOF are among the commands of `@admin`. */
const CUSTOMER_RIGHTS = [...ALL_RIGHTS, '-@admin', '-client', '-cluster'];

export type Plan = Pick<RedisOptions, 'replicas'> & {
  /** Further commands that the service may not use. */
  readonly refuses?: readonly string[];
};

export async function startManagedRedis(options: RedisOptions & Plan): Promise<ManagedRedis> {
  const { launcher, dir, replicas = 2, redisArgs = [], refuses = [], signal, secrets = join(dir, 'secrets') } = options;
  makeSecrets(secrets);
  await using cleanup = new AsyncDisposableStack();
  const ports = options.ports ?? cleanup.use(await Ports.reserve());
  const user = (role: Role, rights: readonly string[]) => [
    '--user',
    role,
    'on',
    `>${loginAs(secrets, role).password}`,
    ...rights,
  ];
  const customerRights = [...CUSTOMER_RIGHTS, ...refuses.map((command) => `-${command}`)];
  const customer = [...user('service', customerRights), ...user('archiver', customerRights)];
  const args = [...NODE_ARGS, ...customer, ...user('operator', ALL_RIGHTS), ...redisArgs];
  const nodes = (await portsFor('redis', replicas + 1, ports)).map(([name, port]) =>
    RedisNode.plain({ launcher, dir, secrets, name, port, env: {}, args }),
  );
  const links = new Map<RedisNode, Relay>();
  for (const node of nodes) links.set(node, cleanup.use(await Relay.start(null)));
  const address = cleanup.use(await Relay.start(nodes[0]?.port ?? null));
  cleanup.defer(() => stopAll(nodes));
  await startAll(nodes, options);
  const redis = new ManagedRedis({ nodes, keepers: [], secrets, address, links }, cleanup.move());
  await redis.settled(LONGEST_MS, signal).catch(async (error: unknown) => {
    await redis.stop();
    throw error;
  });
  return redis;
}

const roleOf = async (node: RedisNode) => (await askRedis(node, ['ROLE'])) as unknown[];

type ManagedParts = ServerParts & { readonly address: Relay; readonly links: ReadonlyMap<RedisNode, Relay> };

export class ManagedRedis extends RedisServers {
  /** What REDIS_URL names. */
  readonly address: Relay;
  readonly #links: ManagedParts['links'];
  #master: RedisNode;
  #failovers = 0;

  constructor(parts: ManagedParts, cleanup: AsyncDisposableStack) {
    super(parts, cleanup);
    this.address = parts.address;
    this.#links = parts.links;
    this.#master = parts.nodes[0] as RedisNode;
  }

  get settings(): Readonly<Record<string, string>> {
    return { REDIS_URL: `redis://127.0.0.1:${this.address.port}` };
  }

  get parts(): readonly Part[] {
    return this.nodes;
  }

  get master(): RedisNode {
    return this.#master;
  }

  get replicas(): readonly RedisNode[] {
    return this.nodes.filter((node) => node !== this.#master);
  }

  get failovers(): number {
    return this.#failovers;
  }

  async masters(): Promise<RedisNode[]> {
    return [this.#master];
  }

  /** The link from this node to its master. Hold it to make the replica lag, reset it to null to make it drop out. */
  linkOf(node: RedisNode): Relay {
    return this.#links.get(node) as Relay;
  }

  /** Makes this node master, with whatever it has received, and moves the address. No other node is told. */
  async promote(node: RedisNode): Promise<void> {
    this.linkOf(node).reset(null);
    await askRedis(node, ['REPLICAOF', 'NO', 'ONE']);
    this.#master = node;
    this.address.to = node.port;
    this.#failovers++;
  }

  /** Makes a running node a replica of the master. */
  async attach(node: RedisNode): Promise<void> {
    const link = this.linkOf(node);
    if (link.to === this.#master.port) link.release();
    else link.reset(this.#master.port);
    await node.ready();
    await askRedis(node, ['REPLICAOF', '127.0.0.1', `${link.port}`]);
  }

  /** Attaches all other nodes, and waits until each has copied the data. */
  async settled(timeoutMs = LONGEST_MS, signal?: AbortSignal): Promise<void> {
    await this.#master.ready(timeoutMs, signal);
    for (const node of this.replicas) await this.attach(node);
    const isSettled = async (): Promise<boolean> => {
      const [, , online] = await roleOf(this.#master);
      const roles = await Promise.all(this.replicas.map(roleOf));
      return (online as unknown[]).length === roles.length && roles.every(([, , , link]) => link === 'connected');
    };
    await waitFor(isSettled, { timeoutMs, signal, what: 'not all replicas followed the master' });
  }

  /** None count: the service must live with the commands that a provider refuses. */
  override async refused(): Promise<string[]> {
    return [];
  }
}
