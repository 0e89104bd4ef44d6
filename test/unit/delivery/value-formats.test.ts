// Amounts and times in placeholders.
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { previewOf } from '../../../src/features/delivery/templates/body-preview.ts';
import type { Source } from '../../../src/features/sources/source.ts';
import { readSubscriptions } from '../../../src/features/delivery/subscription-file.ts';
import { bodyOf, itemWith, writtenFor } from '../../support/own-body.ts';

test.each<readonly [string, object, string]>([
  ['/a|cents', { a: 1990 }, '19.90'],
  ['/a|cents', { a: '-5', currency: 'eur' }, '-0.05'],
  ['/a|cents', { a: '1990.0' }, '19.90'],
  ['/a|cents', { a: 0, currency: null }, '0.00'],
  ['/a|cents', { a: 1990, currency: 'jpy' }, '1990'],
  ['/a|cents', { a: 1990, currency: 'KWD' }, '1.990'],
  ['/a|cents', { a: 500, currency: 'huf' }, '5.00'],
  ['/o/p/a|cents', { currency: 'usd', o: { currency: 'krw', p: { a: 1990 } } }, '1990'],
  ['/a|cents:JPY', { a: 1990, currency: 'usd' }, '1990'],
  ['/a|cents:/code', { a: 1990, code: 'JPY' }, '1990'],
  ['/l/*/a|cents', { l: [{ a: 1 }, { a: null }, { a: 200 }] }, '0.01, 2.00'],
  ['/a|time:Europe/Berlin', { a: 1814428800 }, '2027-07-01 10:00'],
  ['/a|time:Europe/Berlin', { a: '1798758000.000200' }, '2027-01-01 00:00'],
  ['/a|time:Asia/Kolkata', { a: 1814428800000 }, '2027-07-01 13:30'],
  ['/a|time', { a: 1814428800000000 }, '2027-07-01 08:00 UTC'],
  ['/a|time', { a: '1814428800000000000' }, '2027-07-01 08:00 UTC'],
  ['/a|time:America/New_York', { a: '2027-07-01T10:00:59+02:00' }, '2027-07-01 04:00'],
  ['/a|time', { a: 2027070110 }, '2034-03-27 11:01 UTC'],
  ['/a|b', { 'a|b': 'a field' }, 'a field'],
])('{body:%s} of %j is %s', (name, event, text) => {
  expect(bodyOf({ body: `{body:${name}}` }, event)).toBe(text);
});

test.for<readonly [string | null, string, object, string, string?]>([
  ['adyen', '/a|cents', { a: 1990, currency: 'IDR' }, '1990'],
  ['adyen', '/a|cents', { a: 1990, currency: 'UGX' }, '1990'],
  ['adyen', '/a|cents:clp', { a: 1990 }, '19.90'],
  [null, '/NotificationRequestItem/a|cents:CVE', { NotificationRequestItem: { a: 1990 } }, '1990'],
  ['stripe', '/a|cents', { a: 1900, currency: 'isk' }, '19.00'],
  ['stripe', '/x_amount|cents', { x_amount: 1990, x_currency: 'jpy', currency: 'usd' }, '1990'],
  ['square', '/a|cents', { a: 1900, currency: 'ISK' }, '1900'],
  ['paddle', '/o/a|cents', { o: { a: '1990' }, currency_code: 'JPY' }, '1990'],
  ['telegram', '/a|cents', { a: 50, currency: 'XTR' }, '50'],
  ['twitch', '/o/a|cents', { o: { a: 1900, decimal_places: 2, currency: 'JPY' } }, '19.00'],
  ['shopify', '/price|cents', { price: '20.0', currency: 'EUR' }, '20.0', 'does not write amounts in cents'],
  ['woocommerce', '/total|cents', { total: '1990', currency: 'HUF' }, '1990', 'does not write amounts in cents'],
  ['woocommerce', '/fee_cents|cents', { fee_cents: 150, currency: 'EUR' }, '1.50'],
  ['woocommerce', '/meta_data/0/value|cents', { meta_data: [{ value: 150 }], currency: 'EUR' }, '1.50'],
  ['hubspot', '/propertyValue|cents:EUR', { propertyName: 'amount', propertyValue: '150' }, '150', 'in cents'],
  ['hubspot', '/propertyValue|cents:EUR', { propertyName: 'amount_cents', propertyValue: '150' }, '1.50'],
  ['meta', '/item_price|cents', { item_price: 30, currency: 'USD' }, '30', 'in cents'],
  ['meta', '/amount/value|cents', { amount: { value: 150, offset: 100 }, currency: 'INR' }, '1.50'],
  ['adyen', '/paidAmountValue|cents', { paidAmountValue: '150', paidAmountCurrency: 'JPY' }, '150'],
  [
    'stripe',
    '/currency_conversion/a|cents',
    { currency_conversion: { a: 150, source_currency: 'usd' }, currency: 'jpy' },
    '1.50',
  ],
  ['stripe', '/currency_options/jpy/a|cents', { currency_options: { jpy: { a: 150 } }, currency: 'usd' }, '150'],
  [
    'stripe',
    '/data/previous_attributes/a|cents',
    { data: { object: { currency: 'jpy' }, previous_attributes: { a: 150 } } },
    '150',
  ],
  ['meta', '/amount/value|cents', { amount: { value: 1500, offset: 1000 }, currency: 'INR' }, '1.500'],
  ['github', '/monthly_price_in_dollars|cents:USD', { monthly_price_in_dollars: 5 }, '5', 'in cents'],
  ['github', '/monthly_price_in_cents|cents:USD', { monthly_price_in_cents: 500 }, '5.00'],
  ['telegram', '/paid_star_count|cents', { paid_star_count: 50 }, '50', 'in cents'],
  [null, '/a|cents', { a: 1990 }, '19.90', 'no currency was found'],
  [null, '/a|cents', { a: 1990, currency_code: 978 }, '19.90', 'no currency was found'],
  [null, '/o/a|cents', { o: { a: 1990, currencyCode: '392' }, currency: 'JPY' }, '1990'],
  [null, '/a|cents', { a: 1990, currency: 'IDR' }, '19.90', 'senders differ'],
  [null, '/a|cents', { a: 1990, currency: 'BTC' }, '1990', 'are unknown'],
  [null, '/a|time:Europe/Berlin', { a: '2026-07-01T23:30:00' }, '2026-07-01T23:30:00', 'no offset'],
  [null, '/a|time', { a: '2026-07-01 23:30' }, '2026-07-01 23:30', 'no offset'],
  [null, '/a_gmt|time:Europe/Berlin', { a_gmt: '2026-07-01T21:30:00' }, '2026-07-01 23:30'],
  ...[0, -1, 3600, 253402300799, '639185382000000000', '0001-01-01T00:00:00Z', '0000-00-00 00:00:00'].map(
    (a) => [null, '/a|time', { a }, String(a), 'not look like a real time'] as const,
  ),
])('from %s, the preview of {body:%s} of %j is %s', async ([senderName, name, event, text, warning]) => {
  const sources = new Map([['shop', { space: 'acme', senderName } as Source]]);
  const deps = { sources, notices: null, publicUrl: 'https://items.example' };
  expect(
    await previewOf({ as: 'item', body: `{body:${name}}` }, [itemWith(event), itemWith(event)], deps),
  ).toMatchObject({
    bodies: [{ body: text }, { body: text }],
    warnings: [warning ?? []].flat().map((part) => expect.stringContaining(part)),
  });
});

test('an amount keeps all its digits', () => {
  fc.assert(
    fc.property(fc.bigInt(-(10n ** 20n), 10n ** 20n), (cents) => {
      const text = bodyOf({ body: '{body:/a|cents}' }, `{"a":${cents}}`);
      expect([/^-?(?:0|[1-9]\d*)\.\d\d$/.test(text), BigInt(text.replace('.', ''))]).toEqual([true, cents]);
    }),
  );
});

test('the result is a text also in JSON, a missing value gets its default, and other bars stay', () => {
  const body = { a: '{body:/a|cents}', b: '{body:/b|time}', at: '{createdAt|time:Asia/Tokyo} {id|name}' };
  const written = bodyOf({ body, defaults: { 'body:/b|time': 'never' } }, { a: 1990, b: '' });
  expect(JSON.parse(written)).toEqual({ a: '19.90', b: 'never', at: '1970-01-01 09:00 {id|name}' });
});

test.each<readonly [string, object]>([
  ['/a|cents', { a: 19.9 }],
  ['/a|cents', { a: '20.00' }],
  ['/a|cents', { a: '20.000', currency: 'kwd' }],
  ['/a|cents', { a: { value: 1 } }],
  ['/a|cents', { a: 1, currency: '€' }],
  ['/a|cents', { a: 1990, currency: { code: 'JPY' } }],
  ['/a|cents:/code', { a: 1 }],
  ['/l/*/a|cents', { l: ['jpy', 'usd'].map((currency) => ({ a: 1, currency })) }],
  ['/a|time', { a: 'tomorrow' }],
  ['/a|time', { a: 20270701 }],
  ['/a|time', { a: '202707011000' }],
  ['/a|time', { a: '20270701100000' }],
  ['/a|time', { a: '20270701100000123' }],
  ['/a|time', { a: '2027-02-30T10:00Z' }],
  ['/a|time', { a: '9'.repeat(30) }],
])('{body:%s} of %j is not guessed, also with a default', (name, event) => {
  const { error } = writtenFor({ body: `{body:${name}}`, defaults: { [`body:${name}`]: '' } }, event);
  expect(error).toContain(`the value for {body:${name}} is not`);
});

const read =
  (push: object, more = {}) =>
  () =>
    readSubscriptions(
      JSON.stringify({ subscriptions: { a: { ...more, push: { url: 'https://a.example', ...push } } } }),
    );

test.each(['body:/a|time:Berlin', 'body:/a|cents:euro', 'createdAt|date'])('{%s} is an error', (name) => {
  for (const push of [{ body: `{${name}}` }, { body: 'a', url: `https://a.example/{${name}}` }])
    expect(read(push)).toThrow('the formats are');
});

test('the times of a notice need no default', () => {
  expect(read({ body: '{body:/since|time:UTC} {createdAt|time:UTC}' }, { space: '_service' })).not.toThrow();
});
