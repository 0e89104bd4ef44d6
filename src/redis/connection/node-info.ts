// Reads INFO of a Redis node on its own connection, at the address that other nodes use. Not CONFIG, which managed Redis lacks.
import type { Redis } from 'ioredis';
import { leave } from './connect.ts';
import { newClient, type StoreAccess } from './connection-options.ts';
import { isRefusal } from './faults.ts';

/** The fields of INFO (empty without permission), and how far the clock of the node is ahead of ours. */
export type NodeInfo = { readonly fields: ReadonlyMap<string, string>; readonly clockAheadMs: number };

/** For a client that connects on request, and only once. */
export const ONE_ATTEMPT = { lazyConnect: true, enableReadyCheck: false, retryStrategy: () => null };

/** Queries one node. Returns the reason if it does not respond. */
export async function askInfo(access: StoreAccess): Promise<NodeInfo | Error> {
  const info = await askOnce(access, async (client) => {
    const askedAt = Date.now();
    const fields = parseInfo(String(await client.call('INFO')));
    return { fields, clockAheadMs: aheadOf(askedAt, Date.now(), Number(fields.get('server_time_usec')) / 1_000) };
  });
  const isRefused = info instanceof Error && /^NOPERM|^ERR .*\binfo\b/i.test(info.message);
  return isRefused ? { fields: new Map(), clockAheadMs: 0 } : info;
}

/** Runs `ask` on a new connection. Returns its result, or the first error. */
export async function askOnce<T>(access: StoreAccess, ask: (client: Redis) => Promise<T>): Promise<T | Error> {
  const client = newClient('setup', access, 0, ONE_ATTEMPT);
  // connect() rejects with "Connection is closed" whatever the reason was.
  const errors: Error[] = [];
  client.on('error', (error: Error) => errors.push(error));
  try {
    await client.connect();
    const result = await ask(client);
    // Such as a missing database, which ioredis ignores: it would use database 0.
    return errors[0] ?? result;
  } catch (error) {
    return errors[0] ?? (error as Error);
  } finally {
    void leave([client], 0);
  }
}

export function parseInfo(text: string): Map<string, string> {
  const lines = text.split('\r\n').filter((line) => line.includes(':'));
  return new Map(lines.map((line) => [line.slice(0, line.indexOf(':')), line.slice(line.indexOf(':') + 1)]));
}

/** WAITAOF came with Redis 7.2. Valkey reports the version of Redis that it is compatible with. */
export const lacksWaitAof = (fields: NodeInfo['fields']): boolean => {
  const [major = 8, minor = 0] = fields.get('redis_version')?.split('.').map(Number) ?? [];
  return major < 7 || (major === 7 && minor < 2);
};

/** Only a difference beyond the duration of the request is certain. */
function aheadOf(askedAt: number, answeredAt: number, serverTime: number): number {
  if (serverTime > answeredAt) return serverTime - answeredAt;
  return serverTime < askedAt ? serverTime - askedAt : 0;
}

/** As Redis compares them. Without a limit, or if a provider refuses INFO, `limitBytes` is 0. */
export type NodeMemory = { readonly usedBytes: number; readonly limitBytes: number };

/** On a connection that is open. Throws the errors of ioredis. */
export async function readMemory(redis: Redis): Promise<NodeMemory> {
  const info = parseInfo(await redis.info('memory').catch(emptyIfRefused));
  const bytesOf = (field: string): number => Number(info.get(field) ?? 0);
  return { usedBytes: bytesOf('used_memory') - bytesOf('mem_not_counted_for_evict'), limitBytes: bytesOf('maxmemory') };
}

/**
 * The id of a node's process, and for how long its main thread has worked. The time of the event loop, from Redis 7.2 on,
 * also shows a CPU quota. But it includes each wait for the disk, which a few saves a second can fill. Throws like `readMemory`.
 */
export async function readWorkedMs(redis: Pick<Redis, 'info'>, waitsForDisk: boolean): Promise<[string, number]> {
  const info = parseInfo(await redis.info().catch(emptyIfRefused));
  const valueOf = (field: string): number => Number(info.get(field) ?? 0);
  const cpuMs = 1_000 * (valueOf('used_cpu_sys_main_thread') + valueOf('used_cpu_user_main_thread'));
  return [info.get('run_id') ?? '', waitsForDisk ? cpuMs : valueOf('eventloop_duration_sum') / 1_000 || cpuMs];
}

function emptyIfRefused(error: Error): string {
  if (isRefusal(error)) return '';
  throw error;
}
