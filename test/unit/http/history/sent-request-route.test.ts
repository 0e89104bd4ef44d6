// Who may see what a push has sent, and what the route says if it has nothing to show.
import { beforeEach, expect, test } from 'vitest';
import type { SentRequest, Timeline } from '../../../../client/index.ts';
import { createKey, EMPTY_KEY_FILE, type Scope } from '../../../../src/features/auth/key-file.ts';
import { Keyring } from '../../../../src/features/auth/keyring.ts';
import { Recorder } from '../../../../src/features/history/recorder.ts';
import type { AttemptNote } from '../../../../src/features/history/store.ts';
import { expiredItemAt } from '../../../../src/model/item.ts';
import { formatItemId } from '../../../../src/model/log-id.ts';
import type { ItemStore } from '../../../../src/model/ports.ts';
import { readSubscriptions } from '../../../../src/features/delivery/subscription-file.ts';
import { MemoryDeliveries } from '../../../support/memory-deliveries.ts';
import { NO_HISTORY } from '../../../support/no-history.ts';
import { MemoryItems, sharedTestApp } from '../../../support/test-app.ts';

const from = 'beginning';
const push = { url: 'https://a.example/', body: { account: 'private', at: '{nowMs}' } };
const whole = { from, push: { url: push.url, secretFile: 'a.secret' } };
const subscriptions = { shop: { from, push }, whole, tenant: { from, push, space: 'acme' }, pulled: { from } };
const configs = readSubscriptions(JSON.stringify({ subscriptions }));
const deliveries = new MemoryDeliveries();
const find: ItemStore['find'] = async (position) => {
  const item = deliveries.items.find(({ id }) => id === formatItemId(position)) ?? null;
  return item !== null && deliveries.gone.has(item.id) ? expiredItemAt(position) : item;
};
const attemptAt = (atMs: number, error: string): AttemptNote => {
  const details = { durationMs: 1_000, status: null, answer: null, requestDigest: 'former' };
  return { kind: 'attempt', subscription: 'shop', atMs, tag: error, attempt: 1, result: 'failed', error, ...details };
};
const notes = [
  attemptAt(9_000, 'status 500'),
  attemptAt(5_000, 'Not sent: the item has no value for {body:/a}.'),
  { ...attemptAt(9_000, 'status 500'), subscription: 'whole' },
];
let keyring = new Keyring(EMPTY_KEY_FILE);
const service = await sharedTestApp({
  store: { ...new MemoryItems().store, find },
  subscriptions: { subscriptionConfigs: () => configs, deliveries, pushMark: null },
  history: {
    recorder: new Recorder(NO_HISTORY, Date.now),
    store: { ...NO_HISTORY, notesOf: async () => ({ notes, mayLackSome: false }) },
  },
  keys: {
    areRequired: () => true,
    callerOf: (header) => keyring.callerOf(header, Date.now()),
    isStillValid: () => true,
  },
});

let id = '';
beforeEach(async () => {
  deliveries.reset();
  for (const subscription of configs.values()) await deliveries.create(subscription);
  ({ id } = deliveries.save('{}'));
});

function get(path: string, scopes: readonly Scope[] = ['items:read'], more = {}) {
  const { file, key } = createKey(EMPTY_KEY_FILE, { client: 'desk', scopes, expiresAt: null, ...more }, new Date());
  keyring = new Keyring(file);
  return service.get(`/v1/${path}`, { authorization: `Bearer ${key}` });
}
const codeOf = async (...asked: Parameters<typeof get>) => (await get(...asked)).json<{ code: string }>().code;
const requestIn = (name: string, query = ''): string => `subscriptions/${name}/requests/${id}${query}`;

test('the last attempt is shown with the time at which it began, and its own body only with the scope setup', async () => {
  const { request } = (await get(requestIn('shop'), ['items:read', 'setup'])).json<SentRequest>();
  expect(request?.body).toBe('{"account":"private","at":8000}');
  expect((await get(requestIn('shop'))).json()).toMatchObject({ configuration: 'changed', request: { body: null } });
});

test('the request of a large item is shown whole', async () => {
  const content = ['"€😀\u0001'.repeat(50_000)];
  ({ id } = deliveries.save(JSON.stringify(content)));
  const { request } = (await get(requestIn('whole'))).json<SentRequest>();
  expect(JSON.parse(request?.body ?? '')).toMatchObject({ id, content });
});

test('an attempt without a request has none, although the present configuration could make one', async () => {
  const { entries } = (await get(`items/${id}/timeline`)).json<Timeline>();
  expect(JSON.stringify(entries)).not.toContain('former');
  const first = (await get(requestIn('shop', `?at=${entries[1]?.at}`))).json<SentRequest>();
  expect(first).toEqual({ configuration: 'changed', request: null, error: notes[1]?.error, notes: [] });
});

test('other subscriptions, spaces, items and attempts are not found', async () => {
  expect(await codeOf(requestIn('shop'), ['items:write'])).toBe('forbidden');
  expect(await codeOf(requestIn('shop'), ['items:read'], { subscriptions: ['pulled'] })).toBe('not-found');
  expect(await codeOf(requestIn('shop'), ['items:read'], { space: 'acme' })).toBe('not-found');
  expect(await codeOf(requestIn('tenant'), ['items:read'], { space: 'acme' })).toBe('item-not-found');
  expect(await codeOf(requestIn('pulled'))).toBe('not-found');
  expect(await codeOf('subscriptions/shop/requests/nonsense')).toBe('item-not-found');
  expect(await codeOf(requestIn('shop', '?at=1970-01-01T00:00:01Z'))).toBe('not-found');
  expect(await codeOf(requestIn('shop', '?at=yesterday'))).toBe('validation-failed');
  deliveries.expireAll();
  expect(await codeOf(requestIn('shop'))).toBe('content-expired');
});
