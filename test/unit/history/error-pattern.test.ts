// Which errors are one group.
import { expect, test } from 'vitest';
import { groupIdOf } from '../../../src/features/history/error-pattern.ts';

const idOf = (answer: string, status = 500): string => groupIdOf({ error: `status ${status}`, status, answer });
const page = (text: string): string =>
  `<!DOCTYPE html><html><head><style>${'p { margin: 0 } '.repeat(20)}</style></head><pre>${text}</pre>`;

test.each([
  ['order 7 has no currency', 'order #4711 has no currency'],
  [
    '{"error":"amount -12.50 is too low","at":"2027-01-31T09:00:00.123Z"}',
    '{"error":"amount 3 is too low","at":"2027-02-01T10:00:00+01:00"}',
  ],
  ['no row 3f2504e0-4f89-41d3-9a0c-0305e82c3301', 'no row aaaaaaaa-bbbb-4ccc-8ddd-eeeeeeeeeeee'],
  ["No such customer: 'cus_NffrFeUfNV2Hib'", "No such customer: 'cus_QwErTyabcdefgh'"],
  ['unknown session cs_test_a1B2c3', 'unknown session cs_test_aBcDeFgHiJ'],
  ['trace V1StGXR8_Z5jdHi6B-myT failed', 'trace aXbYcZdWeVfUgThS failed'],
  ['Key (email)=(erika@example.com) already exists.', 'Key (email)=(max.m+shop@example.org) already exists.'],
  ['locked since Mon, 01 Feb 2027 09:00:00 GMT', 'locked since Sun, 31 Jan 2027 23:59:59 GMT'],
  ['timeout after 950ms at 10.0.0.7:5432', 'timeout after 1.2s at 10.0.12.1:5432'],
  ['no trace aXbYcZdWeVfU', 'no trace QrStUvWxYzAb'],
  ['no commit deadbeef', 'no commit 3f2504e0'],
  ['no account for erika@example.com', 'no account for max@example.org'],
  ['unknown skus ["a1", "b2"]', 'unknown skus ["c3"]'],
  ['order 7\n  is locked ', 'order 8 is locked'],
  ['missing lines [1, 2, 3]', 'missing lines [7]'],
  ['Cannot POST /orders/17/pay', 'Cannot POST /orders/4711/pay'],
  [`order 1 ${'is wrong '.repeat(200)}`.slice(0, 999), `order 123456 ${'is wrong '.repeat(200)}`.slice(0, 999)],
])('one group %#', (a, b) => {
  expect(idOf(a)).toBe(idOf(b));
});

test.each([
  ['order 7 has no currency', 'order 7 has no customer'],
  ['{"code":"card_declined"}', '{"code":"card_expired"}'],
  ['AUTHENTICATION failed', 'AUTHORIZATION failed'],
  ['amount < limit: currency is missing', 'amount < limit: customer is missing'],
  ['IOError', 'OSError'],
  ['X-Api-Key-Id is missing', 'X-Org-Ref-Id is missing'],
  ['NullPointerException', 'IllegalStateException'],
  ['Cannot POST /orders/17', 'Cannot POST /refunds/17'],
  ['{"error":"order_17:missing_currency"}', '{"error":"order_17:missing_customer"}'],
  [page('currency is missing'), page('the database is down')],
])('two groups %#', (a, b) => {
  expect(idOf(a)).not.toBe(idOf(b));
});

test('errors with the same answer stay apart, and so do statuses with the same error', () => {
  const failure = { error: 'rejected', status: 500, answer: 'sorry' };
  const ids = [failure, { ...failure, error: 'timed out' }, { ...failure, status: 404 }].map(groupIdOf);
  expect(new Set(ids).size).toBe(3);
});

test('statuses stay apart, also when their answers are no longer kept', () => {
  expect(idOf('', 500)).not.toBe(idOf('', 404));
  const bare = ['status 500', 'status 404'].map((error) => groupIdOf({ error, status: null, answer: null }));
  expect(bare).toEqual([idOf('', 500), idOf('', 404)]);
});
