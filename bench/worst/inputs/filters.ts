// The costliest filters, templates and searches, and the stored items that make them costly.
import { MAX_CONDITIONS } from '../../../src/http/routes/events/matches-route.ts';
import { MAX_CHOICES } from '../../../src/features/delivery/item-filter.ts';
import { MAX_LISTED_VALUES } from '../../../src/features/delivery/templates/placeholder-values.ts';
import { filled, type Service, times, type WorstInput } from '../input.ts';

const SIZE = 1_000_000;
const MAX_TEXT_LENGTH = 2_097_152;
let saved = 0;

/** These become the newest items. */
const storing = (content: (n: number) => unknown) => async (service: Service) => {
  for (let n = 0; n < 10; n++) await service.ask('POST', '/v1/items', { content: content(saved++) });
};
const NUMBERS = storing((n) => ({ n, a: times(SIZE / 2, () => 0) }));
const longList = (n: number, length = 15_000) => ({
  n,
  a: times(length, (i) => ({ price: i + 0.5, at: 1_800_000_000 + i })),
});
const LINES = storing(longList);
const TEXT = storing((n) => ({ n, a: 'a'.repeat(SIZE) }));
const FORM = storing((n) => filled(SIZE, `n=${n}`, '&a=%e4', ''));

const asking = (path: string) => (name: string, status: number, store: typeof TEXT | null, body: () => object) =>
  ({
    name,
    status,
    async prepare(service) {
      await store?.(service);
      return { path, body: JSON.stringify(body()) };
    },
  }) satisfies WorstInput;
const [tried, search] = [asking('/v1/events/matches'), asking('/v1/events/search')];

const ranges = (count: number) => times(count, (n) => ({ gt: 1e6 + 2 * n, lt: 1e6 + 2 * n + 1 }));
const conditions = (count: number) => Object.fromEntries(times(count, (n) => [`/a/*/${n}`, { exists: false }]));
const placeholders = (count: number, text: (n: number) => string) => ({ push: { body: times(count, text).join(' ') } });

const PICKY = { from: 'beginning', where: { '/a/*/price': { lt: 0 } }, orderKey: '/n' };

export const filters: readonly WorstInput[] = [
  tried('filter, below the choices', 200, LINES, () => ({ where: { '/a/*/price': ranges(MAX_CHOICES) }, limit: 100 })),
  tried('filter, above the choices', 422, null, () => ({ where: { '/a': ranges(MAX_CHOICES + 1) } })),
  tried('filter, below the field paths', 200, NUMBERS, () => ({ where: conditions(MAX_CONDITIONS) })),
  tried('filter, above the field paths', 422, null, () => ({ where: conditions(MAX_CONDITIONS + 1) })),
  tried('filter, parts of a long text', 200, TEXT, () => ({
    where: { '/a': times(10, (n) => ({ contains: times(MAX_CHOICES, (i) => `${'a'.repeat(n + i)}ba`) })) },
  })),
  tried('filter, a stored form', 200, FORM, () => ({ where: { '/a': 'b' }, orderKey: '/a' })),
  tried(
    'template, below the listed values',
    200,
    storing((n) => longList(n, MAX_LISTED_VALUES / 2)),
    () => placeholders(2, (n) => `{body:/a/*/${['price', 'at'][n]}}`),
  ),
  tried('template, above the listed values', 200, NUMBERS, () => placeholders(200, (n) => `{body:/a/*/${n}}`)),
  tried(
    'template, times',
    200,
    storing((n) => ({ n, a: times(3_000, (i) => 1_800_000_000 + i) })),
    () => placeholders(1, () => '{body:/a/*|time:Europe/Berlin}'),
  ),
  search('search, below the characters', 200, TEXT, () => ({ text: filled(MAX_TEXT_LENGTH, '', 'a', 'b') })),
  search('search, above the characters', 422, null, () => ({ text: 'a'.repeat(MAX_TEXT_LENGTH + 1) })),
  {
    name: 'pull, a filter that wants none of ten long lists',
    status: 200,
    storage: 'pull',
    async prepare(service) {
      await LINES(service);
      // A subscription decides once, so each request has its own.
      for (let n = 0; n < 30; n++) await service.configure('subscriptions', `picky-${n}`, PICKY);
      return (n) => ({ path: `/v1/subscriptions/picky-${n}/pull`, body: '{"max":100,"waitSeconds":0}' });
    },
  },
  {
    name: 'timeline, thirty filters that want no long list',
    status: 200,
    storage: 'timeline',
    async prepare(service) {
      const { id } = await service.ask<{ id: string }>('POST', '/v1/items', { content: longList(0) });
      for (let n = 0; n < 30; n++) await service.configure('subscriptions', `picky-${n}`, PICKY);
      return { path: `/v1/items/${id}/timeline` };
    },
  },
  {
    name: 'list, items of a source with 1,000 secrets',
    status: 200,
    async prepare(service) {
      const secrets = times(1_000, (n) => `clientstate${String(n).padStart(12, '0')}`);
      await service.configure('sources', 'graph', { verify: { scheme: 'microsoft-graph' } }, { secrets });
      for (let id = 0; id < 8; id++) {
        const value = [{ id, clientState: secrets[id], text: filled(SIZE, '', 'clientstate0', '') }];
        await service.ask('POST', '/v1/sources/graph', { value });
      }
      return { path: '/v1/items?order=desc&limit=8' };
    },
  },
];
