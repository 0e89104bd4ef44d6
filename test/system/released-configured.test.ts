// Opens the data of every release that has subscriptions, webhooks and spaces, over HTTP only. Consumers must continue where
// they were, identities must not change, and spaces must stay apart.
import { describe, expect, test } from 'vitest';
import { CONFIGURED_RELEASES, readConfiguredLedger, sharedRelease } from '../support/released/archive.ts';
import { expectAllDelivered, itemsIn } from '../support/released/checking-consumer.ts';
import { itemsOfWebhooks, type SavedItem, type SavedSubscription } from '../support/released/ledger.ts';
import { RecordedWorker } from '../support/released/recorded-worker.ts';
import { sendWebhook } from '../support/released/sample-webhooks.ts';

type Result = { readonly status: number; readonly item?: SavedItem };
type History = { readonly deliveries: readonly { subscription: string; state: string; dueAt: string | null }[] };
type Parked = { readonly parked: readonly { id: string; attempts: number; error: string; item: SavedItem }[] };

const idsOf = (items: readonly SavedItem[]): string[] => items.map(({ id }) => id);
const byObject = (items: readonly SavedItem[]) => Map.groupBy(items, ({ versionOf }) => versionOf);

test('there is such a release', () => {
  expect(CONFIGURED_RELEASES).toContain('b8304e4');
});

describe.each(CONFIGURED_RELEASES)('the data of %s', (release) => {
  const { subscriptions, webhooks, spaces, objects, items: outside } = readConfiguredLedger(release);
  // The tests of subscriptions come first, because the others save new items.
  const served = sharedRelease(release);

  test('shows where the items of its subscriptions stand', async () => {
    const { callerOf } = served();
    for (const [name, saved] of Object.entries(subscriptions)) {
      const caller = callerOf(saved.caller);
      const parked = itemsIn(saved, 'parked').map(({ id, attempts, error }) => ({ id, attempts, error, item: { id } }));
      const page = await caller.get<Parked>(`/v1/subscriptions/${name}/parked`);
      expect(page.parked.toSorted(byId), name).toMatchObject(parked.toSorted(byId));
      expect(await caller.get(`/v1/subscriptions/${name}`)).toMatchObject({ state: 'active', parked: parked.length });

      const historyOf = async (id: string) =>
        (await caller.get<History>(`/v1/items/${id}/deliveries`)).deliveries.find((one) => one.subscription === name);
      for (const { id, state } of [...itemsIn(saved, 'leased'), ...itemsIn(saved, 'waiting')]) {
        const history = await historyOf(id);
        expect(history?.state, `${id} in ${name}`).toBe(state);
        expect(Date.parse(history?.dueAt ?? ''), `${id} in ${name}`).toBeGreaterThan(Date.now());
      }
      for (const { id } of [...itemsIn(saved, 'done').slice(0, 5), ...itemsIn(saved, 'dropped')]) {
        expect((await historyOf(id))?.state, `${id} in ${name}`).toBe('finished');
      }
    }
    const done = itemsIn(subscriptions['everything'] as SavedSubscription, 'done').length;
    expect(await callerOf('main').get('/v1/subscriptions/everything')).toMatchObject({ done });
  });

  test('delivers what is due, accepts old receipts, retries parked items, and delivers nothing twice', async () => {
    const { callerOf } = served();
    for (const [name, saved] of Object.entries(subscriptions)) {
      const operator = callerOf(saved.caller === 'worker' ? 'main' : saved.caller);
      await expectAllDelivered(name, saved, callerOf(saved.caller), operator);
    }
  });

  test('has the items of each webhook, and recognises it when its sender repeats it', async () => {
    const { url, callerOf } = served();
    for (const webhook of webhooks) {
      const reader = callerOf(webhook.space ?? 'main');
      for (const item of webhook.items) expect(await reader.get(`/v1/items/${item.id}`)).toMatchObject(item);
      for (const body of new Set([webhook.body, webhook.repeatedBody ?? webhook.body])) {
        const answer = await sendWebhook(url, { ...webhook, body });
        expect(answer, `${webhook.source}: ${body.slice(0, 100)}`).toEqual({ status: 200, ids: idsOf(webhook.items) });
      }
    }
    expect(await sendWebhook(url, { source: 'payments', body: '{"id":"evt_new"}' })).toMatchObject({ status: 201 });
  });

  test('shows the items of a space in this space only, and recognises them there', async () => {
    const { callerOf } = served();
    for (const [space, { items, erased }] of Object.entries(spaces)) {
      const own = callerOf(space);
      const all = [...items, ...itemsOfWebhooks(webhooks, space)].toSorted(byId);
      const page = await own.get<{ items: SavedItem[] }>('/v1/items?limit=1000');
      expect(page.items.toSorted(byId)).toMatchObject(all);

      const strangers = ['main', ...Object.keys(spaces)].filter((name) => name !== space).map(callerOf);
      for (const { id } of all) {
        for (const stranger of strangers) expect((await stranger.send('GET', `/v1/items/${id}`)).status).toBe(404);
      }
      for (const { id } of [...erased, ...outside.slice(0, 5)]) {
        expect((await own.send('GET', `/v1/items/${id}`)).status).toBe(404);
      }

      const again = [...items, ...erased].map(({ content, dedupKey }) => ({ content, dedupKey }));
      const { results } = await own.post<{ results: Result[] }>('/v1/items/batch', { items: again });
      expect(results).toMatchObject([
        ...items.map(({ id }) => ({ status: 409, item: { id } })),
        ...erased.map(() => ({ status: 201 })),
      ]);
    }
  });

  if (objects === undefined) return;

  test('delivers the remaining versions of each object in their order', async () => {
    const worker = new RecordedWorker('catalogue', 'catalogue', served().callerOf('catalogue'));
    const remaining = Object.values(objects.versions).flatMap((versions) => versions.slice(1));
    worker.expect(remaining);
    const delivered: SavedItem[] = [];
    while (delivered.length < remaining.length) {
      const taken = await worker.take(1);
      delivered.push(...taken.map(({ item }) => item));
      await worker.done(taken);
    }
    for (const [versionOf, items] of byObject(remaining))
      expect(idsOf(byObject(delivered).get(versionOf) ?? []), versionOf).toEqual(idsOf(items));
  });

  test('has the history of each object, and continues it', async () => {
    const partner = served().callerOf('initech');
    const post = async (item: object) => {
      const response = await partner.send('POST', '/v1/items', item);
      return [response.status, await response.json()];
    };
    const outdated = { versionOf: 'numbered', content: 'late', version: 6 };
    expect(await post(outdated)).toMatchObject([409, { outdated: true }]);
    for (const [versionOf, versions] of Object.entries(objects.versions)) {
      const history = await partner.get(`/v1/objects/history?${new URLSearchParams({ versionOf }).toString()}`);
      expect(history).toMatchObject({ items: versions.toReversed() });
      const { id, content } = versions.at(-1) as SavedItem;
      expect(await post({ versionOf, content })).toMatchObject([409, { item: { id } }]);
      const next = { versionNumber: versions.length + 1, previousId: id };
      expect(await post({ versionOf, content: 'changed' })).toMatchObject([201, next]);
    }
    for (const { id, versionOf, content } of objects.erased) {
      expect((await partner.send('GET', `/v1/items/${id}`)).status).toBe(404);
      expect(await post({ versionOf, content })).toMatchObject([201, {}]);
    }
  });
});

const byId = (a: { readonly id: string }, b: { readonly id: string }): number => a.id.localeCompare(b.id);
