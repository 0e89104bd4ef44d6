// What a row of the list shows of an event.
import fc from 'fast-check';
import { expect, test, vi } from 'vitest';
import { JsonValue } from '../../../src/model/body/json-value.ts';
import type { NewItem } from '../../../src/model/content.ts';
import { eventTypeOf } from '../../../src/features/search/event-type.ts';
import { previewOf } from '../../../src/features/search/preview.ts';
import { treeOf } from '../../../src/features/search/row-tree.ts';
import { atOnce } from '../../../src/features/search/work.ts';
import { event } from '../../../stack/events.ts';
import { newItem } from '../../support/new-item.ts';

function rowOf(text: string, headers: Record<string, string> = {}) {
  const content = { kind: /^[[{]/.test(text) ? 'json' : 'string', text } as const;
  const item: NewItem = { content, details: {}, original: { method: 'POST', query: '', headers } };
  const tree = atOnce(treeOf(item));
  const type = eventTypeOf(item, tree);
  return { type, preview: previewOf(text, tree, type) };
}

test.each([
  ['checkout.session.completed', '{"object":"event","type":"checkout.session.completed"}', {}],
  [
    'orders/paid',
    '{"type":"other","action":"sync"}',
    { 'content-type': 'application/json', 'x-shopify-topic': 'orders/paid' },
  ],
  ['pull_request.opened', '{"action":"opened"}', { 'x-github-event': 'pull_request' }],
  ['Push Hook', '{}', { 'x-gitlab-event-uuid': 'abc', 'x-gitlab-event': 'Push Hook' }],
  ['app_mention', '{"type":"event_callback","event":{"type":"app_mention"}}', {}],
  ['AUTHORISATION', '{"NotificationRequestItem":{"eventCode":"AUTHORISATION"}}', {}],
  ['delivered', 'MessageSid=SM1&MessageStatus=delivered', {}],
  ['stock.low', '{"event":"stock.low","type":"warehouse"}', { 'x-event-id': 'e1' }],
  [null, '{"type":7,"event":"<b>hello</b>"}', {}],
  ['a'.repeat(100), `{"type":"${'a'.repeat(100)}"}`, {}],
  [null, 'only words', {}],
  ['Issue.create', '{"action":"create"}', { 'linear-event': 'Issue' }],
  ['repo:push', '{"action":"sync"}', { 'x-event-key': 'repo:push' }],
  ['com.example.paid', '{"action":"sync"}', { 'ce-type': 'com.example.paid' }],
  ['exists', '{}', { 'x-goog-resource-state': 'exists' }],
  ['follow', '{}', { 'twitch-eventsub-subscription-type': 'follow' }],
  ['paid', '{"type":"paid"}', { 'x-event': '4711', 'x-prevent': 'retries' }],
  ['opened', '{"event-data":{"event":"opened"}}', {}],
  ['OBJECT_FINALIZE', '{"message":{"attributes":{"eventType":"OBJECT_FINALIZE"}}}', {}],
  ['/deploy', 'command=%2Fdeploy&text=now', {}],
  [null, `{"type":"${'a'.repeat(101)}","event":true}`, {}],
])('the type is %s for %s', (type, text, headers) => {
  expect(rowOf(text, headers).type).toBe(type);
});

test('of the fields that name a type, the more specific one counts', () => {
  const names = [
    'event_type eventType event_name eventName detail-type webhookEvent subscriptionType topic event type Type',
    'changeType MessageStatus SmsStatus CallStatus command action kind',
  ].flatMap((line) => line.split(' '));
  const typeFrom = (first: number) =>
    rowOf(JSON.stringify(Object.fromEntries(names.slice(first).map((name) => [name, name])))).type;
  expect(names.map((_, first) => typeFrom(first))).toEqual(names);
});

test('an item of an earlier release has the type in its stored headers', () => {
  const item = { ...newItem('order'), details: { headers: { 'x-topic': 'orders/paid' } } };
  expect(eventTypeOf(item, null)).toBe('orders/paid');
});

test('the preview of an order has its number, also where that is nested', () => {
  for (const kind of ['payments', 'shop'] as const) {
    const { body, order, headers } = event(3, kind);
    expect(rowOf(body, headers).preview).toMatch(new RegExp(`^order_number: ${order} · \\w*email: \\S+@`));
  }
});

test.each([
  ['{"type":"a","x":null,"y":"","big":12345678901234567890,"z":[{"p":1.50}]}', 'big: 12345678901234567890 · p: 1.50'],
  ['name=J%C3%BCrgen+M&n=2', 'name: Jürgen M · n: 2'],
  ['{"lines":[{"title":"VAT"}],"a":1,"b":2,"total":5}', 'total: 5 · a: 1 · b: 2'],
  ['{"lines":[{"tax":{"title":"VAT"}}],"a":1,"b":2,"total":5}', 'total: 5 · a: 1 · b: 2'],
  [
    '{"a":1,"state":"open","amount":5,"subject":"Hi","recipient":"jo","reference":"R1"}',
    'reference: R1 · recipient: jo · subject: Hi · amount: 5 · state: open',
  ],
  ['[{"a":1,"b":2,"c":3,"total":5},{"title":"second"}]', 'total: 5 · a: 1 · b: 2'],
  ['{"title":"","subject":"Hi","a":1,"b":2,"c":3}', 'subject: Hi · a: 1 · b: 2'],
  [`{"text":"${'😀'.repeat(100)}","n":1}`, `text: ${'😀'.repeat(29)}\uFFFD… · n: 1`],
  ['two\n  lines', 'two lines'],
  ['{"a":{"b":{"c":{"fourth":4,"d":{"fifth":5}}}}}', 'fourth: 4'],
  ['x'.repeat(160), 'x'.repeat(160)],
  ['[1,2]', '[1,2]'],
  ['x '.repeat(500), `${'x '.repeat(79)}x…`],
])('the preview of %s', (text, preview) => {
  expect(rowOf(text).preview).toBe(preview);
});

test.each([
  [131_072, 'total: 5 · a: 1'],
  [131_073, 'a: 1'],
])('with a part of %i bytes, the preview is "%s", because reading larger ones would delay saves', (bytes, preview) => {
  const part = `${'{"total":5'.padEnd(bytes - 1)}}`;
  const text = `{"a":1,"order":${part}}`;
  expect(previewOf(text, JsonValue.in(Buffer.from(text)), null)).toBe(preview);
});

const LARGE = 'ж'.repeat(100_000);
const partWith = (name: string, value: string): string =>
  `--b\r\nContent-Disposition: form-data; name="${name}"\r\n\r\n${value}\r\n`;

test.each([
  [
    'JSON',
    JSON.stringify({
      lines: Array.from({ length: 9_000 }, (_, n) => ({ n })),
      text: LARGE,
      event: { type: 'paid' },
      total: 5,
    }),
  ],
  ['a form', `text=${encodeURIComponent(LARGE)}&type=paid&total=5`],
  ['a multipart form', `${partWith('text', LARGE)}${partWith('type', 'paid')}${partWith('total', '5')}--b--\r\n`],
])('the row of %s has the fields that follow a large one', (_name, text) => {
  const { type, preview } = rowOf(text);
  expect([type, ...preview.split(' · ').slice(0, 2)]).toEqual(['paid', `text: ${'ж'.repeat(59)}…`, 'total: 5']);
});

test('an event has the same row if it is too large to be read at once', () => {
  for (let n = 0; n < 30; n++) {
    const { body, headers } = event(n);
    expect(rowOf(body + ' '.repeat(40_000), headers)).toEqual(rowOf(body, headers));
  }
});

test('a large content has the same fields whether or not it is known to be JSON', () => {
  const tricky = fc.constantFrom('"]}', '\\', '\\"[', '{'.repeat(70_000), '\\'.repeat(40_000));
  const part = fc.oneof(fc.jsonValue(), tricky, fc.array(fc.oneof(fc.jsonValue(), tricky)));
  fc.assert(
    fc.property(fc.array(part, { maxLength: 4 }), part, fc.nat(2), (list, last, indent) => {
      const deep = { a: { b: { c: { d: { list, last } } }, last } };
      const text = JSON.stringify({ list, deep, filler: 'x'.repeat(33_000), last }, null, indent);
      const textAs = (kind: 'json' | 'string') => atOnce(treeOf({ content: { kind, text }, details: {} }))?.text;
      expect(textAs('json')).toBe(textAs('string') ?? 'a tree');
    }),
    { numRuns: 50 },
  );
});

test('the preview of a huge object opens only its first fields', () => {
  const object = JsonValue.of(Object.fromEntries(Array.from({ length: 5_000 }, (_, i) => [`m${i}`, i])));
  const open = vi.spyOn(object, 'firstFields');
  expect(previewOf(object.text, object, null)).toBe('m0: 0 · m1: 1 · m2: 2');
  expect(open.mock.results).toMatchObject([{ value: { length: 400 } }]);
});
