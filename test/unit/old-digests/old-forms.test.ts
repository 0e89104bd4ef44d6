// An event that an earlier release has saved stays a duplicate, also where it would get another identity today.
import { createHmac } from 'node:crypto';
import { setImmediate } from 'node:timers/promises';
import { beforeEach, expect, test, vi } from 'vitest';
import { Identity, identityOf, identityOfEvent, type NewItem, spareDigestOf } from '../../../src/model/content.ts';
import { ServiceFailure } from '../../../src/model/errors.ts';
import { keyOfRest } from '../../../src/features/sources/dedup-key.ts';
import { useFakeTime } from '../../support/fake-time.ts';
import { sourcesIn } from '../../support/sources.ts';
import { type Headers, sharedTestApp } from '../../support/test-app.ts';

const preset = (scheme: string) => ({ verify: { scheme, secretFile: 'secret' } });
const entries = {
  open: { verify: 'none' },
  rest: { verify: 'none', ignore: ['/0', '/1'] },
  star: { verify: 'none', dedupKey: 'body:/*/id' },
  mail: { verify: 'none', dedupKey: 'body:/subject' },
  adyen: preset('adyen'),
  okta: preset('okta'),
  zoom: preset('zoom'),
};
const service = await sharedTestApp({
  sources: sourcesIn(JSON.stringify({ sources: entries }), { '/etc/secret': 'a:b' }),
});

beforeEach(() => void (service.items.hasOldDigests = true));

/** Stores the item as an earlier release did, and returns its id. */
async function storeEarlier(item: NewItem, source: string, identify = identityOfEvent): Promise<string | undefined> {
  const request = {
    identity: identify(item, source),
    item,
    source,
    token: 'earlier',
    tokenKind: 'random',
    deadlineMs: Infinity,
  } as const;
  const outcome = await service.items.save(request);
  return 'item' in outcome ? outcome.item.id : undefined;
}
const stored = (kind: 'json' | 'string', text: string, dedupKey?: string | null): NewItem => ({
  content: { kind, text },
  details: dedupKey == null ? {} : { dedupKey },
});

const DEEP = '['.repeat(100) + ']'.repeat(100);
const XML = '<?xml version="1.0" encoding="koi8-r"?><a>\xe4</a>';
const SUBJECT = Buffer.from('März').toString('latin1');
const MAIL = `--b0\r\nContent-Disposition: form-data; name="subject"\r\n\r\n${SUBJECT}\r\n--b0\r\nContent-Disposition: form-data; name="f"\r\n\r\n\xff\r\n--b0--\r\n`;
const PAYMENT =
  '{"notificationItems":[{"NotificationRequestItem":{"eventCode":"CAPTURE","pspReference":"7","success":"true"}}]}';
const LOGINS = '{"eventId":"d1","data":{"events":[{"uuid":"a"},{"uuid":"b"}]}}';
const RECORDING = '{"event_ts":1,"download_token":"t"}';

function ofZoom(): Headers {
  const time = String(Math.floor(Date.now() / 1_000));
  return {
    'x-zm-request-timestamp': time,
    'x-zm-signature': `v0=${createHmac('sha256', 'a:b').update(`v0:${time}:${RECORDING}`).digest('hex')}`,
  };
}

test.each<[string, string, NewItem, (() => Headers)?]>([
  ['deep JSON of 0.2.0', 'open', stored('json', DEEP)],
  ['ignored elements of 0.2.0', 'rest', stored('json', '["a","b","c","d"]', keyOfRest('["b","d"]', []))],
  ['a key with * of 0.2.0', 'star', stored('json', '[{"id":1}]')],
  ['XML that was read as Latin-1', 'open', stored('string', XML), () => ({ 'content-type': 'text/xml' })],
  [
    'a key that was read as Latin-1',
    'mail',
    stored('string', MAIL, SUBJECT),
    () => ({ 'content-type': 'multipart/form-data; boundary=b0' }),
  ],
  ['Adyen, by its content', 'adyen', stored('json', PAYMENT), () => ({ authorization: `Basic ${btoa('a:b')}` })],
  ['Okta, by the id of the webhook', 'okta', stored('json', LOGINS, 'd1'), () => ({ authorization: 'a:b' })],
  ['Zoom, by its content', 'zoom', stored('json', RECORDING), ofZoom],
])('%s', async (_name, source, item, headers) => {
  const id = await storeEarlier(item, source);
  const answer = await service.post(Buffer.from(item.content.text, 'latin1'), headers?.(), `/v1/sources/${source}`);
  expect(answer.statusCode).toBe(200);
  expect((await service.get('/v1/items')).json()).toMatchObject({ items: [{ id }] });
});

test('also if it is imported', async () => {
  await storeEarlier(stored('json', LOGINS, 'd1'), 'okta');
  const one = LOGINS.replace(',{"uuid":"b"}', '');
  const answer = await service.post(
    `{"items":[{"content":${LOGINS}},{"content":${one}}]}`,
    {},
    '/v1/items/batch?source=okta',
  );
  expect(answer.json()).toMatchObject({ saved: 0, duplicates: 2, differing: 1 });
});

test('the same content of another source does not count', async () => {
  await storeEarlier(stored('json', PAYMENT), 'open', identityOf);
  await service.post(PAYMENT, { authorization: `Basic ${btoa('a:b')}` }, '/v1/sources/adyen');
  expect(service.items.saves.at(-1)?.item.details.dedupKey).toBe('["CAPTURE","7","true"]');
});

const deliverPayment = () => service.post(PAYMENT, { authorization: `Basic ${btoa('a:b')}` }, '/v1/sources/adyen');

test('the same content counts if it has expired, because nobody knows its source any more', async () => {
  await storeEarlier(stored('json', PAYMENT), 'adyen', identityOf);
  service.items.isExpired = true;

  await deliverPayment();

  expect(service.items.saves.at(-1)?.item.details).not.toHaveProperty('dedupKey');
});

test('the store is asked again if it is away for a moment', async () => {
  const id = await storeEarlier(stored('json', PAYMENT), 'adyen');
  service.items.onRead = async () => {
    service.items.onRead = async () => {};
    throw new ServiceFailure('store-unavailable', 'no master');
  };
  useFakeTime();

  const answer = deliverPayment();
  while (service.items.saves.length === 1 && service.lines().length === 0) {
    await setImmediate();
    await vi.advanceTimersByTimeAsync(1);
  }

  expect((await answer).headers['location']).toBe(`/v1/items/${id}`);
});

test('an imported event fails, and is not saved as a new one, if the store cannot say whether it is known', async () => {
  service.items.onRead = () => Promise.reject(new Error('the index is damaged'));

  const answer = await service.post(`{"items":[{"content":${PAYMENT}}]}`, {}, '/v1/items/batch?source=adyen');

  expect([answer.json(), service.items.saves]).toMatchObject([{ results: [{ status: 500 }] }, []]);
});

test('data without old digests is not asked about old forms', async () => {
  service.items.hasOldDigests = false;
  service.items.onRead = () => Promise.reject(new Error('a lookup'));

  expect((await deliverPayment()).statusCode).toBe(200);
  const imported = await service.post(`{"items":[{"content":${LOGINS}}]}`, {}, '/v1/items/batch?source=okta');

  expect(imported.json()).toMatchObject({ saved: 1, failed: 0 });
});

const lookUp = (query = '') => service.post('{"content":"order"}', {}, `/v1/items/lookup${query}`);

test('a lookup finds no event that has the digest of its content, but the item that was posted beside it', async () => {
  const item = stored('string', 'order');
  await storeEarlier(item, 'open', identityOf);
  expect((await lookUp()).statusCode).toBe(404);
  expect((await lookUp('?webhooks=true')).json()).toMatchObject({ item: { source: 'open' } });
  const id = await storeEarlier(item, 'app', () => new Identity(spareDigestOf(identityOf(item, 'app').hex, 'app')));
  expect((await lookUp()).json()).toMatchObject({ item: { id } });
});
