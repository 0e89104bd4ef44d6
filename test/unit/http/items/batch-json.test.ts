// POST /v1/items/batch as one JSON body: each item has its own result, in order, and is counted.
import { describe, expect, test, vi } from 'vitest';
import { BatchAdmission } from '../../../../src/http/admission/limits/batch-admission.ts';
import { MemoryShare, SMALL_BODY_BYTES } from '../../../../src/http/server/memory-share.ts';
import { ServiceFailure } from '../../../../src/model/errors.ts';
import { itemTokens } from '../../../../src/model/request-token.ts';
import { problemOf } from '../../../support/problem-of.ts';
import {
  createTestApp,
  type Headers,
  MAX_CONTENT_BYTES,
  PROXY_ADDRESS,
  sharedTestApp,
} from '../../../support/test-app.ts';

const service = await sharedTestApp();

const send = (payload: string, headers: Headers = {}, url = '/v1/items/batch', remoteAddress?: string) =>
  service.app.inject({
    method: 'POST',
    url,
    headers: { 'content-type': 'application/json', ...headers },
    payload,
    ...(remoteAddress !== undefined && { remoteAddress }),
  });
const batch = (contents: unknown[], headers?: Headers, url?: string, remoteAddress?: string) =>
  send(JSON.stringify({ items: contents.map((content) => ({ content })) }), headers, url, remoteAddress);

const item = (content: unknown) => expect.objectContaining({ content, source: 'anonymous' }) as unknown;

test('207 when an item fails: only that item, with pointers into the body', async () => {
  const body = '{"items":[{"content":"a"},{},7,{"content":"d","dedupKey":7},{"content":"b","x":1},{"content":"c"}]}';
  const answer = await send(body);
  expect(answer.statusCode).toBe(207);
  const { results, ...counts } = answer.json<{ results: { status: number; errors?: { pointer: string }[] }[] }>();
  expect(counts).toEqual({ saved: 2, replayed: 0, duplicates: 0, failed: 4 });
  expect(results.map(({ status }) => status)).toEqual([201, 422, 422, 422, 422, 201]);
  const pointers = results.map(({ errors }) => errors?.map(({ pointer }) => pointer));
  expect(pointers.slice(1, 5)).toEqual([['/items/1/content'], ['/items/2'], ['/items/3/dedupKey'], ['/items/4/x']]);
});

test.each([
  ['is too large', `{"content":"${'x'.repeat(MAX_CONTENT_BYTES + 1)}"}`],
  ['occurs twice', '{"content":1,"content":2}'],
])('the pointer to a content that %s has the place of its item', async (_name, second) => {
  expect((await send(`{"items":[{"content":"a"},${second}]}`)).json()).toMatchObject({
    results: [{ status: 201 }, { status: 422, errors: [{ pointer: '/items/1/content' }] }],
  });
});

test.each([
  ['overloaded', 503],
  ['store-unavailable', 503],
  ['storage-full', 507],
] as const)('an item that meets %s has that result, and the others have their own', async (code, status) => {
  const decide = service.items.onSave;
  service.items.onSave = (request) =>
    request.item.content.text === 'bad' ? Promise.reject(new ServiceFailure(code, 'inside')) : decide(request);
  const answer = await batch(['a', 'bad', 'b']);
  problemOf(answer, status, code);
  const { results } = answer.json<{ results: Record<string, unknown>[] }>();
  expect(results.map((result) => result['status'])).toEqual([201, status, 201]);
  expect(results[1]).toEqual({ status, code, detail: expect.not.stringContaining('inside') as string });
});

test.each([
  ['that another instance is saving', 409, 'save-in-progress', 'busy', 503],
  ['whose Idempotency-Key was used for another one', 422, 'idempotency-key-reused', 'key_reused', 422],
] as const)('an item %s gets %i %s, and counts as failed', async (_name, status, code, kind, ofAll) => {
  service.items.onSave = async () => ({ kind });
  const answer = await batch(['a']);
  expect(answer.statusCode).toBe(ofAll);
  expect(answer.json()).toMatchObject({ results: [{ status, code }], failed: 1 });
});

test('a repeated media type is accepted', async () => {
  const answer = await batch(['a'], { 'content-type': 'application/json, application/json' });
  expect(answer.statusCode).toBe(200);
});

test('a bug in one item is a 500 for that item only, and is logged with its stack', async () => {
  const decide = service.items.onSave;
  service.items.onSave = (request) =>
    request.item.content.text === 'bad' ? Promise.reject(new TypeError('oops')) : decide(request);
  const answer = await batch(['a', 'bad']);
  expect(answer.json()).toMatchObject({ results: [{ status: 201 }, { status: 500, code: 'internal-error' }] });
  expect(answer.body).not.toContain('oops');
  expect(service.lines()).toEqual([
    expect.objectContaining({
      level: 'error',
      err: expect.objectContaining({ message: 'oops' }) as unknown,
    }) as unknown,
  ]);
});

describe('a mistake outside the items fails the whole request', () => {
  test.each([
    ['{"items":[]}', 422, '/items'],
    ['{}', 422, '/items'],
    ['{"items":[{"content":"a"}],"more":1}', 422, '/more'],
    ['{"items":[{"content":"a"}],"items":[{"content":"a"}]}', 422, '/items'],
  ])('%s is %d', async (body, status, pointer) => {
    const problem = problemOf(await send(body), status, 'validation-failed');
    expect(problem.errors?.map((error) => error.pointer)).toEqual([pointer]);
    expect(service.items.saves).toEqual([]);
  });

  test('invalid JSON is 400', async () => {
    expect(problemOf(await send('{"items":['), 400).code).toBe('malformed-json');
    expect(problemOf(await send(''), 400).code).toBe('malformed-json');
  });

  test('1,000 items are accepted, and one more is a 422 that mentions NDJSON', async () => {
    const contents = Array.from({ length: 1_001 }, (_, n) => `${n}`);
    expect((await batch(contents.slice(1))).json()).toMatchObject({ saved: 1_000, failed: 0 });
    const problem = problemOf(await batch(contents), 422, 'validation-failed');
    expect(problem.errors).toEqual([{ pointer: '/items', detail: expect.stringContaining('x-ndjson') as string }]);
  });

  test('more than 8 MiB is a 413 that mentions NDJSON', async () => {
    const most = `{"items":[{"content":"a"}${' '.repeat(8_388_608 - 27)}]}`;
    expect((await send(most)).statusCode).toBe(200);
    expect(problemOf(await send(` ${most}`), 413, 'payload-too-large').detail).toMatch(/8388608.*x-ndjson/);
  });

  test('another media type gets a 415 that names both types', async () => {
    const answer = await send('a', { 'content-type': 'text/plain' });
    expect(problemOf(answer, 415, 'unsupported-media-type').detail).toMatch(/application\/json or .*x-ndjson/);
  });

  test.each(['0', '-1', '1.5', 'x', '', '1&first=2'])('first=%s is 422', async (first) => {
    const problem = problemOf(await batch(['a'], {}, `/v1/items/batch?first=${first}`), 422, 'validation-failed');
    expect(problem.errors?.map(({ parameter }) => parameter)).toEqual(['first']);
  });
});

test('too many concurrent bodies get 503 before they are read', async () => {
  const resolve = service.items.hold();
  const body = `{"items":[{"content":"a"}${' '.repeat(8_388_608 - 27)}]}`;
  const held = Array.from({ length: 8 }, () => send(body));
  // 64 MiB of JSON are read first, which takes a busy machine seconds.
  await expect.poll(() => service.items.saves.length).toBe(8);
  problemOf(await batch(['a'.repeat(SMALL_BODY_BYTES)]), 503, 'overloaded');
  resolve();
  await Promise.all(held);
  expect((await batch(['a'])).statusCode).toBe(200);
});

describe('a repeated request finds its own items', () => {
  test('by its Idempotency-Key, in whatever order its items are', async () => {
    const key = { 'idempotency-key': 'k' };
    await batch(['a', 'b', 'a'], key);
    expect((await batch(['a', 'b', 'a', 'c'], key)).json()).toMatchObject({
      results: [
        { status: 201, replayed: true },
        { status: 201, replayed: true },
        { status: 409, code: 'duplicate-item' },
        { status: 201, item: item('c') },
      ],
      saved: 1,
      replayed: 2,
      duplicates: 1,
    });
    expect((await batch(['c', 'a', 'b', 'a'], key)).json()).toMatchObject({
      results: [{ replayed: true }, { replayed: true }, { replayed: true }, { status: 409 }],
    });
    const rest = await batch(['b', 'a'], key, '/v1/items/batch?first=2');
    expect(rest.json()).toMatchObject({ replayed: 2 });
    expect((await batch(['b'], { 'idempotency-key': 'other' })).json()).toMatchObject({ duplicates: 1 });
  });

  test('by the attempt id of the proxy, and only of the proxy', async () => {
    const attempt = { 'x-attempt-id': 'one' };
    await batch(['a'], attempt, undefined, PROXY_ADDRESS);
    expect((await batch(['a'], attempt, undefined, PROXY_ADDRESS)).json()).toMatchObject({ replayed: 1 });
    expect((await batch(['a'], attempt)).json()).toMatchObject({ duplicates: 1 });
  });

  test('not without either', async () => {
    await batch(['a']);
    expect((await batch(['a'])).json()).toMatchObject({ duplicates: 1 });
  });
});

test('counts every item under mode batch, and in the log line', async () => {
  const before = structuredClone(await service.metrics.itemSaves.get());
  await batch(['a', 'a', undefined]);
  const after = await service.metrics.itemSaves.get();
  const grown = after.values.flatMap(({ value, labels }, i) =>
    value === before.values[i]?.value ? [] : [{ ...labels, by: value - (before.values[i]?.value ?? 0) }],
  );
  expect(grown).toEqual(['saved', 'duplicate', 'invalid'].map((outcome) => ({ outcome, mode: 'batch', by: 1 })));
  expect(service.lines()).toEqual([
    expect.objectContaining({ status: 207, mode: 'batch', saved: 1, replayed: 0, duplicates: 1, failed: 1 }) as unknown,
  ]);
});

test('a batch also brings the tokens that an earlier release gave its items by their numbers', async () => {
  const key = { 'idempotency-key': 'k' };

  await batch(['a', 'b'], key, '/v1/items/batch?first=5');

  const tokenOf = itemTokens({ source: 'anonymous', idempotencyKey: 'k' });
  expect(service.items.saves.map(({ formerToken }) => formerToken)).toEqual([5, 6].map((n) => tokenOf(n).token));
});

test('a batch takes an eighth of the queue at a time, and each item is saved once, in order', async () => {
  await using small = await createTestApp({ admission: new BatchAdmission(16) });
  const items = [1, 2, 3, 4, 5].map((content) => ({ content }));
  const release = small.items.hold();

  const answer = small.post(JSON.stringify({ items }), {}, '/v1/items/batch');
  await expect.poll(() => small.items.saves.length).toBeGreaterThan(1);
  const begun = small.items.saves.length;
  release();

  expect((await answer).json()).toMatchObject({ results: items.map((one) => ({ status: 201, item: one })), saved: 5 });
  expect(begun).toBe(2);
});

test('a duplicate says whether its content differs, also with its id only', async () => {
  const items = ['a', 'a', 'b'].map((content) => ({ content, dedupKey: 'k' }));

  const answer = await send(JSON.stringify({ items }), { prefer: 'return=minimal' });

  expect(answer.json()).toMatchObject({ results: [{}, { contentDiffers: false }, { contentDiffers: true }] });
});

test('a batch that fails as a whole claims no preference, and its items are not counted as invalid', async () => {
  await using own = await createTestApp();
  own.items.onSave = () => Promise.reject(new ServiceFailure('not-replicated', 'x'));

  const answer = await own.post('{"items":[{"content":1}]}', { prefer: 'return=minimal' }, '/v1/items/batch');

  expect([answer.statusCode, answer.headers['preference-applied']]).toEqual([503, undefined]);
  const counted = (await own.metrics.itemSaves.get()).values.filter(({ value }) => value > 0);
  expect(counted).toMatchObject([{ labels: { outcome: 'failed', mode: 'batch' }, value: 1 }]);
});

test('a batch or stream that is rejected as a whole counts as one invalid item of its mode', async () => {
  await using own = await createTestApp();
  await own.post('{"items":[', {}, '/v1/items/batch');
  await own.post('{"content":1}\n', { 'content-type': 'application/x-ndjson' }, '/v1/items/batch?first=0');
  const counted = (await own.metrics.itemSaves.get()).values.filter(({ value }) => value > 0);
  expect(counted).toEqual(['batch', 'stream'].map((mode) => ({ labels: { outcome: 'invalid', mode }, value: 1 })));
  expect(own.lines()).toMatchObject([{ outcome: 'invalid' }, { outcome: 'invalid' }]);
});

test('an item with too many levels can be sent again if the store cannot tell whether it is saved already', async () => {
  await using own = await createTestApp({ maxContentLevels: 1 });
  own.items.onRead = () => Promise.reject(new ServiceFailure('store-unavailable', 'x'));
  const answer = await own.post('{"items":[{"content":[[]]},{"content":[]}]}', {}, '/v1/items/batch');
  expect(answer.json()).toMatchObject({ results: [{ status: 503 }, { status: 201 }] });
  const counted = (await own.metrics.itemSaves.get()).values.filter(({ value }) => value > 0);
  expect(counted.map(({ labels }) => labels.outcome)).toEqual(['saved', 'failed']);
});

test('a batch for which this instance has no room is not counted as invalid', async () => {
  using counted = vi.spyOn(service.metrics.itemSaves, 'inc');
  using _ = vi.spyOn(MemoryShare.prototype, 'hold').mockImplementation(() => {
    throw new ServiceFailure('overloaded', 'slow clients hold too much memory');
  });
  problemOf(await batch(['a'.repeat(SMALL_BODY_BYTES)]), 503, 'overloaded');
  expect(counted).not.toHaveBeenCalled();
});

test('a batch goes on also with a queue of fewer than eight saves', () => {
  expect(new BatchAdmission(7).batchWindow).toBe(1);
});
