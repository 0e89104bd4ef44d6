// Small requests whose cost follows what is stored: lists, exports, the feed, pulls and single items.
import { MAX_ERASED_IDS } from '../../../src/http/routes/items/erase-routes.ts';
import { MAX_BODY_BYTES } from '../../../src/http/server/limits.ts';
import { filled, once, type Service, times, type WorstInput, type WorstRequest } from '../input.ts';

/** Each saves its items, and returns the id of one. */
const STORES: Readonly<Record<string, (service: Service) => Promise<string>>> = {
  // A control byte takes six characters in JSON, and a quote six in HTML.
  'texts of 8 MiB with control bytes': (service) =>
    saveEach(service, 3, (n) => Buffer.from(filled(MAX_BODY_BYTES - 9, `${n}€`, '\u0001"', ''))),
  'JSON of 1 MiB with line breaks': (service) =>
    saveEach(service, 24, (n) => Buffer.from(filled(2 ** 20, `[${n}`, ',\n0', ']'))),
  'small events in envelopes of 7 MB': async (service) => {
    const envelope = { rest: 'a'.repeat(7e6) };
    for (let n = 0; n < 40; n++) await service.ask('POST', '/v1/sources/list', { ...envelope, events: [{ n }] });
    return saveEach(service, 1, () => Buffer.from('{}'));
  },
  'small items': async (service) => {
    for (let batch = 0; batch < 12; batch++)
      await service.ask('POST', '/v1/items/batch', { items: times(1_000, (n) => ({ content: { batch, n } })) });
    return saveEach(service, 1, () => Buffer.from('{}'));
  },
};

async function saveEach(service: Service, count: number, bodyOf: (n: number) => Buffer): Promise<string> {
  let id = '';
  for (let n = 0; n < count; n++) ({ id } = await service.ask<{ id: string }>('POST', '/v1/sources/stored', bodyOf(n)));
  return id;
}

const get =
  (path: string) =>
  (id: string): WorstRequest => ({ path: path.replace('{id}', id) });
const READS: Readonly<Record<string, (id: string) => WorstRequest>> = {
  ...Object.fromEntries(
    [
      '/v1/items?limit=1000',
      '/v1/items?limit=1000&source=nobody',
      '/v1/items/export?limit=1000&requests=true',
      '/v1/events?limit=200',
      '/v1/items/{id}',
      '/v1/items/{id}/original',
      '/v1/items/{id}/timeline',
      '/item/{id}',
    ].map((path) => [`GET ${path}`, get(path)]),
  ),
  'the feed': (id) => ({ path: '/v1/items/feed', leavesAt: id }),
  'a pull': () => ({
    path: '/v1/subscriptions/reader/pull',
    body: '{"max":100,"original":true,"leaseSeconds":1,"waitSeconds":2}',
  }),
};

const IN_ARCHIVE = ['GET /v1/items?limit=1000', 'GET /v1/items/{id}', 'GET /v1/items/{id}/original'];

/** In place of a push worker, this reports a failed attempt for the item. */
async function failedPush(service: Service, id: string): Promise<WorstRequest> {
  const path = '/v1/subscriptions/pushed';
  const entry = { from: 'beginning', push: { url: 'https://receiver.invalid/', concurrency: 100 } };
  await service.configure('subscriptions', 'pushed', entry, { secrets: ['s'.repeat(32)] });
  for (let wanted; wanted === undefined;) {
    type Pulled = { deliveries: { receipt: string; item: { id: string } }[] };
    const { deliveries } = await service.ask<Pulled>('POST', `${path}/pull`, { max: 100 });
    wanted = deliveries.find(({ item }) => item.id === id);
    const done = deliveries.filter(({ item }) => item.id !== id).map(({ receipt }) => receipt);
    const retry = wanted && [{ receipt: wanted.receipt, error: 'status 500' }];
    await service.ask('POST', `${path}/settle`, { done, retry });
  }
  return { path: `${path}/requests/${id}` };
}

export const reads: readonly WorstInput[] = Object.entries(STORES).flatMap(([storage, store]) => {
  const stored = once(async (service) => {
    const source = { verify: 'none', hold: false, timeout: '30s', maxBytes: MAX_BODY_BYTES };
    await service.configure('sources', 'stored', source);
    await service.configure('sources', 'list', { ...source, items: 'body:/events' });
    await service.configure('subscriptions', 'reader', {});
    return store(service);
  });
  const archived = once(async (service) => {
    const id = await stored(service);
    await service.archive();
    return id;
  });
  const input = (name: string, prepare: WorstInput['prepare'], hasArchive = false): WorstInput => {
    const place = hasArchive ? `${storage} in the archive` : storage;
    return { name: `${name}, ${place}`, status: 200, storage: place, hasArchive, prepare };
  };
  const all = Object.entries(READS);
  return [
    ...all.map(([name, requestFor]) => input(name, async (service) => requestFor(await stored(service)))),
    input('the request of a push', async (service) => failedPush(service, await stored(service))),
    input('an erasure of the most ids', async (service) => {
      const ids = [await stored(service), ...times(MAX_ERASED_IDS - 1, (n) => `${n + 1}-0-${n % 64}`)];
      return { path: '/v1/items/erase', body: JSON.stringify({ ids }) };
    }),
    ...all
      .filter(([name]) => IN_ARCHIVE.includes(name))
      .map(([name, requestFor]) => input(name, async (service) => requestFor(await archived(service)), true)),
  ];
});
