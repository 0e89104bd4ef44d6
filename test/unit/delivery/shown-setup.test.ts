// What is shown of the entry of a subscription.
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { shownAddress, shownSetup } from '../../../src/features/delivery/shown-setup.ts';
import { readSubscriptions } from '../../../src/features/delivery/subscription-file.ts';

const setupOf = (entry: object) =>
  shownSetup(readSubscriptions(JSON.stringify({ subscriptions: { shop: entry } })).get('shop')!);

test.each([
  ['https://shop.example/api/v2/webhooks/order-paid', 'https://shop.example/api/v2/webhooks/order-paid'],
  ['http://localhost:3000/stripeWebhook/index.php', 'http://localhost:3000/stripeWebhook/index.php'],
  ['https://shop.example', 'https://shop.example/'],
  ['https://jo:hunter2@shop.example/in/?code=abc#abc', 'https://shop.example/in/?…'],
  ['https://chat.example/services/T01AB/B02CD/Xy7Zq', 'https://chat.example/services/…'],
  ['https://flows.example/hooks/catch/123456/abode/', 'https://flows.example/hooks/catch/…'],
  ['https://bots.example/bot123:AAbc/send', 'https://bots.example/…'],
  ['https://shop.example/in/token/banana', 'https://shop.example/in/…'],
  ['https://shop.example/in/correct-horse-battery', 'https://shop.example/in/…'],
  ['https://shop.example/in/qxzvbmeo', 'https://shop.example/in/…'],
  ['https://shop.example/in;session=abc', 'https://shop.example/…'],
])('%s is shown as %s', (address, shown) => {
  expect(shownAddress(new URL(address))).toBe(shown);
});

test('no random secret is shown, wherever it is in the path', () => {
  const bytes = fc.noBias(fc.uint8Array({ minLength: 12, maxLength: 32 }));
  const encoding = fc.constantFrom<BufferEncoding>('hex', 'base64url');
  fc.assert(
    fc.property(bytes, encoding, fc.constantFrom('/', '/hooks/', '/hooks/in-'), (secret, as, before) => {
      const url = new URL(`https://shop.example${before}${Buffer.from(secret).toString(as)}/orders`);
      expect(shownAddress(url)).toMatch(/^https:\/\/shop\.example(\/hooks)?\/…$/);
    }),
    { numRuns: 1_000 },
  );
});

test('an entry has its defaults, and names none of its files', () => {
  expect(setupOf({ push: { urlFile: 'shop.url', secretFile: 'shop.secret' }, orderKey: '/order' })).toEqual({
    push: { address: null, as: 'item', timeoutSeconds: 15, concurrency: 10, perSecond: null },
    filter: [],
    orderKey: '/order',
    whenParked: 'wait',
    leaseSeconds: 30,
    retryAfterSeconds: [5, 300, 1_800, 7_200, 18_000, 36_000],
    parkAfter: { seconds: 691_200 },
  });
});

test.each([
  [['paid', 7, true], '/a is "paid", or is 7, or is true'],
  [{ contains: ['vip', 7] }, '/a contains "vip" or 7'],
  [{ prefix: ['order.', 'refund.'] }, '/a begins with "order." or "refund."'],
  [{ gte: 10, lt: '820982911946154508' }, '/a is at least 10 and is under 820982911946154508'],
  [[{ exists: false }, { gt: 1, lte: 2 }], '/a is missing, or is over 1 and is at most 2'],
  [{ exists: true, not: ['test', { prefix: 'x' }] }, '/a exists and is not "test" and not (begins with "x")'],
])('the condition %j reads: %s', (condition, text) => {
  expect(setupOf({ where: { '/a': condition } }).filter).toEqual([text]);
});
