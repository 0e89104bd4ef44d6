// The client's single requests and its feed with a faulty service.
import type { ServerResponse } from 'node:http';
import { describe, expect, test, vi } from 'vitest';
import { ProblemError, UnreachableError } from '../../../client/errors.ts';
import type { FeedOptions } from '../../../client/feed.ts';
import { ItemsClient } from '../../../client/items-client.ts';
import { MAX_EVENT_LENGTH } from '../../../client/limits.ts';
import { DEFAULT_RETRY, pauseMs } from '../../../client/retry.ts';
import { collect, scriptedClient } from '../../support/scripted-service.ts';

const LINES = { headers: { 'content-type': 'application/x-ndjson' } };
const OURS = { headers: { 'x-request-id': 'r1' } };

describe('a save', () => {
  test('has an outcome: saved, duplicate, replayed', async () => {
    const { client } = await scriptedClient();
    expect(await client.save('a')).toMatchObject({ kind: 'saved', item: { content: 'a' } });
    expect(await client.save('a')).toMatchObject({ kind: 'duplicate', item: { content: 'a' } });
    expect(await client.save('b', { idempotencyKey: 'k' })).toMatchObject({ kind: 'saved' });
    expect(await client.save('b', { idempotencyKey: 'k' })).toMatchObject({ kind: 'replayed' });
  });

  test('with a known deduplication key is a duplicate, and says whether its content differs', async () => {
    const { client } = await scriptedClient();
    const order = { id: 'o-1', total: 1 };
    const { item } = await client.save(order, { dedupKey: order.id });
    expect(item).toMatchObject({ content: order, dedupKey: 'o-1' });
    expect(await client.save(order, { dedupKey: 'o-1' })).toEqual({ kind: 'duplicate', item, contentDiffers: false });
    expect(await client.save('other', { dedupKey: 'o-1' })).toEqual({ kind: 'duplicate', item, contentDiffers: true });
    expect(await client.lookup('other', { dedupKey: 'o-1' })).toMatchObject({ item });
    const orders = [order, { ...order, id: 'o-2' }];
    expect(await collect(client.saveStream(orders, { dedupKey: ({ id }) => id }))).toMatchObject([
      { kind: 'duplicate', contentDiffers: false },
      { kind: 'saved', item: { dedupKey: 'o-2' } },
    ]);
  });

  test('is repeated with the same key until it succeeds', async () => {
    const { service, client } = await scriptedClient([503, 502, 429, 500].map((status) => ({ status })));
    expect(await client.save('a')).toMatchObject({ kind: 'saved' });
    const keys = service.requests.map(({ headers }) => headers['idempotency-key']);
    expect([keys.length, new Set(keys).size]).toEqual([5, 1]);
  });

  test('of a batch is repeated while an item fails for the moment', async () => {
    const answers = [
      { status: 503, code: 'not-replicated' },
      { status: 422, code: 'validation-failed' },
    ];
    const keys: (string | null)[] = [];
    const client = new ItemsClient({
      baseUrl: 'http://items.example',
      retry: { baseMs: 0, capMs: 0 },
      fetch: async (_url, init) => {
        keys.push(new Headers(init?.headers).get('idempotency-key'));
        return Response.json({ results: [{ status: 201, id: '1-0-0' }, answers.shift()] });
      },
    });
    const { results } = await client.saveBatch(['a', 'b']);
    expect(results).toMatchObject([{ kind: 'saved' }, { kind: 'failed', status: 422 }]);
    expect([keys.length, new Set(keys).size]).toEqual([2, 1]);
  });

  test('of a batch keeps its results if the repetition is rejected', async () => {
    const answers = [
      Response.json({
        results: [
          { status: 201, id: '1-0-0' },
          { status: 503, code: 'not-replicated' },
        ],
      }),
      Response.json({ code: 'unauthorized' }, { status: 401 }),
    ];
    const client = new ItemsClient({
      baseUrl: 'http://items.example',
      retry: { baseMs: 0, capMs: 0 },
      fetch: async () => answers.shift()!,
    });
    const { results } = await client.saveBatch(['a', 'b']);
    expect(results).toMatchObject([{ kind: 'saved' }, { kind: 'failed', status: 503 }]);
    expect(answers).toEqual([]);
  });

  test.each([
    ['that is rejected', { status: 422 }, { name: 'ProblemError', code: 'scripted-422', status: 422 }],
    [
      'whose Retry-After is past the deadline',
      { status: 503, headers: { 'retry-after': '3600' } },
      { retryAfterMs: 3_600_000 },
    ],
  ])('%s is not repeated', async (_name, fault, error) => {
    const { service, client } = await scriptedClient([fault]);
    await expect(client.save('a')).rejects.toMatchObject(error);
    expect(service.requests).toHaveLength(1);
  });
});

test('an unreachable service is an UnreachableError with the reason', async () => {
  const { service } = await scriptedClient();
  const client = new ItemsClient({ baseUrl: service.url, retry: false });
  await service[Symbol.asyncDispose]();
  const failed = client.get('1-1-1');
  await expect(failed).rejects.toBeInstanceOf(UnreachableError);
  await expect(failed).rejects.toThrow('ECONNREFUSED');
});

test('a name whose addresses all fail gives the reason of the first', async () => {
  const cause = new AggregateError([new Error('ECONNREFUSED'), new Error('ETIMEDOUT')]);
  const fetch = () => Promise.reject(new TypeError('fetch failed', { cause }));
  const client = new ItemsClient({ baseUrl: 'http://items.example', retry: false, fetch });
  await expect(client.stats()).rejects.toThrow('no response: ECONNREFUSED');
});

test('requests time out, and the signal ends the wait', async () => {
  const impatient = await scriptedClient([{ hangs: true }, { hangs: true }], { attemptTimeoutMs: 1_000 });
  expect(await impatient.client.get('1-1-1')).toBe(null);
  const { service, client } = await scriptedClient([{ hangs: true }]);
  const stop = new AbortController();
  const ended = client.get('1-1-1', { signal: stop.signal });
  await expect.poll(() => service.requests.length).toBe(1);
  stop.abort(new Error('enough'));
  await expect(ended).rejects.toThrow('enough');
});

test('pauses grow up to their limit, are random, and never shorter than Retry-After', () => {
  const asked = new ProblemError(503, new Headers({ 'retry-after': '2' }), {});
  const options = { ...DEFAULT_RETRY, baseMs: 100, capMs: 1_000 };
  for (const [attempt, bound] of [
    [1, 100],
    [2, 200],
    [4, 800],
    [9, 1_000],
    [5_000, 1_000],
  ] as const) {
    const pauses = Array.from({ length: 50 }, () => pauseMs(attempt, null, options));
    expect(Math.max(...pauses)).toBeLessThanOrEqual(bound);
    expect(new Set(pauses).size).toBeGreaterThan(1);
    expect(pauseMs(attempt, asked, options)).toBeGreaterThanOrEqual(2_000);
  }
});

/** Gives these answers in turn. `asked` has the address and the body of each request. */
function answering(...answers: object[]) {
  const asked: { url: string; body: unknown }[] = [];
  const client = new ItemsClient({
    baseUrl: 'http://items.example',
    retry: false,
    fetch: async (url, init) => {
      const body: unknown = JSON.parse((init?.body as string | undefined) ?? 'null');
      asked.push({ url: (url as string).replace('http://items.example', ''), body });
      return Response.json(answers.shift());
    },
  });
  return { client, asked };
}

test('an id with the characters of an address cannot name another item', async () => {
  const { client, asked } = answering(...Array.from({ length: 5 }, () => ({})));
  const id = '1-0-0#?/';
  const shop = client.subscription('shop');
  await Promise.allSettled([
    client.get(id),
    client.delete(id),
    client.event(id),
    client.timeline(id),
    shop.dropParked(id),
  ]);
  expect(asked.map(({ url }) => url.includes('/1-0-0%23%3F%2F'))).toEqual([true, true, true, true, true]);
});

test('an original has its bytes, and never those of a problem', async () => {
  const bodies = [
    Response.json({ code: 'overloaded' }, { status: 503 }),
    new Response(Uint8Array.of(0xff, 0), OURS),
    Response.json({ code: 'content-expired' }, { status: 410 }),
  ];
  const client = new ItemsClient({
    baseUrl: 'http://items.example',
    retry: { baseMs: 0, capMs: 0 },
    fetch: async (url) =>
      (url as string).endsWith('/request') ? Response.json({ method: 'PUT', headers: [] }) : bodies.shift()!,
  });
  expect(await client.original('1-0-0')).toEqual({ method: 'PUT', headers: [], body: Uint8Array.of(0xff, 0) });
  expect(await client.original('1-0-0')).toBeNull();
});

test('an item that expires between its two requests has no original', async () => {
  const expired = Response.json({ code: 'content-expired' }, { status: 410 });
  const client = new ItemsClient({
    baseUrl: 'http://items.example',
    fetch: async (url) => ((url as string).endsWith('/request') ? expired : new Response('body', OURS)),
  });
  expect(await client.original('1-0-0')).toBeNull();
});

test.each([
  ['http://items.example/hooks/', {}, { authorization: 'Bearer key' }],
  ['http://items.example/hooks', { apiKeyHeader: 'x-api-key' }, { 'x-api-key': 'key' }],
  ['http://jo:p%40%C3%A4@items.example/hooks', {}, { authorization: 'Basic am86cEDDpA==', 'x-api-key': 'key' }],
] as const)('with %s and %j, a request has %j', async (baseUrl, options, headers) => {
  const sent: unknown[] = [];
  const fetch: typeof globalThis.fetch = async (url, init) => {
    sent.push(url, init?.headers);
    return Response.json({ needsKey: true });
  };
  await new ItemsClient({ baseUrl, apiKey: 'key', fetch, ...options }).access();
  expect(sent).toEqual(['http://items.example/hooks/v1/access', headers]);
});

test('a stream names its webhook source and the number of its first line', async () => {
  const urls: unknown[] = [];
  const client = new ItemsClient({
    baseUrl: 'http://items.example',
    fetch: async (url) => {
      urls.push(url);
      return new Response('{"status":201,"id":"1-0-0"}\n', LINES);
    },
  });
  await collect(client.saveStream(['a'], { source: 'shop', first: 7 }));
  expect(urls).toEqual(['http://items.example/v1/items/batch?first=7&source=shop']);
});

describe('a call that takes several requests', () => {
  test('adds up the matches of a subscription', async () => {
    const { client, asked } = answering(
      { matching: 3, countedUntil: '2027-02-01T00:00:00Z' },
      { matching: 4, countedUntil: null },
    );
    expect(await client.subscription('shop').countMatches('2027-01-01T00:00:00+01:00')).toBe(7);
    expect(asked.map(({ url }) => new URLSearchParams(url.split('?')[1]).get('since'))).toEqual([
      '2027-01-01T00:00:00+01:00',
      '2027-02-01T00:00:00Z',
    ]);
  });

  test('yields all pages of parked items', async () => {
    const pages = [
      { parked: [{ id: '1-0-0' }], next: '1-0-0' },
      { parked: [{ id: '2-0-0' }], next: null },
    ];
    const { client, asked } = answering(...pages);
    expect(await collect(client.subscription('shop').parked())).toEqual(pages);
    expect(asked[1]?.url).toBe('/v1/subscriptions/shop/parked?after=1-0-0');
  });

  test.each(['resend', 'park', 'drop'] as const)('can %s more ids than the service takes at once', async (action) => {
    const ids = Array.from({ length: 101 }, (_, n) => `${n}-0-0`);
    const parts = action === 'drop' ? [ids.slice(50), ids.slice(0, 50)] : [ids.slice(0, 50), ids.slice(50)];
    const { client, asked } = answering(...parts.map((part) => ({ results: part.map((id) => ({ id })) })));
    expect(await client.subscription('shop')[action](ids)).toEqual(ids.map((id) => ({ id })));
    expect(asked).toEqual(parts.map((part) => ({ url: `/v1/subscriptions/shop/${action}`, body: { ids: part } })));
  });

  test('lists items from a cursor, with the same order and limit for each page', async () => {
    const { client, asked } = answering({ items: [], nextCursor: 'c2' }, { items: [], nextCursor: null });
    expect(await collect(client.list({ order: 'desc', limit: 5, cursor: 'c1' }))).toHaveLength(2);
    expect(asked.map(({ url }) => url)).toEqual([
      '/v1/items?limit=5&order=desc&cursor=c1',
      '/v1/items?limit=5&order=desc&cursor=c2',
    ]);
  });

  test('begins without a cursor, and sends no empty request after exactly 100 ids', async () => {
    const ids = Array.from({ length: 100 }, (_, n) => `${n}-0-0`);
    const { client, asked } = answering(
      { items: [], nextCursor: null },
      { parked: [], next: null },
      { results: ids.map((id) => ({ id })) },
    );
    const shop = client.subscription('shop');
    await collect(client.list());
    await collect(shop.parked());
    await shop.resend(ids);
    expect(asked.map(({ url }) => url)).toEqual([
      '/v1/items?limit=1000&order=asc',
      '/v1/subscriptions/shop/parked',
      '/v1/subscriptions/shop/resend',
    ]);
  });

  test('searches events from a cursor, with the same filter for each page', async () => {
    const { client, asked } = answering({ events: [], nextCursor: 'c2' }, { events: [], nextCursor: null });
    expect(await collect(client.searchEvents('4711', { source: 'shop', cursor: 'c1' }))).toHaveLength(2);
    expect(asked.map(({ body }) => body)).toEqual(
      ['c1', 'c2'].map((cursor) => ({ text: '4711', source: 'shop', cursor })),
    );
  });
});

const event = (n: number): string => `id: c${n}\nevent: item\ndata: {"id":"${n}"}\n\n`;

const begin = (response: ServerResponse, text: string): void => {
  response.writeHead(200, { 'content-type': 'text/event-stream' });
  response.write(`retry: 1\n\n${text}`);
};

/** Reads the feed until it has this many items. */
async function follow(client: ItemsClient, items: number, options: FeedOptions = {}, onItem = (_count: number) => {}) {
  const cursors: string[] = [];
  for await (const { cursor } of client.feed(options)) {
    if (cursors.push(cursor) === items) break;
    onItem(cursors.length);
  }
  return cursors;
}

describe('the feed', () => {
  test('continues after the last item when the connection breaks, ends or is rejected', async () => {
    const { service, client } = await scriptedClient();
    const cuts: (() => void)[] = [];
    const steps: ((response: ServerResponse) => void)[] = [
      (response) => {
        begin(response, `${event(1)}${event(2)}id: c3\nda`);
        cuts.push(() => response.destroy());
      },
      (response) => response.writeHead(503, { 'retry-after': '0' }).end(),
      (response) => {
        begin(response, event(3));
        response.end();
      },
      (response) => begin(response, event(4)),
    ];
    service.feed = (_request, response) => steps.shift()?.(response);
    const cursors = await follow(client, 4, { after: 'start' }, (count) => void (count === 2 && cuts[0]?.()));
    expect(cursors).toEqual(['c1', 'c2', 'c3', 'c4']);
    expect(service.requests.map(({ headers }) => headers['last-event-id'])).toEqual([undefined, 'c2', 'c2', 'c3']);
    expect(service.requests[0]?.line).toBe('GET /v1/items/feed?after=start');
  });

  test('has the same items with a byte order mark, the line ends of Windows and unknown fields', async () => {
    const { service, client } = await scriptedClient();
    const text = `\u{feff}${event(1)}age: 7\ndata: other\n\n${event(2)}`.replaceAll('\n', '\r\n');
    service.feed = (_request, response) =>
      void response.writeHead(200, { 'content-type': 'text/event-stream' }).write(text);
    expect(await follow(client, 2)).toEqual(['c1', 'c2']);
  });

  test('ends at an endless event, and at bytes that are not UTF-8', async () => {
    const { service, client } = await scriptedClient();
    service.feed = (_request, response) => begin(response, 'data: '.padEnd(MAX_EVENT_LENGTH + 1));
    await expect(follow(client, 1)).rejects.toThrow('an event is too long');
    service.feed = (_request, response) => {
      begin(response, '');
      response.write('id: c1\nevent: item\ndata: {"id":"ë"}\n\n', 'latin1');
    };
    await expect(follow(client, 1)).rejects.toThrow('not valid for encoding utf-8');
  });

  test('closes a silent connection', async () => {
    const { service, client } = await scriptedClient();
    service.feed = ({ headers }, response) => begin(response, event(headers['last-event-id'] === 'c1' ? 2 : 1));
    expect(await follow(client, 2, { silenceMs: 1_000 })).toEqual(['c1', 'c2']);
  });

  test('ends after a permanent problem, and when its signal aborts', async () => {
    const { service, client } = await scriptedClient([{ status: 422 }]);
    await expect(follow(client, 1)).rejects.toMatchObject({ code: 'scripted-422' });
    service.feed = (_request, response) => begin(response, '');
    const stop = new AbortController();
    const ended = follow(client, 1, { signal: stop.signal });
    await expect.poll(() => service.requests.length).toBe(2);
    stop.abort(new Error('enough'));
    await expect(ended).rejects.toThrow('enough');
  });
});

test('each item of a batch is sent with its deduplication key', async () => {
  const bodies: unknown[] = [];
  const client = new ItemsClient({
    baseUrl: 'http://items.test',
    fetch: async (_url, init) => {
      bodies.push(JSON.parse(init?.body as string));
      return Response.json({ results: [{ status: 201, id: '1-0-0' }] });
    },
  });
  await client.saveBatch([{ id: 'o-1' }], { dedupKey: ({ id }) => id });
  expect(bodies).toEqual([{ items: [{ content: { id: 'o-1' }, dedupKey: 'o-1' }] }]);
});

test.each<[string, (client: ItemsClient, key: string | number | bigint) => Promise<unknown>]>([
  ['a save', (client, dedupKey) => client.save('a', { dedupKey })],
  ['a lookup', (client, dedupKey) => client.lookup('a', { dedupKey })],
  ['a batch', (client, key) => client.saveBatch(['a'], { dedupKey: () => key })],
  ['a stream', (client, key) => collect(client.saveStream(['a'], { dedupKey: () => key }))],
])('%s sends a deduplication key as its text, with all digits, also 0 and an empty one', async (_name, call) => {
  const result = { status: 201, id: '1-0-0', createdAt: '', item: { id: '1-0-0' } };
  const bodies: unknown[] = [];
  const client = new ItemsClient({
    baseUrl: 'http://items.test',
    retry: false,
    fetch: async (_url, init) => {
      bodies.push(await new Response(init?.body).text());
      return new Response(`${JSON.stringify({ ...result, results: [result] })}\n`, LINES);
    },
  });
  for (const key of [0, 12_345_678_901_234_567_891n, '']) await call(client, key);
  expect(bodies).toEqual(
    ['0', '12345678901234567891', ''].map((text): unknown => expect.stringContaining(`"dedupKey":"${text}"`)),
  );
});

test('a list of events and the traffic ask for what is given, and for nothing else', async () => {
  const { client, asked } = answering(
    { events: [], nextCursor: null },
    ...Array.from({ length: 3 }, () => ({ points: [] })),
  );
  await client.events({ source: 'shop', since: '2027-01-01T00:00:00+01:00', cursor: undefined, signal: undefined });
  await client.source('shop').traffic('week');
  await client.subscription('crm').traffic('day');
  await client.traffic('week');
  expect(asked.map(({ url }) => url)).toEqual([
    '/v1/events?source=shop&since=2027-01-01T00%3A00%3A00%2B01%3A00',
    '/v1/sources/shop/traffic?range=week',
    '/v1/subscriptions/crm/traffic?range=day',
    '/v1/traffic?range=week',
  ]);
});

test.each(['resend', 'park', 'drop'] as const)('%s takes one id without a list', async (action) => {
  const { client, asked } = answering({ results: [{ id: '1-0-0' }] });
  await client.subscription('shop')[action]('1-0-0');
  expect(asked.map(({ body }) => body)).toEqual([{ ids: ['1-0-0'] }]);
});

test('the rejections of a source keep the order of the service', async () => {
  const rejections = [{ reason: 'newer' }, { reason: 'older' }];
  const { client, asked } = answering({ rejections });
  expect(await client.source('a/b').rejections()).toEqual(rejections);
  expect(asked[0]?.url).toBe('/v1/sources/a%2Fb/rejections');
});

test('a loop asks for its batch and its lease, and says why it pauses', async () => {
  const { client, asked } = answering(
    {},
    { deliveries: [{ receipt: 'r', attempt: 1, item: {} }], leaseSeconds: 90 },
    { results: [] },
  );
  const onInterruption = vi.fn<(error: Error, pauseMs: number) => void>();
  for await (const _ of client.subscription('shop').deliveries({ batch: 7, leaseSeconds: 90, onInterruption })) break;
  expect(asked[0]?.body).toMatchObject({ max: 7, leaseSeconds: 90 });
  expect(onInterruption).toHaveBeenCalledExactlyOnceWith(expect.any(UnreachableError), expect.any(Number));
});

test('no call sends a request if its signal is aborted', async () => {
  const { client, asked } = answering();
  const call = { signal: AbortSignal.abort('enough') };
  const [shop, source] = [client.subscription('shop'), client.source('shop')];
  const calls = [
    ...(['get', 'original', 'lookup', 'delete', 'search', 'event', 'timeline'] as const).map((name) =>
      client[name]('1', call),
    ),
    ...(['stats', 'subscriptions', 'events', 'sources', 'access', 'status'] as const).map((name) => client[name](call)),
    ...(['state', 'errors', 'resendWaiting', 'delete', 'pause', 'resume'] as const).map((name) => shop[name](call)),
    ...(['resend', 'park', 'drop', 'resendGroup', 'dropParked', 'countMatches', 'seek'] as const).map((name) =>
      shop[name]('1', call),
    ),
    ...[client.list(call), client.searchEvents('1', call), shop.parked(call)].map((pages) => pages.next()),
    client.erasureStatus(call),
    shop.retryParked('all', call),
    shop.forgetVersions(call),
    shop.dismissMissed(call),
    shop.traffic('day', call),
    source.traffic('day', call),
    source.rejections(call),
  ];
  expect(await Promise.allSettled(calls)).toEqual(calls.map(() => ({ status: 'rejected', reason: 'enough' })));
  expect(asked).toEqual([]);
});

test.each<[string, unknown]>([
  ['{"id":820982911946154508,"n":17}', { id: '820982911946154508', n: 17 }],
  ['[-9007199254740993,9007199254740992,100000000000000000000]', ['-9007199254740993', 2 ** 53, 1e20]],
  ['[0.10000000000000001,12345678901234567e-16]', [0.1, 1.2345678901234567]],
  [String.raw`["\" 820982911946154508 \\",820982911946154508]`, ['" 820982911946154508 \\', '820982911946154508']],
])('a whole number in %s keeps its digits', async (content, expected) => {
  const body = `{"id":"1-0-0","content":${content},"source":"shop","createdAt":"2027-01-01T00:00:00.000Z"}`;
  const headers = { 'content-type': 'application/json' };
  const client = new ItemsClient({ baseUrl: 'http://items.test', fetch: async () => new Response(body, { headers }) });
  expect(await client.get('1-0-0')).toMatchObject({ content: expected });
});

test('the results of a stream are read with the parser of the client', async () => {
  const { service } = await scriptedClient();
  const client = new ItemsClient({
    baseUrl: service.url,
    parse: (text) => JSON.parse(text.replace('plain', 'own')) as unknown,
  });
  expect(await collect(client.saveStream(['plain']))).toMatchObject([{ item: { content: 'own' } }]);
});
