// A service whose configuration the console can change, its push worker, and a handler.
import { createHmac, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { Workshop } from '../../bench/workshop.ts';
import { ItemsClient } from '../../client/index.ts';
import { addSetupKey } from '../../src/features/auth/setup-key.ts';
import { ROOT } from '../../stack/root.ts';
import { atEnd, opened } from './ending.ts';
import { RedisServer } from './redis-server.ts';
import { ServiceProcess } from './service-process.ts';

export async function startSetupService() {
  const workshop = await opened(Workshop.open());
  const settings = {
    HOST: '127.0.0.1',
    PUSH_KEY: randomBytes(32).toString('hex'),
    PUSH_TARGETS: 'loopback',
    SETUP_KEY_FILE: join(workshop.dir, 'setup.key'),
    SOURCES_FILE: join(workshop.dir, 'sources.json'),
    SUBSCRIPTIONS_FILE: join(workshop.dir, 'subscriptions.json'),
  };
  addSetupKey(settings.SETUP_KEY_FILE);
  // As with `npm run up`.
  writeFileSync(settings.SOURCES_FILE, '{"sources":{"demo":{"verify":"none"}}}');
  writeFileSync(settings.SUBSCRIPTIONS_FILE, '{"subscriptions":{"demo":{"from":"beginning"}}}');
  const redis = await RedisServer.started();
  const url = await new ServiceProcess({ ...settings, REDIS_URL: redis.url }).ready();
  await new ServiceProcess({ ...settings, ITEMS_URL: url }, undefined, [join(ROOT, 'src/push/main.ts')]).ready();
  const client = new ItemsClient({ baseUrl: url });

  /** It knows only the path /hooks and those below it. */
  const received: { path: string; headers: Record<string, string>; body: string }[] = [];
  const endpoint = createServer((request, response) => {
    void text(request).then((body) => {
      const { url: path = '', headers } = request;
      received.push({ path, headers: headers as Record<string, string>, body });
      if (path === '/token') return response.end('{"access_token":"made-up"}');
      return path.startsWith('/hooks') ? response.end('thank you') : response.writeHead(404).end('no such page');
    });
  }).listen(0, '127.0.0.1');
  await once(endpoint, 'listening');
  atEnd(() => endpoint.close().closeAllConnections());
  const receivedAt = (path: string) => received.filter((one) => one.path === path);
  const endpointUrl = `http://127.0.0.1:${(endpoint.address() as AddressInfo).port}`;

  async function postAsGitHub(source: string, secret: string, body = '{"zen":"Keep it simple"}'): Promise<number> {
    const signature = `sha256=${createHmac('sha256', secret).update(body).digest('hex')}`;
    const headers = {
      'x-github-delivery': crypto.randomUUID(),
      'x-github-event': 'ping',
      'x-hub-signature-256': signature,
    };
    return (await fetch(`${url}/v1/sources/${source}`, { method: 'POST', headers, body })).status;
  }

  return { workshop, redis, url, client, received, receivedAt, endpointUrl, postAsGitHub };
}
