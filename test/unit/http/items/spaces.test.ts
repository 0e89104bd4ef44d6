// Clients in a space know nothing of the items of others.
import { afterAll, beforeEach, describe, expect, test, vi } from 'vitest';
import { createKey, EMPTY_KEY_FILE, SCOPES } from '../../../../src/features/auth/key-file.ts';
import { Keyring } from '../../../../src/features/auth/keyring.ts';
import { ENDLESS_TIMES } from '../../../../src/http/server/limits.ts';
import { identityOf, identityOfEvent } from '../../../../src/model/content.ts';
import { itemAt } from '../../../../src/model/item.ts';
import { expiredItemAt } from '../../../../src/model/item.ts';
import { isMarkedFor, spaceOf } from '../../../../src/model/space.ts';
import { readSubscriptions } from '../../../../src/features/delivery/subscription-file.ts';
import { EventStream } from '../../../support/event-stream.ts';
import { MemoryDeliveries } from '../../../support/memory-deliveries.ts';
import { MemoryFeed } from '../../../support/memory-feed.ts';
import { newItem } from '../../../support/new-item.ts';
import { problemOf } from '../../../support/problem-of.ts';
import { sourcesIn } from '../../../support/sources.ts';
import { type Headers, PARTITIONS, sharedTestApp } from '../../../support/test-app.ts';

let file = EMPTY_KEY_FILE;
function keyFor(space?: string): Headers {
  // The same name in all spaces: these are different clients.
  const created = createKey(file, { client: 'shop', space, scopes: SCOPES, expiresAt: null }, new Date());
  file = created.file;
  return { authorization: `Bearer ${created.key}` };
}
const [acme, other, common] = [keyFor('acme'), keyFor('other'), keyFor()];
const writer = createKey(file, { client: 'writer', scopes: ['items:write'], expiresAt: null }, new Date());
const keyring = new Keyring(writer.file);
const deliveries = new MemoryDeliveries();
const configs = readSubscriptions('{"subscriptions":{"moved":{"space":"acme"},"common":{}}}');
const feed = new MemoryFeed(PARTITIONS);
const service = await sharedTestApp({
  feed,
  subscriptions: { subscriptionConfigs: () => configs, deliveries, pushMark: null },
  // Each event that is left out is followed by a heartbeat.
  times: { ...ENDLESS_TIMES, heartbeatMs: 0 },
  keys: {
    callerOf: (authorization) => keyring.callerOf(authorization, Date.now()),
    areRequired: () => true,
    isStillValid: () => true,
    hasSpaces: () => keyring.hasSpaces,
  },
  sources: sourcesIn('{"sources":{"hook":{"space":"acme","verify":"none"},"keyed":{"space":"acme"},"plain":{}}}'),
});
const url = await service.app.listen({ host: '127.0.0.1', port: 0 });
afterAll(() => feed.close());

type Page = { readonly items: readonly { id: string; source: string }[]; readonly nextCursor: string | null };
const list = async (headers: Headers, query = '') => (await service.get(`/v1/items${query}`, headers)).json<Page>();
const hasRepeats = ({ body }: { body: string }): boolean => /"count":37|37 times/.test(body);

describe('an item of a space', () => {
  let id = '';
  beforeEach(async () => {
    id = (await service.save('secret', acme)).json<{ id: string }>().id;
  });

  test.each([
    ['another space', other],
    ['no space', common],
  ])('is no duplicate for clients in %s, and cannot be found, listed or erased', async (_name, stranger) => {
    problemOf(await service.post('{"content":"secret"}', stranger, '/v1/items/lookup'), 404, 'item-not-found');
    problemOf(await service.get(`/v1/items/${id}`, stranger), 404, 'item-not-found');
    for (const query of ['', '?source=shop'])
      expect(await list(stranger, query)).toEqual({ items: [], nextCursor: null });
    const erasure = await service.app.inject({ method: 'DELETE', url: `/v1/items/${id}`, headers: stranger });
    problemOf(erasure, 404, 'item-not-found');
    expect((await service.save('secret', stranger)).statusCode).toBe(201);
    for (const client of [acme, stranger]) {
      expect((await service.post('{"content":1,"dedupKey":"k"}', client)).statusCode).toBe(201);
    }
  });

  test.each([
    ['another space', other],
    ['no space', common],
  ])('is not on the pages of clients in %s, and not in their searches', async (_name, stranger) => {
    const form = { 'content-type': 'application/x-www-form-urlencoded' };
    const shownTo = async (client: Headers): Promise<boolean[]> => {
      const pages = await Promise.all([
        service.get(`/item/${id}`, client),
        ...[id, 'secret'].map((text) => service.post(`text=${text}`, { ...client, ...form }, '/item')),
      ]);
      const searches = await Promise.all(
        [id, 'secret'].map((text) => service.post(JSON.stringify({ text }), client, '/v1/items/search')),
      );
      return [...pages.map(({ body }) => body.includes('secret')), ...searches.map(({ body }) => body.includes(id))];
    };
    expect([new Set(await shownTo(acme)), new Set(await shownTo(stranger))]).toEqual([
      new Set([true]),
      new Set([false]),
    ]);
  });

  test.each([
    ['another space', other],
    ['no space', common],
  ])('has no repeats for clients in %s, also after its content has expired', async (_name, stranger) => {
    deliveries.repeats.set(id, [{ atMs: Date.now(), count: 37, differing: 0 }]);
    const paths = [`/v1/items/${id}/deliveries`, `/v1/items/${id}/timeline`, `/item/${id}`];
    const answersTo = (client: Headers) => Promise.all(paths.map((path) => service.get(path, client)));
    expect((await answersTo(acme)).map(hasRepeats)).toEqual([true, true, true]);
    expect((await answersTo(stranger)).map(({ statusCode }) => statusCode)).toEqual([404, 404, 404]);
    using found = vi.spyOn(service.items.store, 'find');
    found.mockImplementation(async (position) => expiredItemAt(position));
    expect((await answersTo(stranger)).map((answer) => [answer.statusCode, hasRepeats(answer)])).toEqual(
      paths.map(() => [200, false]),
    );
  });

  test.each(['park', 'drop'] as const)('is not found by a %s in the subscription of others', async (action) => {
    using acted = vi.spyOn(deliveries, action);
    const answer = await service.post(JSON.stringify({ ids: [id] }), common, `/v1/subscriptions/common/${action}`);
    expect(answer.json()).toEqual({ results: [{ id, outcome: 'not-found' }] });
    expect(acted).not.toHaveBeenCalled();
  });

  test('is there for its own clients, who do not see the name of the space', async () => {
    problemOf(await service.save('secret', acme), 409, 'duplicate-item');
    expect((await service.get(`/v1/items/${id}`, acme)).json()).toMatchObject({ id, source: 'shop' });
    expect((await list(acme, '?source=shop')).items).toMatchObject([{ id }]);
  });
});

test('cursors show nothing, and are valid only in their space', async () => {
  for (const content of [1, 2, 3]) await service.save(content, acme);
  const [one, again] = [await list(acme, '?limit=1'), await list(acme, '?limit=1')];
  expect(again.nextCursor).not.toBe(one.nextCursor);
  expect(again.nextCursor).toHaveLength(one.nextCursor!.length);
  const query = `?cursor=${one.nextCursor}`;
  expect((await list(acme, query)).items).toHaveLength(2);
  for (const stranger of [other, common]) {
    problemOf(await service.get(`/v1/items${query}`, stranger), 422, 'validation-failed');
  }
});

const eventOf = (seq: number, source: string) => ({
  item: itemAt({ ms: 1, seq, partition: 0 }, newItem(source), source),
  cursor: { order: 'asc', positions: Array.from({ length: PARTITIONS }, () => ({ ms: 1, seq })) } as const,
});

test('the feed has only items of the space, and its ids do not show whether others have saved', async () => {
  await using stream = await EventStream.open(`${url}/v1/items/feed`, acme);
  const ids = [(await stream.next())?.id];
  const [reader] = feed.readers;
  // Nothing, then only items of others.
  for (const events of [[], [eventOf(1, 'other/shop'), eventOf(2, 'shop')]]) {
    reader?.push(...events);
    ids.push((await stream.next())?.id);
  }
  reader?.push(eventOf(3, 'shop'), eventOf(4, 'acme/shop'));
  expect(await stream.nextItem()).toMatchObject({ content: 'acme/shop' });
  ids.push(stream.lastId);
  expect([new Set(ids).size, new Set(ids.map((id) => id?.length)).size]).toEqual([4, 1]);
  expect((await service.get(`/v1/items/feed?after=${stream.lastId}`, other)).statusCode).toBe(422);
});

test('totals are only for clients without a space', async () => {
  for (const path of ['/v1/stats', '/metrics']) {
    problemOf(await service.get(path), 401, 'unauthorized');
    problemOf(await service.get(path, acme), 403, 'forbidden');
    expect((await service.get(path, common)).statusCode).toBe(200);
  }
});

test('events of a source are in its space, and only its clients can post to it with a key', async () => {
  expect((await service.post('event', {}, '/v1/sources/hook')).statusCode).toBe(201);
  expect((await list(acme)).items).toMatchObject([{ source: 'hook' }]);
  expect((await list(common)).items).toEqual([]);
  problemOf(await service.post('1', other, '/v1/sources/keyed'), 404, 'not-found');
  expect((await service.post('1', acme, '/v1/sources/keyed')).statusCode).toBe(201);
});

test('a client in a space cannot post to a source without a space', async () => {
  problemOf(await service.post('1', acme, '/v1/sources/plain'), 404, 'not-found');
  expect((await service.post('1', common, '/v1/sources/plain')).statusCode).toBe(201);
});

test('events are imported into a source of a space only by clients of that space', async () => {
  const importAs = (client: Headers) =>
    service.post('{"items":[{"content":1}]}', client, '/v1/items/batch?first=1&source=hook');
  for (const stranger of [other, common]) problemOf(await importAs(stranger), 422, 'validation-failed');
  await importAs(acme);
  expect(service.items.saves).toMatchObject([{ source: 'acme/hook' }]);
});

test('a digest is the same as before without a space, and shows whether an item is in one', () => {
  const item = newItem('text');
  expect(identityOf(item, 'shop').hex).toBe('b2d604efcd91a1fbab531f234f8ebbe61a722cce');
  for (const identify of [identityOf, identityOfEvent]) {
    for (const source of ['acme/shop', 'other/shop', 'shop']) {
      const { hex } = identify(item, source);
      expect(['acme', 'other', ''].filter((space) => isMarkedFor(hex, space))).toEqual([spaceOf(source)]);
    }
  }
});

test('a client finds an item of its space by its content, and can erase it', async () => {
  const { id } = (await service.save('own', acme)).json<{ id: string }>();
  expect((await service.post('{"content":"own"}', acme, '/v1/items/lookup')).json()).toMatchObject({ item: { id } });
  expect((await service.app.inject({ method: 'DELETE', url: `/v1/items/${id}`, headers: acme })).statusCode).toBe(204);
});

test('a client that cannot read does not learn who saved its duplicate', async () => {
  await service.save('known', common);
  const response = await service.save('known', { authorization: `Bearer ${writer.key}` });
  expect([response.statusCode, response.body.includes('"shop"')]).toEqual([409, false]);
});

test('a subscription belongs to the space of its items, whatever the file says now', async () => {
  await deliveries.create({ name: 'moved', from: 'now' });
  const responses = await Promise.all([acme, common].map((key) => service.get('/v1/subscriptions/moved/parked', key)));
  expect(responses.map(({ statusCode }) => statusCode)).toEqual([404, 200]);
});

test('the feed of one source has its items of this space only', async () => {
  const earlier = new Set(feed.readers);
  await using stream = await EventStream.open(`${url}/v1/items/feed?source=shop`, acme);
  await stream.next();
  const [reader] = feed.readers.difference(earlier);

  reader?.push(...['shop', 'other/shop', 'acme/hook', 'acme/shop'].map((source, seq) => eventOf(seq, source)));

  expect(await stream.nextItem()).toMatchObject({ content: 'acme/shop' });
});

test('the cursor that skips expired items is one of the space, too', async () => {
  for (const content of [1, 2]) await service.save(content, acme);
  const { nextCursor } = await list(acme, '?limit=1');
  using _ = vi.spyOn(feed, 'skipExpired').mockResolvedValue(eventOf(1, 'shop').cursor);

  const { cursor } = problemOf(await service.get(`/v1/items/feed?after=${nextCursor}`, acme), 410, 'cursor-expired');

  const statusFor = async (client: Headers) => (await service.get(`/v1/items?cursor=${cursor}`, client)).statusCode;
  expect([await statusFor(acme), await statusFor(common)]).toEqual([200, 422]);
});

test('one event is found in its space only, and is a 410 once its content has expired', async () => {
  const { id } = (await service.save('secret', acme)).json<{ id: string }>();
  const statusFor = async (client: Headers) => (await service.get(`/v1/events/${id}`, client)).statusCode;
  expect(await Promise.all([acme, other, common].map(statusFor))).toEqual([200, 404, 404]);

  service.items.isExpired = true;

  expect(await statusFor(acme)).toBe(410);
});
