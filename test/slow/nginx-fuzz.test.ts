// Random bytes through nginx to instances with a real Redis: no 5xx, no crash, no memory leak.
import { readFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { waitFor } from '../../stack/wait.ts';
import { hostileBytes, SEEDS } from '../support/hostile-bytes.ts';
import { scrape, sumOf } from '../support/metrics-text.ts';
import { openStack } from '../support/open-stack.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

/** Connections in each of two rounds, with up to three requests each. */
const RUNS = Number(process.env['FUZZ_RUNS'] ?? '1000');
const AT_A_TIME = 30;
/** A server that waits for more data looks like a slow one. Its late responses are in the log of nginx. */
const SILENCE_MS = 100;
/** Two rounds differed by up to 0.9 MB; a leak of 5 KB for each request was 2.2 MB. */
const MAX_GROWTH_BYTES = 1_500_000;

const COLLECTING = fileURLToPath(new URL('../support/collecting-service.ts', import.meta.url));

const dir = temporaryFolder('fuzz');
const stack = await openStack({ dir, instances: 2, main: COLLECTING, env: { LOG_LEVEL: 'error' } });

test('no input causes a 5xx, a crash or a memory leak', async () => {
  const pids = stack.parts.map(({ name, pid }) => [name, pid]);
  // The first round fills caches.
  await flood();
  // One reading in four is 3 MB too low. The test below repeats readings until one is small, so it finds leaks of 4.5
  // MB or more only.
  const looks = [await heapBytes(), await heapBytes(), await heapBytes(), await heapBytes(), await heapBytes()];
  const before = stack.instances.map((_, i) => Math.max(...looks.map((bytes) => bytes[i] ?? 0)));
  await flood();
  await expect.poll(() => metric('item_saves_pending')).toEqual([0, 0]);

  const log = readFileSync(join(dir, 'logs', 'nginx.log'), 'utf8').split('\n');
  const statuses = log.filter((line) => line.startsWith('{')).map((line) => (JSON.parse(line) as Line).status);
  expect(statuses.filter((status) => status >= 500)).toEqual([]);
  // Requests reached the service, not only the parser of nginx. The log has no outcome for disconnected clients.
  for (const status of [200, 400, 404, 422]) expect(statuses, `some ${status}`).toContain(status);
  const stats = (await (await fetch(`${stack.url}/v1/stats`)).json()) as { saved: number; duplicates: number };
  expect(Math.min(stats.saved, stats.duplicates)).toBeGreaterThan(0);
  expect(log.filter((line) => /\[(crit|alert|emerg)\]|exited on signal/.test(line))).toEqual([]);
  expect(stack.parts.map(({ name, pid }) => [name, pid])).toEqual(pids);
  for (const { name } of stack.instances) expect(readFileSync(join(dir, 'logs', `${name}.log`), 'utf8')).toBe('');
  // An instance may still work for a disconnected client; memory that stays used after that is a leak.
  const growth = async () => Math.max(...(await heapBytes()).map((bytes, i) => bytes - (before[i] ?? 0)));
  await expect.poll(growth).toBeLessThan(MAX_GROWTH_BYTES);
});

type Line = { readonly status: number };

/** Sends these bytes over a new connection, and disconnects when nothing more arrives. */
function send(raw: string): Promise<void> {
  const socket = connect({ host: '127.0.0.1', port: stack.nginx.port });
  socket.write(Buffer.from(raw, 'latin1'));
  socket.setTimeout(SILENCE_MS, () => socket.destroy());
  socket.on('error', () => {});
  socket.resume();
  return new Promise((resolve) => socket.once('close', () => resolve()));
}

async function flood(): Promise<void> {
  const connections = [...SEEDS, ...fc.sample(hostileBytes, { numRuns: RUNS, seed: 1 })];
  for (let at = 0; at < connections.length; at += AT_A_TIME)
    await Promise.all(connections.slice(at, at + AT_A_TIME).map(send));
}

/** The heap of each instance after a garbage collection. */
async function heapBytes(): Promise<number[]> {
  // The series does not exist before the first event.
  const collections = async () =>
    (await metric('nodejs_gc_duration_seconds_count', 'kind="major"')).map((count) => count || 0);
  const before = await collections();
  for (const { pid } of stack.instances) process.kill(pid!, 'SIGWINCH');
  await waitFor(async () => (await collections()).every((count, i) => count > (before[i] ?? 0)), {
    what: 'no garbage was collected',
  });
  return metric('nodejs_heap_size_used_bytes');
}

const metric = (name: string, ...labels: string[]): Promise<number[]> =>
  Promise.all(stack.instances.map(async ({ url }) => sumOf(await scrape(url), name, ...labels)));
