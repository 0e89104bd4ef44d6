// The webhooks of the shop's orders: the made-up events of ../events.ts, with the numbers that the story needs.
import { createHmac } from 'node:crypto';
import { event } from '../events.ts';
import type { Secrets } from './files.ts';

export type Webhook = {
  readonly source: keyof Secrets;
  readonly body: string;
  readonly headers?: Readonly<Record<string, string>>;
};

/** The orders of the day. Later ones have higher numbers. */
export const FIRST_ORDER = 4_600;
export const LAST_ORDER = 4_755;

/** The shop has begun to sell to Switzerland, and its accounting does not know yet. These are 33 orders, with 4711. */
export const isSwiss = (order: number): boolean => order >= 4615 && order <= 4743 && order % 4 === 3;

/** Events with the same `n` are about one order, and those 40 apart never are. */
function made(kind: 'payments' | 'shop', order: number) {
  const { key, body, order: madeNumber } = event(40 * order, kind);
  const numbered = body.replaceAll(new RegExp(`\\b${madeNumber}\\b`, 'g'), `${order}`);
  return { key, body: isSwiss(order) ? numbered.replaceAll(/"(DE|FR|NL|AT|PL)"/g, '"CH"') : numbered };
}

/** Stripe counts down `pending_webhooks` when it repeats an event. */
export function payment(order: number, pendingWebhooks = 2): Webhook {
  const sent = JSON.parse(made('payments', order).body) as { data: { object: { object: string } } };
  const object = { ...sent.data.object, status: 'succeeded' };
  const body = { ...sent, data: { object }, pending_webhooks: pendingWebhooks, type: `${object.object}.succeeded` };
  return { source: 'stripe', body: JSON.stringify(body, null, 2) };
}

export function shopOrder(order: number, topic: 'create' | 'paid'): Webhook {
  const { key, body } = made('shop', order);
  const headers = {
    'x-shopify-topic': `orders/${topic}`,
    'x-shopify-shop-domain': 'example-shop.myshopify.com',
    'x-shopify-webhook-id': `${key.slice(0, -1)}${topic === 'create' ? 0 : 1}`,
  };
  const status = topic === 'create' ? 'pending' : 'paid';
  return { source: 'shopify', headers, body: JSON.stringify({ ...JSON.parse(body), financial_status: status }) };
}

export function shipment(order: number, status: 'packed' | 'cancelled' = 'packed'): Webhook {
  const parcels =
    status === 'packed'
      ? [{ carrier: 'Parcels', tracking: `PC${order * 190_331}DE`, grams: 300 + (order % 37) * 85 }]
      : [];
  const body = { type: 'shipment.updated', shipment: `SH-${order + 86_000}`, order_number: order, status, parcels };
  return { source: 'warehouse', body: JSON.stringify(body) };
}

const USER_AGENTS = { stripe: 'Stripe/1.0', shopify: 'Shopify-Captain-Hook', warehouse: 'warehouse/3.2' };

/** Signs it as its sender would, `ageSeconds` ago. Returns the status of the response. */
export async function send(
  url: string,
  secrets: Secrets,
  { source, body, headers }: Webhook,
  ageSeconds = 0,
): Promise<number> {
  const hmac = (text: string) => createHmac('sha256', secrets[source]).update(text);
  const time = Math.floor(Date.now() / 1_000) - ageSeconds;
  const proof = {
    stripe: { 'stripe-signature': `t=${time},v1=${hmac(`${time}.${body}`).digest('hex')}` },
    shopify: { 'x-shopify-hmac-sha256': hmac(body).digest('base64') },
    warehouse: { 'x-warehouse-token': secrets.warehouse },
  }[source];
  const response = await fetch(`${url}/v1/sources/${source}`, {
    method: 'POST',
    headers: { 'content-type': 'application/json', 'user-agent': USER_AGENTS[source], ...headers, ...proof },
    body,
    signal: AbortSignal.timeout(60_000),
  });
  await response.arrayBuffer();
  return response.status;
}
