// The service over several Redis masters: everything works as with one, and no shard waits for another.
import { expect, test } from 'vitest';
import { ItemsClient } from '../../client/items-client.ts';
import { waitFor } from '../../stack/wait.ts';
import { expectStoredOnce, inParallel, listAll, post, postBatch, expectUnnoticed } from '../support/http-load.ts';
import { openClusterStack } from '../support/open-stack.ts';
import { contentsOf, expectChain, versionsAt } from '../support/versions.ts';

const stack = await openClusterStack({
  downAfterMs: 3_000,
  // For as long as a busy machine takes to replace a master.
  env: { SAVE_DEADLINE_MS: '120000' },
});

const contents = (name: string, count: number) => Array.from({ length: count }, (_, n) => `${name} ${n}`);
const [KEYED, BATCH, MEANWHILE] = [contents('keyed', 30), contents('batch', 100), contents('meanwhile', 60)];

const keyOf = (n: number) => ({ 'idempotency-key': `cluster-${n}` });
/** Posts each with its own headers. */
const postAll = (texts: readonly string[], headersOf: (n: number) => Record<string, string> = () => ({})) =>
  inParallel(texts.length, async (n) => {
    const answer = await post(stack.url, texts[n], headersOf(n));
    const body = (await answer.json()) as { id?: string; code?: string; item?: { id: string } };
    return { status: answer.status, id: body.id ?? body.item?.id ?? '', code: body.code };
  });

test('items of all shards are saved once, found, listed, counted and erased', async () => {
  const texts = contents('once', 60);
  const saved = await postAll(texts);
  expect(saved.map(({ status }) => status)).toEqual(texts.map(() => 201));
  expect(await postAll(texts)).toEqual(saved.map(({ id }) => ({ status: 409, id, code: 'duplicate-item' })));
  const stored = await listAll(stack.url);
  expect(stored.map(({ id }) => id).toSorted()).toEqual(saved.map(({ id }) => id).toSorted());
  const counts = async (): Promise<unknown> => (await fetch(`${stack.url}/v1/stats`)).json();
  // nginx can repeat a request, which counts again.
  const duplicates: unknown = expect.toSatisfy((count: number) => count >= 60);
  await expect.poll(counts).toMatchObject({ saved: 60, duplicates, stored: 60 });
  const erased = await inParallel(texts.length, async (n) => {
    const url = `${stack.url}/v1/items/${saved[n]!.id}`;
    return [(await fetch(url)).status, (await fetch(url, { method: 'DELETE' })).status, (await fetch(url)).status];
  });
  expect(erased).toEqual(texts.map(() => [200, 204, 404]));
});

test('an idempotency key belongs to one item, although its record is usually on another master', async () => {
  const first = await postAll(KEYED, keyOf);
  expect(first.map(({ status }) => status)).toEqual(KEYED.map(() => 201));
  expect(await postAll(KEYED, keyOf)).toEqual(first);
  expect((await postAll(contents('another', 30), keyOf)).map(({ status }) => status)).toEqual(KEYED.map(() => 422));
});

test('a batch over all shards has a result for each item, in order', async () => {
  expect((await postBatch(stack.url, BATCH))?.map(({ item }) => item?.content)).toEqual(BATCH);
});

test('lists and searches merge the items of all shards, newest first', async () => {
  const client = new ItemsClient({ baseUrl: stack.url });
  const all = (await listAll(stack.url)).toReversed();
  const { events } = await client.events({ limit: 200 });
  expect(events.map(({ id }) => id)).toEqual(all.slice(0, Math.max(1, events.length)).map(({ id }) => id));
  const pages = await Array.fromAsync(client.searchEvents('"BATCH 1"', { match: 'anywhere', limit: 4 }));
  const found = pages.flatMap((page) => page.events.map(({ id }) => id));
  expect(found).toHaveLength(11);
  expect(found).toEqual(all.filter(({ content }) => content.includes('batch 1')).map(({ id }) => id));
});

test('each shard keeps the history of its items, and erases it with them', async () => {
  const client = new ItemsClient({ baseUrl: stack.url });
  await inParallel(12, async (n) => {
    const { item } = await client.save({ total: 1 }, { dedupKey: `evidence ${n}` });
    await client.save({ total: 2 }, { dedupKey: `evidence ${n}` });
    const changes = [{ in: 'body', path: '/total', saved: '1', repeated: '2' }];
    const entries = async () => (await client.timeline(item.id))?.entries;
    await expect.poll(entries).toContainEqual(expect.objectContaining({ changes }));
    await client.delete(item.id);
    expect(await client.timeline(item.id)).toBeNull();
  });
});

test('while a whole shard is silent, the others save; its own items are saved once it is back', async () => {
  const silent = stack.redis.members[0]!;
  for (const node of silent) node.pause();
  let saved = 0;
  const posts = MEANWHILE.map(async (text) => {
    const { status } = await post(stack.url, text);
    saved++;
    return status;
  });
  await expect.poll(() => saved).toBeGreaterThan(20);
  expect(saved).toBeLessThan(60);
  for (const node of silent) node.resume();
  expect(await Promise.all(posts)).toEqual(posts.map(() => 201));
  await stack.redis.settled();
});

test('a killed master is replaced, and every acknowledged item is stored once', async () => {
  const master = await stack.redis.masterNode(1);
  const replaced = async () => {
    await master.kill();
    await waitFor(async () => (await stack.redis.masterNode(1)) !== master, { what: 'no failover' });
  };
  // nginx waits less long than the service.
  await expectUnnoticed(stack.url, replaced, { except: /^504/ });
  await master.start();
  await stack.redis.settled();
  await expectStoredOnce(stack.url, [...KEYED, ...BATCH, ...MEANWHILE]);
  expect(await stack.redis.refused()).toEqual([]);
});

test('objects of all shards have their chains, and a retry with an idempotency key undoes no newer version', async () => {
  const api = versionsAt(stack.url);
  const keys = contents('object', 24);
  const upload = (content: string) => keys.map((versionOf) => ({ versionOf, content }));
  const postEach = (content: string) =>
    inParallel(keys.length, async (n) => (await api.post(keys[n]!, content, {}, keyOf(1_000 + n))).status);
  const all = (status: number) => keys.map(() => status);
  expect(await postEach('10')).toEqual(all(201));
  await api.batch(upload('10'), keyOf(2_000));
  const changed = await api.batch(upload('12'), keyOf(2_001));
  await api.batch(upload('14'));
  expect([await postEach('10'), await postEach('11')]).toEqual([all(201), all(422)]);
  expect(await api.batch(upload('10'), keyOf(2_000))).toMatchObject(keys.map(() => ({ outdated: true })));
  expect(await api.batch(upload('12'), keyOf(2_001))).toMatchObject(changed);
  for (const history of await Promise.all(keys.map((key) => api.history(key)))) {
    expectChain(history);
    expect(contentsOf(history)).toEqual(['14', '12', '10']);
  }
  expect(contentsOf(await api.objects(5))).toEqual(keys.map(() => '14'));
});
