// One Redis node, one instance and the push workers, with the shop of `npm run demo`.
import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ShopFiles } from '../../stack/demo/files.ts';
import { Shop } from '../../stack/demo/shop.ts';
import { ROOT } from '../../stack/root.ts';
import { opened } from './ending.ts';
import { RedisServer } from './redis-server.ts';
import { ServiceProcess } from './service-process.ts';
import { temporaryFolder } from './temporary-folder.ts';

/** Besides those of the shop, it has the source `open`, and the subscription `mine` for items with `"for": "mine"`. */
export async function openShop(): Promise<{ url: string; shop: Shop; files: ShopFiles; redisUrl: string }> {
  const dir = temporaryFolder('shop');
  const files = { sources: join(dir, 'sources.json'), subscriptions: join(dir, 'subscriptions.json') };
  const mine = { from: 'beginning', where: { '/for': 'mine' }, retryAfter: ['1h'] };
  writeFileSync(files.sources, JSON.stringify({ sources: { open: { verify: 'none', dedupKey: 'header:x-key' } } }));
  writeFileSync(files.subscriptions, JSON.stringify({ subscriptions: { mine } }));
  const settings = {
    SOURCES_FILE: files.sources,
    SUBSCRIPTIONS_FILE: files.subscriptions,
    HOST: '127.0.0.1',
    PUSH_KEY: randomBytes(32).toString('hex'),
  };
  const redisUrl = (await RedisServer.started()).url;
  const url = await new ServiceProcess({ ...settings, REDIS_URL: redisUrl }).ready();
  await new ServiceProcess({ ...settings, ITEMS_URL: url }, undefined, [join(ROOT, 'src/push/main.ts')]).ready();
  return { url, files, redisUrl, shop: await opened(Shop.open(url, files)) };
}
