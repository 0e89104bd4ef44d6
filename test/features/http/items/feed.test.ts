// GET /v1/items/feed over a socket: start, events, end and slow consumers.
import { EventEmitter } from 'node:events';
import { get } from 'node:http';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { ItemsClient } from '../../../../client/index.ts';
import { ENDLESS_TIMES } from '../../../../src/http/server/limits.ts';
import { MAX_RESPONSES_BYTES } from '../../../../src/http/server/memory-share.ts';
import { ServiceFailure } from '../../../../src/model/errors.ts';
import { itemAt, itemJson } from '../../../../src/model/item.ts';
import { encodeCursor } from '../../../../src/model/list-cursor.ts';
import type { FeedReader, ListCursor } from '../../../../src/model/ports.ts';
import { event } from '../../../../stack/events.ts';
import { waitFor } from '../../../../stack/wait.ts';
import { EventStream } from '../../../support/event-stream.ts';
import { MemoryFeed } from '../../../support/memory-feed.ts';
import { newItem } from '../../../support/new-item.ts';
import { problemOf } from '../../../support/problem-of.ts';
import { createTestApp, keysFor, PARTITIONS, type TestApp } from '../../../support/test-app.ts';

let feed: MemoryFeed;
let service: TestApp;
let url: string;

async function start(more: Parameters<typeof createTestApp>[0] = {}): Promise<void> {
  feed = new MemoryFeed(PARTITIONS);
  service = await createTestApp({ feed, maxFeedConsumers: 2, ...more });
  url = `${await service.app.listen({ host: '127.0.0.1', port: 0 })}/v1/items/feed`;
}
async function stop(): Promise<void> {
  feed.close();
  await service[Symbol.asyncDispose]();
}
const restart = (more: Parameters<typeof createTestApp>[0]) => stop().then(() => start(more));
beforeEach(() => start());
afterEach(stop);

const cursorAt = (seq: number): ListCursor => ({
  order: 'asc',
  positions: Array.from({ length: PARTITIONS }, (_, p) => (p === 7 ? { ms: 1_763_712_000_000, seq } : null)),
});
const eventAt = (seq: number, text = `item ${seq}`, source = 'anonymous') => ({
  item: itemAt({ ms: 1_763_712_000_000, seq, partition: 7 }, newItem(text), source),
  cursor: cursorAt(seq),
});
const becomes = (condition: () => boolean | Promise<boolean>, what: string) => waitFor(condition, { everyMs: 1, what });
const reader = () => waitFor(() => [...feed.readers][0], { everyMs: 1, what: 'nobody reads' });
const push = async (...events: ReturnType<typeof eventAt>[]) => (await reader()).push(...events);
const metric = async (name: string) =>
  Number(new RegExp(`^${name} (\\d+)`, 'm').exec(await service.metrics.registry.metrics())?.[1]);

test('headers arrive at once, then a cursor, then items with theirs', async () => {
  await using stream = await EventStream.open(url);
  expect(stream.response.statusCode).toBe(200);
  expect(stream.response.headers).toMatchObject({
    'content-type': expect.stringMatching(/^text\/event-stream/) as string,
    'cache-control': 'no-store, no-transform',
    'x-accel-buffering': 'no',
    'x-request-id': expect.stringMatching(/./) as string,
  });
  expect(await stream.next()).toEqual({ retry: '1000', id: encodeCursor((await reader()).start) });
  const [first, second] = [eventAt(0, 'line\nfeed\r and : colon'), eventAt(1)];
  await push(first, second);
  expect(await stream.next()).toEqual({ id: encodeCursor(first.cursor), event: 'item', data: itemJson(first.item) });
  expect(await stream.nextItem()).toEqual(JSON.parse(itemJson(second.item)));
  expect([await metric('item_feed_consumers'), await metric('item_feed_events_total')]).toEqual([1, 2]);
});

test('the largest item arrives whole, also without a preference, and the client can read it', async () => {
  // A control byte takes six characters in JSON.
  const text = '\0'.repeat(2 ** 23);
  const client = new ItemsClient({
    baseUrl: new URL(url).origin,
    fetch: (input, init) => fetch(input, { ...init, headers: {} }),
  });
  const pushed = push(eventAt(0, text));
  const entries = client.feed();
  const { value } = await entries.next();
  await entries.return(undefined as never);
  await pushed;
  expect(value?.item.content === text).toBe(true);
});

test('without memory for a large item, the feed ends after the item before, so its consumer misses nothing', async () => {
  service.app.responseShare.hold(MAX_RESPONSES_BYTES, Object.assign(new EventEmitter(), { destroyed: false }));
  const response = await fetch(url);
  await push(eventAt(0), eventAt(1, 'a'.repeat(300_000)), eventAt(2));
  expect((await response.text()).match(/(?<=^id: ).*/gm)?.slice(1)).toEqual([encodeCursor(cursorAt(0))]);
});

test('410 if items have expired since the cursor, with one that skips them', async () => {
  feed.expired = cursorAt(2);
  const answer = await service.get(`/v1/items/feed?after=${encodeCursor(cursorAt(1))}`);
  expect(problemOf(answer, 410, 'cursor-expired')).toMatchObject({ cursor: encodeCursor(cursorAt(2)) });
  expect(feed.opened).toEqual([]);
  expect(await metric('item_feed_consumers')).toBe(0);
});

describe('begins', () => {
  const [older, newer] = [encodeCursor(cursorAt(1)), encodeCursor(cursorAt(2))];
  test.each([
    ['at the beginning', '', {}, 'beginning'],
    ['with items saved from now on', '?after=latest', {}, 'latest'],
    ['after a cursor', `?after=${older}`, {}, cursorAt(1)],
    ['after Last-Event-ID, not at the original start', `?after=${older}`, { 'last-event-id': newer }, cursorAt(2)],
    ['after lastEventId, as polyfills send it', `?after=latest&lastEventId=${newer}`, {}, cursorAt(2)],
    ['after the header if both are sent', `?lastEventId=${older}`, { 'last-event-id': newer }, cursorAt(2)],
    ['at the requested place if both are empty', `?after=${older}&lastEventId=`, { 'last-event-id': '' }, cursorAt(1)],
  ])('%s', async (_name, query, headers, expected) => {
    await using stream = await EventStream.open(url + query, headers);
    expect(await stream.next()).toHaveProperty('id');
    expect(feed.opened).toEqual([expected]);
  });

  const down = encodeCursor({ ...cursorAt(1), order: 'desc' });
  test.each([
    ['an invalid cursor', '?after=nonsense', {}, 'after'],
    ['an empty one', '?after=', {}, 'after'],
    ['two', `?after=${older}&after=${older}`, {}, 'after'],
    ['a cursor with order=desc', `?after=${down}`, {}, 'after'],
    ['one of another number of partitions', `?after=${encodeCursor({ order: 'asc', positions: [null] })}`, {}, 'after'],
    ['an invalid Last-Event-ID', '?after=latest', { 'last-event-id': 'nonsense' }, 'Last-Event-ID'],
    ['an invalid lastEventId', '?lastEventId=nonsense', {}, 'lastEventId'],
  ])('not at %s: 422', async (_name, query, headers, parameter) => {
    const problem = problemOf(await service.get(`/v1/items/feed${query}`, headers), 422, 'validation-failed');
    expect(problem.errors).toMatchObject([{ parameter }]);
    expect(feed.opened).toEqual([]);
  });
});

test('comments keep the connection open while there are no new items', async () => {
  await using stream = await EventStream.open(url);
  let text = '';
  stream.response.on('data', (chunk: string) => (text += chunk));
  for (const [hasAll, comment] of [
    [false, 'still reading'],
    [true, 'nothing new'],
  ] as const) {
    expect(text).not.toContain(comment);
    (await reader()).hasAll = hasAll;
    await push();
    await becomes(() => text.includes(`\n\n: ${comment}\n\n`), 'no heartbeat came');
  }
});

test('the feed of one source has only its items, and cursors of what was left out, so that none expires', async () => {
  await using stream = await EventStream.open(`${url}?source=orders`);
  await stream.next();
  await push(eventAt(0));
  await push();
  expect(await stream.next()).toEqual({ id: encodeCursor(cursorAt(0)) });
  await push(eventAt(1, 'wanted', 'orders'), eventAt(2));
  expect(await stream.next()).toMatchObject({ id: encodeCursor(cursorAt(1)), event: 'item' });
  await push();
  expect(await stream.next()).toEqual({ id: encodeCursor(cursorAt(2)) });

  await restart({ times: { ...ENDLESS_TIMES, heartbeatMs: 0 } });
  await using busy = await EventStream.open(`${url}?source=orders`);
  await busy.next();
  // Others save all the time, so there is no heartbeat.
  await push(eventAt(0));
  expect(await busy.next()).toEqual({ id: encodeCursor(cursorAt(0)) });
});

test('one consumer too many is rejected as overloaded, until another one leaves', async () => {
  const first = await EventStream.open(url);
  await using second = await EventStream.open(url);
  const refused = await service.get('/v1/items/feed');
  problemOf(refused, 503, 'overloaded');
  expect(refused.headers['retry-after']).toBe('1');
  first.close();
  await becomes(async () => (await metric('item_feed_consumers')) === 1, 'the place was not given back');
  expect(feed.readers.size).toBe(1);
  await using third = await EventStream.open(url);
  expect([second.response.statusCode, third.response.statusCode]).toEqual([200, 200]);
});

test('a consumer that disconnects while its feed starts leaves no reader behind', async () => {
  const opening = Promise.withResolvers<void>();
  feed.onOpen = () => opening.promise;
  const request = get(url).on('error', () => {});
  await becomes(() => feed.opened.length === 1, 'the feed does not start');
  request.destroy();
  await becomes(async () => (await metric('item_feed_consumers')) === 0, 'the place was not given back');
  const closed = vi.spyOn(feed.readers, 'delete');
  opening.resolve();
  await becomes(() => closed.mock.calls.length > 0, 'the reader stays open');
  expect(feed.readers.size).toBe(0);
});

test('a feed that cannot start returns a problem and does not count', async () => {
  feed.onOpen = () => Promise.reject(new ServiceFailure('draining', 'the feed is closed'));
  for (let n = 0; n < 3; n++) problemOf(await service.get('/v1/items/feed'), 503, 'draining');
});

test('when the feed is closed the response ends, and asks consumers to return after the shutdown', async () => {
  await using stream = await EventStream.open(url);
  await stream.next();
  await push(eventAt(0));
  expect(await stream.nextItem()).toMatchObject({ content: 'item 0' });
  feed.close();
  expect(await stream.next()).toEqual({ retry: String(ENDLESS_TIMES.drainRetryMs) });
  expect(await stream.next()).toBeNull();
  expect(stream.response.complete).toBe(true);
});

const head = (query: string) => service.app.inject({ method: 'HEAD', url: `/v1/items/feed${query}` });

test('HEAD returns what GET does, without reading items', async () => {
  const answer = await head('');
  expect(answer.statusCode).toBe(200);
  expect(answer.headers['content-type']).toMatch(/^text\/event-stream/);
  expect(answer.headers).not.toHaveProperty('content-length');
  expect((await head('?after=x')).statusCode).toBe(422);
  expect(feed.opened).toEqual([]);
});

test('one log line at the end, with the number of items; no latency is measured', async () => {
  const stream = await EventStream.open(url, { 'x-request-id': 'feed-1' });
  await push(eventAt(0), eventAt(1));
  for (let n = 0; n < 2; n++) await stream.nextItem();
  stream.close();
  const requests = () => service.lines().filter(({ msg }) => msg === 'request');
  await becomes(() => requests().length > 0, 'nothing was logged');
  const line = { level: 'info', requestId: 'feed-1', route: '/v1/items/feed', status: 200, events: 2 };
  expect(requests()).toMatchObject([line]);
  expect(await service.metrics.registry.metrics()).not.toMatch(/feed",status_code="200"/);
});

describe('a consumer that reads nothing', () => {
  const COUNT = 500;
  const pushLarge = async () => {
    for (let n = 0; n < COUNT; n++) await push(eventAt(n, 'x'.repeat(60_000)));
  };

  test('stops reads from the store, and loses nothing', async () => {
    await using stream = await EventStream.open(url);
    stream.response.pause();
    const source = await reader();
    await pushLarge();
    // The feed sends until the socket buffers are full.
    let [before, looks] = [-1, 0];
    await becomes(() => {
      looks = source.asked === before ? looks + 1 : 0;
      before = source.asked;
      return looks > 100;
    }, 'it went on');
    expect(source.asked).toBeLessThan(400);
    for (let n = 0; n < COUNT; n++) expect(await stream.nextItem()).toMatchObject({ id: eventAt(n).item.id });
  });

  test('is disconnected after a while', async () => {
    await restart({ times: { ...ENDLESS_TIMES, stallMs: 1_000 } });
    await using stream = await EventStream.open(url);
    stream.response.pause();
    await pushLarge();
    await becomes(() => feed.readers.size === 0, 'it was not cut');
    expect(await metric('item_feed_consumers')).toBe(0);
  });
});

test('revoking a key ends its feed before the next item', async () => {
  let isValid = true;
  await restart({ keys: keysFor({ key: ['items:read'] }, () => isValid) });
  await using stream = await EventStream.open(url, { authorization: 'key' });
  await stream.next();
  await push(eventAt(0));
  expect(await stream.nextItem()).toEqual(JSON.parse(itemJson(eventAt(0).item)));
  isValid = false;
  await push(eventAt(1));
  expect(await stream.next()).toBeNull();
});

test('many items that are read together are each sent once, in order', async () => {
  await using stream = await EventStream.open(url);
  await stream.next();
  const events = Array.from({ length: 9 }, (_, n) => eventAt(n, 'x'.repeat(20_000)));

  await push(...events);
  await push(eventAt(9));

  for (let n = 0; n <= 9; n++) expect(await stream.nextItem()).toMatchObject({ id: eventAt(n).item.id });
});

test('a consumer that loses its slot to another client is disconnected', async () => {
  await restart({ maxFeedConsumers: 4, isTrustedProxy: () => true });
  await using streams = new AsyncDisposableStack();
  const open = async (address: string) => {
    const stream = streams.use(await EventStream.open(url, { 'x-forwarded-for': address }));
    await stream.next();
  };
  for (let n = 0; n < 4; n++) await open('192.0.2.1');
  const newest = [...feed.readers][3];

  await open('192.0.2.2');

  await becomes(() => newest !== undefined && !feed.readers.has(newest), 'it was not disconnected');
  expect(feed.readers.size).toBe(4);
});

test('an item that was saved with line breaks is one event', async () => {
  await using stream = await EventStream.open(url);
  const content = JSON.parse(event(1, 'payments').body) as unknown;
  const sent = newItem({ kind: 'json', text: JSON.stringify(content, null, 2) });
  await push({ item: itemAt({ ms: 1, seq: 0, partition: 7 }, sent, 'anonymous'), cursor: cursorAt(0) });
  expect(await stream.nextItem()).toMatchObject({ content });
});

test('items that are left out neither delay the next heartbeat nor hasten it, and each heartbeat begins a new wait', async () => {
  let nowMs = 0;
  using _ = vi.spyOn(performance, 'now').mockImplementation(() => nowMs);
  await using stream = await EventStream.open(`${url}?source=orders`);
  await stream.next();
  const source = await reader();
  await becomes(() => source.asked === 1, 'it does not read');
  const next = vi.spyOn<FeedReader, 'next'>(source, 'next');
  for (const [n, atMs] of [10_000, 15_000].entries()) {
    nowMs = atMs;
    source.push(eventAt(n));
    await becomes(() => source.asked === n + 2, 'it does not read on');
  }
  expect(next.mock.calls).toEqual([[5_000], [15_000]]);
  expect(await stream.next()).toEqual({ id: encodeCursor(cursorAt(1)) });
});

test('a feed that fails is cut, and logged as an error without the message, which can quote an item', async () => {
  await using stream = await EventStream.open(url);
  await stream.next();
  const source = await reader();
  await becomes(() => source.asked === 1, 'it does not read');
  vi.spyOn(source, 'next').mockRejectedValue(new RangeError('a secret of an item'));
  source.push();
  await expect(stream.next()).rejects.toThrow('aborted');
  await expect
    .poll(() => service.lines().filter(({ msg }) => msg === 'request'))
    .toMatchObject([
      {
        level: 'error',
        err: { message: 'the feed failed: RangeError', stack: expect.stringContaining('feed.test.ts') },
      },
    ]);
  expect(JSON.stringify(service.lines())).not.toContain('a secret');
});
