// The shop's own systems: two endpoints of pushes and two workers. Three of them fail on some orders.
import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import { json } from 'node:stream/consumers';
import type { Item, ItemsClient } from '../../client/index.ts';
import { isSwiss, LAST_ORDER } from './orders.ts';

/** Until it is mended, the accounting rejects Swiss orders. */
export type Accounting = { isMended: boolean };

const WITHOUT_POSTCODE = new Set([4672, 4738]);
const KNOWN_TWICE = new Set([4690, 4726, 4752]);
/** After the day, the endpoints are now and then too busy for a request, and take its retry. */
const BUSY_EVERY = 14;
const BUSY = [500, { error: 'timeout while waiting for a database connection' }] as const;

function orderOf({ content }: Item): number {
  const event = content as { order_number?: number; data?: { object?: { metadata?: { order_number?: string } } } };
  return Number(event.order_number ?? event.data?.object?.metadata?.order_number);
}

function answerTo(path: string, order: number, { isMended }: Accounting): [status: number, body: object] {
  if (path === '/billing') {
    if (!isSwiss(order) || isMended) return [200, { invoice: `INV-${order}`, booked: true }];
    return [422, { error: `Order ${order}: no tax rate for country CH` }];
  }
  if (!KNOWN_TWICE.has(order)) return [200, { ok: true }];
  return [500, { error: 'duplicate key value violates unique constraint "contacts_email_key"' }];
}

/** Listens on a free port of this machine. It stores nothing, so it checks no signature. */
export async function startEndpoint(accounting: Accounting): Promise<Server> {
  const turnedAway = new Set<string>();
  function isBusyFor(path: string, order: number): boolean {
    if (order <= LAST_ORDER || order % BUSY_EVERY !== 0 || turnedAway.has(`${path} ${order}`)) return false;
    turnedAway.add(`${path} ${order}`);
    return true;
  }
  const server = createServer((request, response) => {
    const answer = async (): Promise<void> => {
      const path = request.url ?? '';
      const order = orderOf((await json(request)) as Item);
      const [status, body] = isBusyFor(path, order) ? BUSY : answerTo(path, order, accounting);
      response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(body));
    };
    answer().catch(() => response.writeHead(400).end());
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return server;
}

/** Runs until `signal` is aborted. */
export async function runWorkers(client: ItemsClient, signal: AbortSignal): Promise<void> {
  const options = { signal, batch: 50 };
  await Promise.all([
    client.subscription('analytics').work(() => {}, options),
    client.subscription('shipping').work((delivery) => {
      const order = orderOf(delivery.item);
      if (WITHOUT_POSTCODE.has(order)) delivery.park(`The carrier rejects order ${order}: unknown postcode`);
    }, options),
  ]);
}
