// A receipt proves one attempt in one subscription, at every instance with the same secret.
import { expect, test } from 'vitest';
import { readReceipt, receiptOf } from '../../../src/features/delivery/receipt.ts';

const SECRET = Buffer.alloc(32, 7);
const ATTEMPT = { attempt: '3-1000-0.2.0.c0ffee', attemptNumber: 12, failingSinceMs: 1_800_000_000_000 };
const RECEIPT = receiptOf(ATTEMPT, 'billing', SECRET);

test.each([ATTEMPT, { ...ATTEMPT, failingSinceMs: null }])('the receipt of %j gives it back', (attempt) => {
  expect(readReceipt(receiptOf(attempt, 'billing', SECRET), 'billing', SECRET)).toEqual(attempt);
});

test('a receipt stays the same, because a worker can report to an instance of another release', () => {
  expect(RECEIPT).toBe('3-1000-0.2.0.c0ffee_12_1800000000000_699c5eadbedef8e3dabc714a671b8053');
});

test.each([
  ['another item', RECEIPT.replace('3-1000', '3-1001')],
  ['another number', RECEIPT.replace('_12_', '_1_')],
  ['another time', RECEIPT.replace('_1800', '_1900')],
  ['a signature that is cut off', RECEIPT.slice(0, -1)],
  ['more after its signature', `${RECEIPT}0`],
])('a receipt with %s proves nothing', (_name, receipt) => {
  expect(readReceipt(receipt, 'billing', SECRET)).toBeNull();
});

test('a receipt proves nothing in another subscription, or with another secret', () => {
  expect(readReceipt(RECEIPT, 'audit', SECRET)).toBeNull();
  expect(readReceipt(RECEIPT, 'billing', Buffer.alloc(32, 8))).toBeNull();
});
