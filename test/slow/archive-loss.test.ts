// Redis loses all its data while the service runs, with senders that never repeat, a feed reader, subscriptions and erasures.
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { ItemsClient } from '../../client/items-client.ts';
import { FolderStore } from '../../src/lib/object-store/folder-store.ts';
import { verifyArchive } from '../../src/features/archive/format/verify.ts';
import { askRedis } from '../../stack/ask-redis.ts';
import type { Stack } from '../../stack/stack.ts';
import { LONGEST_MS, waitFor } from '../../stack/wait.ts';
import { archiveStack, consume, loseAllData } from '../support/archive-stack.ts';
import { FeedConsumer } from '../support/feed-consumer.ts';
import { scrape, sumOf } from '../support/metrics-text.ts';
import { openStack } from '../support/open-stack.ts';

const BEFORE = 100;

/** No role may do that, so an operator must first allow it. */
async function flush({ redis }: Stack): Promise<void> {
  const master = await redis.masterNode();
  await askRedis(master, ['ACL', 'SETUSER', 'operator', '+flushall'], LONGEST_MS);
  await askRedis(master, ['FLUSHALL'], LONGEST_MS);
}

test.each([
  ['comes back with empty disks', ({ redis }: Stack) => loseAllData(redis)],
  ['is flushed', flush],
])('if Redis %s, webhooks are held, and the service goes on without a person', async (_how, lose) => {
  const orders = { verify: 'none', dedupKey: 'body:/n', hold: true, timeout: '100s' };
  const options = archiveStack('64mb', { all: { from: 'beginning' }, later: {} }, { orders });
  // With its own folder, the stack would tell the archiver to rebuild.
  const locations = { ARCHIVE_URL: join(options.dir, 'named'), HOLD_URL: join(options.dir, 'held') };
  const stack = await openStack({ ...options, instances: 2, env: { ...options.env, ...locations } });
  const { url } = stack;
  const send = async (n: number): Promise<{ id?: string; isHeld?: true }> => {
    const init = { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify({ n }) };
    const response = await fetch(`${url}/v1/sources/orders`, init);
    expect(response.ok, `webhook ${n}: ${response.status}`).toBe(true);
    return (await response.json()) as { id?: string };
  };
  const statusOf = async (method: string, id: string) => (await fetch(`${url}/v1/items/${id}`, { method })).status;
  const client = new ItemsClient({ baseUrl: url });
  const listed = async () => (await Array.fromAsync(client.list())).flatMap(({ items }) => items);

  const feed = new FeedConsumer(url);
  for (let n = 0; n < BEFORE; n++) await send(n);
  await expect.poll(() => feed.items.length).toBe(BEFORE);
  const ids = (await listed()).map(({ id }) => id);
  const confirmed = await consume(url, 'all', 40);
  const [erasedBefore = '', erasedMeanwhile = '', kept = ''] = confirmed;
  expect(await statusOf('DELETE', erasedBefore)).toBe(204);
  const erasedAtMs = Date.now();
  const lagMs = async () => 1_000 * sumOf(await scrape(stack.archivers[0]!.url), 'archive_lag_seconds');
  await waitFor(async () => Date.now() - (await lagMs()) > erasedAtMs + 2_000, { what: 'no journal', everyMs: 500 });

  stack.archivers[0]!.pause();
  await lose(stack);
  const repeats = Array.from({ length: 20 }, (_, i) => ids.length - 1 - i);
  const news = Array.from({ length: 30 }, (_, i) => BEFORE + i);
  const [read, erasure, ...answers] = await Promise.all([
    statusOf('GET', kept),
    statusOf('DELETE', erasedMeanwhile),
    ...[...repeats, ...news].map((n, i) => sleep(50 * i).then(() => send(n))),
  ]);
  expect([read, erasure, new Set(answers.map(({ isHeld }) => isHeld))]).toEqual([503, 503, new Set([true])]);
  stack.archivers[0]!.resume();

  await expect.poll(() => statusOf('DELETE', erasedMeanwhile)).toBe(204);
  await expect.poll(() => feed.items.length).toBeGreaterThanOrEqual(BEFORE + news.length);
  const now = await listed();
  const added = now.filter(({ id }) => !ids.includes(id));
  const left = ids.filter((id) => id !== erasedBefore && id !== erasedMeanwhile);
  const all = [...left, ...added.map(({ id }) => id)].toSorted();
  expect(now.map(({ id }) => id).toSorted()).toEqual(all);
  expect(added.map(({ content }) => (content as { n: number }).n).toSorted((a, b) => a - b)).toEqual(news);
  expect(feed.items.map(({ id }) => id).toSorted()).toEqual([...all, erasedBefore, erasedMeanwhile].toSorted());
  const unconfirmed = all.filter((id) => !confirmed.includes(id));
  expect((await consume(url, 'all', unconfirmed.length)).toSorted()).toEqual(unconfirmed);
  expect((await consume(url, 'later', all.length)).toSorted()).toEqual(all);
  await expect.poll(async () => (await fetch(`${url}/v1/status`)).text()).toContain('brought back');
  await stack.stop();
  expect(await verifyArchive(new FolderStore(locations.ARCHIVE_URL), () => {})).toMatchObject({ problems: [] });
});
