// The subscriptions file: valid entries, a line for each mistake, and which items a filter selects.
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { FileError } from '../../../src/lib/json-file/json-file.ts';
import { meets } from '../../../src/features/delivery/item-filter.ts';
import { readSubscriptions } from '../../../src/features/delivery/subscription-file.ts';

const subscriptionsIn = (subscriptions: object) => readSubscriptions(JSON.stringify({ subscriptions }));
const subscriptionWith = (entry: object) => subscriptionsIn({ one: entry }).get('one') ?? expect.fail('missing');

test('a subscription without fields gets every new item', () => {
  expect(subscriptionWith({})).toEqual({
    name: 'one',
    where: [],
    from: 'now',
    leaseMs: 30_000,
    retryAfterMs: [5_000, 300_000, 1_800_000, 7_200_000, 18_000_000, 36_000_000],
    parkAfter: { ms: 691_200_000 },
  });
});

test('times have a unit, and the first item can be chosen by its time', () => {
  const given = { from: '2027-01-31T01:00:00+01:00', retryAfter: ['1s', '2m'], parkAfter: '3h', leaseSeconds: 43_200 };
  expect(subscriptionWith(given)).toMatchObject({
    from: { timeMs: Date.UTC(2027, 0, 31) },
    retryAfterMs: [1_000, 120_000],
    parkAfter: { ms: 10_800_000 },
    leaseMs: 43_200_000,
  });
});

test.each(['wait', 'continue'])('with an order key, whenParked can be %s', (whenParked) => {
  expect(subscriptionWith({ orderKey: '/order', whenParked })).toMatchObject({ orderKey: '/order', whenParked });
});

test('the examples of the documentation are right', () => {
  const page = readFileSync(new URL('../../../docs/subscriptions.md', import.meta.url), 'utf8');
  const examples = [...page.matchAll(/```json\n(\{.*?)```/gs)].map(([, text = '']) => [
    ...readSubscriptions(text).keys(),
  ]);
  expect(examples).toEqual([['billing', 'warehouse'], ['prices'], ['invoices'], ['build']]);
});

test('every mistake has a line with its field path', () => {
  const wrong = {
    'Not a name': {},
    'a.dot': {},
    a: { source: ['shop'], leaseSeconds: 0, from: 'yesterday' },
    b: { where: { type: 'x', '/type': [null] }, retryAfter: ['5 s'], parkAfter: '99d', whenParked: 'continue' },
    c: { sources: [], orderKey: 'order', leaseSeconds: 43_201 },
  };
  let lines: string[] = [];
  try {
    subscriptionsIn(wrong);
  } catch (error) {
    if (!(error instanceof FileError)) throw error;
    lines = error.message.split('\n');
  }
  const paths = lines.map((line) => line.slice('subscriptions.'.length, line.indexOf(': ')));
  expect(paths.toSorted()).toEqual(
    [
      'Not a name',
      'a.dot',
      'a',
      'a.leaseSeconds',
      'a.from',
      'b.where.type',
      'b.where./type.0',
      'b.retryAfter.0',
      'b.parkAfter',
      'c.sources',
      'c.orderKey',
      'c.leaseSeconds',
    ].toSorted(),
  );
  expect(subscriptionWith({ parkAfter: 5 }).parkAfter).toEqual({ attempts: 5 });
  expect(() => subscriptionWith({ whenParked: 'continue' })).toThrow('subscriptions.one.whenParked: needs orderKey');
  expect(() => readSubscriptions('{')).toThrow('it is not valid JSON');
});

const wants = (where: object, text: string, headers = {}, kind: 'json' | 'string' = 'json') =>
  meets(subscriptionWith({ where }).where, { content: { kind, text }, details: { headers } });

test('a filter compares JSON fields, form fields and headers as text', () => {
  const paid = { '/type': ['invoice.paid', 'invoice.failed'] };
  expect(wants(paid, '{"type":"invoice.paid"}')).toBe(true);
  expect(wants(paid, '{"type":"invoice.draft"}')).toBe(false);
  expect(wants(paid, '{"kind":"invoice.paid"}')).toBe(false);
  expect(wants(paid, 'type=invoice.paid&id=1', {}, 'string')).toBe(true);
  expect(wants(paid, 'a text with type=invoice.paid', {}, 'string')).toBe(false);
  expect(wants({ '/order/lines/0/id': 17, '/live': true }, '{"live":true,"order":{"lines":[{"id":17}]}}')).toBe(true);
  expect(wants({ '/a': 'x', '/b': 'y' }, '{"a":"x","b":"x"}')).toBe(false);
  expect(wants({ 'header:X-Shopify-Topic': 'orders/paid' }, '{}', { 'x-shopify-topic': 'orders/paid' })).toBe(true);
  expect(wants({ 'header:x-shopify-topic': 'orders/paid' }, '{}')).toBe(false);
});

test.each(['0s', '5', '1.5h', '5ms', '31d', '721h'])('%s is no pause', (pause) => {
  expect(() => subscriptionWith({ retryAfter: ['30d', pause] })).toThrow(/^subscriptions\.one\.retryAfter\.1: [^\n]*$/);
});

const withSubscriptions = (length: number) =>
  subscriptionsIn(Object.fromEntries(Array.from({ length }, (_, n) => [`s${n}`, {}])));

test('a file has at most 100 subscriptions', () => {
  expect(withSubscriptions(100).size).toBe(100);
  expect(() => withSubscriptions(101)).toThrow('must be at most 100');
});

const pushWith = (more: object) =>
  subscriptionWith({ push: { url: 'https://a.example', secretFile: 'a.secret', ...more } }).push;

test('an endpoint gets items as JSON, ten at a time, and has 15 seconds for each', () => {
  expect(pushWith({})).toMatchObject({ as: 'item', concurrency: 10, timeoutSeconds: 15, accept: [], allow: [] });
});

test('a rate can be below one a second, and is given in one unit', () => {
  expect([{ perSecond: 0.2 }, { perMinute: 12 }].map((rate) => pushWith(rate)?.perSecond)).toEqual([0.2, 0.2]);
  expect(() => pushWith({ perSecond: 0.00001 })).toThrow('perSecond');
  expect(() => pushWith({ perSecond: 1, perMinute: 12 })).toThrow('perMinute: cannot be combined with perSecond');
});

test('a delay is a time with a unit', () => {
  expect(subscriptionWith({ delay: '30s' }).delayMs).toBe(30_000);
  for (const delay of [30, '30', '0s', '31d']) expect(() => subscriptionWith({ delay })).toThrow('one.delay: ');
});

const namesOf = (length: number): string[] => Array.from({ length }, (_, n) => `name-${n}`);
const headerFilesOf = (count: number) => Object.fromEntries(namesOf(count).map((name) => [name, 'file']));

test.each<[string, number, number, (n: number) => unknown]>([
  ['sources', 1, 200, (n) => subscriptionWith({ sources: namesOf(n) })],
  ['leaseSeconds', 1, 43_200, (n) => subscriptionWith({ leaseSeconds: n })],
  ['retryAfter', 1, 32, (n) => subscriptionWith({ retryAfter: Array(n).fill('1s') })],
  ['parkAfter', 1, 1_000, (n) => subscriptionWith({ parkAfter: n })],
  ['where', 1, 100, (n) => subscriptionWith({ where: { '/type': namesOf(n) } })],
  ['prefix', 1, 1_000, (n) => subscriptionWith({ where: { '/type': { prefix: 'x'.repeat(n) } } })],
  ['accept', 200, 599, (n) => pushWith({ accept: [n] })],
  ['timeoutSeconds', 1, 300, (n) => pushWith({ timeoutSeconds: n })],
  ['concurrency', 1, 1_000, (n) => pushWith({ concurrency: n })],
  ['perSecond', 1, 10_000, (n) => pushWith({ perSecond: n })],
  ['perMinute', 1, 600_000, (n) => pushWith({ perMinute: n })],
])('the size of %s is from %i to %i', (field, least, most, read) => {
  for (const size of [least, most]) expect(() => read(size)).not.toThrow();
  for (const size of [least - 1, most + 1]) expect(() => read(size)).toThrow(field);
});

test.each<[string, number, (n: number) => unknown]>([
  ['headerFiles', 16, headerFilesOf],
  ['allow', 16, (n) => Array(n).fill('10.2.0.0/16')],
  ['accept', 32, (n) => Array(n).fill(409)],
])('%s has at most %i entries', (field, most, entriesOf) => {
  expect(() => pushWith({ [field]: entriesOf(most) })).not.toThrow();
  expect(() => pushWith({ [field]: entriesOf(most + 1) })).toThrow(field);
});

test('a single address allows an endpoint no other one', () => {
  expect(pushWith({ allow: ['10.2.3.4', 'fd00::1'] })?.allow).toEqual([
    ['10.2.3.4', 32],
    ['fd00::1', 128],
  ]);
});

test.each([
  ':pw@a.example',
  ...['apiKey', 'client_secret', 'pass', 'password', 'auth', 'Signature'].map((name) => `a.example?id=1&${name}=x`),
])('the address https://%s belongs into a file', (address) => {
  expect(() => pushWith({ url: `https://${address}` })).toThrow('name it in urlFile');
});

test.each(['Host', 'Content-Length', 'Transfer-Encoding', 'Webhook-Signature', 'Item-Integration-Push'])(
  'the header %s cannot come from a file, but one that only contains its name can',
  (name) => {
    expect(() => pushWith({ headerFiles: { [name]: 'a' } })).toThrow('is a header that the service sets');
    const headerFiles = { [`X-${name}`]: 'a', [`${name}-Id`]: 'b' };
    expect(pushWith({ headerFiles })).toMatchObject({ headerFiles });
  },
);
