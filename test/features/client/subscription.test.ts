// The worker of the client: retries, leases, a graceful end, and items that take effect once.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { beforeEach, expect, test } from 'vitest';
import type { Delivery } from '../../../client/delivery.ts';
import { ItemsClient } from '../../../client/items-client.ts';
import { recordOnce, RECORDS_TABLE } from '../../../client/record-once.ts';
import { urlOf } from '../../../src/http/app.ts';
import { readSubscriptions } from '../../../src/features/delivery/subscription-file.ts';
import { itemsInProcess } from '../../support/items-in-process.ts';
import { MemoryDeliveries } from '../../support/memory-deliveries.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';
import { sharedTestApp } from '../../support/test-app.ts';

const dir = temporaryFolder('once');
const deliveries = new MemoryDeliveries();
beforeEach(() => deliveries.reset());
const file = { subscriptions: { shop: { from: 'beginning', retryAfter: ['1s'], parkAfter: 3 } } };
const configs = readSubscriptions(JSON.stringify(file));
const service = await sharedTestApp({
  subscriptions: { subscriptionConfigs: () => configs, deliveries, pushMark: null },
});
await service.app.listen({ host: '127.0.0.1', port: 0 });
const baseUrl = urlOf(service.app);
const client = new ItemsClient({ baseUrl, retry: { baseMs: 0 } });
const shop = client.subscription('shop');

const save = (...contents: unknown[]): void => {
  for (const content of contents) deliveries.save(JSON.stringify(content));
};

test('a loop gets each item, and acknowledges it when it asks for the next one', async () => {
  save(1, 2, 3);
  const seen: string[] = [];
  for await (const { item, attempt } of shop) {
    if (seen.push(`item ${String(item.content)}, attempt ${attempt}`) === 3) break;
  }
  expect(seen).toEqual(['item 1, attempt 1', 'item 2, attempt 1', 'item 3, attempt 1']);
  // The loop was left in the middle of the last one.
  expect(await shop.state()).toMatchObject({ done: 2, waiting: 1, lastFailure: { error: /stopped/ } });
});

test('a handler that throws gets the item again, and other workers go on', async () => {
  save('good', 'bad', 'poor');
  const end = new AbortController();
  const seen: string[] = [];
  // The pause before the next attempt.
  const clock = setInterval(() => {
    deliveries.nowMs += 1_000;
    deliveries.add();
  }, 5);
  await shop.work(
    (delivery) => {
      const content = String(delivery.item.content);
      seen.push(`${content} ${delivery.attempt}`);
      if (seen.length === 5) end.abort();
      if (content === 'bad') throw new Error('no such customer');
      if (content === 'poor') delivery.park('no money');
    },
    { signal: end.signal, batch: 2, leaseSeconds: 43_200 },
  );
  clearInterval(clock);
  expect(seen.toSorted()).toEqual(['bad 1', 'bad 2', 'bad 3', 'good 1', 'poor 1']);
  const { value: page } = await shop.parked().next();
  expect(page?.parked.map(({ item, error }) => [item?.content, error])).toEqual([
    ['bad', 'no such customer'],
    ['poor', 'no money'],
  ]);
  await shop.dropParked(page?.parked[0]?.id ?? '');
  expect(await shop.retryParked('all')).toBe(1);
  expect(await client.subscriptions()).toMatchObject([{ name: 'shop', parked: 0, waiting: 1 }]);
});

test('the end finishes the current items and gives back the others', async () => {
  save(1, 2, 3, 4);
  const end = new AbortController();
  let handled = 0;
  await shop.work(
    async () => {
      end.abort();
      await shop.state();
      handled++;
    },
    { signal: end.signal, batch: 4 },
  );
  expect(handled).toBe(1);
  expect(await shop.state()).toMatchObject({ done: 1, leased: 0, waiting: 3, lastFailure: null });
});

test('a failure of the service is retried without losing the acknowledgement', async () => {
  save(1, 2);
  const interruptions: string[] = [];
  const onInterruption = (error: Error): void => {
    interruptions.push(error.name);
    deliveries.isDown = false;
  };
  const end = new AbortController();
  await shop.work(
    ({ item }) => {
      if (item.content === 1) deliveries.isDown = true;
      else end.abort();
    },
    { signal: end.signal, onInterruption },
  );
  expect(interruptions).toEqual(['ProblemError']);
  expect(await shop.state()).toMatchObject({ done: 2 });
  await expect(client.subscription('other').work(() => {})).rejects.toMatchObject({ status: 404 });
});

/** What the items command writes, to this stream, before it exits with this code. */
async function runTo(exitCode: number, args: string[], stream: 'stdout' | 'stderr' = 'stdout'): Promise<string> {
  const ended = await itemsInProcess(baseUrl, ...args);
  expect(ended.code, ended.stderr).toBe(exitCode);
  return ended[stream];
}
const run = (...args: string[]): Promise<string> => runTo(0, args);

test('the items command shows what failed, and delivers it again', async () => {
  await service.post('{"content":1}');
  const [item] = (await service.items.store.list('asc', 1)).items;
  const { id } = item!;
  deliveries.add(item!);
  save(2);
  const end = new AbortController();
  await shop.work(
    (delivery) => {
      delivery.park('no such customer');
      if (delivery.item.content === 2) end.abort();
    },
    { signal: end.signal },
  );
  expect(await run('subscriptions')).toMatch(/^name .*\nshop  active  -  .* 2 .* ago, .*: no such customer\n$/s);
  expect(await run('parked', 'shop')).toMatch(new RegExp(`^${id} .* 1 attempts  no such customer\n  1\n`));
  deliveries.repeats.set(id, [{ atMs: 0, count: 3, differing: 1 }]);
  const history =
    /^[\d-]+  saved .*\n  sent again 1970.*, 3 times, 1 with .*\nshop: parked\n  1 .* no such customer\n$/;
  for (const text of [id, '1']) expect(await run('deliveries', text)).toMatch(history);
  expect(await runTo(4, ['deliveries', 'unknown'], 'stderr')).toContain('"items search" finds');
  await run('parked', 'shop', '--retry', id);
  await run('parked', 'shop', '--drop', 'all');
  await runTo(4, ['parked', 'shop', '--drop', id]);
  expect(await runTo(4, ['subscriptions', 'other'])).toBe('');
  expect(await shop.state()).toMatchObject({ waiting: 1, parked: 0, done: 0 });
  expect(await run('seek', 'shop', 'beginning', '--yes', '--json')).toContain('"unread":2');
});

const take = async (count: number, handler: (delivery: Delivery) => void = () => {}): Promise<unknown[]> => {
  const end = new AbortController();
  const contents: unknown[] = [];
  const each = (delivery: Delivery): void => {
    handler(delivery);
    if (contents.push(delivery.item.content) === count) end.abort();
  };
  await shop.work(each, { signal: end.signal });
  return contents;
};

test('an item is sent again whether it is finished, parked or waits, and each says what became of it', async () => {
  const ids: string[] = [];
  for (const content of ['done', 'parked', 'waiting']) ids.push((await client.save(content)).item.id);
  deliveries.add(...(await service.items.store.list('asc', 10)).items.filter(({ id }) => ids.includes(id)));
  await take(3, (delivery) => {
    if (delivery.item.content === 'parked') delivery.park('no money');
    if (delivery.item.content === 'waiting') delivery.retry({ afterSeconds: 3_600 });
  });
  expect(await run('deliveries', ids[0]!)).toContain('shop: finished, done');
  expect(await run('resend', 'shop', ...ids)).toBe(ids.map((id) => `${id} is delivered again now.\n`).join(''));
  const again = await take(3, (delivery) => delivery.retry({ afterSeconds: 3_600 }));
  expect(new Set(again)).toEqual(new Set(['done', 'parked', 'waiting']));
  expect(await run('resend', 'shop', 'all', '--json')).toBe('{"resent":3}\n');
  expect(await take(3)).toHaveLength(3);
  expect(await runTo(4, ['resend', 'shop', '1-0-3'])).toMatch(/^1-0-3 does not exist/);
  expect(await runTo(2, ['resend', 'shop'], 'stderr')).toMatch(/Give NAME, and ids or "all"/);
});

test('items resend fails for an item that a worker has', async () => {
  const { id } = deliveries.save('1');
  await deliveries.take(configs.get('shop')!, { max: 1, leaseMs: 60_000, waitMs: 0 });
  expect(await runTo(5, ['resend', 'shop', id])).toMatch(/was not sent again/);
});

test('without --yes, items seek says what would be skipped, and does nothing', async () => {
  save(1, 2);
  const skipped = await runTo(0, ['seek', 'shop', 'now'], 'stderr');
  expect(skipped).toMatch(/^This skips every item that shop has not delivered yet\./);
  expect(await runTo(0, ['seek', 'shop', 'beginning'], 'stderr')).toMatch(/^Items since then .*: \d+\./);
  expect(await runTo(2, ['seek', 'shop', 'yesterday', '--yes'], 'stderr')).toMatch(/"yesterday" is no time/);
  const end = new AbortController();
  const received: unknown[] = [];
  await shop.work(({ item }) => void (received.push(item.content) === 2 && end.abort()), { signal: end.signal });
  expect(received).toEqual([1, 2]);
});

test('a lease is extended during the work, and its loss is reported', async () => {
  save(1);
  const end = new AbortController();
  await shop.work(
    async ({ signal }) => {
      const leased = (): number => deliveries.known.get('shop')?.entries.values().next().value?.dueMs ?? 0;
      const firstMs = leased();
      deliveries.nowMs += 500;
      await expect.poll(leased).toBeGreaterThan(firstMs);
      expect(signal.aborted).toBe(false);
      await deliveries.seek('shop', 'beginning');
      await expect.poll(() => signal.aborted).toBe(true);
      end.abort();
    },
    { signal: end.signal, leaseSeconds: 1 },
  );
});

test('an item takes effect once, although its worker is killed before the acknowledgement', async () => {
  save({ invoice: 17 });
  const program = join(import.meta.dirname, '../../support/bookkeeper.ts');
  const path = join(dir, 'books.db');
  const db = new DatabaseSync(path);
  db.exec(RECORDS_TABLE);
  db.exec('CREATE TABLE invoices (number INTEGER)');
  const runs: string[] = [];
  for (const kills of ['before', 'after', 'never']) {
    const worker = spawn(process.execPath, [program, baseUrl, path, kills], { stdio: ['ignore', 'pipe', 'inherit'] });
    const output = worker.stdout.setEncoding('utf8').reduce((all: string, text: string) => all + text, '');
    await once(worker, 'exit');
    runs.push(await output);
    // Its lease ends.
    deliveries.nowMs += 60_000;
  }
  expect(runs).toEqual(['first ', 'first committed ', 'repeated ']);
  expect(db.prepare('SELECT number FROM invoices').all()).toEqual([{ number: 17 }]);
  db.close();
  expect(await shop.state()).toMatchObject({ done: 1 });
});

test('an item is recorded once for each subscription', async () => {
  using db = new DatabaseSync(':memory:');
  db.exec(RECORDS_TABLE);
  const record = (subscription: string) =>
    recordOnce({ subscription, item: { id: '1-0-0' } } as Delivery, (sql) => db.prepare(sql).all());
  expect([await record('billing'), await record('mail'), await record('billing')]).toEqual([true, true, false]);
});

test('an item is recorded with a database that answers later, and with { rows }', async () => {
  const delivery = { subscription: 'billing', item: { id: '1-0-0' } } as Delivery;
  expect(await recordOnce(delivery, async () => ({ rows: [{}] }))).toBe(true);
  expect(await recordOnce(delivery, async () => ({ rows: [] }))).toBe(false);
  await expect(recordOnce(delivery, () => ({ changes: 1 }))).rejects.toThrow('must return the rows');
});

test.each([
  ["o'brien", '1-0-0'],
  ['billing', "1-0-0'"],
])('no SQL is run for the subscription %s and the id %s', async (subscription, id) => {
  await expect(recordOnce({ subscription, item: { id } } as Delivery, () => [])).rejects.toThrow('not a delivery');
});
