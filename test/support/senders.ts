// A source for each well-known sender and for the example of docs/senders.md#custom-senders, and webhooks signed by their published rules.
import { createHmac, generateKeyPairSync, sign } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { crc32 } from 'node:zlib';
import { SENDER_NAMES } from '../../src/features/sources/known-entries.ts';
import { sourcesIn } from './sources.ts';
import type { Headers } from './test-app.ts';

export const SECRET = 'a secret of the sender';
export const HOST = 'hooks.example.com';
/** The time of day in the bodies. Tests set their clock to it. */
export const NOW_MS = Date.UTC(2027, 0, 5);
const ec = generateKeyPairSync('ec', { namedCurve: 'prime256v1' });
const ed25519 = generateKeyPairSync('ed25519');
const DISCORD_KEY = ed25519.publicKey.export({ type: 'spki', format: 'der' }).subarray(-32).toString('hex');
const rsa = generateKeyPairSync('rsa', { modulusLength: 2048 });

const [, paypal = ''] = /```json\n(\{[^`]*paypal[^`]*)```/.exec(readFileSync('docs/senders.md', 'utf8')) ?? [];
const entries = Object.fromEntries(SENDER_NAMES.map((name) => [name, { verify: { scheme: name, secretFile: name } }]));
const file = { sources: { ...entries, ...(JSON.parse(paypal) as { sources: object }).sources } };
export const NAMES = Object.keys(file.sources);
export const SECRETS: Readonly<Record<string, string>> = {
  adyen: `user:${SECRET}`,
  airtable: btoa(SECRET),
  discord: DISCORD_KEY,
  'discord-interactions': DISCORD_KEY,
  gitlab: `whsec_${btoa(SECRET)}`,
  'standard-webhooks': btoa(SECRET),
  paypal: rsa.publicKey.export({ type: 'spki', format: 'pem' }).toString(),
  sendgrid: ec.publicKey.export({ type: 'spki', format: 'der' }).toString('base64'),
};

/** Each has the name of its sender. `secrets` replace the usual ones. */
export function senderSources(secrets: Readonly<Record<string, string>> = {}) {
  const files = NAMES.map((name) => [`/etc/${name}`, secrets[name] ?? SECRETS[name] ?? SECRET] as const);
  // In one file, the check of X would expose the secret that all of them share, and Mailgun could prove nothing.
  const alone = Object.entries(file.sources).map(([name, entry]) => JSON.stringify({ sources: { [name]: entry } }));
  return new Map(alone.flatMap((text) => [...sourcesIn(text, Object.fromEntries(files), true)]));
}

export const hmac = (text: string, encoding: 'hex' | 'base64' = 'hex', algorithm = 'sha256') =>
  createHmac(algorithm, SECRET).update(text).digest(encoding);
const isoTime = (seconds: string) => new Date(Number(seconds) * 1_000).toISOString().replace('.000', '');
export const FORM = { 'content-type': 'application/x-www-form-urlencoded' };
const MAILGUN = { timestamp: String(NOW_MS / 1_000), token: 'e0b5' };

/** An event, and the headers that the sender adds to it at this time in seconds. Without them, the secret is in the query. */
type Rule = readonly [event: object | string, headers?: (body: string, time: string, url: string) => Headers];

// https://www.standardwebhooks.com
const STANDARD: Rule = [
  { object_kind: 'push' },
  (body, t) => ({
    'webhook-id': 'id1',
    'webhook-timestamp': t,
    'webhook-signature': `v1,${hmac(`id1.${t}.${body}`, 'base64')}`,
  }),
];
const hubSignatures = (body: string) => ({
  'x-hub-signature-256': `sha256=${hmac(body)}`,
  'x-hub-signature': `sha1=${hmac(body, 'hex', 'sha1')}`,
});

const byDiscord = (body: string, t: string) => ({
  'x-signature-ed25519': sign(null, Buffer.from(t + body), ed25519.privateKey).toString('hex'),
  'x-signature-timestamp': t,
});

const RULES: Record<string, Rule> = {
  // https://helpx.adobe.com/sign/developer/webhook/overview.html
  'acrobat-sign': [{ webhookNotificationId: 'n1', event: 'AGREEMENT_CREATED' }],
  // https://docs.adyen.com/development-resources/webhooks/secure-webhooks
  adyen: [
    { notificationItems: [{ NotificationRequestItem: { eventCode: 'CAPTURE', pspReference: '7', success: 'true' } }] },
    () => ({ authorization: `Basic ${btoa(`user:${SECRET}`)}` }),
  ],
  // https://airtable.com/developers/web/api/webhooks-overview
  airtable: [{ webhook: { id: 'ach1' } }, (body) => ({ 'x-airtable-content-mac': `hmac-sha256=${hmac(body)}` })],
  // https://developers.asana.com/docs/webhooks-guide
  asana: [{ events: [{ action: 'changed' }] }, (body) => ({ 'x-hook-signature': hmac(body) })],
  // https://support.atlassian.com/bitbucket-cloud/docs/manage-webhooks
  bitbucket: [{ push: {} }, (body) => ({ 'x-hub-signature': `sha256=${hmac(body)}`, 'x-request-uuid': 'u1' })],
  // https://developer.calendly.com/api-docs/4c305798a61d3-webhook-signatures
  calendly: [{ event: 'a' }, (body, t) => ({ 'calendly-webhook-signature': `t=${t},v1=${hmac(`${t}.${body}`)}` })],
  // https://discord.com/developers/docs/events/webhook-events
  discord: [{ version: 1, application_id: '7', type: 1, event: { type: 'APPLICATION_AUTHORIZED' } }, byDiscord],
  'discord-interactions': [{ id: '17', type: 2, data: { name: 'deploy' } }, byDiscord],
  // https://developers.docusign.com/platform/webhooks/connect/validate
  docusign: [{ event: 'a', retryCount: 0 }, (body) => ({ 'x-docusign-signature-1': hmac(body, 'base64') })],
  // https://www.dropbox.com/developers/reference/webhooks
  dropbox: [{ list_folder: { accounts: ['dbid:1'] } }, (body) => ({ 'x-dropbox-signature': hmac(body) })],
  // https://docs.aws.amazon.com/firehose/latest/dev/httpdeliveryrequestresponse.html
  firehose: [
    { requestId: 'r1', records: [{ data: 'MTc=' }] },
    () => ({ 'x-amz-firehose-access-key': SECRET, 'x-amz-firehose-request-id': 'r1' }),
  ],
  // https://docs.github.com/webhooks/using-webhooks/validating-webhook-deliveries
  github: [{ action: 'opened' }, (body) => ({ ...hubSignatures(body), 'x-github-delivery': 'g1' })],
  gitlab: STANDARD,
  // https://developers.google.com/workspace/drive/api/guides/push
  google: ['', () => ({ 'x-goog-channel-token': SECRET, 'x-goog-channel-id': 'c1', 'x-goog-message-number': '2' })],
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
  linear: [
    { action: 'create', webhookTimestamp: NOW_MS },
    (body) => ({ 'linear-signature': hmac(body), 'linear-delivery': 'd1' }),
  ],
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
  // https://developers.facebook.com/docs/graph-api/webhooks/getting-started
  meta: [{ object: 'page' }, hubSignatures],
  // https://learn.microsoft.com/graph/change-notifications-delivery-webhooks
  'microsoft-graph': [{ value: [{ id: 'n1', clientState: SECRET }] }, () => ({})],
  // https://developer.monday.com/api-reference/reference/webhooks
  monday: [{ event: { type: 'create_pulse' } }],
  // https://developers.notion.com/reference/webhooks
  notion: [{ id: 'n1' }, (body) => ({ 'x-notion-signature': `sha256=${hmac(body)}` })],
  // https://developer.okta.com/docs/concepts/event-hooks
  okta: [{ eventId: 'o1', data: { events: [{ uuid: 'u1' }] } }, () => ({ authorization: SECRET })],
  // https://developer.paddle.com/webhooks/signature-verification
  paddle: [{ event_id: 'evt_1' }, (body, t) => ({ 'paddle-signature': `ts=${t};h1=${hmac(`${t}:${body}`)}` })],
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
  // https://shopify.dev/docs/apps/build/webhooks/verify-deliveries
  shopify: [{ id: 1 }, (body) => ({ 'x-shopify-hmac-sha256': hmac(body, 'base64'), 'x-shopify-webhook-id': 's1' })],
  // https://docs.slack.dev/authentication/verifying-requests-from-slack
  slack: [
    { event_id: 'Ev1' },
    (body, t) => ({ 'x-slack-request-timestamp': t, 'x-slack-signature': `v0=${hmac(`v0:${t}:${body}`)}` }),
  ],
  // https://developers.smartsheet.com/api/smartsheet/guides/webhooks
  smartsheet: [{ nonce: '1', events: [{}] }, (body) => ({ 'smartsheet-hmac-sha256': hmac(body) })],
  // https://docs.aws.amazon.com/sns/latest/dg/sns-message-and-json-formats.html
  sns: [{ MessageId: 'm1' }],
  // https://developer.squareup.com/docs/webhooks/step3validate
  square: [{ event_id: 'q1' }, (body, _t, url) => ({ 'x-square-hmacsha256-signature': hmac(url + body, 'base64') })],
  'standard-webhooks': STANDARD,
  // https://docs.stripe.com/webhooks/signature
  stripe: [{ id: 'evt_1' }, (body, t) => ({ 'stripe-signature': `t=${t},v1=${hmac(`${t}.${body}`)}` })],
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
  // https://woocommerce.github.io/woocommerce-rest-api-docs/#webhooks
  woocommerce: [
    { id: 17 },
    (body) => ({ 'x-wc-webhook-signature': hmac(body, 'base64'), 'x-wc-webhook-topic': 'order.created' }),
  ],
  // https://developer.twitter.com/en/docs/twitter-api/enterprise/account-activity-api/guides/securing-webhooks
  x: [{ for_user_id: '7' }, (body) => ({ 'x-twitter-webhooks-signature': `sha256=${hmac(body, 'base64')}` })],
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
  // https://developers.zoom.us/docs/api/webhooks
  zoom: [
    { event: 'meeting.ended' },
    (body, t) => ({ 'x-zm-request-timestamp': t, 'x-zm-signature': `v0=${hmac(`v0:${t}:${body}`)}` }),
  ],
};

export type Sent = { readonly body: string; readonly headers: Headers; readonly query: string };

/** A genuine webhook with this event, at the present time. */
export function sentBy(name: string, event = RULES[name]?.[0], url = `https://${HOST}/v1/sources/${name}`): Sent {
  const rule = RULES[name];
  if (rule === undefined || event === undefined) throw new Error(`there is no rule for ${name}`);
  const body = typeof event === 'string' ? event : JSON.stringify(event);
  const headers = rule[1]?.(body, String(Math.floor(Date.now() / 1_000)), url);
  return { body, headers: headers ?? {}, query: headers === undefined ? `?token=${encodeURIComponent(SECRET)}` : '' };
}

/** The request for `inject`. Each sender has its own address, because wrong signatures from one are limited. */
export const requestTo = (name: string, { body, headers, query }: Sent, method: 'POST' | 'GET' = 'POST') => ({
  method,
  url: `/v1/sources/${name}${query}`,
  remoteAddress: `198.51.100.${NAMES.indexOf(name)}`,
  headers: { host: HOST, 'content-type': 'application/json', ...headers },
  payload: body,
});
