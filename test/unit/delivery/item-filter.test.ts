// Which items `where` selects, their order keys, and the warnings about both.
import { hash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import fc from 'fast-check';
import { describe, expect, test, vi } from 'vitest';
import type { Item } from '../../../src/model/item.ts';
import type { ItemStore } from '../../../src/model/ports.ts';
import { spaceOf } from '../../../src/model/space.ts';
import { warningsOf } from '../../../src/features/delivery/filter-warnings.ts';
import { meets, orderKeyOf } from '../../../src/features/delivery/item-filter.ts';
import {
  decide,
  decideSoon,
  filterText,
  outcomeUnder,
  refusalToResend,
} from '../../../src/features/delivery/selection.ts';
import { readSubscriptions } from '../../../src/features/delivery/subscription-file.ts';
import { SubscriptionWarnings } from '../../../src/features/delivery/subscription-warnings.ts';
import { useFakeTime } from '../../support/fake-time.ts';

const subscriptionWith = (one: object) =>
  readSubscriptions(JSON.stringify({ subscriptions: { one } })).get('one') ?? expect.fail('missing');

const itemOf = (kind: 'json' | 'string', text: string, more: Partial<Item> = {}): Item => ({
  id: '1-0-0',
  source: 'shop',
  createdAt: '',
  content: { kind, text },
  details: {},
  ...more,
});
const json = (text: string, more?: Partial<Item>) => itemOf('json', text, more);
/** Without a type, an item of a client or of an earlier release. */
const text = (body: string, type?: string, query = '') =>
  itemOf(
    'string',
    body,
    type === undefined ? {} : { original: { method: 'POST', query, headers: { 'content-type': type } } },
  );
const wants = (where: object, item: Item) => meets(subscriptionWith({ where }).where, item);

const FORM = 'application/x-www-form-urlencoded';
const MULTIPART = '--b0\r\nContent-Disposition: form-data; name="order"\r\n\r\nMärz 1\r\n--b0--\r\n';

describe.each([
  ['JSON', json('{"order":"März 1"}')],
  ['JSON as text/plain', text('{"order":"März 1"}', 'text/plain')],
  ['JSON as a form', text('{"order":"März 1"}', FORM)],
  ['JSON in a text without a type', text(' {"order":"M\\u00e4rz 1"}')],
  ['JSON with half an emoji', json('{"note":"\\ud83d","order":"März 1"}')],
  ['a form', text('order=M%C3%A4rz+1', FORM)],
  ['a form with a raw space', text('a=b c&order=März 1', FORM)],
  ['a form without a type', text('order=M%C3%A4rz+1')],
  ['a form in Latin-1', text('order=M%E4rz+1')],
  ['a form in the charset of its type', text('order=M%8Arz+1', `${FORM}; charset=macintosh`)],
  ['a multipart form', text(MULTIPART, 'multipart/form-data; boundary=b0')],
  ['a multipart form without a type', text(MULTIPART)],
])('in %s', (_name, item) => {
  test('a filter finds a field', () => {
    expect([wants({ '/order': 'März 1' }, item), wants({ '/order': 'März 2' }, item)]).toEqual([true, false]);
  });

  test('the order key is the same', () => {
    expect(orderKeyOf('/order', item)).toBe(hash('sha1', 'März 1').slice(0, 16));
  });
});

const ORDER = json(
  '{"type":"invoice.paid","total":"12.50","id":9007199254740993,"note":null,"tags":["a","b"],"buyer":{},"lines":[{"n":1,"cold":true},{"n":7}]}',
);

test('a list below a * does not keep the text beside it from matching', () => {
  const item = json('{"lines":[{"tags":"new, vip"},{"tags":["no-sale"]}]}');
  const has = (contains: string) => wants({ '/lines/*/tags': { contains } }, item);
  expect(['vip', 'no-sale', 'sale'].map(has)).toEqual([true, true, false]);
});

test('a list contains only its whole elements, and each text below a * its parts', () => {
  const item = json('{"tags":["no-vip",17],"lines":[{"sku":"a-vip"}]}');
  const has = (path: string, contains: unknown) => wants({ [path]: { contains } }, item);
  expect([has('/tags', 'vip'), has('/tags', 7)]).toEqual([false, false]);
  expect([has('/tags', 'no-vip'), has('/tags', 17), has('/lines/*/sku', 'vip')]).toEqual([true, true, true]);
  expect(() => has('/tags', '')).toThrow('must not be empty');
});

test.each<[object, boolean]>([
  [{ '/type': 'invoice.*' }, false],
  [{ 'body:/type': 'invoice.paid' }, true],
  [{ '/type': { prefix: 'invoice.' } }, true],
  [{ '/type': { contains: 'ice.pa' } }, true],
  [{ '/type': { contains: ['PAID', 'i.*d'] } }, false],
  [{ '/type': { contains: ['x', 'paid'], prefix: 'invoice' } }, true],
  [{ '/type': { not: { contains: 'paid' } } }, false],
  [{ '/tags': { contains: 'b' } }, true],
  [{ '/buyer': { contains: '{' } }, false],
  [{ '/none': { not: { contains: 'a' } } }, true],
  [{ '/type': { prefix: ['charge.', 'paid'] } }, false],
  [{ '/type': { prefix: ['charge.', 'invoice.'] } }, true],
  [{ '/total': { gte: 12.51 } }, false],
  [{ '/total': { lte: 12.49 } }, false],
  [{ '/lines/1/n': { gt: 7 } }, false],
  [{ '/lines/1/n': { gt: 6.5, lt: '7.5' } }, true],
  [{ '/type/name': 'invoice.paid' }, false],
  [{ '/lines/1/n': { gte: 7, lte: 7 } }, true],
  [{ '/type': ['x', { prefix: 'invoice.' }] }, true],
  [{ '/type': { prefix: 'invoice.', not: 'invoice.paid' } }, false],
  [{ '/type': { not: ['x', 'y'] } }, true],
  [{ '/type': { not: { prefix: 'invoice.' } } }, false],
  [{ '/missing': { not: 'x' } }, true],
  [{ '/missing': { not: 'x', exists: true } }, false],
  [{ '/buyer': { exists: true } }, true],
  [{ '/note': { exists: true } }, false],
  [{ '/note': { exists: false }, '/missing': { exists: false } }, true],
  [{ '/total': { gte: 12.5, lte: 12.5 } }, true],
  [{ '/total': { gt: 12.5 } }, false],
  [{ '/total': { lt: 12.5 } }, false],
  [{ '/total': { gt: 9, lt: 100 } }, true],
  [{ '/type': { lt: 1 } }, false],
  [{ '/missing': { lt: 1 } }, false],
  [{ '/id': '9007199254740993' }, true],
  [{ '/id': '9007199254740992' }, false],
  [{ '/id': { gt: '9007199254740992' } }, true],
  [{ '/lines/*/n': 7 }, true],
  [{ '/lines/*/n': 2 }, false],
  [{ '/lines/*/cold': true }, true],
  [{ '/lines/*/n': { not: 7 } }, false],
  [{ '/lines/*/n': { gt: 2, lt: 6 } }, false],
  [{ '/tags': 'b' }, true],
  [{ '/tags/*': 'b' }, true],
  [{ '/tags/0': 'b' }, false],
  [{ 'header:constructor': { exists: true } }, false],
])('%j selects an order: %s', (where, expected) => expect(wants(where, ORDER)).toBe(expected));

test('only a decimal number is compared with a limit', () => {
  const totals = ['', ' ', '0x1', '1e0', '-2.5'].map((total) => json(JSON.stringify({ total })));
  expect(totals.map((item) => wants({ '/total': { lt: 5 } }, item))).toEqual([false, false, false, true, true]);
});

test.each(['/tag', '/tag/*'])('%s finds a field of a form, whether it comes once or twice', (path) => {
  const forms = ['tag=b', 'tag=a&tag=b', 'tag=a'].map((form) => text(form, FORM));
  expect(forms.map((form) => wants({ [path]: 'b' }, form))).toEqual([true, true, false]);
});

test('a pointer leads into JSON in a text, as Amazon SNS and the forms of GitHub have it', () => {
  expect(wants({ '/Message/kind': 'Bounce' }, text(JSON.stringify({ Message: '{"kind":"Bounce"}' })))).toBe(true);
  expect(wants({ '/payload/action': 'opened' }, text('payload=%7B%22action%22%3A%22opened%22%7D', FORM))).toBe(true);
});

test('the headers and the query of a webhook have field paths', () => {
  const item = text('x', 'text/plain', 'shop=a%20b');
  expect(wants({ 'header:Content-Type': 'text/plain', 'query:shop': 'a b' }, item)).toBe(true);
  expect(wants({ 'query:shop': 'a b' }, text('x'))).toBe(false);
  expect(wants({ 'query:shop': 'b' }, text('x', 'text/plain', 'shop=a&shop=b'))).toBe(true);
  expect(wants({ 'query:shopId': 'a' }, text('x', 'text/plain', 'shopId=a'))).toBe(true);
  expect(orderKeyOf('query:shop', item)).toBe(orderKeyOf('/shop', json('{"shop":"a b"}')));
});

test.each([
  [{}, 'must have one of prefix'],
  [{ startsWith: 'a' }, 'startsWith'],
  [{ gt: 'ten' }, '0.gt: must be a number'],
  [{ not: [] }, '0.not'],
  [{ not: { not: 'a' } }, '0.not.0'],
  [null, 'must be a text, a number, true or false'],
])('%j is a mistake in the file', (choice, message) => {
  expect(() => subscriptionWith({ where: { '/a': choice } })).toThrow(message);
});

const keyOf = (id: string, read = orderKeyOf) => read('/id', json(`{"id":${id}}`));

describe('an order key', () => {
  test('is the same for a number and its text, and tells long numbers apart', () => {
    expect(keyOf('17.0')).toBe(keyOf('"17"'));
    expect(keyOf('9007199254740993')).toBe(keyOf('"9007199254740993"'));
    expect(keyOf('9007199254740993')).not.toBe(keyOf('9007199254740992'));
    expect(['null', '{}', '[]'].map((id) => keyOf(id))).toEqual(['', '', '']);
  });

  test('is the first of several values', () => {
    expect(keyOf('[17,18]')).toBe(keyOf('17'));
  });
});

const warnings = (entry: object, ...recent: Item[]) =>
  warningsOf(subscriptionWith(entry), ['shop', 'acme/crm'], recent);

test('"exists": false selects only items without that field', () => {
  const { where } = subscriptionWith({ where: { '/refund': { exists: false } } });
  expect([meets(where, json('{}')), meets(where, json('{"refund":1}'))]).toEqual([true, false]);
});

const withCondition = (written: string) =>
  readSubscriptions(`{"subscriptions":{"one":{"where":{"/n":${written}}}}}`).get('one') ?? expect.fail('missing');
const selects = (written: string, value: string) => meets(withCondition(written).where, json(`{"n":${value}}`));

describe('a number in the file keeps all its digits', () => {
  test('every whole number equals only itself, and has its place among its neighbours', () => {
    fc.assert(
      fc.property(fc.bigInt(-(2n ** 80n), 2n ** 80n), fc.bigInt(-9n, 9n), (n, step) => {
        const written = [`${n}`, `{"not":[${n}]}`, `{"gt":${n}}`, `{"gte":${n}}`, `{"lt":${n}}`, `{"lte":${n}}`];
        expect(written.map((one) => selects(one, `${n + step}`))).toEqual([
          step === 0n,
          step !== 0n,
          step > 0n,
          step >= 0n,
          step < 0n,
          step <= 0n,
        ]);
      }),
    );
  });

  test.each([
    ['820982911946154508', '"820982911946154508"', true],
    ['820982911946154508', '820982911946154500', false],
    ['{"lt":820982911946154500}', '820982911946154499', true],
    ['0.123456789012345678', '0.123456789012345678', true],
    ['0.123456789012345678', '"0.123456789012345678"', true],
    ['0.123456789012345678', '0.123456789012345679', false],
    ['{"gt":1.000000000000000001}', '1.000000000000000002', true],
    ['{"lt":-1.000000000000000001}', '-1', false],
    ['19.989999999999998', '19.99', true],
    ['{"lte":19.989999999999998}', '19.989999999999998', true],
    ['12.50000000000000000', '12.5', true],
  ])('%s and %s: %s', (written, value, expected) => expect(selects(written, value)).toBe(expected));

  test('also in the stored filter, and without a warning', async () => {
    const one = withCondition('{"gt":820982911946154507,"lt":820982911946154509}');
    const outcomes = ['508', '509'].map((end) => outcomeUnder(filterText(one), json(`{"n":820982911946154${end}}`)));
    expect([await Promise.all(outcomes), warningsOf(one, [])]).toEqual([['done', 'filtered'], []]);
  });

  test('and is a mistake where a small one belongs', () => {
    const file = '{"subscriptions":{"one":{"leaseSeconds":30.000000000000000001}}}';
    expect(() => readSubscriptions(file)).toThrow('leaseSeconds: has too many digits');
  });
});

describe('a warning', () => {
  test.each<[object, string]>([
    [{ sources: ['shop', 'shops'] }, 'no webhook source or API client named "shops"'],
    [{ sources: ['shop'], space: 'acme' }, 'named "shop"'],
    [{ where: { '/type': 'invoice.*' } }, 'where "/type": the * in "invoice.*"'],
    [{ where: { '/type': { not: { prefix: 'a*' } } } }, 'the * in "a*"'],
    [{ where: { '/n': { gt: 5, lte: 5 } } }, 'no value can meet'],
    [{ where: { '/n': { gt: 5, lt: 5 } } }, 'no value can meet'],
    [{ where: { '/n': { gte: 5, lt: 5 } } }, 'no value can meet'],
    [{ where: { '/n': { gte: 6, lte: 5 } } }, 'no value can meet'],
    [{ where: { 'query:token': 'x' } }, 'not stored'],
    [{ where: { '/n': { exists: false, prefix: 'a' } } }, 'no value can meet'],
    [{ where: { 'header:Authorization': 'x' } }, 'not stored'],
    [{ orderKey: '/lines/*/n' }, 'only the first one counts'],
  ])('is given for %j', (entry, expected) => {
    expect(warnings(entry)).toEqual([expect.stringContaining(expected)]);
  });

  test.each<[object, string]>([
    [{ where: { '/content/type': 'a' } }, 'none of the newest 2 items has a value there'],
    [{ where: { 'header:x-topic': 'a' } }, 'none of the newest 2'],
    [{ where: { '/kind': { prefix: 'a' } } }, 'none of the newest 2'],
    [{ where: { '/buyer': 'a' } }, 'have an object there'],
    [
      { orderKey: '/order' },
      'orderKey "/order": none of the newest 2 items has a value there. Items without an order key',
    ],
    [{ orderKey: '/buyer' }, 'have an object there'],
    [{ orderKey: '/tags' }, 'only the first one counts'],
  ])('is given for %j once there are items', (entry, expected) => {
    expect(warnings(entry)).toEqual([]);
    expect(warnings(entry, ORDER, ORDER)).toEqual([expect.stringContaining(expected)]);
  });

  test('is about the items of its own sources', () => {
    const entry = { sources: ['shop', 'shops'], where: { '/a': 1 } };
    expect(warnings(entry, json('{}'), json('{"a":1}', { source: 'chat' }))).toEqual([
      'sources: there is no webhook source or API client named "shops" in the default space; for one in a space, set "space" or "spaces"',
      'where "/a": the newest item has no value there',
    ]);
  });

  test('is not given for a header as the order key, nor for the largest exact number', () => {
    const item = json('{"id":9007199254740991}', { details: { headers: { 'x-order': '17' } } });
    expect(warnings({ orderKey: 'header:x-order', where: { '/id': 9_007_199_254_740_991 } }, item)).toEqual([]);
  });

  test.each([
    ['few items', 1_000, null],
    ['many items', 30_000, { order: 'desc' as const, positions: [{ ms: 1, seq: 0 }] }],
  ])('costs one read of a space with %s in %i ms, for all its subscriptions', async (_name, keptMs, next) => {
    useFakeTime();
    const list = vi.fn<ItemStore['list']>().mockResolvedValue({ items: [ORDER], next });
    const all = new SubscriptionWarnings({ store: { list }, senders: () => [] });
    const reads = [];
    for (const ms of [0, keptMs - 1, 1]) {
      vi.advanceTimersByTime(ms);
      await Promise.all(['/type', '/id'].map((orderKey) => all.of(subscriptionWith({ orderKey }))));
      reads.push(list.mock.calls.length);
    }
    expect(reads).toEqual([1, 1, 2]);
  });

  test('is not worked out again while the newest items stay the same', async () => {
    useFakeTime();
    const list = vi.fn<ItemStore['list']>(async () => ({ items: [ORDER], next: null }));
    const all = new SubscriptionWarnings({ store: { list }, senders: () => [] });
    const subscription = subscriptionWith({ orderKey: '/missing' });
    const first = await all.of(subscription);
    vi.advanceTimersByTime(1_000);
    expect(await all.of(subscription)).toBe(first);
  });

  test('is about the newest items of its own space', async () => {
    const items = [json('{"a":1}'), json('{}', { source: 'acme/crm' })];
    const list: ItemStore['list'] = async (_from, _limit, { space } = {}) => ({
      items: items.filter(({ source }) => spaceOf(source) === space),
      next: null,
    });
    const all = new SubscriptionWarnings({ store: { list }, senders: () => [] });
    const where = { '/a': 1 };
    expect(await all.of(subscriptionWith({ where }))).toEqual([]);
    expect(await all.of(subscriptionWith({ where, space: 'acme' }))).toEqual([expect.stringContaining('where "/a"')]);
  });

  test('about an order key comes and goes with the newest items, and needs none that can be read', async () => {
    useFakeTime();
    const list = vi.fn<ItemStore['list']>().mockRejectedValue(new Error('Redis does not respond'));
    const all = new SubscriptionWarnings({ store: { list }, senders: () => [] });
    const ordered = subscriptionWith({ orderKey: '/type' });
    const counts = [(await all.of(ordered)).length];
    for (const item of [json('{}', { id: '2-0-0' }), ORDER]) {
      list.mockResolvedValue({ items: [item], next: null });
      await vi.advanceTimersByTimeAsync(1_000);
      counts.push((await all.of(ordered)).length);
    }
    expect(counts).toEqual([0, 1, 0]);
    expect(list.mock.lastCall?.[0]).toBe('desc');
  });

  test('is not given for a source that only items name, nor for a field that only some items have', () => {
    expect(warnings({ sources: ['former'] }, json('{}', { source: 'former' }))).toEqual([]);
    expect(warnings({ where: { '/buyer': 'a' } }, ORDER, json('{}'), json('{"buyer":"b"}'))).toEqual([]);
    expect(warnings({ where: { '/buyer': { exists: true } } }, ORDER)).toEqual([]);
  });

  test('is not given for what can match, nor for items that the subscription does not get', () => {
    const where = { '/type': { prefix: 'x' }, '/total': { gte: 5, lte: 5 }, '/gone': { exists: false } };
    expect(warnings({ sources: ['shop'], where, orderKey: '/order' }, ORDER, json('{}'))).toEqual([]);
    expect(warnings({ space: 'acme', sources: ['crm'], where: { '/a': 1 } }, ORDER)).toEqual([]);
    expect(warnings({ where: { '/a': 1 } }, json('{}', { source: 'acme/crm' }))).toEqual([]);
  });
});

test('the examples of the manual are valid, and get no warning', () => {
  const page = readFileSync('docs/subscriptions.md', 'utf8');
  const examples = [...page.matchAll(/^\| `(\{ ".*\})` \|/gm)].map(([, where = '']) => JSON.parse(where) as object);
  expect(examples.length).toBeGreaterThan(8);
  expect(examples.flatMap((where) => warningsOf(subscriptionWith({ where }), []))).toEqual([]);
});

describe('a finished item', () => {
  const paid = subscriptionWith({ where: { '/type': 'paid' } });
  const draft = json('{"type":"draft"}');

  test.each([
    ['done', null],
    ['dropped', null],
    ['filtered', 'not-wanted'],
    [null, 'not-wanted'],
  ] as const)('that is %s and does not meet the present filter has this refusal to resend: %s', (outcome, refusal) => {
    expect(refusalToResend(paid, draft, outcome)).toBe(refusal);
  });

  test('is not sent again to another space', () => {
    expect(refusalToResend(paid, json('{"type":"paid"}', { source: 'acme/shop' }), 'done')).toBe('not-found');
  });

  test('of a space is sent again only there', () => {
    const ofSpace = subscriptionWith({ space: 'acme' });
    const refusals = ['acme/shop', 'shop'].map((source) => refusalToResend(ofSpace, json('{}', { source }), 'done'));
    expect(refusals).toEqual([null, 'not-found']);
  });

  test('has no known outcome after it was erased', async () => {
    expect(await outcomeUnder(filterText(paid), null)).toBeNull();
  });

  test('is not sent again without its content', () => {
    const expired = { id: draft.id, source: 'shop', createdAt: '', contentExpired: true } as const;
    expect([null, expired].map((item) => refusalToResend(paid, item, 'done'))).toEqual(['not-found', 'not-found']);
  });

  test('has its outcome by the stored filter, which is unknown if that needs an expired content', async () => {
    const expired = { id: draft.id, source: 'shop', createdAt: '', contentExpired: true } as const;
    const outcomes = (one: object) =>
      Promise.all([draft, expired].map((item) => outcomeUnder(filterText(subscriptionWith(one)), item)));
    expect(await outcomes({})).toEqual(['done', 'done']);
    expect(await outcomes({ where: { '/type': 'paid' } })).toEqual(['filtered', null]);
    expect(await outcomes({ sources: ['payments'] })).toEqual(['filtered', null]);
    expect((await outcomes({ space: 'acme' }))[0]).toBe('filtered');
  });

  test('has no known outcome under a filter of a later version', async () => {
    expect(await outcomeUnder('{"where":{"/type":[{"suffix":"aft"}]}}', draft)).toBeNull();
  });
});

const wanted = (one: object) =>
  ['shop', 'acme/shop'].map((source) => decide(subscriptionWith(one), json('{}', { source })) !== null);

test('a subscription wants only the items of its space', () => {
  expect([wanted({}), wanted({ space: 'acme' })]).toEqual([
    [true, false],
    [false, true],
  ]);
});

const order = (length: number) =>
  json(JSON.stringify({ lines: Array.from({ length }, (_, n) => ({ price: n + 0.5 })) }));

test('a usual item is decided at once, and a long list with pauses', async () => {
  const ranges = Array.from({ length: 100 }, (_, n) => ({ gt: 4_998 + n, lt: 4_999 + n }));
  const subscription = subscriptionWith({ where: { '/lines/*/price': ranges } });
  expect(decideSoon(subscription, order(50))).toBeNull();
  await expect(decideSoon(subscription, order(2_000))).resolves.toBeNull();
  await expect(decideSoon(subscription, order(5_000))).resolves.toEqual({ key: '' });
});
