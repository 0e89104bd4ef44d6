// Reads and steals the locks in Redis.
import { Redis } from 'ioredis';
import { clientOptions } from '../../stack/ask-redis.ts';
import type { RedisNode } from '../../stack/redis-node.ts';

/** Longer than a save, so that the former holder notices it, but short. */
const STOLEN_FOR_MS = 300;
/** The ACL allows only the exact pattern in ops/redis/users.acl. */
const EVENTS = '__key*__:*';
const OF_A_LOCK = '__keyspace@0__:lock:';

/** All locks that are held now, with their values. */
export async function heldLocks(node: RedisNode): Promise<string[]> {
  const client = new Redis({ ...clientOptions(node), retryStrategy: () => null });
  client.on('error', () => {});
  try {
    const locks: string[] = [];
    let cursor = '0';
    do {
      const [next, keys] = await client.scan(cursor, 'MATCH', 'lock:*', 'COUNT', 50_000);
      for (const key of keys) locks.push(`${key} ${await client.get(key)}`);
      cursor = next;
    } while (cursor !== '0');
    return locks;
  } finally {
    client.disconnect();
  }
}

/** Replaces every new lock by its own until it is disposed of. */
export class LockThief implements AsyncDisposable {
  #stolen = 0;
  readonly #events: Redis;
  readonly #commands: Redis;

  private constructor(events: Redis, commands: Redis) {
    this.#events = events;
    this.#commands = commands;
  }

  static async at(node: RedisNode): Promise<LockThief> {
    const clients = [new Redis(clientOptions(node)), new Redis(clientOptions(node))] as const;
    for (const client of clients) client.on('error', () => {});
    const thief = new LockThief(...clients);
    await thief.#commands.config('SET', 'notify-keyspace-events', 'K$');
    thief.#events.on('pmessage', (_pattern, channel: string) => {
      if (channel.startsWith(OF_A_LOCK)) void thief.#steal(channel);
    });
    await thief.#events.psubscribe(EVENTS);
    return thief;
  }

  get stolen(): number {
    return this.#stolen;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#events.disconnect();
    await this.#commands.config('SET', 'notify-keyspace-events', '').catch(() => {});
    this.#commands.disconnect();
  }

  async #steal(channel: string): Promise<void> {
    const lock = channel.slice(channel.indexOf(':') + 1);
    // Ignore the event of our own lock.
    const taken = await this.#commands
      .eval(
        `local holder = redis.call('GET', KEYS[1])
        if not holder or holder:sub(1, 6) == 'stolen' then return 0 end
        redis.call('SET', KEYS[1], 'stolen' .. holder:sub(7), 'PX', ARGV[1])
        return 1`,
        1,
        lock,
        STOLEN_FOR_MS,
      )
      .catch(() => 0);
    this.#stolen += Number(taken);
  }
}
