// The subscriptions file: valid entries, a line for each mistake, and which items a filter selects.
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { FileError } from '../../../src/access/json-file.ts';
import { meets } from '../../../src/subscriptions/item-filter.ts';
import { readSubscriptions } from '../../../src/subscriptions/subscription-file.ts';

const subscriptionsIn = (subscriptions: object) => readSubscriptions(JSON.stringify({ subscriptions }));
const subscriptionWith = (entry: object) => subscriptionsIn({ one: entry }).get('one') ?? expect.fail('missing');

test('a subscription without members gets every new item', () => {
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

test('the examples of the documentation are right', () => {
  const page = readFileSync(new URL('../../../docs/subscriptions.md', import.meta.url), 'utf8');
  const examples = [...page.matchAll(/```json\n(.*?)```/gs)].map(([, text = '']) => [
    ...readSubscriptions(text).keys(),
  ]);
  expect(examples).toEqual([['billing', 'warehouse']]);
});

test('every mistake has a line with its place', () => {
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
  const places = lines.map((line) => line.slice('subscriptions.'.length, line.indexOf(': ')));
  expect(places.toSorted()).toEqual(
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

test('a filter compares members, form fields and headers as text', () => {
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
