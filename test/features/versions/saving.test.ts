// Versions of objects from outside, with a real Redis.
import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { historyService } from '../../support/history-service.ts';
import { ServiceProcess } from '../../support/service-process.ts';
import { contentsOf, expectChain, versionsAt } from '../../support/versions.ts';

const { url, redis, env } = await historyService({ sources: {} });
const api = versionsAt(url);
const other = versionsAt(await new ServiceProcess(env).ready());

const key = (idempotencyKey: string) => ({ 'idempotency-key': idempotencyKey });
const rows = (versionOf: string, ...contents: unknown[]) => contents.map((content) => ({ versionOf, content }));
const statuses = (results: readonly { status: number }[]) => results.map(({ status }) => status);
const pricesOf = async (sku: string) => contentsOf(await api.history(sku)).toReversed();
const heads = async () =>
  (await Promise.all((await redis.keys('*objects.*')).map((one) => redis.hlen(one)))).reduce((a, b) => a + b, 0);
const stored = async () => (await redis.keys('*')).filter((name) => /items:|index:|key:/.test(name)).length;

describe('a version', () => {
  test('is a duplicate only of the newest one, and names its number and the one before', async () => {
    const responses = [];
    for (const price of [10, 12, 10, 10]) responses.push(await api.post('price', { price }));
    expect(statuses(responses)).toEqual([201, 201, 201, 409]);
    const history = await api.history('price');
    expect(history).toEqual(
      responses
        .slice(0, 3)
        .map(({ json }) => json())
        .toReversed(),
    );
    expectChain(history);
    expect(responses[3]!.json().item).toEqual(history[0]);
    expect((await api.newest('price')).json()).toEqual(history[0]);
  });

  test('is compared in its canonical form, and with no item of another object or without one', async () => {
    expect((await api.ask('POST', '/v1/items', '{"content":{"a":1,"b":2.50}}')).status).toBe(201);
    expect((await api.ask('POST', '/v1/items', '{"content":0,"dedupKey":"form"}')).status).toBe(201);
    expect((await api.post('form', { a: 1, b: 2.5 })).status).toBe(201);
    expect((await api.post('other form', { a: 1, b: 2.5 })).status).toBe(201);
    expect((await api.ask('POST', '/v1/items', '{"versionOf":"form","content":{"b":2.50, "a":1}}')).status).toBe(409);
  });

  test.each(['..', 'a/b?c=d&e#f', '%2F +', 'é'.repeat(255)])('can have the key %s', async (sku) => {
    const saved = await api.post(sku, 'x'.repeat(5_000));
    expect((await api.newest(sku)).json()).toEqual(saved.json());
  });

  test.each([
    ['{"content":1,"versionOf":""}', '/versionOf'],
    ['{"content":1,"versionOf":17}', '/versionOf'],
    ['{"content":1,"versionOf":"a","dedupKey":"a"}', '/dedupKey'],
    ['{"content":1,"version":1}', '/version'],
    ['{"content":1,"versionOf":"a","version":"1.10"}', '/version'],
    ['{"content":1,"versionOf":"a","version":-1}', '/version'],
    ['{"content":1,"versionOf":"a","version":{}}', '/version'],
    ['{"content":1,"versionOf":"a","version":"2999-01-01T00:00:00Z"}', '/version'],
  ])('%s is rejected', async (body, pointer) => {
    const response = await api.ask('POST', '/v1/items', body);
    expect([response.status, response.json().errors]).toMatchObject([422, [{ pointer }]]);
  });

  test('is found by a lookup only while it is the newest', async () => {
    const lookUp = async (content: number) =>
      (await api.ask('POST', '/v1/items/lookup', JSON.stringify({ versionOf: 'looked', content }))).status;
    await api.batch(rows('looked', 1, 2));
    expect([await lookUp(1), await lookUp(2)]).toEqual([404, 200]);
  });
});

describe('a request with the same key several times', () => {
  test.each(['batch', 'stream'] as const)('is taken in order as a %s', async (way) => {
    const prices = Array.from({ length: 120 }, (_, i) => Math.floor(i / 2) % 3);
    const results = await api[way](rows(way, ...prices));
    expect(statuses(results)).toEqual(prices.map((_, i) => (i % 2 === 0 ? 201 : 409)));
    expect(await pricesOf(way)).toEqual(prices.filter((_, i) => i % 2 === 0));
  });
});

test('concurrent posts on two instances leave one chain with every acknowledged version', async () => {
  const post = async (n: number): Promise<string> => {
    const { status, json } = await [api, other][n % 2]!.post('raced', n);
    return status === 409 && json().code === 'save-in-progress' ? post(n) : `${status} ${json().id}`;
  };
  const acknowledged = await Promise.all(Array.from({ length: 60 }, (_, n) => post(n)));
  const history = await api.history('raced', 7);
  expectChain(history);
  expect(history.map(({ id }) => `201 ${id}`).toSorted()).toEqual(acknowledged.toSorted());
});

describe('a retry', () => {
  test('gets its own version again, and undoes no newer one', async () => {
    const first = await api.post('retried', 10, {}, key('r1'));
    await api.batch(rows('retried', 11, 12));
    const again = await other.post('retried', 10, {}, key('r1'));
    expect([again.status, again.headers['idempotent-replayed'], again.json()]).toEqual([201, 'true', first.json()]);
    expect(await pricesOf('retried')).toEqual([10, 11, 12]);
    expect((await api.post('retried', 13, {}, key('r1'))).status).toBe(422);
  });

  test('of a post that was unchanged undoes no newer version either', async () => {
    await api.post('same', 10);
    expect((await api.post('same', 10, {}, key('r2'))).status).toBe(409);
    await api.post('same', 12);
    const again = await other.post('same', 10, {}, key('r2'));
    expect([again.status, again.json()]).toMatchObject([409, { outdated: true, item: { content: 12 } }]);
    expect(await pricesOf('same')).toEqual([10, 12]);
  });

  test.each(['batch', 'stream'] as const)(
    'of a %s changes nothing, although others have written since',
    async (way) => {
      const [a, b, c] = ['a', 'b', 'c'].map((name) => `${way} ${name}`) as [string, string, string];
      await api.post(b, 5);
      const upload = [...rows(a, 1), ...rows(b, 5), ...rows(c, 1, 2, 1, 3)];
      const first = await api[way](upload, key(way));
      await api.batch([...rows(a, 2), ...rows(b, 6)]);
      const again = await other[way](upload, key(way));
      expect(again[1]).toMatchObject({ status: 409, outdated: true });
      expect(again.toSpliced(1, 1)).toEqual(first.toSpliced(1, 1).map((one) => ({ ...one, replayed: true })));
      expect(await Promise.all([a, b, c].map(pricesOf))).toEqual([
        [1, 2],
        [5, 6],
        [1, 2, 1, 3],
      ]);
    },
  );

  test('gets its own version although the object has returned to that content', async () => {
    const first = await api.batch(rows('returned', 1, 2, 1), key('returned'));
    const again = await other.batch(rows('returned', 1, 2, 1), key('returned'));
    expect(again).toEqual(first.map((one) => ({ ...one, replayed: true })));
  });

  test('of a file that broke off saves its other lines, but none over a later post', async () => {
    await api.batch([...rows('live', 5), ...rows('quiet', 5)]);
    const upload = [...rows('broken', 1, 2, 3), ...rows('live', 1), ...rows('quiet', 1)];
    await api.stream(upload.slice(0, 1), key('broken'));
    await api.post('live', 0);
    const again = await other.stream(upload, key('broken'));
    expect([statuses(again), again[3]!.outdated]).toEqual([[201, 201, 201, 409, 201], true]);
    expect(await Promise.all(['broken', 'live', 'quiet'].map(pricesOf))).toEqual([
      [1, 2, 3],
      [5, 0],
      [5, 1],
    ]);
  });

  test('of a stream that is sent in parts saves its new lines, also after later posts', async () => {
    await api.stream(rows('part', 1), key('parts'));
    await api.post('unseen', 0);
    const lines = [...rows('part', 1), ...rows('unseen', 1)].map((row) => JSON.stringify(row)).join('\n');
    await other.ask('POST', '/v1/items/batch?first=1', lines, {
      'content-type': 'application/x-ndjson',
      ...key('parts'),
    });
    expect([await pricesOf('part'), await pricesOf('unseen')]).toEqual([[1], [0, 1]]);
  });

  test('of a batch saves a row that had failed, behind the earlier row of its object', async () => {
    await api.batch([...rows('mended', 1), { versionOf: 'mended' }], key('mended'));
    expect(statuses(await api.batch(rows('mended', 1, 2), key('mended')))).toEqual([201, 201]);
    expect(await pricesOf('mended')).toEqual([1, 2]);
  });
});

describe("the sender's own version", () => {
  test.each([
    ['numbers', 9, 10, '100'],
    ['long numbers', '9007199254740992', '9007199254740993', '9007199254740994'],
    ['times', '2026-01-01T12:00:00+02:00', '2026-01-01T10:00:00.000001Z', 'Thu, 1 Jan 2026 10:00:01 GMT'],
  ])('keeps an older item from becoming the newest: %s', async (sku, low, middle, high) => {
    expect((await api.post(sku, 'middle', { version: middle })).json()).toMatchObject({ version: middle });
    expect((await api.post(sku, 'low', { version: low })).json()).toMatchObject({ outdated: true });
    expect((await api.post(sku, 'tie', { version: middle })).status).toBe(201);
    expect((await api.post(sku, 'high', { version: high })).status).toBe(201);
    expect(await pricesOf(sku)).toEqual(['middle', 'tie', 'high']);
  });

  test('counts also if its item was unchanged, or if a later item has none', async () => {
    const sent = [
      ['a', 1],
      ['a', 3],
      ['b', 2],
      ['c', null],
      ['d', 2],
      ['e', 4],
    ];
    const results = await api.batch(sent.map(([content, version]) => ({ versionOf: 'counted', content, version })));
    expect(statuses(results)).toEqual([201, 409, 409, 201, 409, 201]);
  });
});

describe('erasure', () => {
  test('of the newest version leaves no current state, and the next post is new whatever it has', async () => {
    const [, wrong] = await api.batch(rows('undone', 10, 99));
    await api.erase(wrong!.item!.id);
    expect((await api.newest('undone')).status).toBe(404);
    expect((await api.objects()).filter(({ versionOf }) => versionOf === 'undone')).toEqual([]);
    expect((await api.post('undone', 10)).json()).toMatchObject({ versionNumber: 3, previousId: wrong!.item!.id });
    expect(await pricesOf('undone')).toEqual([10, 10]);
  });

  test('of all versions leaves nothing of the object', async () => {
    const before = await heads();
    const saved = await api.batch(rows('gone', 1, 2, 3));
    expect(await heads()).toBe(before + 1);
    for (const i of [2, 0, 1]) await api.erase(saved[i]!.item!.id);
    expect(await heads()).toBe(before);
    expect((await api.post('gone', 3)).json()).toMatchObject({ versionNumber: 1 });
  });
});

test('an unchanged upload stores nothing for its rows, and gets their ids', async () => {
  const catalogue = Array.from({ length: 300 }, (_, n) => ({ versionOf: `row ${n}`, content: { n } }));
  const minimal = { prefer: 'return=minimal' };
  const first = await api.batch(catalogue, minimal);
  const before = await stored();
  const again = await api.batch(catalogue, minimal);
  expect(again.map(({ status, id }) => [status, id])).toEqual(first.map(({ id }) => [409, id]));
  expect(await stored()).toBe(before + 1);
  const listed = (await api.objects(7)).filter(({ versionOf }) => versionOf.startsWith('row '));
  expect(listed.map(({ id }) => id).toSorted()).toEqual(first.map(({ id }) => id!).toSorted());
});

test('any sequence of posts and erasures gives the history and the state of a simple model', async () => {
  const step = fc.oneof(
    { weight: 4, arbitrary: fc.record({ content: fc.nat(2) }) },
    { weight: 1, arbitrary: fc.record({ erased: fc.nat(2) }) },
  );
  let run = 0;
  await fc.assert(
    fc.asyncProperty(fc.array(step, { maxLength: 14, size: 'max' }), async (steps) => {
      const sku = `model ${run++}`;
      let [kept, number] = [[] as { id: string; content: number; versionNumber: number }[], 0];
      const newest = () => (kept[0]?.versionNumber === number ? kept[0] : undefined);
      for (const one of steps) {
        if ('erased' in one) {
          if (kept[one.erased] !== undefined) await api.erase(kept[one.erased]!.id);
          kept = kept.toSpliced(one.erased, 1);
          if (kept.length === 0) number = 0;
          continue;
        }
        const { status, json } = await api.post(sku, one.content);
        expect(status).toBe(newest()?.content === one.content ? 409 : 201);
        if (status === 201) kept.unshift({ id: json().id, content: one.content, versionNumber: ++number });
      }
      expect(await api.history(sku, 2)).toMatchObject(kept);
      expect((await api.newest(sku)).json().id).toBe(newest()?.id);
    }),
    { numRuns: 15 },
  );
});
