// Opens the data of a release with default settings and its own API keys, and compares it with what was saved. A change of the
// data format needs a migration, or these tests fail.
import { Redis } from 'ioredis';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { isOlder } from '../../../src/lib/node-version.ts';
import { EventStream } from '../event-stream.ts';
import { readLedger, settingsOf, startReleasedRedis } from './archive.ts';
import { Caller, type Headers } from './caller.ts';
import { itemsOfWebhooks, type Ledger, type SavedItem } from './ledger.ts';
import type { RedisServer } from '../redis-server.ts';
import { ServiceProcess } from '../service-process.ts';

const AT_ONCE = 20;
const PER_REQUEST = 500;

type Result = { readonly status: number; readonly item?: SavedItem };
type Page = { readonly items: SavedItem[]; readonly nextCursor: string | null };

export function testDataOf(release: string): void {
  let ledger: Ledger;
  let redis: RedisServer;
  let service: ServiceProcess;
  let caller: Caller;
  beforeAll(async () => {
    ledger = readLedger(release);
    redis = await startReleasedRedis(release);
    service = new ServiceProcess({ REDIS_URL: redis.url, ...settingsOf(release) });
    caller = new Caller(await service.ready(), ledger.apiKeys?.['main']);
  });
  afterAll(async () => {
    await service[Symbol.asyncDispose]();
    await redis[Symbol.asyncDispose]();
  });

  const post = (path: string, body: string, headers?: Headers) => caller.send('POST', path, body, headers);
  const allIds = (): string[] => [...ledger.items, ...(ledger.extra ?? [])].map(({ id }) => id).toSorted();
  /** All further pages, oldest first. */
  async function listAfter(query: string): Promise<SavedItem[]> {
    const items: SavedItem[] = [];
    for (let next: string | null = query; next !== null;) {
      const page: Page = await caller.get(`/v1/items?limit=1000${next}`);
      items.push(...page.items);
      next = page.nextCursor && `&cursor=${page.nextCursor}`;
    }
    return items;
  }

  test('is migrated before the service is ready', async () => {
    const client = new Redis(redis.url, { protocol: 2 });
    onTestFinished(() => client.disconnect());
    const partitions = Number(await client.hget('meta:{0}', 'partitions'));
    expect(partitions).toBeGreaterThan(0);
    const digests = release.includes('.') && !isOlder(release, '2.0.0') ? 'new' : 'old';
    for (let partition = 0; partition < partitions; partition++) {
      expect(await client.hmget(`meta:{${partition}}`, 'version', 'digests')).toEqual(['7', digests]);
      expect(await client.hget(`counts:{${partition}}`, 'migrated')).toMatch(/^4 /);
    }
    for (const key of await client.keys('sub:*:state')) {
      const { pos, replay, own, former } = await client.hgetall(key);
      expect([own, former], key).toEqual([`${replay} ${pos}`, undefined]);
    }
  });

  test('has each item with its content, source and time', async () => {
    const listed = new Map((await listAfter('')).map((item) => [item.id, item]));
    expect([...listed.keys()].toSorted()).toEqual(allIds());
    expect(ledger.items.map(({ id }) => comparable(listed.get(id) as SavedItem))).toEqual(ledger.items.map(comparable));
    const { deleted, stored } = await caller.get<Record<string, number>>('/v1/stats');
    // These count the items of all spaces.
    const spaces = Object.entries(ledger.spaces ?? {});
    const inSpaces = spaces.flatMap(([name, { items }]) => [...items, ...itemsOfWebhooks(ledger.webhooks ?? [], name)]);
    const versions = Object.values(ledger.objects?.versions ?? {}).flat();
    const erased = [ledger, ledger.objects, ...spaces.map(([, space]) => space)].flatMap((one) => one?.erased ?? []);
    expect([deleted, stored]).toEqual([erased.length, listed.size + inSpaces.length + versions.length]);
  });

  test('finds items by id', async () => {
    const some = ledger.items.filter((_, i) => i < 2 * AT_ONCE || i % AT_ONCE === 0);
    const found = await eachOf(some, ({ id }) => caller.get<SavedItem>(`/v1/items/${id}`));
    expect(found.map(comparable)).toEqual(some.map(comparable));
  });

  test('does not have erased items', async () => {
    const statuses = await eachOf(
      ledger.erased,
      async ({ id }) => (await caller.send('GET', `/v1/items/${id}`)).status,
    );
    expect(new Set(statuses)).toEqual(new Set([404]));
  });

  test('continues a listing at its cursor', async () => {
    const { cursor, seen } = ledger.cursor;
    const rest = await listAfter(`&cursor=${cursor}`);
    expect([...seen, ...rest.map(({ id }) => id)].toSorted()).toEqual(allIds());
  });

  test('continues the feed after the last event', async () => {
    const { last, ids } = ledger.feed;
    const missing = new Set(allIds()).difference(new Set(ids));
    await using stream = await EventStream.open(`${caller.url}/v1/items/feed`, {
      ...caller.authorization,
      'last-event-id': last,
    });
    expect(stream.response.statusCode).toBe(200);
    while (missing.size > 0) {
      const { data } = (await stream.next()) ?? {};
      if (data === undefined) continue;
      const { id } = JSON.parse(data) as SavedItem;
      expect(missing.delete(id), `${id} came again`).toBe(true);
    }
  });

  test('recognises idempotency keys', async () => {
    const again = await eachOf(ledger.keyed, async ({ key, body }) => {
      const answer = await post('/v1/items', JSON.stringify(body), { 'idempotency-key': key });
      return [answer.status, ((await answer.json()) as SavedItem).id];
    });
    expect(again).toEqual(ledger.keyed.map(({ item }) => [201, item.id]));
    const reused = await eachOf(ledger.keyed, async ({ key }) => {
      const answer = await post('/v1/items', JSON.stringify({ content: `not ${key}` }), { 'idempotency-key': key });
      return answer.status;
    });
    expect(new Set(reused)).toEqual(new Set([422]));
    const { body, headers, ids } = ledger.batchKeyed;
    const { results } = (await (await post('/v1/items/batch', JSON.stringify(body), headers)).json()) as {
      results: Result[];
    };
    expect(results.map(({ status, item }) => [status, item?.id])).toEqual(ids.map((id) => [201, id]));
  });

  test('recognises every item that is posted again', async () => {
    const requests = [
      ...ledger.items.map(({ id, content, raw, dedupKey }) => {
        const key = dedupKey === undefined ? '' : `,"dedupKey":${JSON.stringify(dedupKey)}`;
        return { id, body: `{"content":${raw ?? JSON.stringify(content)}${key}}` };
      }),
      ...(ledger.extra ?? []).flatMap(({ id, raw }) => (raw === undefined ? [] : [{ id, body: raw }])),
    ];
    for (let i = 0; i < requests.length; i += PER_REQUEST) {
      const some = requests.slice(i, i + PER_REQUEST);
      const answer = await post('/v1/items/batch', `{"items":[${some.map(({ body }) => body).join()}]}`);
      const { results } = (await answer.json()) as { results: Result[] };
      expect(results.map(({ status, item }) => [status, item?.id])).toEqual(some.map(({ id }) => [409, id]));
    }
  });

  test('erases items, and saves them again', async () => {
    const some = ledger.items.slice(0, AT_ONCE);
    const erased = await eachOf(some, async ({ id }) => (await caller.send('DELETE', `/v1/items/${id}`)).status);
    expect(new Set(erased)).toEqual(new Set([204]));
    const saved = await eachOf(
      [...some, ...ledger.erased],
      async ({ content }) => (await post('/v1/items', JSON.stringify({ content }))).status,
    );
    expect(new Set(saved)).toEqual(new Set([201]));
  });
}

/** Without what JSON does not have: -0 is 0. */
const comparable = ({ id, content, source, createdAt }: SavedItem): unknown =>
  JSON.parse(JSON.stringify({ id, content, source, createdAt }));

async function eachOf<T, R>(list: readonly T[], work: (one: T) => Promise<R>): Promise<R[]> {
  const results: R[] = [];
  for (let i = 0; i < list.length; i += AT_ONCE) {
    results.push(...(await Promise.all(list.slice(i, i + AT_ONCE).map(work))));
  }
  return results;
}
