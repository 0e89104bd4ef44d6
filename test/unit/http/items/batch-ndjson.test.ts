// POST /v1/items/batch as lines: a result for each line, whatever it holds.
import { Readable } from 'node:stream';
import { gzipSync } from 'node:zlib';
import { afterEach, describe, expect, test, vi } from 'vitest';
import { ItemsClient } from '../../../../client/items-client.ts';
import { urlOf } from '../../../../src/http/app.ts';
import { ServiceFailure } from '../../../../src/model/errors.ts';
import { LineClient } from '../../../support/line-client.ts';
import { problemOf } from '../../../support/problem-of.ts';
import { type Headers, sharedTestApp } from '../../../support/test-app.ts';

/** Polls often, because each response takes a millisecond. */
const SOON = { interval: 2, timeout: 120_000 };

const service = await sharedTestApp();
await service.app.listen({ host: '127.0.0.1', port: 0 });
const url = urlOf(service.app);
afterEach(() => vi.useRealTimers());

const send = (payload: string | Buffer | Readable, headers: Headers = {}, query = '') =>
  service.app.inject({
    method: 'POST',
    url: `/v1/items/batch${query}`,
    headers: { 'content-type': 'application/x-ndjson', ...headers },
    payload,
  });
const results = (body: string) => {
  expect(body === '' || body.endsWith('\n')).toBe(true);
  return body
    .split('\n')
    .slice(0, -1)
    .map((line) => JSON.parse(line) as Record<string, unknown>);
};

test('each line has a result, in order: saved, duplicate or invalid', async () => {
  const lines = [
    '{"content":"a"}',
    '{"content":{"b":1}}\r',
    '',
    '{"content":"a"}',
    'nonsense',
    '{}',
    `{"content":"${'x'.repeat(8_388_608)}"}`,
    Buffer.from('{"content":"\xff"}', 'latin1'),
    '\r',
    '{"content":"last"}',
  ];
  const answer = await send(
    Buffer.concat(lines.flatMap((line, i) => [Buffer.from(i === 0 ? '' : '\n'), Buffer.from(line)])),
  );
  expect(answer.statusCode).toBe(200);
  expect(answer.headers).toMatchObject({ 'content-type': 'application/x-ndjson', 'x-accel-buffering': 'no' });
  expect(answer.headers['x-request-id']).toMatch(/./);
  expect(results(answer.body)).toEqual([
    { status: 201, item: expect.objectContaining({ content: 'a' }) as unknown },
    { status: 201, item: expect.objectContaining({ content: { b: 1 } }) as unknown },
    { status: 400, code: 'malformed-json', detail: 'the line is empty' },
    { status: 409, code: 'duplicate-item', item: expect.objectContaining({ content: 'a' }) as unknown },
    { status: 400, code: 'malformed-json', detail: expect.any(String) as string },
    {
      status: 422,
      code: 'validation-failed',
      detail: expect.any(String) as string,
      errors: [{ pointer: '/content', detail: expect.any(String) as string }],
    },
    { status: 413, code: 'payload-too-large', detail: expect.stringContaining('8388608') as string },
    { status: 400, code: 'malformed-json', detail: expect.stringContaining('UTF-8') as string },
    { status: 400, code: 'malformed-json', detail: 'the line is empty' },
    { status: 201, item: expect.objectContaining({ content: 'last' }) as unknown },
  ]);
  expect(service.lines().at(-1)).toMatchObject({
    msg: 'request',
    status: 200,
    mode: 'stream',
    end: 'complete',
    saved: 3,
    replayed: 0,
    duplicates: 1,
    failed: 6,
  });
});

test('several values on one line, as curl -d sends them, get a hint', async () => {
  const [result] = (await send('{"content":"a"}{"content":"b"}')).json<{ results: unknown[] }>().results;
  expect(result).toMatchObject({ status: 400, detail: expect.stringContaining('--data-binary') as string });
});

describe('headers', () => {
  test('handling=lenient, return=minimal and results=each', async () => {
    const prefer = { prefer: 'handling=lenient, return=minimal, results=each' };
    const answer = await send('{"content":"a"}\n{"content":"a"}', prefer);
    expect(answer.headers['preference-applied']).toBe(prefer.prefer);
    const [saved, duplicate] = results(answer.body);
    expect(saved).toEqual({ status: 201, id: expect.any(String) as string });
    expect(duplicate).toEqual({ status: 200, id: saved?.['id'] });
  });

  test('Idempotency-Key and first: a resumed upload keeps its line numbers', async () => {
    const key = { 'idempotency-key': 'k' };
    await send('{"content":"a"}\n{"content":"b"}\n', key);
    const rest = await send('{"content":"b"}\n{"content":"a"}\n', key, '?first=2');
    expect(results(rest.body)).toMatchObject([
      { status: 201, replayed: true },
      { status: 409, code: 'duplicate-item' },
    ]);
  });

  test.each([
    [{ 'idempotency-key': '' }, '', 400, 'bad-request'],
    [{ 'content-encoding': 'compress' }, '', 415, 'unsupported-media-type'],
    [{ 'content-type': 'application/x-ndjson; charset=latin1' }, '', 415, 'unsupported-media-type'],
    [{}, '?first=0', 422, 'validation-failed'],
  ])('%j and %j are rejected before the stream begins', async (headers, query, status, code) => {
    problemOf(await send('{"content":"a"}\n', headers, query), status, code);
    expect(service.items.saves).toEqual([]);
  });
});

describe('return=minimal', () => {
  const minimal = { prefer: 'return=minimal' };

  test('returns the failures with their line numbers, and the totals', async () => {
    const answer = await send('{"content":"a"}\n{"content":"a"}\n{}\n\n{"content":"b"}', minimal, '?first=10');
    expect(answer.headers['preference-applied']).toBe('return=minimal');
    expect(results(answer.body)).toEqual([
      {
        number: 12,
        status: 422,
        code: 'validation-failed',
        detail: expect.any(String) as string,
        errors: [expect.anything()],
      },
      { number: 13, status: 400, code: 'malformed-json', detail: 'the line is empty' },
      { saved: 2, replayed: 0, duplicates: 1, failed: 2 },
    ]);
  });

  test('counts and lists records whose content is not saved, or may not be', async () => {
    const decide = service.items.onSave;
    const expired = { id: '1-0-0', createdAt: new Date(1).toISOString(), contentExpired: true } as const;
    service.items.onSave = async (request) =>
      request.item.content.text === 'old' ? { kind: 'duplicate', item: expired } : await decide(request);
    const items = [...['a', 'a', 'b', 'old'].map((content) => ({ content, dedupKey: 'k' })), { content: 'old' }];
    const totals = { saved: 1, replayed: 0, duplicates: 4, differing: 1, uncompared: 1, failed: 0 };
    const duplicate = { status: 409, code: 'duplicate-item', id: expect.any(String) as string };
    expect(results((await send(items.map((item) => JSON.stringify(item)).join('\n'), minimal)).body)).toEqual([
      { number: 3, ...duplicate, contentDiffers: true },
      { number: 4, ...duplicate, uncompared: true },
      totals,
    ]);
    const client = new ItemsClient({ baseUrl: url });
    expect(await client.saveBatch(['c', 'd', 'old'], { minimal: true, dedupKey: () => 'other' })).toMatchObject({
      ...totals,
      duplicates: 2,
      results: [{ kind: 'saved' }, { contentDiffers: true }, { uncompared: true }],
    });
  });

  test('lists a limited number of failures, and counts the others', async () => {
    const lines = results((await send(`{"content":1}${'\n'.repeat(20_002)}`, minimal)).body);
    const totals = lines.pop();
    expect(totals).toEqual({ saved: 1, replayed: 0, duplicates: 0, failed: 20_000, unlisted: 20_000 - lines.length });
    expect(lines.length).toBeGreaterThan(5_000);
    expect(JSON.stringify(lines).length).toBeLessThan(1_100_000);
  });

  test('sends white space to keep the connection open, if the client reads the results', async () => {
    vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
    using client = new LineClient(url, { prefer: 'return=minimal, status=per-item' });
    client.sendContent('a');
    await vi.waitFor(() => expect(service.items.saves).toHaveLength(1), SOON);
    vi.advanceTimersByTime(30_000);
    await client.read();
    await vi.waitFor(() => expect(client.text).toBe('  '), SOON);
    client.outgoing.end();
    await vi.waitFor(() => expect(client.end).toBe('complete'), SOON);
    expect(client.lines).toEqual([{ saved: 1, replayed: 0, duplicates: 0, failed: 0 }]);
  });
});

test('a client gets its results at the end; if there are too many, only failures and totals', async () => {
  const [few, many] = [50, 200];
  const lines = Array.from({ length: many - 1 }, (_, n) => `{"content":"${`${n} `.padEnd(60_000, 'x')}"}\n`).concat(
    '{}\n',
  );
  expect(results((await send(lines.slice(0, few).join(''))).body)).toHaveLength(few);
  const listed = results((await send(Readable.from(lines))).body);
  expect(listed.pop()).toEqual({ saved: many - few - 1, replayed: 0, duplicates: few, failed: 1 });
  expect(listed.pop()).toMatchObject({ number: many, status: 422 });
  // In order, and without a gap.
  const contents = listed.map(({ item }) => parseInt((item as { content: string }).content, 10));
  expect(contents).toEqual(contents.map((_, n) => n));
  expect(contents.length).toBeGreaterThan(100);
  expect(contents.length).toBeLessThan(many - 1);
});

test('our client takes no listed result for that of another line', async () => {
  await service.post(JSON.stringify({ content: 'x'.repeat(60_000), dedupKey: 'large' }));
  const contents = [...Array<string>(120).fill('small'), 'invalid'];
  const client = new ItemsClient({ baseUrl: url, retry: { baseMs: 1 } });
  const saved = client.saveStream(contents, { dedupKey: (content) => (content === 'small' ? 'large' : '') });
  expect((await Array.fromAsync(saved)).map(({ kind }) => kind)).toEqual([
    ...Array<string>(120).fill('duplicate'),
    'failed',
  ]);
});

describe('lines as others send them', () => {
  test.each([
    'application/x-ndjson;charset=utf8',
    'APPLICATION/X-NDJSON',
    'application/ndjson',
    'application/jsonl',
    'application/x-jsonlines; charset=utf-8',
    'application/stream+json',
    'text/x-ndjson',
  ])('%s', async (type) => {
    expect(results((await send('{"content":"a"}\n', { 'content-type': type })).body)).toMatchObject([{ status: 201 }]);
  });

  test('with a byte order mark and the line ends of Windows', async () => {
    const lines = results((await send('\ufeff{"content":"a"}\r\n{"content":"b"}\r\n\r\n')).body);
    expect(lines).toMatchObject([{ status: 201 }, { status: 201 }]);
  });

  test('with a carriage return at the beginning of the last one', async () => {
    const lines = results((await send('{"content":"a"}\n\r{"content":"b"}\n')).body);
    expect(lines).toMatchObject([{ status: 201 }, { status: 201 }]);
  });

  test('with as many bytes as a body can have', async () => {
    expect(results((await send(`${'{"content":"a"}'.padEnd(8_388_608)}\n`)).body)).toMatchObject([{ status: 201 }]);
  });

  test('with several byte order marks, after an empty file was joined to them', async () => {
    const lines = results((await send('{"content":"a"}\n\ufeff\ufeff{"content":"b"}\n')).body);
    expect(lines).toMatchObject([{ status: 201 }, { status: 201 }]);
  });

  test('compressed: the last result reports incomplete data', async () => {
    const packed = gzipSync('{"content":"a"}\n{"content":"b"}\n');
    const headers = { 'content-encoding': 'gzip' };
    expect(results((await send(packed, headers)).body)).toMatchObject([{ status: 201 }, { status: 201 }]);
    expect((await send(packed.subarray(0, -8), headers)).json<{ results: unknown[] }>().results.at(-1)).toEqual({
      status: 400,
      code: 'bad-request',
      detail: expect.stringContaining('gzip') as string,
    });
  });
});

test('a fetch that numbers its lines gets totals with return=minimal', async () => {
  const answer = await send('{"content":"a"}\n', { prefer: 'return=minimal', 'accept-language': '*' }, '?first=1');

  expect(results(answer.body)).toEqual([{ saved: 1, replayed: 0, duplicates: 0, failed: 0 }]);
});

test('a line that fails in the store is listed with return=minimal, also while another instance saves it', async () => {
  service.items.onSave = async ({ item }) => {
    if (item.content.text === 'a') return { kind: 'busy' };
    throw new ServiceFailure('not-replicated', 'x');
  };

  const answer = await send('{"content":"a"}\n{"content":"b"}\n', { prefer: 'return=minimal' });

  expect(answer.json()).toMatchObject({
    results: [
      { number: 1, code: 'save-in-progress' },
      { number: 2, code: 'not-replicated' },
    ],
    failed: 2,
  });
});

test('a result is one line, also if the original was saved with line breaks', async () => {
  await service.post('{"content":{\n"a":1\n}}');

  expect(results((await send('{"content":{"a":1}}\n')).body)).toMatchObject([{ item: { content: { a: 1 } } }]);
});

test('an error in one line is logged with its stack, in the only log line of the stream', async () => {
  service.items.onSave = () => Promise.reject(new TypeError('oops'));

  await send('{"content":"a"}\n');

  expect(service.lines()).toMatchObject([{ level: 'error', failed: 1, err: { message: 'oops' } }]);
});

describe('a stream that saves nothing', () => {
  const TWO = '{"content":"a"}\n{"content":"b"}\n';

  test('gets 503 if all its lines did, and its results wait for the end', async () => {
    service.items.onSave = () => Promise.reject(new ServiceFailure('store-unavailable', 'x'));
    const answers = [
      await send(TWO),
      await send(TWO, {}, '/import'),
      await send(Readable.from([TWO]), { prefer: 'return=minimal' }),
    ];
    for (const answer of answers) {
      problemOf(answer, 503, 'store-unavailable');
      expect(answer.headers['retry-after']).toBeDefined();
    }
    expect(service.lines().at(-1)).toMatchObject({ status: 503, failed: 2 });
  });

  test('gets 422 if it has neither a line nor a length', async () => {
    problemOf(await send(Readable.from([])), 422, 'validation-failed');
    const answer = await send('', { 'content-length': '0' });
    expect([answer.statusCode, answer.body]).toEqual([200, '']);
  });
});
