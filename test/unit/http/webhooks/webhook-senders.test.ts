// Each sender in src/sources/senders.json, and the example of docs/webhooks.md, with deliveries signed by its published rule.
import { createHmac, generateKeyPairSync, sign } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { crc32 } from 'node:zlib';
import { expect, test } from 'vitest';
import { SENDERS } from '../../../../src/sources/senders.ts';
import { sourcesIn } from '../../../support/sources.ts';
import { type Headers, sharedTestApp } from '../../../support/test-app.ts';

const SECRET = 'a secret of the sender';
const ec = generateKeyPairSync('ec', { namedCurve: 'prime256v1' });
const rsa = generateKeyPairSync('rsa', { modulusLength: 2048 });

const page = readFileSync('docs/webhooks.md', 'utf8');
const [, paypal = ''] = /```json\n(\{[^`]*paypal[^`]*)```/.exec(page) ?? [];
const known = Object.keys(JSON.parse(readFileSync('src/sources/senders.json', 'utf8')) as object);
const entries = Object.fromEntries(known.map((name) => [name, { verify: { scheme: name, secretFile: name } }]));
const file = { sources: { ...entries, ...(JSON.parse(paypal) as { sources: object }).sources } };
const names = Object.keys(file.sources);
const secrets: Record<string, string> = {
  adyen: `user:${SECRET}`,
  airtable: btoa(SECRET),
  gitlab: `whsec_${btoa(SECRET)}`,
  paypal: rsa.publicKey.export({ type: 'spki', format: 'pem' }).toString(),
  sendgrid: ec.publicKey.export({ type: 'spki', format: 'der' }).toString('base64'),
};
const files = Object.fromEntries(names.map((name) => [`/etc/${name}`, secrets[name] ?? SECRET]));
const service = await sharedTestApp({ sources: sourcesIn(JSON.stringify(file), files, true) });

const hmac = (text: string, encoding: 'hex' | 'base64' = 'hex', algorithm = 'sha256') =>
  createHmac(algorithm, SECRET).update(text).digest(encoding);
const isoTime = (seconds: string) => new Date(Number(seconds) * 1_000).toISOString();
const FORM = { 'content-type': 'application/x-www-form-urlencoded' };
const MAILGUN = { timestamp: String(Math.floor(Date.now() / 1_000)), token: 'e0b5' };

/** An event, and the headers that the sender adds to it at this time in seconds. Without them, the secret is in the query. */
type Rule = readonly [event: object | string, headers?: (body: string, time: string, url: string) => Headers];
const RULES: Record<string, Rule> = {
  // https://docs.adyen.com/development-resources/webhooks/secure-webhooks
  adyen: [{ notificationItems: [] }, () => ({ authorization: `Basic ${btoa(`user:${SECRET}`)}` })],
  // https://airtable.com/developers/web/api/webhooks-overview
  airtable: [{ webhook: { id: 'ach1' } }, (body) => ({ 'x-airtable-content-mac': `hmac-sha256=${hmac(body)}` })],
  // https://developers.asana.com/docs/webhooks-guide
  asana: [{ events: [{ action: 'changed' }] }, (body) => ({ 'x-hook-signature': hmac(body) })],
  // https://support.atlassian.com/bitbucket-cloud/docs/manage-webhooks
  bitbucket: [{ push: {} }, (body) => ({ 'x-hub-signature': `sha256=${hmac(body)}`, 'x-request-uuid': 'u1' })],
  // https://developer.calendly.com/api-docs/4c305798a61d3-webhook-signatures
  calendly: [{ event: 'a' }, (body, t) => ({ 'calendly-webhook-signature': `t=${t},v1=${hmac(`${t}.${body}`)}` })],
  // https://developers.docusign.com/platform/webhooks/connect/validate
  docusign: [{ event: 'a', retryCount: 0 }, (body) => ({ 'x-docusign-signature-1': hmac(body, 'base64') })],
  // https://www.standardwebhooks.com
  gitlab: [
    { object_kind: 'push' },
    (body, t) => ({
      'webhook-id': 'id1',
      'webhook-timestamp': t,
      'webhook-signature': `v1,${hmac(`id1.${t}.${body}`, 'base64')}`,
    }),
  ],
  // https://developers.hubspot.com/docs/apps/developer-platform/build-apps/authentication/request-validation
  hubspot: [
    [{ eventId: 1, attemptNumber: 0 }],
    (body, t, url) => ({
      'x-hubspot-signature-v3': hmac(`POST${url}${body}${t}000`, 'base64'),
      'x-hubspot-request-timestamp': `${t}000`,
    }),
  ],
  // https://developers.intercom.com/docs/webhooks/setting-up-webhooks
  intercom: [{ id: 'notif_1' }, (body) => ({ 'x-hub-signature': `sha1=${hmac(body, 'hex', 'sha1')}` })],
  // https://developer.atlassian.com/cloud/jira/platform/webhooks
  jira: [
    { webhookEvent: 'jira:issue_updated' },
    (body) => ({ 'x-hub-signature': `sha256=${hmac(body)}`, 'x-atlassian-webhook-identifier': 'w1' }),
  ],
  // https://linear.app/developers/webhooks
  linear: [{ action: 'create' }, (body) => ({ 'linear-signature': hmac(body), 'linear-delivery': 'd1' })],
  // https://documentation.mailgun.com/docs/mailgun/user-manual/webhooks/securing-webhooks
  mailgun: [
    { signature: { ...MAILGUN, signature: hmac(`${MAILGUN.timestamp}e0b5`) }, 'event-data': { id: 'G9Bn' } },
    () => ({}),
  ],
  // https://mandrill.zendesk.com/hc/en-us/articles/205583257-How-to-Authenticate-Webhook-Requests
  mandrill: [
    'mandrill_events=%5B%7B%22event%22%3A%22open%22%7D%5D',
    (_body, _t, url) => ({
      ...FORM,
      'x-mandrill-signature': hmac(`${url}mandrill_events[{"event":"open"}]`, 'base64', 'sha1'),
    }),
  ],
  // https://developer.monday.com/api-reference/reference/webhooks
  monday: [{ event: { type: 'create_pulse' } }],
  // https://developers.notion.com/reference/webhooks
  notion: [{ id: 'n1' }, (body) => ({ 'x-notion-signature': `sha256=${hmac(body)}` })],
  // https://developer.okta.com/docs/concepts/event-hooks
  okta: [{ eventId: 'o1' }, () => ({ authorization: SECRET })],
  // https://developer.paddle.com/webhooks/signature-verification
  paddle: [
    { event_id: 'evt_1' },
    (body, t) => ({ 'paddle-signature': `ts=${t};h1=${'0'.repeat(64)};h1=${hmac(`${t}:${body}`)}` }),
  ],
  // https://developer.paypal.com/api/rest/webhooks/rest
  paypal: [
    { id: 'WH-1' },
    (body, t) => {
      const signed = Buffer.from(`t1|${isoTime(t)}|WEBHOOK-ID|${crc32(body)}`);
      return {
        'paypal-transmission-id': 't1',
        'paypal-transmission-time': isoTime(t),
        'paypal-transmission-sig': sign('sha256', signed, rsa.privateKey).toString('base64'),
      };
    },
  ],
  // https://cloud.google.com/pubsub/docs/push
  pubsub: [{ message: { messageId: '1', data: '' } }],
  // https://developer.intuit.com/app/developer/qbo/docs/develop/webhooks
  quickbooks: [{ eventNotifications: [] }, (body) => ({ 'intuit-signature': hmac(body, 'base64') })],
  // https://www.twilio.com/docs/sendgrid/for-developers/tracking-events/getting-started-event-webhook-security-features
  sendgrid: [
    [{ sg_event_id: 's1' }],
    (body, t) => ({
      'x-twilio-email-event-webhook-signature': sign('sha256', Buffer.from(t + body), ec.privateKey).toString('base64'),
      'x-twilio-email-event-webhook-timestamp': t,
    }),
  ],
  // https://developers.smartsheet.com/api/smartsheet/guides/webhooks
  smartsheet: [{ nonce: '1', events: [{}] }, (body) => ({ 'smartsheet-hmac-sha256': hmac(body) })],
  // https://docs.aws.amazon.com/sns/latest/dg/sns-message-and-json-formats.html
  sns: [{ MessageId: 'm1' }],
  // https://developer.squareup.com/docs/webhooks/step3validate
  square: [{ event_id: 'q1' }, (body, _t, url) => ({ 'x-square-hmacsha256-signature': hmac(url + body, 'base64') })],
  // https://core.telegram.org/bots/api#setwebhook
  telegram: [{ update_id: 10_000 }, () => ({ 'x-telegram-bot-api-secret-token': SECRET })],
  // https://www.twilio.com/docs/usage/security#validating-requests
  twilio: [
    'SmsStatus=received&MessageSid=SM1&Body=a+%2B+b',
    (_body, _t, url) => ({
      ...FORM,
      'x-twilio-signature': hmac(`${url}Bodya + bMessageSidSM1SmsStatusreceived`, 'base64', 'sha1'),
    }),
  ],
  // https://dev.twitch.tv/docs/eventsub/handling-webhook-events
  twitch: [
    { subscription: {}, event: {} },
    (body, t) => ({
      'twitch-eventsub-message-id': 'm1',
      'twitch-eventsub-message-timestamp': isoTime(t),
      'twitch-eventsub-message-signature': `sha256=${hmac(`m1${isoTime(t)}${body}`)}`,
    }),
  ],
  // https://www.typeform.com/developers/webhooks/secure-your-webhooks
  typeform: [{ event_id: 'f1' }, (body) => ({ 'typeform-signature': `sha256=${hmac(body, 'base64')}` })],
  // https://developer.xero.com/documentation/guides/webhooks/configuring-your-server
  xero: [{ events: [], entropy: 'S0m' }, (body) => ({ 'x-xero-signature': hmac(body, 'base64') })],
  // https://developer.zendesk.com/documentation/webhooks/verifying
  zendesk: [
    { ticket: 1 },
    (body, t) => ({
      'x-zendesk-webhook-signature': hmac(isoTime(t) + body, 'base64'),
      'x-zendesk-webhook-signature-timestamp': isoTime(t),
      'x-zendesk-webhook-invocation-id': 'i1',
    }),
  ],
};

type Delivery = { readonly body: string; readonly headers: Headers; readonly query: string };
const HOST = 'hooks.example.com';

/** A genuine delivery of this event. */
function deliveryOf(name: string, event = RULES[name]?.[0]): Delivery {
  const rule = RULES[name];
  if (rule === undefined || event === undefined) throw new Error(`there is no rule for ${name}`);
  const body = typeof event === 'string' ? event : JSON.stringify(event);
  const time = String(Math.floor(Date.now() / 1_000));
  const headers = rule[1]?.(body, time, `https://${HOST}/v1/sources/${name}`);
  return { body, headers: headers ?? {}, query: headers === undefined ? `?token=${encodeURIComponent(SECRET)}` : '' };
}

/** Each sender has its own address, because wrong signatures from one are limited. */
const post = (name: string, { body, headers, query }: Delivery) =>
  service.app.inject({
    method: 'POST',
    url: `/v1/sources/${name}${query}`,
    remoteAddress: `198.51.100.${names.indexOf(name)}`,
    headers: { host: HOST, 'content-type': 'application/json', ...headers },
    payload: body,
  });

test('the manual lists every sender', () => {
  const listed = new Set(page.match(/(?<=`)[a-z-]+(?=`)/g));
  expect([...known, ...Object.keys(SENDERS)].filter((name) => !listed.has(name))).toEqual([]);
});

const forge = (text: string) => text.replace(/[a-z0-9]{2}/gi, (two) => (two === 'aa' ? 'bb' : 'aa'));

test.each(names)('%s: a signed event is saved once, a forged one never', async (name) => {
  expect([200, 201]).toContain((await post(name, deliveryOf(name))).statusCode);
  expect((await post(name, deliveryOf(name))).statusCode).toBe(200);
  const { saves } = service.items;
  expect(saves).toHaveLength(2);
  expect(saves[0]?.identity.hex).toBe(saves[1]?.identity.hex);

  const { body, headers, query } = deliveryOf(name);
  const forged = Object.entries(headers).map(([key, value]) => [key, key in FORM ? value : forge(value)]);
  for (const delivery of [
    {
      body: name === 'mailgun' ? forge(body) : body,
      headers: Object.fromEntries(forged) as Headers,
      query: query && `?token=aa`,
    },
    { body: '{}', headers: {}, query: '' },
  ]) {
    expect((await post(name, delivery)).statusCode).toBe(401);
  }
  expect(saves).toHaveLength(2);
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
  const delivery = deliveryOf(name, { challenge: 'abc' });
  const answer = await post(name, delivery);
  expect([answer.statusCode, answer.body]).toEqual([200, expected]);
  expect((await post(name, { ...delivery, headers: {}, query: '' })).statusCode).toBe(401);
  expect(service.items.saves).toEqual([]);
});

test('Okta checks the address with a GET', async () => {
  const answer = await service.get('/v1/sources/okta', { 'x-okta-verification-challenge': 'abc' });
  expect([answer.statusCode, answer.json()]).toEqual([200, { verification: 'abc' }]);
});
