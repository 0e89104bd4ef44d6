// Opens and closes Redis connections, and keeps them connected to the master.
import type { ChainableCommander, Redis } from 'ioredis';
import { PollLoop } from '../../lib/poll-loop.ts';
import { waitAtMost } from '../../lib/timeout.ts';
import { clientOptions, type ConnectionName, newClient, nodeIn, type StoreAccess } from './connection-options.ts';
import { QUERY_OPTIONS } from './query-options.ts';
import { GatedRedis } from './gated-redis.ts';
import { peerOf } from './peers.ts';

const LISTENER_PING_MS = 1_000;

/** Reports changes of a connection, not every failed attempt. `shard` names the one of a Redis Cluster. */
export type ConnectionObserver = {
  up(connection: ConnectionName, shard?: string): void;
  down(connection: ConnectionName, shard?: string): void;
  reconnecting(connection: ConnectionName): void;
  /** The first error since the connection was last up. */
  failed(connection: ConnectionName, error: Error, shard?: string): void;
};

/**
 * Opens a connection that follows the master. Commands fail at once while it is disconnected, and are never sent twice.
 * `silenceMs` is the longest time that a healthy server needs for one command.
 */
export function connect(
  name: ConnectionName,
  access: StoreAccess,
  silenceMs: number,
  observer: ConnectionObserver,
  shard?: string,
): Redis {
  return observe(newClient(name, access, silenceMs), name, observer, shard);
}

/** The same, with a gate that the caller must open. */
export function connectGated(...[name, access, silenceMs, observer, shard]: Parameters<typeof connect>): GatedRedis {
  return observe(new GatedRedis(clientOptions(name, access, silenceMs)), name, observer, shard);
}

/** Opens a connection on which `MasterWatch` queries one node. */
export function connectToWatch(
  address: string | (() => string | null),
  access: StoreAccess,
  observer: ConnectionObserver,
): Redis {
  return observe(newClient('watch', nodeIn(access, address), 0, QUERY_OPTIONS), 'watch', observer);
}

export function connectToSentinel(
  address: string,
  { sentinelUsername: username, sentinelPassword: password, tlsCa }: StoreAccess,
  observer: ConnectionObserver,
): Redis {
  const access = nodeIn({ username, password, tlsCa }, address);
  return observe(newClient('sentinel', access, 0, QUERY_OPTIONS), 'sentinel', observer);
}

/** Opens a connection to the master for one channel. Not reported, because it exists only for the status page. */
export function connectToListen(access: StoreAccess): Redis {
  // The caller subscribes whenever it is ready. The automatic attempt of ioredis would end the process with an unhandled
  // rejection if the server is paused.
  const listener = newClient('status', access, 0, { autoResubscribe: false });
  // A subscribed connection does not notice a dead server. So a PING starts socketTimeout whenever the messages stop.
  let isQuiet = true;
  listener.on('message', () => (isQuiet = false));
  const pinging: PollLoop = new PollLoop(async () => {
    if (listener.status === 'ready' && isQuiet) listener.ping().catch(() => {});
    else if (leaving.has(listener) && listener.status === 'end') pinging.close();
    isQuiet = true;
  }, LISTENER_PING_MS);
  return observe(listener, 'status', UNOBSERVED);
}

export const UNOBSERVED: ConnectionObserver = { up() {}, down() {}, reconnecting() {}, failed() {} };

/** The last error of each client that has no connection. ioredis rejects its commands without naming the reason. */
const faults = new WeakMap<Redis, Error>();

/** Returns why a command of this client failed: `error`, or why there is no connection. */
export const reasonOf = (client: Redis, error: Error): Error => faults.get(client) ?? error;

/** Clients that must not reconnect. */
const leaving = new WeakSet<Redis>();

/** Sends QUIT, so that no reply is cut, and closes the connection after `graceMs`. */
export async function leave(clients: readonly Redis[], graceMs: number): Promise<void> {
  for (const client of clients) leaving.add(client);
  const goodbyes = clients.map((client) => client.quit().catch(() => {}));
  await waitAtMost(Promise.all(goodbyes), graceMs);
  for (const client of clients) client.disconnect();
}

/** Connects to these nodes, and closes the connections to all others. */
export function connectOnly(
  clients: Map<string, Redis>,
  nodes: ReadonlySet<string>,
  connectTo: (node: string) => Redis,
): void {
  for (const node of nodes) if (!clients.has(node)) clients.set(node, connectTo(node));
  for (const [node, client] of clients) {
    if (nodes.has(node)) continue;
    clients.delete(node);
    void leave([client], 0);
  }
}

/** Sends the commands of a pipeline, and returns their replies. Throws the first error. */
export async function repliesOf(pipeline: ChainableCommander): Promise<unknown[]> {
  return ((await pipeline.exec()) ?? []).map(([error, reply]) => {
    if (error !== null) throw error;
    return reply;
  });
}

/** Reconnects. Does nothing while the client is connecting. */
export function reconnect(client: Redis): void {
  if (!leaving.has(client) && (client.status === 'ready' || client.status === 'connect')) client.disconnect(true);
}

/** Reconnects what does not lead to the master: after a planned failover, connections to the former one stay open. */
export function follow(masterPeers: ReadonlySet<string>, clients: Iterable<Redis>): void {
  // Empty while the master is unknown, or its name does not resolve.
  if (masterPeers.size === 0) return;
  for (const client of clients) if (!masterPeers.has(peerOf(client))) reconnect(client);
}

/** Joins the commands until `sendHeld`, or the end of this turn of the event loop, into one socket write. That halves their cost. */
export function holdWrites({ stream }: Redis): void {
  // There is no stream before the first connection attempt.
  if (!stream || stream.writableCorked > 0) return;
  stream.cork();
  setImmediate(uncork, stream);
}

export function sendHeld({ stream }: Redis): void {
  if (stream) uncork(stream);
}

function uncork(stream: Redis['stream']): void {
  if (stream.writableCorked > 0) stream.uncork();
}

function observe<C extends Redis>(client: C, name: ConnectionName, observer: ConnectionObserver, shard?: string): C {
  let isUp = false;
  let isErrorReported = false;
  client.on('ready', () => {
    isUp = true;
    isErrorReported = false;
    faults.delete(client);
    observer.up(name, shard);
  });
  client.on('close', () => {
    // Failed attempts also emit this event.
    if (isUp) observer.down(name, shard);
    isUp = false;
  });
  client.on('reconnecting', () => observer.reconnecting(name));
  client.on('error', (error: Error) => {
    faults.set(client, error);
    if (!isErrorReported) observer.failed(name, error, shard);
    isErrorReported = true;
  });
  return client;
}
