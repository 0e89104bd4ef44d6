// Sources whose rule makes different events equal, and senders that are rejected, are named.
import { beforeEach, expect, test } from 'vitest';
import { SourceWatch } from '../../../src/features/sources/source-watch.ts';
import { sourceWith } from '../../support/sources.ts';

let nowMs = 1e12;
let warnings: string[];
let acceptedMs: number[];
let watch: SourceWatch;
beforeEach(() => {
  warnings = [];
  acceptedMs = [];
  watch = new SourceWatch({
    repeated: () => {},
    accepted: (_source, atMs) => void acceptedMs.push(atMs),
    warn: (source, problem) => void warnings.push(`${source}: ${problem}`),
    dateMs: () => nowMs,
  });
});

const STRIPE = { scheme: 'stripe', secretFile: 'secret' };
const byContent = sourceWith({ verify: 'none' });
const repeat = (source = byContent, headers = {}, more = {}) =>
  watch.accepted(source, { headers }, [{ id: '1-0-0', isDuplicate: true, differs: false, ...more }]);

test.each([
  ['new delivery ids', (n: number) => repeat(byContent, { 'x-delivery-id': `${n}` })],
  ['new timestamps', (n: number) => repeat(byContent, { 'x-signature-timestamp': `${n}` })],
  ['other contents', () => repeat(sourceWith({ dedupKey: 'body:/order' }), { 'x-shop-id': '1' }, { differs: true })],
  ['a rule in place of that of a preset', () => repeat(sourceWith({ dedupKey: 'body:/order', verify: STRIPE }))],
  ['a preset that compares contents', () => repeat(sourceWith({ verify: { ...STRIPE, scheme: 'xero' } }))],
  ['nothing that tells them apart', () => repeat()],
])('duplicates with %s are named after five, with the setting that cures it', (_name, send) => {
  for (let n = 0; n < 5; n++) send(n);
  expect([warnings, watch.problems]).toEqual([[], []]);
  for (let n = 5; n < 12; n++) send(n);
  expect(warnings).toEqual([expect.stringMatching(/^one: .*"dedupKey"/)]);
  expect(watch.problems).toEqual([
    { kind: 'source-loses-events', name: 'one', text: expect.stringMatching(/^Source one: .*"delivery"/) },
  ]);
  nowMs += 3_600_001;
  expect(watch.problems).toEqual([]);
});

test.each([
  ['the same delivery id', (n: number) => repeat(byContent, { 'x-delivery-id': 'd1', 'x-request-id': `${n}` })],
  ['the same id and another date', (n: number) => repeat(byContent, { 'x-delivery-id': 'd1', date: `${n}` })],
  ['the attempts of our proxy, which are no duplicates', () => repeat(byContent, {}, { isDuplicate: false })],
  ['an id of its event as the key', () => repeat(sourceWith({ dedupKey: 'header:x-event-id' }))],
  ['the rule of a preset', () => repeat(sourceWith({ verify: { scheme: 'stripe', secretFile: 'secret' } }))],
  ['an id of Standard Webhooks', (n: number) => repeat(byContent, { 'webhook-id': 'm1', 'webhook-timestamp': `${n}` })],
  ['an id of Svix', (n: number) => repeat(byContent, { 'svix-id': 'm1', 'svix-timestamp': `${n}` })],
  ['each delivery as the key', () => repeat(sourceWith({ dedupKey: 'delivery' }))],
  ['other groups', (n: number) => repeat(sourceWith({ items: 'body:/*' }), { 'x-delivery-id': `${n}` })],
  ['another event each time, after deliveries that failed', (n: number) => repeat(byContent, {}, { id: `${n}` })],
])('a sender that repeats events with %s is right', (_name, send) => {
  for (let n = 0; n < 50; n++) send(n);
  expect([warnings, watch.problems]).toEqual([[], []]);
});

test('a source that rejects five deliveries and accepts none is named, until it accepts one', () => {
  for (let n = 0; n < 7; n++) watch.rejected('one');
  expect(warnings).toEqual([expect.stringContaining('one: deliveries are rejected')]);
  expect(watch.problems).toHaveLength(1);
  repeat(byContent, {}, { isDuplicate: false });
  expect(watch.problems).toEqual([]);
});

test('duplicates that are more than an hour apart do not add up', () => {
  for (let n = 0; n < 12; n++) {
    nowMs += 3_600_001;
    repeat();
  }
  expect([warnings, watch.problems]).toEqual([[], []]);
});

test('a source that rejected deliveries is no longer named an hour later', () => {
  for (let n = 0; n < 5; n++) watch.rejected('one');
  nowMs += 3_599_000;
  expect(watch.problems).toHaveLength(1);
  nowMs += 2_000;
  expect(watch.problems).toEqual([]);
});

test('the time of the last webhook is reported once a second, also while they keep coming', () => {
  const startMs = nowMs;
  for (let n = 0; n < 5; n++, nowMs += 500) repeat();
  expect(acceptedMs.map((ms) => ms - startMs)).toEqual([0, 1_000, 2_000]);
});

const found = (id: number, isDuplicate: boolean) => ({ id: `${id}-0-0`, isDuplicate, differs: false });

test('a duplicate is noticed among new items, and after thousands of others', () => {
  watch.accepted(
    byContent,
    { headers: {} },
    Array.from({ length: 6_000 }, (_, n) => found(n, false)),
  );
  for (let n = 0; n < 5; n++) watch.accepted(byContent, { headers: {} }, [found(6_000 + n, false), found(n, true)]);
  expect(watch.problems).toHaveLength(1);
});

test('an item is forgotten after ten thousand others, so that the watch does not grow', () => {
  watch.accepted(
    byContent,
    { headers: {} },
    Array.from({ length: 10_005 }, (_, n) => found(n, false)),
  );
  for (let n = 0; n < 5; n++) watch.accepted(byContent, { headers: {} }, [found(n, true)]);
  expect(watch.problems).toEqual([]);
});

test('rejections of different sources do not add up', () => {
  for (let n = 0; n < 4; n++) for (const source of ['one', 'two']) watch.rejected(source);
  expect([warnings, watch.problems]).toEqual([[], []]);
});
