// POST /v1/items with JSON values and deduplication keys: duplicates, and the returned content.
import { describe, expect, test } from 'vitest';
import { identityOf } from '../../../../src/model/content.ts';
import { problemOf } from '../../../support/problem-of.ts';
import { createTestApp, sharedTestApp } from '../../../support/test-app.ts';

const service = await sharedTestApp();

const nested = (levels: number, opening = '['): string => opening.repeat(levels) + ']'.repeat(levels);

test.each([
  ['an object', '{"b":[1.0,{"d":null,"c":"\\u0041"}],"a":true}', '{"a":true,"b":[1,{"c":"A","d":null}]}'],
  ['an array', '[1e0, "b",\n[],{}]', '[1,"b",[],{}]'],
  ['brackets and quotes in texts', '{"a]":["}\\"{"],"b":1}', '{"b":1,"a]":["}\\"{"]}'],
  ['a field __proto__', '{"__proto__":{"x":1},"a":[]}', '{"a":[],"__proto__":{"x":1}}'],
  ['a field toJSON', '{"toJSON":"x"}', '{"toJSON": "x"}'],
  ['a number', '12345678901234567890', '12345678901234567890.0'],
  ['null', 'null', ' null'],
  ['an empty string', '""', ' ""'],
  ['a name twice', '{"a":1,"a":2}', '{"a":1,"a":2}'],
  ['a lone surrogate', '"\\ud800"', '"\\ud800"'],
  ['96 levels', nested(96), nested(96, '[ ')],
])('%s comes back as it was sent, and is a duplicate in another spelling', async (_name, json, other) => {
  const saved = await service.post(`{ "content" : ${json} }`);
  expect(saved.statusCode).toBe(201);
  expect(saved.body).toContain(`"content":${json},`);
  const { id } = saved.json<{ id: string }>();
  expect((await service.get(`/v1/items/${id}`)).body).toBe(saved.body);
  expect((await service.get('/v1/items')).body).toContain(`"items":[${saved.body}]`);
  const again = await service.post(`{"content":${other}}`);
  problemOf(again, 409, 'duplicate-item');
  expect(again.body).toContain(saved.body);
});

const batch = (...items: string[]) => service.post(`{"items":[${items.join()}]}`, {}, '/v1/items/batch');

describe('a content with 97 levels', () => {
  const deep = nested(97);
  const detail = 'must have at most 96 levels of objects and arrays, and has 97';

  test('is rejected, alone, in a batch and in a stream', async () => {
    const errors = [{ pointer: '/content', detail }];
    const single = await service.post(`{"content":${deep}}`);
    expect(problemOf(single, 422, 'validation-failed').errors).toEqual(errors);
    expect((await batch('{"content":1}', `{"content":${deep}}`)).json()).toMatchObject({
      results: [{ status: 201 }, { status: 422, errors: [{ pointer: '/items/1/content', detail }] }],
    });
    const lines = `{"content":${deep}}\n{"content":2}\n`;
    const stream = await service.post(lines, { 'content-type': 'application/x-ndjson' }, '/v1/items/batch');
    const results = stream.body.trim().split('\n');
    expect(results.map((line) => JSON.parse(line) as object)).toMatchObject([{ status: 422, errors }, { status: 201 }]);
    expect(service.items.saves).toHaveLength(2);
  });

  test('and a far deeper one are saved with a higher limit, alone, in a batch and in a stream', async () => {
    await using open = await createTestApp({ maxContentLevels: 20_000 });
    const item = (levels: number): string => `{"content":${nested(levels)}}`;
    expect((await open.post(item(20_000))).body).toContain(`"content":${nested(20_000)},`);
    expect((await open.post(item(20_001))).body).toContain('must have at most 20000 levels');
    expect((await open.post(`{"items":[${item(97)}]}`, {}, '/v1/items/batch')).json()).toMatchObject({ saved: 1 });
    const stream = await open.post(item(98), { 'content-type': 'application/x-ndjson' }, '/v1/items/batch');
    expect(stream.body).toContain('"status":201');
  });

  test('is a duplicate if it was saved before the limit', async () => {
    const item = { content: { kind: 'json', text: deep }, details: {} } as const;
    const identity = identityOf(item, 'anonymous');
    await service.items.save({ identity, item, source: 'anonymous', token: 't', tokenKind: 'random', deadlineMs: 0 });
    problemOf(await service.post(`{"content":${nested(97, '[ ')}}`), 409, 'duplicate-item');
    expect((await service.post(`{"content":${deep}}`, {}, '/v1/items/lookup')).statusCode).toBe(200);
    expect((await batch(`{"content":${deep}}`)).json()).toMatchObject({ duplicates: 1 });
  });
});

const post = (content: unknown, dedupKey: unknown) => service.post(JSON.stringify({ content, dedupKey }));
const lookup = (body: object) => service.post(JSON.stringify(body), {}, '/v1/items/lookup');

const differs = async (content: string) => {
  const answer = await service.post(JSON.stringify({ content, dedupKey: 'k' }), { prefer: 'handling=lenient' });
  return answer.json<{ contentDiffers?: boolean }>().contentDiffers;
};

describe('a deduplication key', () => {
  test('makes two items the same whatever their contents, and comes back with the original', async () => {
    const first = await post({ id: 1, sentAt: 1 }, 'order 1');
    expect([first.statusCode, first.json()]).toEqual([201, expect.objectContaining({ dedupKey: 'order 1' })]);
    const second = problemOf(await post({ id: 1, sentAt: 2 }, 'order 1'), 409, 'duplicate-item');
    expect([second.contentDiffers, second.item]).toEqual([true, first.json()]);
    expect(problemOf(await post({ sentAt: 1, id: 1 }, 'order 1'), 409, 'duplicate-item').contentDiffers).toBe(false);
  });

  test('says whether the content differs with handling=lenient, too', async () => {
    await post('one', 'k');
    expect([await differs('one'), await differs('two')]).toEqual([false, true]);
  });

  test('is looked up like an item is saved', async () => {
    const item = (await post('one', 'k')).json<object>();
    const found = await lookup({ content: 'two', dedupKey: 'k' });
    expect(found.json()).toMatchObject({ item, contentDiffers: true, kind: 'string', canonical: 'two' });
    expect((await lookup({ content: 'one' })).statusCode).toBe(404);
  });

  test('is enough for a lookup', async () => {
    const item = (await post('one', 'k')).json<object>();
    expect((await lookup({ dedupKey: 'k' })).json()).toEqual({ item });
    expect(problemOf(await lookup({ dedupKey: 'other' }), 404, 'item-not-found')).not.toHaveProperty('canonical');
    for (const body of [{}, { dedupKey: null }, { dedupKey: 7 }, { dedupKey: 'k', contents: 1 }])
      problemOf(await lookup(body), 422, 'validation-failed');
  });

  test.each(['', 'x'.repeat(256), '\ud800', 7, false])('cannot be %j', async (dedupKey) => {
    const { errors } = problemOf(await post('a', dedupKey), 422, 'validation-failed');
    expect(errors?.[0]?.pointer).toBe('/dedupKey');
  });
});

test('a deduplication key can have 255 characters of any kind', async () => {
  for (const dedupKey of ['😀'.repeat(255), 'two\nlines']) {
    expect((await post('a', dedupKey)).json()).toMatchObject({ dedupKey });
  }
});
