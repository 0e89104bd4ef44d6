// The routes of lists and searches, with real Redis and an archive.
import { expect } from 'vitest';
import type { EventPage, SearchPage } from '../../client/events.ts';
import type { KeyCheck } from '../../src/features/auth/keyring.ts';
import { formatItemId } from '../../src/model/log-id.ts';
import type { SaveCommand } from '../../src/model/ports.ts';
import { EventFinder } from '../../src/features/search/event-finder.ts';
import type { Subscription } from '../../src/features/delivery/deliveries.ts';
import type { SubscriptionConfig } from '../../src/features/delivery/subscription-file.ts';
import { newArchiveStorage, openArchiver, openStoreAt, webhook } from './archive.ts';
import { atEnd } from './ending.ts';
import { saved } from './open-store.ts';
import { createTestApp } from './test-app.ts';

/** Each page ends after its first reads, so that cursors are used wherever they can be. */
export const NO_TIME = { emptyMs: 0, startedMs: 0 };

/** `Bearer acme` is a key in that space. `Bearer own` reads only what the client desk has saved. */
const KEYS: KeyCheck = {
  areRequired: () => true,
  isStillValid: () => true,
  callerOf: (header = '') => ({
    client: header === 'Bearer acme' ? 'acme/desk' : 'desk',
    keyId: 'a'.repeat(12),
    scopes: new Set([
      header === 'Bearer writer' ? 'items:write' : header === 'Bearer own' ? 'items:read-own' : 'items:read',
    ]),
  }),
};
export const keyOf = (space: string) => ({ authorization: `Bearer ${space || 'none'}` });

export type Asked = Readonly<Record<string, string | number | undefined>>;

export async function openEvents(times = NO_TIME, subscriptions: readonly Subscription[] = []) {
  const storage = newArchiveStorage();
  const store = await openStoreAt(storage);
  const configs = new Map(
    subscriptions.map((one) => [one.name, { ...one, where: [] } as unknown as SubscriptionConfig]),
  );
  const service = await createTestApp({
    keys: KEYS,
    store: store.items,
    events: new EventFinder(store.eventLog, store.items, { times, repeats: store.history }),
    partitions: () => store.partitions(),
    subscriptions: { subscriptionConfigs: () => configs, deliveries: store.deliveries, pushMark: null },
  });
  atEnd(() => service.app.close());
  const page = async (asked: Asked = {}, space = ''): Promise<EventPage> => {
    const given = Object.entries(asked).filter(([, value]) => value !== undefined);
    const query = new URLSearchParams(given.map(([name, value]): [string, string] => [name, String(value)]));
    const response = await service.get(`/v1/events?${query.toString()}`, keyOf(space));
    expect(response.statusCode, response.body).toBe(200);
    return response.json();
  };
  const searchPage = async (asked: Asked, space = ''): Promise<SearchPage> => {
    const response = await service.post(JSON.stringify(asked), keyOf(space), '/v1/events/search');
    expect(response.statusCode, response.body).toBe(200);
    return response.json();
  };
  return {
    storage,
    store,
    service,
    archiver: await openArchiver(storage),
    page,
    searchPage,
    save: async (commands: readonly SaveCommand[]) => (await saved(store, ...commands)).map(formatItemId),
    list: (asked: Asked = {}, space = '') => follow((cursor) => page({ ...asked, cursor }, space)),
    search: (asked: Asked, space = '') => follow((cursor) => searchPage({ ...asked, cursor }, space)),
  };
}

export async function follow<P extends EventPage | SearchPage>(read: (cursor: string | undefined) => Promise<P>) {
  const pages: P[] = [await read(undefined)];
  for (let next; (next = pages.at(-1)?.nextCursor);) pages.push(await read(next));
  const ids = pages.flatMap(({ events }) => events.map(({ id }) => id));
  return { pages, ids, unreadable: pages.flatMap(({ unreadable }) => unreadable) };
}

export const ofShop = (first: number, count: number) =>
  Array.from({ length: count }, (_, i) => webhook(first + i, { source: 'shop' }));
