// Migrates the data of release 0.3.0 while an instance of 1.3.1 saves and delivers on it.
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { Redis } from 'ioredis';
import { commitOf, unpackRelease } from '../../chaos/system/earlier-release.ts';
import { LONGEST_MS } from '../../stack/wait.ts';
import { readConfiguredLedger, settingsOf, startReleasedRedis } from '../support/released/archive.ts';
import { Caller } from '../support/released/caller.ts';
import { beforeMigrationCall } from '../support/released/migration-calls.ts';
import type { Delivered } from '../support/released/recorded-worker.ts';
import { ServiceProcess } from '../support/service-process.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

const RELEASE = 'b8304e4';
/** Release 0.3.0 has rounded the second and the third in the keys of their queues. Each has a leased item first. */
const ORDERS = ['17', '19.99', '9007199254740993'];
const PATH = '/v1/subscriptions/ordered';

const commit = commitOf('1.3.1');

test.skipIf(commit === null)(
  'no post fails or is saved twice, and each item is delivered once and in its order',
  async () => {
    const { subscriptions, apiKeys, items } = readConfiguredLedger(RELEASE);
    const ordered = subscriptions['ordered']!;
    await using redis = await startReleasedRedis(RELEASE);
    const settings = { REDIS_URL: redis.url, ...settingsOf(RELEASE) };
    const checkout = unpackRelease(commit!, temporaryFolder('previous'));
    await using previous = new ServiceProcess(settings, undefined, [join(checkout, 'src/main.ts')]);
    const callers = [new Caller(await previous.ready(), apiKeys['main'])];
    const queues = ORDERS.map((order) => [...ordered.orderQueues.find(({ value }) => value === order)!.ids]);
    const [posted, delivered]: [string[], string[]] = [[], []];
    const oldItems = items.filter(({ dedupKey, raw }) => dedupKey === undefined && raw === undefined);
    let turn = 0;
    const next = (): Caller => callers[turn++ % callers.length]!;

    /** Posts a step of each order twice, and works on some items of the ledger's other queues. */
    async function round(): Promise<void> {
      for (const [i, order] of ORDERS.entries()) {
        const body = `{"content":{"kind":"step","order":${order},"step":"new ${posted.length}"}}`;
        const { id } = await next().post<{ id: string }>('/v1/items', body);
        expect((await next().send('POST', '/v1/items', body)).status).toBe(409);
        queues[i]!.push(id);
        posted.push(id);
      }
      const { content } = oldItems[turn % oldItems.length]!;
      expect((await next().send('POST', '/v1/items', { content })).status).toBe(409);
      await work();
    }

    async function work(waitSeconds = 0): Promise<void> {
      const pull = { max: 100, waitSeconds, leaseSeconds: 3_600 };
      const { deliveries } = await next().post<{ deliveries: Delivered[] }>(`${PATH}/pull`, pull);
      await confirm(deliveries.map(({ item, receipt }) => ({ id: item.id, receipt })));
    }

    async function confirm(some: readonly { id: string; receipt: string }[], caller = next()): Promise<void> {
      for (const { id } of some) {
        const queue = queues.find((ids) => ids.includes(id));
        expect(queue?.shift() ?? id).toBe(id);
        delivered.push(id);
      }
      if (some.length > 0) await caller.post(`${PATH}/settle`, { done: some.map(({ receipt }) => receipt) });
    }

    // More than a page of the migration waits behind the leased items.
    while (posted.length < 330) await round();

    // Each part of the migration waits for a round of traffic.
    const client = new Redis(redis.url, { protocol: 2 });
    const signal = `const { Redis } = process.getBuiltinModule('node:module').createRequire('${import.meta.filename}')('ioredis');
    if (call.name === 'ordered') await (globalThis.rounds ??= new Redis('${redis.url}', { protocol: 2 })).blpop('rounds', 0);`;
    await using current = new ServiceProcess(settings, beforeMigrationCall(signal));
    let isReady = false;
    const starting = current.ready().finally(() => (isReady = true));
    const before = posted.length;
    // oxlint-disable-next-line no-unmodified-loop-condition -- the start sets it
    while (!isReady) {
      await round();
      if ((await client.llen('rounds')) === 0) await client.rpush('rounds', 1);
    }
    client.disconnect();
    callers.push(new Caller(await starting, apiKeys['main']));
    expect(posted.length - before).toBeGreaterThan(30);
    expect(current.lines.map(({ msg }) => msg)).toEqual(
      expect.arrayContaining([1, 2, 4].map((step) => expect.stringContaining(`migration ${step}: `))),
    );

    const heads = queues.map(([id = '']) => ({ id, ...(ordered.items[id] as { receipt: string }) }));
    await confirm(heads, callers[1]);
    for (let n = 0; n < 20; n++) await round();
    const endMs = performance.now() + LONGEST_MS;
    while (queues.some(({ length }) => length > 0) && performance.now() < endMs) await work(1);
    expect(queues).toEqual([[], [], []]);
    expect(new Set(delivered).size).toBe(delivered.length);
    expect(delivered).toEqual(expect.arrayContaining(posted));
    expect(previous.lines.filter(({ level }) => level === 'error' || level === 'fatal')).toEqual([]);
  },
);
