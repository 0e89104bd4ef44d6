// A service with its own Redis, sources and subscriptions, for tests that look at the history from outside.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Redis } from 'ioredis';
import { ItemsClient, type Timeline } from '../../client/index.ts';
import { type Event, SOURCES } from '../../stack/events.ts';
import { atEnd } from './ending.ts';
import { RedisServer } from './redis-server.ts';
import { ServiceProcess } from './service-process.ts';
import { temporaryFolder } from './temporary-folder.ts';

type Options = {
  readonly subscriptions?: object;
  readonly sources?: object;
  /** By name. Settings and entries can refer to them. */
  readonly files?: Readonly<Record<string, string>>;
  readonly settings?: (folder: string) => Readonly<Record<string, string>>;
};

export async function historyService({ subscriptions = {}, sources = SOURCES, files = {}, settings }: Options) {
  const server = await RedisServer.started();
  const redis = new Redis(server.url, { maxRetriesPerRequest: null }).on('error', () => {});
  atEnd(() => redis.disconnect());
  const folder = temporaryFolder('evidence');
  const all = { subscriptions: JSON.stringify({ subscriptions }), sources: JSON.stringify({ sources }), ...files };
  for (const [name, text] of Object.entries(all)) writeFileSync(join(folder, name), text);
  const env = {
    REDIS_URL: server.url,
    SUBSCRIPTIONS_FILE: join(folder, 'subscriptions'),
    SOURCES_FILE: join(folder, 'sources'),
    AUDIT_LOG: join(folder, 'audit'),
    LOG_LEVEL: 'trace',
    ...settings?.(folder),
  };
  const service = new ServiceProcess(env);
  const url = await service.ready();
  const client = new ItemsClient({ baseUrl: url });
  return {
    url,
    client,
    redis,
    service,
    folder,
    /** For a second instance. */
    env,
    /** Posts a webhook, and returns the id of its item. */
    send: async (
      { source, headers, body }: Omit<Event, 'source' | 'key'> & { source: string },
      query = '',
    ): Promise<string> => {
      const init = { method: 'POST', headers: { 'content-type': 'application/json', ...headers }, body };
      return ((await (await fetch(`${url}/v1/sources/${source}${query}`, init)).json()) as { id: string }).id;
    },
    timelineWhen: (id: string, isComplete: (timeline: Timeline) => boolean, reader = client): Promise<Timeline> =>
      service.until(async () => {
        const timeline = await reader.timeline(id);
        return timeline !== null && isComplete(timeline) && timeline;
      }, 'the timeline stayed incomplete'),
    audited: (): Record<string, string>[] =>
      readFileSync(join(folder, 'audit'), 'utf8')
        .split('\n')
        .slice(0, -1)
        .map((line) => JSON.parse(line) as Record<string, string>),
  };
}

export const historyKeysIn = async (redis: Redis, prefix = ''): Promise<string[]> => {
  const keys: string[] = [];
  for await (const some of redis.scanStream({ match: `${prefix}*evidence.*`, count: 1_000 }))
    keys.push(...(some as string[]));
  return [...new Set(keys)];
};

/** All the history that Redis has, but no rejected webhooks, which no route returns. */
export async function historyTextIn(redis: Redis, prefix = ''): Promise<string> {
  const read = async (key: string) => ((await redis.type(key)) === 'hash' ? redis.hgetall(key) : redis.get(key));
  const keys = (await historyKeysIn(redis, prefix)).filter((key) => !key.includes('evidence.kept.'));
  return JSON.stringify(await Promise.all(keys.map(read)));
}
