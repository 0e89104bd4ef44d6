// Each well-known sender, with webhooks that are signed by its published rule.
import { createHmac } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { ServiceFailure } from '../../../../src/model/errors.ts';
import {
  FORM,
  hmac,
  HOST,
  NAMES,
  NOW_MS,
  requestTo,
  SECRET,
  type Sent,
  senderSources,
  sentBy,
} from '../../../support/senders.ts';
import { type Headers, MAX_CONTENT_BYTES, sharedTestApp } from '../../../support/test-app.ts';

const sources = senderSources({
  okta: `${SECRET}\nBearer another secret of Okta`,
  zoom: `${SECRET}\nthe next secret of Zoom`,
});
const service = await sharedTestApp({ sources });
const post = (name: string, sent: Sent) => service.app.inject(requestTo(name, sent));
const identities = () => new Set(service.items.saves.map(({ identity }) => identity.hex));
const contents = async () =>
  (await service.get('/v1/items')).json<{ items: { content: unknown }[] }>().items.map(({ content }) => content);

beforeEach(() => void vi.useFakeTimers({ toFake: ['Date'], now: NOW_MS }));
afterEach(() => void vi.useRealTimers());

const forge = (text: string) => text.replace(/[a-z0-9]{2}/gi, (two) => (two === 'aa' ? 'bb' : 'aa'));

test.each(NAMES)('%s: a signed event is saved once, a forged one never', async (name) => {
  const usual = name === 'discord' ? 204 : 200;
  expect([usual, 201]).toContain((await post(name, sentBy(name))).statusCode);
  expect((await post(name, sentBy(name))).statusCode).toBe(usual);
  expect(service.items.saves).toHaveLength(2);
  expect(identities().size).toBe(name === 'dropbox' ? 2 : 1);

  const { body, headers, query } = sentBy(name);
  const forged = Object.entries(headers).map(([key, value]) => [key, key in FORM ? value : forge(value)]);
  for (const sent of [
    {
      body: forged.length === 0 ? body.replace(SECRET, 'x').replace('e0b5', 'x') : body,
      headers: Object.fromEntries(forged) as Headers,
      query: query && `?token=aa`,
    },
    { body: '{}', headers: {}, query: '' },
  ]) {
    expect((await post(name, sent)).statusCode).toBe(401);
  }
  expect(service.items.saves).toHaveLength(2);
});

test.each(NAMES.filter((name) => name !== 'microsoft-graph'))('%s: the secret is not stored', async (name) => {
  await post(name, sentBy(name));
  const stored = JSON.stringify(service.items.saves.map(({ item }) => [item.details, item.original]));
  expect(stored).toContain('"method":"POST"');
  for (const secret of [SECRET, encodeURIComponent(SECRET), btoa(`user:${SECRET}`)])
    expect(stored).not.toContain(secret);
});

test('only senders that accept every 2xx get 201', async () => {
  const created = [];
  for (const name of NAMES) if ((await post(name, sentBy(name))).statusCode === 201) created.push(name);
  expect(created.join(' ')).toBe(
    'bitbucket calendly github gitlab google hubspot intercom microsoft-graph pubsub sendgrid slack sns square standard-webhooks stripe twitch typeform zendesk paypal',
  );
});

test.each([
  ['linear', 55, 65],
  ['stripe', 295, 305],
  ['twitch', 595, 605],
])('%s: a webhook can be %i s old, but not %i s, and the response says so', async (name, recentSeconds, oldSeconds) => {
  const sent = sentBy(name);
  vi.setSystemTime(NOW_MS + oldSeconds * 1_000);
  const refused = await post(name, sent);
  expect([refused.statusCode, refused.body]).toEqual([401, expect.stringContaining('is right, but its time')]);
  vi.setSystemTime(NOW_MS + recentSeconds * 1_000);
  expect((await post(name, sent)).statusCode).toBeLessThan(300);
});

const MAILGUN_FORM = `timestamp=${NOW_MS / 1_000}&token=t&signature=${hmac(`${NOW_MS / 1_000}t`)}`;
const OF_SUBACCOUNT = {
  timestamp: NOW_MS / 1_000,
  token: 't',
  signature: '00',
  'parent-signature': hmac(`${NOW_MS / 1_000}t`),
};

test.each<[string, string, string, Headers]>([
  [
    'docusign',
    'its second key',
    '{}',
    { 'x-docusign-signature-1': 'AA==', 'x-docusign-signature-2': hmac('{}', 'base64') },
  ],
  ['docusign', 'its hundredth key', '{}', { 'x-docusign-signature-100': hmac('{}', 'base64') }],
  ['gitlab', 'its secret token', '{}', { 'x-gitlab-token': `whsec_${btoa(SECRET)}` }],
  ['mailgun', 'a form', MAILGUN_FORM, FORM],
  ['mailgun', 'the key of a parent account', JSON.stringify({ signature: OF_SUBACCOUNT }), {}],
  ['okta', 'a secret that begins with Bearer', '{}', { authorization: 'Bearer another secret of Okta' }],
  [
    'paddle',
    'two signatures',
    '{}',
    { 'paddle-signature': `ts=${NOW_MS / 1_000};h1=${'0'.repeat(64)};h1=${hmac(`${NOW_MS / 1_000}:{}`)}` },
  ],
])('%s also proves itself with %s', async (name, _way, body, headers) => {
  expect((await post(name, { body, headers, query: '' })).statusCode).toBeLessThan(300);
  expect(service.items.saves).toHaveLength(1);
});

test('Acrobat Sign gets its client id back from a check and from an event', async () => {
  const headers = { 'x-adobesign-clientid': 'C17' };
  const sent = { ...sentBy('acrobat-sign'), headers };
  const check = await service.app.inject(requestTo('acrobat-sign', { ...sent, body: '' }, 'GET'));
  expect([check, await post('acrobat-sign', sent)]).toMatchObject([
    { statusCode: 200, headers },
    { statusCode: 200, headers },
  ]);
  expect(service.items.saves).toHaveLength(1);
});

test.each([
  ['discord', { version: 1, application_id: '7', type: 0 }, 204, ''],
  ['discord-interactions', { id: '17', type: 1, user: { id: '7' } }, 200, '{"type":1}'],
])('%s: a ping gets its response with a type, but only with a signature', async (name, ping, statusCode, body) => {
  const headers = { 'content-type': expect.stringMatching(/^application\/json/) };
  expect(await post(name, sentBy(name, ping))).toMatchObject({ statusCode, body, headers });
  expect((await post(name, { ...sentBy(name, ping), headers: sentBy(name).headers })).statusCode).toBe(401);
  expect(service.items.saves).toEqual([]);
});

test.each([
  ['a record', MAX_CONTENT_BYTES],
  ['the whole batch', 8 * 2 ** 20],
])('Firehose gets 400 if %s is too large, because it would drop the batch after a 413', async (_name, bytes) => {
  const answer = await post('firehose', sentBy('firehose', { records: [{ data: 'A'.repeat(bytes) }] }));
  expect(answer.json()).toMatchObject({ status: 400, detail: expect.stringContaining('must have at most') });
  expect(answer.statusCode).toBe(400);
});

test('equal records of Firehose are different items', async () => {
  const answer = await post('firehose', sentBy('firehose', { records: [{ data: 'MTc=' }, { data: 'MTc=' }] }));
  expect([answer.headers['content-type'], answer.json()]).toEqual([
    'application/json',
    { requestId: 'r1', timestamp: NOW_MS },
  ]);
  expect(identities().size).toBe(2);
});

test('X gets the HMAC of its token, which is no signature', async () => {
  const check = await service.app.inject(
    requestTo('x', { body: '', headers: {}, query: '?crc_token=YWJj&nonce=1' }, 'GET'),
  );
  expect(check.json()).toEqual({ response_token: `sha256=${hmac('YWJj', 'base64')}` });
  expect((await post('x', sentBy('x', 'YWJj'))).statusCode).toBe(401);
});

test('an outdated signature alone is not accepted', async () => {
  const headers = { 'x-hub-signature': `sha1=${hmac('{}', 'hex', 'sha1')}` };
  expect((await post('github', { body: '{}', headers, query: '' })).statusCode).toBe(401);
});

test('HubSpot decodes some escapes of the address before it signs', async () => {
  const sent = sentBy('hubspot', undefined, `https://${HOST}/v1/sources/hubspot?by=a@b%20c`);
  expect((await post('hubspot', { ...sent, query: '?by=a%40b%20c' })).statusCode).toBe(201);
});

test.each(['twilio', 'mandrill'])('%s: the signature of an address is not one of any JSON', async (name) => {
  const { headers } = sentBy(name);
  const signature = hmac(`https://${HOST}/v1/sources/${name}`, 'base64', 'sha1');
  const sent = { headers: { ...headers, [`x-${name}-signature`]: signature }, query: '' };
  for (const body of ['{"paid":true}', 'a=1&'.repeat(1_001)])
    expect((await post(name, { ...sent, body })).statusCode).toBe(401);
  expect((await post(name, { ...sent, body: '' })).statusCode).toBe(200);
});

const payment = (eventDate: string, success = 'true') => ({
  live: 'true',
  notificationItems: [{ NotificationRequestItem: { eventCode: 'CAPTURE', eventDate, pspReference: '7', success } }],
});
const ofOkta = (eventId: string, ...uuids: string[]) => ({
  eventId,
  data: { events: uuids.map((uuid) => ({ uuid })) },
});

describe('an event that comes again with other details is saved once', () => {
  test('Adyen, unless its result has changed', async () => {
    for (const event of [payment('1'), payment('2'), payment('3', 'false')])
      await post('adyen', sentBy('adyen', event));
    expect(await contents()).toEqual([payment('1'), payment('3', 'false')]);
  });

  test('Okta, and each item has the shape of a webhook', async () => {
    for (const event of [ofOkta('d1', 'a'), ofOkta('d2', 'b', 'a', 'c')]) await post('okta', sentBy('okta', event));
    expect(await contents()).toEqual([ofOkta('d1', 'a'), ofOkta('d2', 'b'), ofOkta('d2', 'c')]);
  });

  test('Zoom', async () => {
    for (const token of ['a', 'b']) await post('zoom', sentBy('zoom', { event_ts: 1, download_token: token }));
    expect(identities().size).toBe(1);
  });

  test('GitLab without a signature', async () => {
    const headers = { 'x-gitlab-token': `whsec_${btoa(SECRET)}`, 'idempotency-key': 'k1' };
    for (const body of ['1', '2']) await post('gitlab', { body, headers, query: '' });
    expect(identities().size).toBe(1);
  });

  test.each([
    [['order.created', 'order.created'], 1],
    [['order.created', 'order.updated'], 2],
    [['order.deleted', 'order.deleted'], 2],
    [['action.woocommerce_add_to_cart', 'action.woocommerce_add_to_cart'], 2],
  ])('WooCommerce, unless two events can look the same: %j are %i', async (topics, items) => {
    const sent = sentBy('woocommerce');
    for (const topic of topics)
      await post('woocommerce', { ...sent, headers: { ...sent.headers, 'x-wc-webhook-topic': topic } });
    expect(identities().size).toBe(items);
  });
});

const adyen = (fields: object): Sent =>
  sentBy('adyen', {
    notificationItems: [
      { NotificationRequestItem: { eventCode: 'REPORT_AVAILABLE', pspReference: '1.csv', success: 'true', ...fields } },
    ],
  });
function sentWith(name: string, headers: Headers, event?: object | string): Sent {
  const sent = sentBy(name, event);
  return { ...sent, headers: { ...sent.headers, ...headers } };
}
const pubsub = (subscription: string, publishTime: string) =>
  sentBy('pubsub', { message: { messageId: '1', publishTime, data: '' }, subscription });
const unwrapped = (id: string, subscription: string, event: object | string = { change: -1 }) =>
  sentWith('pubsub', { 'x-goog-pubsub-message-id': id, 'x-goog-pubsub-subscription-name': subscription }, event);
const ofOldGitlab = (uuid: string, after: string): Sent => ({
  body: JSON.stringify({ object_kind: 'push', after }),
  headers: { 'x-gitlab-token': `whsec_${btoa(SECRET)}`, 'x-gitlab-event-uuid': uuid },
  query: '',
});
function mailgun(timestamp: string): Sent {
  const sent = sentBy('mailgun');
  return { ...sent, body: sent.body.replace('"G9Bn"', `"G9Bn","timestamp":${timestamp}`) };
}
function twilio(type: string): Sent {
  const signed = `https://${HOST}/v1/sources/twilioEventType${type}MessageSidSM1SmsStatusdelivered`;
  const headers = { 'x-twilio-signature': hmac(signed, 'base64', 'sha1') };
  return sentWith('twilio', headers, `MessageSid=SM1&SmsStatus=delivered&EventType=${type}`);
}

/** Each makes a webhook from a text. 1.3.1 took the webhooks of different texts for one event. */
const LOOKALIKES: [name: string, what: string, (text: string) => Sent][] = [
  ['adyen', 'reports of two accounts', (n) => adyen({ merchantAccountCode: `Shop${n}` })],
  ['adyen', 'a test report and a live one', (n) => adyen({ reason: `https://ca-${n}.example.com/1.csv` })],
  ['adyen', 'two payments with one token', (n) => adyen({ eventCode: 'RECURRING_CONTRACT', originalReference: n })],
  ['adyen', 'two partial chargebacks', (n) => adyen({ eventCode: 'CHARGEBACK', amount: { value: Number(n) } })],
  ['gitlab', 'equal pushes of an old version', (n) => ofOldGitlab(n, 'a')],
  ['google', 'two resources with one channel id', (n) => sentWith('google', { 'x-goog-resource-id': n })],
  ['google', 'a channel and its successor', (n) => sentWith('google', { 'x-goog-channel-expiration': n })],
  ['jira', 'two sites', (n) => sentBy('jira', { issue: { self: `https://site${n}.example.com/1` } })],
  ['mailgun', 'two days', (n) => mailgun(`17${n}9000000.25`)],
  ['pubsub', 'two topics', (n) => pubsub(n, '2027-01-05T00:00:00Z')],
  ['pubsub', 'a topic and its successor', (n) => pubsub('s', `2027-01-0${n}T00:00:00Z`)],
  ['pubsub', 'equal unwrapped messages', (n) => unwrapped(n, 's')],
  ['pubsub', 'unwrapped messages of two topics', (n) => unwrapped('1', n)],
  ['pubsub', 'unwrapped messages with an id of their own', (n) => unwrapped(n, 's', { message: { messageId: 'm' } })],
  ['sns', 'equal raw messages', (n) => sentWith('sns', { 'x-amz-sns-message-id': n }, { change: -1 })],
  ['sns', 'raw messages with an id of their own', (n) => sentWith('sns', { 'x-amz-sns-message-id': n })],
  ['telegram', 'two bots, or two weeks', (n) => sentBy('telegram', { update_id: 1, message: { date: n } })],
  ['twilio', 'a delivery and a read receipt', twilio],
  ['woocommerce', 'two shops', (n) => sentWith('woocommerce', { 'x-wc-webhook-source': `https://${n}.example.com/` })],
];

async function postAll(name: string, ...webhooks: Sent[]): Promise<number> {
  for (const sent of webhooks) expect((await post(name, sent)).statusCode).toBeLessThan(300);
  return (await contents()).length;
}

describe('events that share an id or a body', () => {
  test.each(LOOKALIKES)('%s: %s are two items, and their retries none', async (name, _what, sent) => {
    expect(await postAll(name, sent('1'), sent('2'), sent('1'), sent('2'))).toBe(2);
  });

  test.each(LOOKALIKES)('%s: of %s, the one that 1.3.1 saved stays a duplicate', async (name, _what, sent) => {
    const source = sources.get(name)!;
    sources.set(name, { ...source, keyFor: undefined });
    await postAll(name, sent('1')).finally(() => sources.set(name, source));
    service.items.hasOldDigests = true;

    expect(await postAll(name, sent('1'))).toBe(1);
    expect(await postAll(name, sent('2'), sent('1'), sent('2'))).toBe(2);
  });

  test('gitlab: webhooks that cause each other are two items', async () => {
    expect(await postAll('gitlab', ofOldGitlab('u', 'a'), ofOldGitlab('u', 'b'))).toBe(2);
  });

  test('woocommerce: an order that is fetched from the shop and imported is a duplicate of its webhook', async () => {
    const content = { id: 17, _links: { self: [{ href: 'https://example.com/wp-json/wc/v3/orders/17' }] } };
    await postAll('woocommerce', sentWith('woocommerce', { 'x-wc-webhook-source': 'https://example.com/' }, content));
    const { body } = await service.post(
      JSON.stringify({ content, type: 'order.created' }),
      { 'content-type': 'application/x-ndjson' },
      '/v1/items/batch/import?source=woocommerce',
    );
    expect(JSON.parse(body)).toMatchObject({ code: 'duplicate-item' });
  });

  test('pubsub: unwrapped messages without data are saved', async () => {
    expect(await postAll('pubsub', unwrapped('1', 's', ''), unwrapped('2', 's', ''), unwrapped('1', 's', ''))).toBe(2);
  });

  test.each([false, true])('pubsub: without metadata, each webhook is new (old data: %s)', async (hasOldDigests) => {
    service.items.hasOldDigests = hasOldDigests;
    const sent = sentBy('pubsub', { change: -1 });
    expect(await postAll('pubsub', sent, sent)).toBe(2);
  });

  test('adyen: a copy of a signed report with another URL is no new item', async () => {
    const additionalData = { hmacSignature: 'AA==' };
    expect(await postAll('adyen', adyen({ additionalData, reason: 'a' }), adyen({ additionalData, reason: 'b' }))).toBe(
      1,
    );
  });

  test.each([
    ["chats('c')/members('m')", 2],
    ["chats('c')/messages('m')", 1],
  ])('microsoft-graph: two notifications that %s was created are %i items', async (resource, count) => {
    const value = [{ changeType: 'created', resource, resourceData: { id: 'm' }, clientState: SECRET }];
    const sent = sentBy('microsoft-graph', { value });
    expect(await postAll('microsoft-graph', sent, sent)).toBe(count);
  });
});

test('a slash command of Slack gets an empty response, because its user would see any text', async () => {
  const sent = sentBy('slack', 'command=%2Fship');
  const answer = await post('slack', { ...sent, headers: { ...sent.headers, ...FORM } });
  expect([answer.statusCode, answer.body, service.items.saves.length]).toEqual([200, '', 1]);
});

test('Xero checks the address with a wrong signature, and gets a 401 without a body', async () => {
  const answer = await post('xero', { ...sentBy('xero'), body: '{}' });
  expect([answer.statusCode, answer.body]).toEqual([401, '']);
});

test('Mandrill checks the address with an empty list, before it has our key', async () => {
  const answer = await post('mandrill', { body: 'mandrill_events=%5B%5D', headers: FORM, query: '' });
  expect([answer.statusCode, service.items.saves]).toEqual([200, []]);
});

test.each([
  ['asana', 'x-hook-secret', 'x-hook-secret'],
  ['smartsheet', 'smartsheet-hook-challenge', 'smartsheet-hook-response'],
])('%s checks the address with a header, and gets it back', async (name, sent, returned) => {
  const answer = await post(name, { body: '{}', headers: { [sent]: 'abc' }, query: '' });
  expect([answer.statusCode, answer.headers[returned]]).toEqual([200, 'abc']);
  expect(service.items.saves).toEqual([]);
});

test.each([
  ['monday', '{"challenge":"abc"}'],
  ['twitch', 'abc'],
])('%s checks the address with a challenge, and needs its token or signature', async (name, expected) => {
  const sent = sentBy(name, { challenge: 'abc' });
  const answer = await post(name, sent);
  expect([answer.statusCode, answer.body]).toEqual([200, expected]);
  expect((await post(name, { ...sent, headers: {}, query: '' })).statusCode).toBe(401);
  expect(service.items.saves).toEqual([]);
});

test('Okta checks the address with a GET', async () => {
  const answer = await service.get('/v1/sources/okta', { 'x-okta-verification-challenge': 'abc' });
  expect([answer.statusCode, answer.json()]).toEqual([200, { verification: 'abc' }]);
});

const withNextSecret = (text: string) => createHmac('sha256', 'the next secret of Zoom').update(text).digest('hex');

test('zoom: while a secret is replaced, a check is answered with the one that signed it', async () => {
  const [time, body] = [
    Math.floor(NOW_MS / 1_000),
    '{"event":"endpoint.url_validation","payload":{"plainToken":"t1"}}',
  ];
  const headers = {
    'x-zm-request-timestamp': `${time}`,
    'x-zm-signature': `v0=${withNextSecret(`v0:${time}:${body}`)}`,
  };
  const answer = await post('zoom', { body, headers, query: '' });
  expect(answer.json()).toEqual({ plainToken: 't1', encryptedToken: withNextSecret('t1') });
});

test.each([
  ['https', { host: 'api:3000', 'x-forwarded-host': `${HOST}, proxy.internal` }],
  ['http', {}],
])('a sender can sign the %s address that it knows, behind a proxy that sends %j', async (scheme, headers) => {
  const sent = sentBy('hubspot', undefined, `${scheme}://${HOST}/v1/sources/hubspot`);

  expect((await post('hubspot', { ...sent, headers: { ...sent.headers, ...headers } })).statusCode).toBe(201);
});

test.each([
  ['adyen', '[accepted]'],
  ['twilio', '<Response/>'],
  ...['airtable', 'mailgun', 'meta', 'okta', 'xero', 'zoom'].map((name) => [name, '']),
])('%s gets the response %j that it expects', async (name, text) => {
  expect((await post(name, sentBy(name))).body).toBe(text);
});

test('senders that do not wait five seconds have their own time limit', () => {
  const others = [...sources.values()].filter(({ timeoutMs }) => timeoutMs !== 5_000);
  expect(Object.fromEntries(others.map(({ name, timeoutMs }) => [name, timeoutMs / 1_000]))).toEqual({
    discord: 3,
    'discord-interactions': 3,
    dropbox: 10,
    firehose: 180,
    github: 10,
    gitlab: 10,
    'microsoft-graph': 3,
    okta: 3,
    quickbooks: 3,
    slack: 3,
    square: 10,
    twilio: 15,
    woocommerce: 60,
    x: 3,
    zoom: 3,
  });
});

test('the manual has the time limits and status codes of the presets', async () => {
  const rows = [...readFileSync('docs/senders.md', 'utf8').matchAll(/^\| ([\w ]+) \| (?:(\d+) s|–) \| (20\d) \|/gm)];
  expect(rows.length).toBeGreaterThan(10);
  for (const [, sender = '', seconds = '5', status] of rows) {
    const name = sender.toLowerCase().replace(' ', '-');
    const { statusCode } = await post(name, sentBy(name));
    expect([name, sources.get(name)?.timeoutMs, statusCode]).toEqual([name, Number(seconds) * 1_000, Number(status)]);
  }
});

test('Xero gets no 401 for a save that fails, because it would take its key for wrong', async () => {
  service.items.onSave = () => Promise.reject(new ServiceFailure('not-replicated', 'no replica'));
  expect((await post('xero', sentBy('xero'))).statusCode).toBe(503);
});

test('the limit of an item holds for the envelope that each event of Okta keeps', async () => {
  const event = { ...ofOkta('d1', 'a', 'b'), note: 'x'.repeat(MAX_CONTENT_BYTES) };
  expect([(await post('okta', sentBy('okta', event))).statusCode, service.items.saves.length]).toEqual([413, 0]);
});

test('a webhook of Okta has a location only if it is one item', async () => {
  const [one, two] = [
    await post('okta', sentBy('okta', ofOkta('d1', 'a'))),
    await post('okta', sentBy('okta', ofOkta('d2', 'b', 'c'))),
  ];
  expect([one.headers.location, two.headers.location]).toEqual([expect.stringMatching(/^\/v1\/items\//), undefined]);
});

test('no cache keeps the answer to a check, also if it is JSON', async () => {
  const { headers } = await service.get('/v1/sources/okta', { 'x-okta-verification-challenge': 'abc' });
  expect(headers['cache-control']).toBe('no-store');
});
