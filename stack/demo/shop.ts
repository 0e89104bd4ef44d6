// A shop's day, failures included, played against a running service within seconds.
import type { Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { ItemsClient } from '../../client/index.ts';
import { waitFor } from '../wait.ts';
import { type Accounting, runWorkers, startEndpoint } from './consumers.ts';
import { addShop, type Secrets, type ShopFiles, SUBSCRIPTIONS } from './files.ts';
import { FIRST_ORDER, LAST_ORDER, payment, send, shipment, shopOrder, type Webhook } from './orders.ts';

/** Each instance reads changed files by itself, within a second. */
const FILES_APPLY_MS = 1_500;

export class Shop implements AsyncDisposable {
  readonly #url: string;
  readonly #client: ItemsClient;
  readonly #secrets: Secrets;
  readonly #endpoint: Server;
  readonly #accounting: Accounting;
  readonly #stop = new AbortController();
  #workers: Promise<void> = Promise.resolve();

  private constructor(url: string, files: ShopFiles, endpoint: Server, accounting: Accounting) {
    this.#url = url;
    this.#client = new ItemsClient({ baseUrl: url });
    this.#endpoint = endpoint;
    this.#accounting = accounting;
    this.#secrets = addShop(files, `http://127.0.0.1:${(endpoint.address() as AddressInfo).port}`);
  }

  /** Adds its sources and subscriptions to the files of the service, and starts its consumers. */
  static async open(url: string, files: ShopFiles): Promise<Shop> {
    const accounting = { isMended: false };
    const shop = new Shop(url, files, await startEndpoint(accounting), accounting);
    await sleep(FILES_APPLY_MS);
    const areActive = async (): Promise<boolean> => {
      const active = (await shop.#client.subscriptions()).filter(({ state }) => state === 'active');
      return SUBSCRIPTIONS.every((name) => active.some((one) => one.name === name));
    };
    await waitFor(areActive, { what: 'the subscriptions of the shop did not start' });
    shop.#workers = runWorkers(shop.#client, shop.#stop.signal);
    return shop;
  }

  /** Sends the orders of the day. When the failing ones are parked, the accounting is mended, so that they can be sent again. */
  async playDay(firstOrder = FIRST_ORDER, lastOrder = LAST_ORDER): Promise<void> {
    for (let order = firstOrder; order <= lastOrder; order++) await this.sell(order);
    await this.#sendMishaps();
    const billing = this.#client.subscription('billing');
    const isSettled = async (): Promise<boolean> => (await billing.state()).oldestUnfinishedAt === null;
    await waitFor(isSettled, { everyMs: 250, what: 'billing did not get all payments' });
    this.#accounting.isMended = true;
  }

  /** All webhooks of one order. Senders repeat some of them. */
  async sell(order: number): Promise<void> {
    const repeats = order % 9 === 0 ? [shopOrder(order, 'paid')] : [];
    const webhooks = [
      shopOrder(order, 'create'),
      payment(order),
      shopOrder(order, 'paid'),
      ...repeats,
      shipment(order),
    ];
    for (const webhook of webhooks) await this.#send(webhook);
  }

  async #sendMishaps(): Promise<void> {
    await this.#send(payment(4711, 1));
    await this.#send(shipment(4712, 'cancelled'));
    // The payment of this order is never saved: its signature is right, but ten minutes old.
    await send(this.#url, this.#secrets, payment(4599), 600);
    await send(this.#url, { ...this.#secrets, shopify: 'the secret of last year' }, shopOrder(4598, 'paid'));
  }

  /** Repeats it until it is accepted, as a real sender does. */
  async #send(webhook: Webhook): Promise<void> {
    const isAccepted = async (): Promise<boolean> => (await send(this.#url, this.#secrets, webhook)) < 300;
    await waitFor(isAccepted, { everyMs: 500, what: `${webhook.source} did not accept a webhook` });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#stop.abort();
    await this.#workers;
    this.#endpoint.close().closeAllConnections();
  }
}
