// Sources whose rule makes different events equal, and senders that are rejected, are named.
import { beforeEach, expect, test } from 'vitest';
import { SourceWatch } from '../../../src/sources/source-watch.ts';
import { sourceWith } from '../../support/sources.ts';

let nowMs = 1e12;
let warnings: string[];
let watch: SourceWatch;
beforeEach(() => {
  warnings = [];
  watch = new SourceWatch({
    repeated: () => {},
    accepted: () => {},
    warn: (source, problem) => void warnings.push(`${source}: ${problem}`),
    dateMs: () => nowMs,
  });
});

const byContent = sourceWith({ verify: 'none' });
const repeat = (source = byContent, headers = {}, more = {}) =>
  watch.accepted(source, { headers }, [{ id: '1-0-0', isDuplicate: true, differs: false, ...more }]);

test.each([
  ['new delivery ids', (n: number) => repeat(byContent, { 'x-delivery-id': `${n}` })],
  ['new timestamps', (n: number) => repeat(byContent, { 'x-signature-timestamp': `${n}` })],
  ['other contents', () => repeat(sourceWith({ dedupKey: 'body:/order' }), { 'x-shop-id': '1' }, { differs: true })],
  ['nothing that tells them apart', () => repeat()],
])('duplicates with %s are named after five, with the setting that cures it', (_name, send) => {
  for (let n = 0; n < 5; n++) send(n);
  expect([warnings, watch.problems]).toEqual([[], []]);
  for (let n = 5; n < 12; n++) send(n);
  expect(warnings).toEqual([expect.stringMatching(/^one: .*"dedupKey"/)]);
  expect(watch.problems).toEqual([expect.stringMatching(/^Source one: .*"delivery"/)]);
  nowMs += 3_600_001;
  expect(watch.problems).toEqual([]);
});

test.each([
  ['the same delivery id', (n: number) => repeat(byContent, { 'x-delivery-id': 'd1', 'x-request-id': `${n}` })],
  ['an id of its event as the key', () => repeat(sourceWith({ dedupKey: 'header:x-event-id' }))],
  ['the rule of a preset', () => repeat(sourceWith({ verify: { scheme: 'stripe', secretFile: 'secret' } }))],
  ['an id of Standard Webhooks', (n: number) => repeat(byContent, { 'webhook-id': 'm1', 'webhook-timestamp': `${n}` })],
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

test('duplicates with another query are named, also if another instance has saved their items', () => {
  for (let n = 0; n < 5; n++) repeat(byContent, {}, { id: `${n}-0-0`, differs: true, hasOtherQuery: true });
  expect(watch.problems).toHaveLength(1);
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
