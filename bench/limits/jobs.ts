// What an installation does by itself or for an operator, in an order in which each job still finds its limits reached.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { countsKey, itemsKey, keysOfSubscription } from '../../src/redis/data/keys.ts';
import { ROOT } from '../../stack/root.ts';
import { waitFor } from '../../stack/wait.ts';
import { FULL, KEYSPACE, PARTITIONS } from './fill.ts';
import type { Installation } from './installation.ts';

export type Job = readonly [name: string, run: () => Promise<unknown>];

const until = (what: string, condition: () => Promise<boolean>) =>
  waitFor(condition, { what, everyMs: 500, timeoutMs: 600_000 });

/** They need a webhook, a push worker or a group of errors, or have no end. */
const NOT_BY_PATH = /\/(feed|sealed|original|request|\{group\}|requests\/\{id\}|\{source\})$/;

/** Every route that reads, so that a new one is measured, too. */
function readRoutes(id: string): string[] {
  const text = readFileSync(join(ROOT, 'docs/openapi.json'), 'utf8');
  const { paths } = JSON.parse(text) as { paths: Record<string, object> };
  return Object.entries(paths)
    .filter(([path, methods]) => path.startsWith('/v1/') && 'get' in methods && !NOT_BY_PATH.test(path))
    .flatMap(([route]) => {
      const path = route
        .replace(/sources\/\{\w+\}/, 'sources/source-0')
        .replace('{client}', 'client-1')
        .replace('{id}', id)
        .replace(/objects\/\w+$/, '$&?versionOf=0')
        .replace(/objects$/, '$&?limit=1000');
      return path.includes('{name}') ? FULL.map((name) => path.replace('{name}', name)) : [path];
    });
}

export async function jobsOf({ redis, ask, start, stop, archiveCommand }: Installation): Promise<Job[]> {
  const ids = (await redis.xrange(itemsKey(KEYSPACE, 1), '-', '+', 'COUNT', 1_000)).map(([id]) => `${id}-1`);
  const some = (hundreds: number): string[] => ids.slice(100 * hundreds, 100 * hundreds + 100);
  const request = (method: string, path: string, body?: object): Job => [
    `${method} ${path}${body ? ` ${JSON.stringify(body).slice(0, 20)}` : ''}`,
    () => ask(method, path, body),
  ];
  const onEach = (method: string, action: string, body?: object): Job[] =>
    FULL.map((name) => request(method, `/v1/subscriptions/${name}/${action}`, body));
  const sizeOf = async (name: string, kind: 'open' | 'parked'): Promise<number> => {
    const sizes = PARTITIONS.map((partition) => redis.zcard(keysOfSubscription(KEYSPACE, partition, name)[kind]));
    return (await Promise.all(sizes)).reduce((sum, size) => sum + size);
  };

  async function journal(): Promise<void> {
    const { id } = JSON.parse(await ask('POST', '/v1/items', { content: performance.now() })) as { id: string };
    const [ms, , partition] = id.split('-').map(Number);
    const marks = () => redis.hmget(countsKey(KEYSPACE, partition ?? 0), 'journaled', 'sealed');
    const isArchived = async () => (await marks()).some((mark) => parseInt(mark ?? '0') >= (ms ?? 0));
    await until('the item did not reach the archive', isArchived);
  }

  async function pullAndSettle(): Promise<void> {
    const pulled = await ask('POST', '/v1/subscriptions/waiting/pull', { max: 100 });
    const { deliveries } = JSON.parse(pulled) as { deliveries: { receipt: string }[] };
    await ask('POST', '/v1/subscriptions/waiting/settle', { done: deliveries.map(({ receipt }) => receipt) });
  }

  const ledger = () => redis.hget(keysOfSubscription(KEYSPACE, 0, 'notices').state, 'notices');
  async function notify(): Promise<void> {
    await ask('DELETE', '/v1/setup/subscriptions/few-0?acceptLoss=true');
    await ask('PUT', '/v1/setup/subscriptions/notices', { space: '_service', sources: ['notices'] });
    await until('the ledger has no quiet client', async () => (await ledger())?.includes('client-quiet') === true);
  }

  async function rebuild(): Promise<void> {
    await Promise.all([stop('src/main.ts'), stop('src/archiver/main.ts')]);
    const before = await sizeOf('parked', 'parked');
    await redis.flushall('ASYNC');
    await archiveCommand('rebuild');
    if ((await sizeOf('parked', 'parked')) !== before) throw new Error('the rebuild has lost parked items');
  }

  const isQuiet = async () => (await ask('GET', '/v1/status')).includes('further quiet clients');
  const states = ['failing', 'parked', 'waiting', 'done'];
  return [
    ['the start of an instance', () => start('src/main.ts')],
    ['the status with quiet clients', () => until('no client was quiet', isQuiet)],
    ['the start of the archiver, and a journal file', () => start('src/archiver/main.ts').then(journal)],
    ...[1, 2].map((content) =>
      request('POST', '/v1/items/batch', { items: ids.map((_, n) => ({ content, versionOf: String(n) })) }),
    ),
    ...[...readRoutes(ids[0] ?? ''), '/metrics'].map((path) => request('GET', path)),
    ...states.map((state) => request('GET', `/v1/events?state=${state}`)),
    request('GET', '/v1/subscriptions/parked/parked?limit=1000'),
    request('POST', '/v1/events/search', { text: '77004711', match: 'whole' }),
    request('POST', '/v1/events/search', { text: 'nobody', in: 'history' }),
    request('POST', '/v1/events/matches', { where: { '/order': 1 } }),
    request('POST', '/v1/sources/source-0', { order: 1 }),
    request('POST', '/v1/items/batch', { items: ids.map((content) => ({ content })) }),
    request('DELETE', `/v1/items/${ids[1]}/timeline`),
    request('DELETE', `/v1/items/${ids[2]}`),
    ...onEach('POST', 'pause', {}),
    ...onEach('POST', 'resume'),
    ...onEach('POST', 'resend', { ids: some(1) }),
    ['a pull, and its confirmation', pullAndSettle],
    ...onEach('POST', 'park', { ids: some(2) }),
    ...onEach('POST', 'drop', { ids: some(3) }),
    request('POST', '/v1/subscriptions/parked/parked/retry', { ids: ids.slice(400) }),
    ...onEach('DELETE', 'missed'),
    ...onEach('DELETE', 'versions'),
    request('POST', '/v1/items/erase', { ids: ids.slice(3, 1_000) }),
    request('DELETE', '/v1/clients/source-0/history'),
    request('POST', '/v1/setup/rekey'),
    ['a round of notices', notify],
    ['a journal file with these changes', journal],
    ...['gather', 'sweep', 'repair'].map((command): Job => [`archive ${command}`, () => archiveCommand(command)]),
    ['archive rebuild', rebuild],
    ['the start after the rebuild', () => start('src/main.ts')],
    request('POST', '/v1/subscriptions/waiting/resend', { all: true }),
    request('POST', '/v1/subscriptions/parked/parked/retry', { all: true }),
    request('POST', '/v1/subscriptions/queued/seek', { to: 'beginning' }),
    request('POST', '/v1/subscriptions/waiting/seek', { to: 'now' }),
    request('DELETE', '/v1/setup/subscriptions/parked?acceptLoss=true'),
  ];
}
