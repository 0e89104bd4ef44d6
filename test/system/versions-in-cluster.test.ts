// The versions of objects are delivered in order by a Redis Cluster, which has no order keys.
import { randomUUID } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, inject, test } from 'vitest';
import { loginSettings } from '../../stack/secrets.ts';
import { ownRedisCluster } from '../support/own-redis.ts';
import { ServiceProcess } from '../support/service-process.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { type Version, versionsAt } from '../support/versions.ts';

test('each object has one version out at a time, on both masters and after failures', async () => {
  const cluster = await ownRedisCluster({ shards: 2, voters: 2 });
  const SUBSCRIPTIONS_FILE = join(temporaryFolder('versions'), 'subscriptions.json');
  writeFileSync(SUBSCRIPTIONS_FILE, JSON.stringify({ subscriptions: { shop: { leaseSeconds: 600 } } }));
  const login = { ...loginSettings(inject('secrets'), 'service'), REDIS_KEY_PREFIX: `test-${randomUUID()}:` };
  const api = versionsAt(await new ServiceProcess({ ...cluster.settings, ...login, SUBSCRIPTIONS_FILE }).ready());
  const skus = Array.from({ length: 30 }, (_, n) => `sku-${n}`);
  await api.batch([10, 12, 10].flatMap((content) => skus.map((versionOf) => ({ versionOf, content }))));

  const act = (action: string, body: object) =>
    api.ask('POST', `/v1/subscriptions/shop/${action}`, JSON.stringify(body));
  const confirmed = new Map(skus.map((sku) => [sku, 0]));
  const failed = new Set<string>();
  while (confirmed.values().some((number) => number < 3)) {
    const { text } = await act('pull', { max: 100, waitSeconds: 1 });
    const { deliveries } = JSON.parse(text) as { deliveries: { item: Version; receipt: string }[] };
    for (const { item } of deliveries) expect(item.versionNumber).toBe(confirmed.get(item.versionOf)! + 1);
    const { done = [], retry = [] } = Object.groupBy(deliveries, ({ item }) =>
      failed.has(item.id) ? 'done' : 'retry',
    );
    for (const { item } of retry) failed.add(item.id);
    for (const { item } of done) confirmed.set(item.versionOf, item.versionNumber);
    const again = retry.map(({ receipt }) => ({ receipt, afterSeconds: 0 }));
    if (deliveries.length === 0) continue;
    expect((await act('settle', { done: done.map(({ receipt }) => receipt), retry: again })).status).toBe(200);
  }
  expect(failed.size).toBe(90);
});
