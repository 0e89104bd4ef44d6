// The whole system with an archiver, and what tests do with it from outside.
import { execFile } from 'node:child_process';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { SOURCES } from '../../stack/events.ts';
import { RedisNode } from '../../stack/redis-node.ts';
import type { RedisServers } from '../../stack/redis-servers.ts';
import { ROOT } from '../../stack/root.ts';
import type { Stack, StackOptions } from '../../stack/stack.ts';
import { waitFor } from '../../stack/wait.ts';
import { COMPILE_CACHE } from './compile-cache.ts';
import { scrape, sumOf } from './metrics-text.ts';
import { temporaryFolder } from './temporary-folder.ts';

/** With the sources of events.ts. */
export function archiveStack(maxmemory: string, subscriptions: object, sources: object = {}): StackOptions {
  const dir = temporaryFolder('archive');
  const env = { SOURCES_FILE: join(dir, 'sources.json'), SUBSCRIPTIONS_FILE: join(dir, 'subscriptions.json') };
  writeFileSync(env.SOURCES_FILE, JSON.stringify({ sources: { ...SOURCES, ...sources } }));
  writeFileSync(env.SUBSCRIPTIONS_FILE, JSON.stringify({ subscriptions }));
  return { dir, env, redisArgs: ['--maxmemory', maxmemory], instances: 1, archivers: 1, restart: true };
}

export const trimmedItems = async ({ archivers }: Stack<RedisServers>): Promise<number> =>
  sumOf(await scrape(archivers[0]!.url), 'archive_trimmed_items');

/** Starts all nodes and Sentinels again with empty disks. */
export async function loseAllData({ parts }: RedisServers): Promise<void> {
  await Promise.all(parts.map((part) => part.stop()));
  for (const part of parts) if (part instanceof RedisNode) rmSync(part.dir, { recursive: true });
  for (const part of parts) await part.start();
}

/** Runs `npm run archive` with these settings. Rejects unless the exit code is 0. */
export async function archiveCommand(env: Readonly<Record<string, string>>, ...args: string[]): Promise<string> {
  const options = { cwd: ROOT, env: { ...COMPILE_CACHE, ...env } };
  return (await promisify(execFile)(process.execPath, ['src/archiver/command.ts', ...args], options)).stdout;
}

export type Taken = { readonly receipt: string; readonly item: { readonly id: string; readonly content: unknown } };

/** Takes and confirms items until it has so many. Returns their ids. */
export async function consume(url: string, name: string, count: number, headers: object = {}): Promise<string[]> {
  const post = async (action: string, request: object) => {
    const init = { headers: { ...headers, 'content-type': 'application/json' }, body: JSON.stringify(request) };
    const response = await fetch(`${url}/v1/subscriptions/${name}/${action}`, { method: 'POST', ...init });
    if (!response.ok) throw new Error(await response.text());
    return (await response.json()) as { deliveries: Taken[] };
  };
  const ids: string[] = [];
  let done: string[] = [];
  while (ids.length < count) {
    const request = { max: Math.min(100, count - ids.length), done, waitSeconds: 1 };
    const { deliveries } = await waitFor(() => post('pull', request), { what: 'the pull failed' });
    ids.push(...deliveries.map(({ item }) => item.id));
    done = deliveries.map(({ receipt }) => receipt);
  }
  await waitFor(() => post('settle', { done }), { what: 'the items were not confirmed' });
  return ids;
}
