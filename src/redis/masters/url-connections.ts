// Keeps all connections at the node that REDIS_URL leads to. In a failover, a provider moves the name, and open connections
// stay at the former master. Only those that write would notice it.
import type { Redis } from 'ioredis';
import { reconnect } from '../connection/connect.ts';
import { parseInfo } from '../connection/node-info.ts';
import { nodeIdIn } from './replication-info.ts';

export class UrlConnections {
  /** The ready connections, and the id of the node of each; null until it has answered. */
  readonly #nodeIds = new Map<Redis, string | null>();
  readonly #onClosed: () => void;
  #markerSha1 = '';

  /** `onClosed` is called when a connection ends for another reason than a call here. */
  constructor(onClosed: () => void) {
    this.#onClosed = onClosed;
  }

  /** Call it before the client subscribes to anything, because it cannot send INFO afterwards. */
  add(client: Redis): Redis {
    client.on('ready', () => void this.#identify(client));
    client.on('close', () => {
      if (this.#nodeIds.delete(client)) this.#onClosed();
    });
    return client;
  }

  /** Null until its node has answered, and from the moment that it is told to reconnect, although replies can still arrive. */
  nodeIdOf(client: Redis): string | null {
    return this.#nodeIds.get(client) ?? null;
  }

  /** Reconnects those that lead to another node. */
  follow(nodeId: string): void {
    for (const [client, id] of this.#nodeIds) if (id !== null && id !== nodeId) this.#reconnect(client);
  }

  /**
   * Makes this cached script the id of a node that hides its own. Empty: there is none. Replicas would copy a Redis key, but they
   * do not copy the script cache.
   */
  useMarker(sha1: string): void {
    const isFirst = this.#markerSha1 === '' && sha1 !== '';
    this.#markerSha1 = sha1;
    if (isFirst) for (const client of this.#nodeIds.keys()) void this.#identify(client);
  }

  reconnectAll(): void {
    for (const client of this.#nodeIds.keys()) this.#reconnect(client);
  }

  #reconnect(client: Redis): void {
    this.#nodeIds.delete(client);
    reconnect(client);
  }

  async #identify(client: Redis): Promise<void> {
    const { stream } = client;
    this.#nodeIds.set(client, null);
    const marker = this.#markerSha1;
    // Both at once, because the client may subscribe next.
    const [info, exists] = await Promise.all([
      client.info().catch(() => ''),
      marker === '' ? null : client.script('EXISTS', marker).catch(() => null),
    ]);
    const nodeId = nodeIdIn(parseInfo(info)) || (isCached(exists) ? marker : '');
    if (client.stream === stream && this.#nodeIds.has(client)) this.#nodeIds.set(client, nodeId);
  }
}

/** Takes the reply of SCRIPT EXISTS for one script. */
export const isCached = (reply: unknown): boolean => Array.isArray(reply) && reply[0] === 1;
