// Options of all Redis clients. With the defaults of ioredis, they could lose data or wait for ever.
import { createConnection, isIP } from 'node:net';
import { setTimeout } from 'node:timers/promises';
import { connect, type ConnectionOptions } from 'node:tls';
import { AbstractConnector, Redis, type RedisOptions, type SentinelConnector } from 'ioredis';

type Address = { readonly host: string; readonly port: number };

/** Parses `host:port`. Redis and Sentinel write IPv6 addresses without brackets. */
export function addressOf(text: string): Address {
  const colon = text.lastIndexOf(':');
  return { host: text.slice(0, colon), port: Number(text.slice(colon + 1)) };
}

export type SentinelTarget = {
  readonly kind: 'sentinel';
  readonly sentinels: readonly Address[];
  readonly masterName: string;
};
/** Any of its nodes. They know the others. */
export type ClusterTarget = { readonly kind: 'cluster'; readonly nodes: readonly Address[] };

export type StoreTarget =
  /** `isSmall`: the node of the small deployment, which has our rights, and is meant to have no replica. */
  | { readonly kind: 'standalone'; readonly url: string; readonly isSmall?: true }
  /** One node, as Redis and Sentinel name it, or whichever is master at each attempt to connect; null while it is unknown. */
  | { readonly kind: 'node'; readonly address: string | (() => string | null) }
  | SentinelTarget
  | ClusterTarget
  /** A Sentinel deployment whose partitions move to a cluster. */
  | { readonly kind: 'migrating'; readonly from: SentinelTarget; readonly to: ClusterTarget };

export type StoreAccess = {
  readonly target: StoreTarget;
  readonly username?: string | undefined;
  readonly password?: string | undefined;
  readonly sentinelUsername?: string | undefined;
  readonly sentinelPassword?: string | undefined;
  /** The CA of the certificates of Redis and Sentinel, as PEM. Turns TLS on. */
  readonly tlsCa?: string | undefined;
  /**
   * True while this process uses a Sentinel deployment and the cluster to which its items move. `shards import` finds such instances
   * by the names of their connections.
   */
  readonly isMigrating?: boolean;
};

export type ConnectionName =
  | 'commit'
  | 'redlock'
  | 'command'
  | 'read'
  | 'feed'
  | 'watch'
  | 'sentinel'
  | 'status'
  | 'delivery'
  | 'wait';

type ClientName = ConnectionName | 'keeper' | 'setup' | 'shards';

/** `silenceMs` is the longest time that a healthy server needs for one command. `options` override the usual ones. */
export function newClient(name: ClientName, access: StoreAccess, silenceMs: number, options: RedisOptions = {}): Redis {
  return new Redis(clientOptions(name, access, silenceMs, options));
}

export function clientOptions(name: ClientName, access: StoreAccess, silenceMs: number, options: RedisOptions = {}) {
  const { username, password } = access;
  return {
    ...commonOptions(access.isMigrating === true ? `migrating-${name}` : name, silenceMs),
    ...(username !== undefined && { username }),
    ...(password !== undefined && { password }),
    ...targetOptions(access),
    ...options,
    replyMapping: 'legacy' as const,
  };
}

/** Access to one node with the same user. */
export const nodeIn = (access: Omit<StoreAccess, 'target'>, address: string | (() => string | null)): StoreAccess => ({
  ...access,
  target: { kind: 'node', address },
});

export function commonOptions(name: ClientName | `migrating-${ClientName}`, silenceMs: number): RedisOptions {
  return {
    connectionName: `items-${name}`,
    // RESP2 is enough and needs no permission for HELLO.
    protocol: 2,
    // A queued command would run later, when its lock has expired and its client has a response.
    enableOfflineQueue: false,
    // A command whose reply was lost may have run. If ioredis sent it again, it could run twice, and a repeated WAIT
    // would confirm a write that the new master never saw.
    autoResendUnfulfilledCommands: false,
    // With the option above: rejects running commands when the connection closes.
    maxRetriesPerRequest: 0,
    // Would separate a script from its WAIT.
    enableAutoPipelining: false,
    // A paused server keeps its TCP connection, so only silence reveals it. The socket timeout is shorter, because
    // commandTimeout keeps the dead socket open.
    socketTimeout: silenceMs + 1_000,
    commandTimeout: silenceMs + 1_500,
    connectTimeout: 1_000,
    keepAlive: 5_000,
    // The default grows to 5 s, longer than a failover.
    retryStrategy: () => 100 + Math.random() * 150,
    // 1 reconnects without repeating the command. 2 would repeat it without its WAIT.
    reconnectOnError: (error) => (error.message.startsWith('READONLY') ? 1 : false),
    // Also checks that the node is master. Needs permission for INFO.
    enableReadyCheck: true,
  };
}

function targetOptions({ target, tlsCa }: StoreAccess): NodeOptions {
  const tls = tlsCa === undefined ? {} : { tls: { ca: tlsCa } };
  if (target.kind === 'node') return { ...tls, address: target.address, Connector: NodeConnector };
  if (target.kind !== 'standalone') throw new TypeError('Connect to the masters that MasterWatch finds.');
  const url = new URL(target.url);
  const db = url.pathname.slice(1);
  return {
    address: `${url.hostname.replace(/^\[|\]$/g, '')}:${url.port || 6379}`,
    Connector: NodeConnector,
    // It would never connect to a provider that refuses INFO. `UrlWatch` checks the role.
    enableReadyCheck: false,
    ...(url.username === '' ? {} : { username: decodeURIComponent(url.username) }),
    ...(url.password === '' ? {} : { password: decodeURIComponent(url.password) }),
    ...(db === '' ? {} : { db: Number(db) }),
    ...(url.protocol === 'rediss:' ? { tls: {} } : {}),
    ...tls,
  };
}

const UNKNOWN_MASTER_POLL_MS = 20;

type NodeOptions = Omit<RedisOptions, 'tls'> & {
  readonly address: string | (() => string | null);
  readonly tls?: ConnectionOptions;
};
type Stream = Awaited<ReturnType<SentinelConnector['connect']>>;

class NodeConnector extends AbstractConnector {
  readonly #address: NodeOptions['address'];
  readonly #tls: ConnectionOptions | undefined;

  constructor(options: unknown) {
    const { address, tls, disconnectTimeout = 0 } = options as NodeOptions;
    super(disconnectTimeout);
    this.#address = address;
    this.#tls = tls;
  }

  override async connect(): Promise<Stream> {
    this.connecting = true;
    const address = addressOf(await this.#knownAddress());
    // Node sends no server name by itself, and some providers route by it. An IP address is not allowed there (RFC 6066).
    const name = isIP(address.host) === 0 ? { servername: address.host } : {};
    this.stream = this.#tls === undefined ? createConnection(address) : connect({ ...address, ...name, ...this.#tls });
    this.stream.once('error', (error: Error) => (this.firstError = error));
    // ioredis handles only the first error. If a TLS handshake is aborted and the certificate is rejected, the socket emits
    // two (Node 24.21.0, ioredis 6.0.0), and the second one would end the process.
    return this.stream.on('error', () => {});
  }

  /** Waits, because ioredis would never connect again after an error here. */
  async #knownAddress(): Promise<string> {
    for (;;) {
      const address = typeof this.#address === 'string' ? this.#address : this.#address();
      // After `disconnect`.
      if (!this.connecting) throw new Error('Connection is closed.');
      if (address !== null) return address;
      await setTimeout(UNKNOWN_MASTER_POLL_MS, undefined, { ref: false });
    }
  }

  /** Whether to use the node with these fields of INFO. */
  override check({ role }: { readonly role?: string }): boolean {
    return typeof this.#address === 'string' || role !== 'slave';
  }
}
