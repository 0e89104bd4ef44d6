// A program that reads only the status of a batch or stream: a 2xx means that no retry could save more.
import { once } from 'node:events';
import { Readable } from 'node:stream';
import { gzipSync } from 'node:zlib';
import { afterEach, describe, expect, test, vi } from 'vitest';
import { ItemsClient } from '../../../../client/items-client.ts';
import { urlOf } from '../../../../src/http/app.ts';
import { STREAM_IDLE_MS } from '../../../../src/http/server/limits.ts';
import { ServiceFailure } from '../../../../src/model/errors.ts';
import { LineClient } from '../../../support/line-client.ts';
import { problemOf } from '../../../support/problem-of.ts';
import { soon } from '../../../support/raw-socket.ts';
import { type Headers, sharedTestApp } from '../../../support/test-app.ts';

const service = await sharedTestApp();
await service.app.listen({ host: '127.0.0.1', port: 0 });
const url = urlOf(service.app);
afterEach(() => vi.useRealTimers());

const NDJSON = { 'content-type': 'application/x-ndjson' };
const MINIMAL = { prefer: 'return=minimal' };
const linesOf = (items: readonly unknown[]): string => items.map((item) => `${JSON.stringify(item)}\n`).join('');
const send = (payload: string | Buffer | Readable, headers: Headers, rest = '') =>
  service.app.inject({ method: 'POST', url: `/v1/items/batch${rest}`, headers, payload });

const FORMS = {
  batch: (items: unknown[], headers: Headers = {}, query = '') =>
    send(JSON.stringify({ items }), { 'content-type': 'application/json', ...headers }, query),
  stream: (items: unknown[], headers: Headers = {}, query = '') =>
    send(linesOf(items), { ...NDJSON, ...headers }, query),
  chunked: (items: unknown[], headers: Headers = {}, query = '') =>
    send(Readable.from([linesOf(items)]), { ...NDJSON, ...headers }, query),
  import: (items: unknown[], headers: Headers = {}, query = '') =>
    send(linesOf(items), { ...NDJSON, ...headers }, `/import${query}`),
};
const MIXED = [{ content: 'a' }, { content: 'bad' }, {}];

/** Only the content `bad` fails. */
function failWith(failure: Error | 'busy'): void {
  const decide = service.items.onSave;
  service.items.onSave = async (request) => {
    if (request.item.content.text !== 'bad') return await decide(request);
    if (failure === 'busy') return { kind: 'busy' };
    throw failure;
  };
}
const FULL = new ServiceFailure('storage-full', 'x');

describe.each(Object.entries(FORMS))('%s', (_form, post) => {
  const perItem = (items: unknown[]) => post(items, { prefer: 'status=per-item' });

  test.each([
    ['store-unavailable', new ServiceFailure('store-unavailable', 'x'), 503, 503],
    ['not-replicated', new ServiceFailure('not-replicated', 'x'), 503, 503],
    ['overloaded', new ServiceFailure('overloaded', 'x'), 503, 503],
    ['storage-full', FULL, 507, 507],
    ['store-unavailable', 'busy', 409, 503],
    ['internal-error', new TypeError('oops'), 500, 500],
  ] as const)('one item that a retry could save fails the request with %s', async (code, failure, ofItem, status) => {
    failWith(failure);
    const answer = await post(MIXED);
    problemOf(answer, status, code);
    expect(answer.headers['retry-after']).toBe(status === 500 ? undefined : '1');
    const results = [201, ofItem, 422].map((one) => ({ status: one }));
    expect(answer.json()).toMatchObject({ results, saved: 1, failed: 2 });
    expect(service.lines()).toMatchObject([{ level: status === 500 ? 'error' : 'warn', status }]);
  });

  test('records without content get 422, which names the way for them', async () => {
    const answer = await post([{ host: 'till-2' }, 'text', [1], null]);
    expect(problemOf(answer, 422, 'validation-failed').detail).toContain('docs/import.md#log-shippers');
    expect(answer.json()).toMatchObject({ failed: 4, results: { length: 4 } });
  });

  test.each([
    ['a number as the deduplication key', [{ content: 1, dedupKey: 1 }]],
    ['a misspelt field', [{ content: 1, dedup_key: 'a' }]],
    ['a content that is too large', [{ content: 'x'.repeat(1_100_000) }]],
    ['a used Idempotency-Key', [{ content: 'reused' }]],
    ['several causes', [{ host: 'till-2' }, { content: 1, x: 1 }, { content: 'reused' }]],
  ])('gets 422 with the results if every item is rejected for %s, whatever it prefers', async (_cause, items) => {
    service.items.onSave = async () => ({ kind: 'key_reused' });
    for (const prefer of ['', 'return=minimal', 'return=minimal, results=each', 'status=per-item']) {
      const answer = await post(items, { prefer });
      problemOf(answer, 422, 'validation-failed');
      expect(answer.json()).toMatchObject({ saved: 0, failed: items.length, results: { length: items.length } });
    }
  });

  test('a client that asks for status=per-item gets a 2xx only if an item is saved or a duplicate', async () => {
    failWith(FULL);
    for (const _ of ['saved', 'duplicate'])
      expect((await perItem(MIXED)).statusCode).toBe(post === FORMS.batch ? 207 : 200);
    problemOf(await perItem(MIXED.slice(1)), 507, 'storage-full');
  });
});

test('a later part of a file gets that 422, too, if all its lines are invalid', async () => {
  const answer = await FORMS.stream([{}], { prefer: 'return=minimal, results=each' }, '?first=7');
  expect([answer.statusCode, answer.json()]).toMatchObject([422, { results: [{ status: 422 }] }]);
});

test('lines of plain text, and a list in place of a batch, get that 422, too', async () => {
  const list = await send('[{"host":"till-2"}]', { 'content-type': 'application/json' });
  for (const answer of [await send('order paid\n\norder sent\n', NDJSON), list])
    expect(problemOf(answer, 422, 'validation-failed').detail).toContain('docs/import.md#log-shippers');
  expect((await send('{"content":NaN}\n', NDJSON)).statusCode).toBe(422);
});

test('compressed lines that are cut off get 400, although some are saved', async () => {
  const packed = gzipSync(linesOf([{ content: 'a' }])).subarray(0, -8);
  const answer = await send(packed, { ...NDJSON, 'content-encoding': 'gzip' });
  problemOf(answer, 400, 'bad-request');
  expect(answer.json()).toMatchObject({ saved: 1 });
});

test('saveBatch returns the results of a full Redis', async () => {
  failWith(FULL);
  const client = new ItemsClient({ baseUrl: url, retry: false });
  expect(await client.saveBatch(['a', 'bad'], { idempotencyKey: 'night' })).toMatchObject({ saved: 1, failed: 1 });
});

test('our client returns the results although nothing is saved', async () => {
  failWith(FULL);
  const client = new ItemsClient({ baseUrl: url, retry: false });
  const invalid = { dedupKey: () => '' };
  const failed = { kind: 'failed', status: 422 };
  expect(await client.saveBatch(['a', 'b'], invalid)).toMatchObject({ saved: 0, failed: 2, results: [failed, failed] });
  expect(await Array.fromAsync(client.saveStream(['a', 'b'], invalid))).toMatchObject([failed, failed]);
  expect((await client.saveBatch(['bad'])).results).toMatchObject([{ kind: 'failed', status: 507 }]);
});

test('a fetch with first, and an MD5 as its Idempotency-Key, gets the error like any other program', async () => {
  failWith(FULL);
  const headers = { 'idempotency-key': 'c0ffee00'.repeat(4), 'accept-language': '*' };
  expect((await FORMS.batch(MIXED, headers, '?first=1')).statusCode).toBe(507);
});

describe('after a line that a retry could save', () => {
  const MANY = [{ content: 'bad' }, ...Array.from({ length: 3_000 }, (_, content) => ({ content }))];

  test('a stream that waits for its status starts no further lines', async () => {
    failWith(FULL);
    const answer = await FORMS.stream(MANY, MINIMAL);
    const started = service.items.saves.length;
    expect(started).toBeLessThan(MANY.length);
    expect(answer.json()).toMatchObject({ status: 507, results: [{ number: 1 }], saved: started - 1, failed: 1 });
  });

  test('it gets its status while it is still sending', async () => {
    failWith(FULL);
    using client = new LineClient(url, MINIMAL);
    client.sendContent('bad');
    await client.read();
    await soon(() => expect(client.end).toBe('complete'));
    expect([(await client.head()).statusCode, JSON.parse(client.text)]).toMatchObject([507, { failed: 1 }]);
  });

  test('it is disconnected if it never ends', async () => {
    failWith(FULL);
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    using client = new LineClient(url, { ...MINIMAL, connection: 'keep-alive' });
    client.sendContent('bad');
    const { socket } = await client.head();
    // Also those of injected requests, which have no real socket.
    await FORMS.stream(MANY);
    vi.advanceTimersByTime(STREAM_IDLE_MS);
    vi.useRealTimers();
    await soon(() => {
      client.sendContent('more');
      expect(socket.destroyed).toBe(true);
    });
  });

  test.each([
    ['such a line', { content: 'bad' }, 507],
    ['records without content', {}, 422],
  ])('no 200 has left before it, however long the upload takes: %s', async (_name, item, status) => {
    vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
    failWith(FULL);
    const begun = once(service.app.server, 'request');
    using client = new LineClient(url, { prefer: '' });
    await begun;
    // A later request has passed all that this one needs to begin.
    await FORMS.stream([{}]);
    vi.advanceTimersByTime(600_000);
    client.outgoing.end(linesOf([item]));
    expect((await client.head()).statusCode).toBe(status);
  });

  test('a program that reads while it sends gets a result for each line', async () => {
    failWith(FULL);
    const answer = await send(Readable.from([linesOf(MANY)]), { ...NDJSON, prefer: 'respond=while-sending' });
    expect([answer.statusCode, answer.body.split('\n').length - 1]).toEqual([200, MANY.length]);
  });
});
