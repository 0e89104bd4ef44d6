// Data of the first release, after the second one has saved items there in its own layout.
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Redis } from 'ioredis';
import { expect, test } from 'vitest';
import { ItemsClient } from '../../client/items-client.ts';
import { metaOf } from '../../src/redis/data/data-version.ts';
import { metaKey } from '../../src/redis/data/keys.ts';
import { RedisSaveStore } from '../../src/features/items/redis/save/save-store.ts';
import { allPartitions } from '../../src/redis/data/shards.ts';
import { waitFor } from '../../stack/wait.ts';
import { atEnd } from '../support/ending.ts';
import { command, confirmed, onlyShard, recordingObservers, sameData } from '../support/open-store.ts';
import { runScript, type ScriptResult } from '../support/ops-script.ts';
import { readLedger, startReleasedRedis } from '../support/released/archive.ts';
import { ServiceProcess } from '../support/service-process.ts';

/** What 09824f2 used without settings. */
const WRONG = { prefix: '', partitions: 12, buckets: 4_096 };
const NEW = Array.from({ length: 100 }, (_, n) => `new ${n}`);

const ledger = readLedger('e2ab88c');
const known = ledger.items.filter(({ content }) => typeof content === 'string').slice(0, 200);

const redis = await startReleasedRedis('e2ab88c');
const client = new Redis(redis.url, { protocol: 2 });
atEnd(() => client.disconnect());
await waitFor(() => client.dbsize().catch(() => 0), { what: 'Redis did not load the data' });
for (const partition of allPartitions(WRONG)) await client.hset(metaKey(WRONG, partition), metaOf(WRONG));
const saves = new RedisSaveStore({
  shards: onlyShard(client, WRONG),
  data: sameData,
  observer: recordingObservers([]),
});
await confirmed(
  { saves },
  [...NEW, ...known.map(({ content }) => content as string)].map((text) => command(text)),
);

async function repair(): Promise<ScriptResult> {
  const secrets = join(redis.dir, 'secrets');
  mkdirSync(secrets, { recursive: true });
  writeFileSync(join(secrets, 'password'), 'any');
  await client.call('ACL', 'SETUSER', 'operator', 'on', '>any', '~*', '&*', '+@all');
  return runScript('repair.sh', [`127.0.0.1:${redis.port}`], { env: { SECRETS: secrets } });
}

test('is refused until ops/redis/repair.sh has moved these items, and is whole after that', async () => {
  {
    await using refused = new ServiceProcess({ REDIS_URL: redis.url });
    expect(await refused.ended()).toEqual({ code: 1, signal: null });
    expect(refused.stderr).toContain('run ops/redis/repair.sh');
  }
  const { code, stdout, stderr } = await repair();
  expect(stderr).toMatch(/^repair: \d+ items have another id now; start the instances\n$/);
  expect(code).toBe(0);
  await using service = new ServiceProcess({ REDIS_URL: redis.url });
  const items = new ItemsClient({ baseUrl: await service.ready() });
  const listed = new Map<string, unknown>();
  for await (const page of items.list()) for (const { id, content } of page.items) listed.set(id, content);
  // Everything exists once, and what the first release saved has the same id.
  expect(listed.size).toBe(ledger.items.length + NEW.length);
  expect(ledger.items.filter(({ id }) => !listed.has(id))).toEqual([]);
  for (const line of stdout.trim().split('\n')) {
    const [former = '', id = ''] = line.split(' ');
    expect([listed.has(former), listed.has(id)], line).toEqual([false, true]);
  }
  const { results } = await items.saveBatch([...NEW, ...known.map(({ content }) => content as string)]);
  expect(new Set(results.map(({ kind }) => kind))).toEqual(new Set(['duplicate']));
  expect(await items.stats()).toMatchObject({ stored: listed.size });
  expect((await repair()).stderr).toBe('repair: nothing to do\n');
});
