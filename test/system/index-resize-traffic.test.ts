// The buckets of the index with real processes: their number in a new installation, and a resize beside running senders.
import { fileURLToPath } from 'node:url';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Redis } from 'ioredis';
import { expect, test } from 'vitest';
import { waitFor } from '../../stack/wait.ts';
import { atEnd } from '../support/ending.ts';
import { RedisServer } from '../support/redis-server.ts';
import { ServiceProcess } from '../support/service-process.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

const COMMAND = fileURLToPath(new URL('../../src/archiver/command.ts', import.meta.url));
const ARCHIVER = fileURLToPath(new URL('../../src/archiver/main.ts', import.meta.url));
const TOKEN = 'a-token-of-the-sender-that-is-long-enough';

async function redisWith(maxmemory: string) {
  const server = await RedisServer.reserve();
  server.start(undefined, { maxmemory });
  const client = new Redis(server.url).on('error', () => {});
  atEnd(() => client.disconnect());
  return { client, REDIS_URL: server.url };
}

test.each([
  ['128mb', {}, '4096'],
  ['1gb', {}, '4096'],
  ['4gb', {}, '16384'],
  ['4gb', { INDEX_BUCKETS: '64' }, '64'],
])('a new installation with %s and %o has %s buckets', async (maxmemory, settings, buckets) => {
  const { client, REDIS_URL } = await redisWith(maxmemory);
  await using service = new ServiceProcess({ REDIS_URL, ...settings });
  await service.ready();
  expect(await client.hget('meta:{11}', 'buckets')).toBe(buckets);
});

test('webhooks are held during a resize whose command is killed, and each is saved once afterwards', async () => {
  const { client, REDIS_URL } = await redisWith('1gb');
  const SOURCES_FILE = join(temporaryFolder('sources'), 'sources.json');
  writeFileSync(join(SOURCES_FILE, '../token'), TOKEN);
  const verify = { scheme: 'token', in: 'header:x-token', secretFile: 'token' };
  writeFileSync(SOURCES_FILE, JSON.stringify({ sources: { shop: { verify, hold: true } } }));
  const shared = { REDIS_URL, ARCHIVE_URL: temporaryFolder('archive'), ACK_TIMEOUT_MS: '20000' };
  const service = new ServiceProcess({
    ...shared,
    SOURCES_FILE,
    HOLD_URL: temporaryFolder('holding'),
    INDEX_BUCKETS: '4',
  });
  const url = await service.ready();
  const areAccepted = (first: number, count: number): Promise<boolean[]> =>
    Promise.all(
      Array.from({ length: count }, async (_, i) => {
        const headers = { 'content-type': 'application/json', 'x-token': TOKEN };
        return (await fetch(`${url}/v1/sources/shop`, { method: 'POST', headers, body: `{"n":${first + i}}` })).ok;
      }),
    );
  const stats = async () => (await (await fetch(`${url}/v1/stats`)).json()) as { saved: number; duplicates: number };
  expect(new Set(await areAccepted(0, 50))).toEqual(new Set([true]));
  await waitFor(async () => (await stats()).saved === 50, { what: 'the first webhooks were not saved' });
  const archiver = new ServiceProcess(shared, undefined, [ARCHIVER]);
  await archiver.ready();
  archiver.kill('SIGTERM');
  await archiver.ended();

  // Its first wait never ends, so it cannot finish before it is killed.
  const stalls = `import timers from 'node:timers/promises'; import { syncBuiltinESMExports } from 'node:module';
    const { setTimeout } = timers; timers.setTimeout = (ms, ...rest) => setTimeout(ms === 250 ? 1e9 : ms, ...rest);
    syncBuiltinESMExports();`;
  const args = [COMMAND, 'rebuild', '--buckets', '32'];
  const killed = new ServiceProcess(shared, stalls, args);
  await killed.until(async () => (await client.hget('counts:{0}', 'buckets')) === '0', 'the resize did not begin');
  killed.kill('SIGKILL');
  await killed.ended();
  expect(new Set(await areAccepted(25, 50))).toEqual(new Set([true]));
  expect(await client.hget('counts:{0}', 'buckets')).toBe('0');

  const again = new ServiceProcess(shared, undefined, args);
  expect(await again.ended(), again.stdout + again.stderr).toMatchObject({ code: 0 });
  const isSavedAfterHolding = async () => {
    const { saved, duplicates } = await stats();
    return saved + duplicates >= 100 && { saved };
  };
  expect(await service.until(isSavedAfterHolding, 'the held webhooks were not saved')).toEqual({ saved: 75 });
  expect(await client.hget('meta:{0}', 'buckets')).toBe('32');
});
