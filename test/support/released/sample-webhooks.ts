// Sends webhooks with every kind of identity, and keeps the items that they became.
import { createHmac } from 'node:crypto';
import { event } from '../../../stack/events.ts';
import { bodyOf, Caller, type Headers } from './caller.ts';
import { SOURCE_SECRET } from './keys-folder.ts';
import type { SavedItem, SavedWebhook, Webhook } from './ledger.ts';

const REAL_EVENTS = 10;
const FORM = { 'content-type': 'application/x-www-form-urlencoded' };

const times = <T>(count: number, one: (n: number) => T): T[] => Array.from({ length: count }, (_, n) => one(n));
const group = (more: object): string => JSON.stringify({ events: times(4, (n) => ({ id: `g${n}`, n, ...more })) });

function samples(): Webhook[] {
  return [
    ...times(REAL_EVENTS, (n) => {
      const { body } = event(n, 'payments');
      return { source: 'payments', body, repeatedBody: JSON.stringify({ ...JSON.parse(body), pending_webhooks: 9 }) };
    }),
    ...times(REAL_EVENTS, (n) => ({
      source: 'code',
      body: event(n, 'code').body,
      headers: { 'x-github-delivery': `guid-${n}`, 'x-github-event': n % 2 === 0 ? 'push' : 'issues' },
    })),
    ...times(REAL_EVENTS, (n) => {
      const { body, headers } = event(n, 'shop');
      return { source: 'shop', body, headers };
    }),
    ...['17', '"17a"', '9007199254740993', '1.50', '"müller"'].map((id) => ({
      source: 'warehouse',
      body: `{"order":{"id":${id},"version":1}}`,
      repeatedBody: `{"attempt":2,"order":{"version":1,"id":${id}}}`,
    })),
    { source: 'warehouse', body: '{"without":"its key"}' },
    ...times(2, (n) => ({
      source: 'forms',
      headers: FORM,
      body: `paid=${n}&name=M%C3%BCller+%26+Co&attempt=1`,
      repeatedBody: `attempt=2&paid=${n}&name=M%C3%BCller+%26+Co`,
    })),
    { source: 'forms', body: '{"paid":3,"attempt":1}', repeatedBody: '{"attempt":2,"paid":3}' },
    { source: 'grouped', body: group({}), repeatedBody: group({ retry: true }) },
    { source: 'plain', body: '{"a":1}', repeatedBody: '{"a":2}', headers: { 'webhook-id': 'msg_1' } },
    { source: 'plain', body: '{"b":1}', repeatedBody: '{"b":2}', headers: { 'ce-source': '/shop', 'ce-id': '1' } },
    { source: 'plain', body: '<order id="1"/>', headers: { 'content-type': 'application/xml' } },
    { source: 'plain', body: '{"json":"as text"}', headers: { 'content-type': 'text/plain' } },
    { source: 'plain', body: '{"broken":' },
    { source: 'plain', body: `${'['.repeat(100)}${']'.repeat(100)}` },
    // A client has saved this content, too.
    { source: 'plain', body: '{"keyed":0}' },
    ...['plain', 'plain-2'].map((source) => ({ source, body: '{"only":"content"}' })),
    { source: 'acme-hooks', space: 'acme', body: '{"only":"content"}' },
  ];
}

const sign = (text: string): string => createHmac('sha256', SOURCE_SECRET).update(text).digest('hex');

/** Signs now, because some signatures contain the time. */
function signatureOf(source: string, body: string): Headers {
  const seconds = Math.floor(Date.now() / 1_000);
  if (source === 'payments') return { 'stripe-signature': `t=${seconds},v1=${sign(`${seconds}.${body}`)}` };
  if (source === 'code') return { 'x-hub-signature-256': `sha256=${sign(body)}` };
  return { 'x-token': SOURCE_SECRET };
}

/** Returns the status and the ids of the items. */
export async function sendWebhook(url: string, { source, body, headers }: Webhook) {
  const signed = { ...headers, ...signatureOf(source, body) };
  const response = await new Caller(url).send('POST', `/v1/sources/${source}`, body, signed);
  const answer = await bodyOf<{ id: string; items?: { id: string }[] }>(response);
  return { status: response.status, ids: (answer.items ?? [answer]).map(({ id }) => id) };
}

export async function sendWebhooks(url: string, callerOf: (name: string) => Caller): Promise<SavedWebhook[]> {
  const saved: SavedWebhook[] = [];
  for (const webhook of samples()) {
    const { status, ids } = await sendWebhook(url, webhook);
    if (status !== 201) throw new Error(`a webhook of ${webhook.source} was not new: ${webhook.body}`);
    const reader = callerOf(webhook.space ?? 'main');
    saved.push({ ...webhook, items: await Promise.all(ids.map((id) => reader.get<SavedItem>(`/v1/items/${id}`))) });
  }
  return saved;
}
