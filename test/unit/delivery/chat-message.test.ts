import { expect, test } from 'vitest';
import { bodyWriter } from '../../../src/features/delivery/templates/body-writer.ts';
import { bodyOf } from '../../support/own-body.ts';

const A = '{body:/a}';
const plain = (text: string) => ({ type: 'plain_text', text });
const header = (text: string) => ({ blocks: [{ type: 'header', text: plain(text) }] });
const times = <T>(length: number, one: T): T[] => Array.from({ length }, () => one);
const sent = (as: string, body: object, a: unknown, more = {}): unknown =>
  JSON.parse(bodyOf({ as, body, ...more }, { a }));

test.each<[string, number, (text: string) => object]>([
  ['slack', 150, header],
  ['slack', 10, (text) => header('a'.repeat(140) + text)],
  ['slack', 75, (text) => ({ blocks: [{ type: 'section', accessory: { type: 'button', text: plain(text) } }] })],
  ['slack', 75, (text) => ({ blocks: [{ accessory: { options: [{ text: plain(text) }] } }] })],
  ['slack', 2_000, (text) => ({ blocks: [{ type: 'image', alt_text: text }] })],
  ['slack', 2_000, (text) => ({ blocks: times(6, { type: 'markdown', text }) })],
  ['discord', 80, (label) => ({ components: [{ components: [{ label }] }] })],
  ['discord', 596, (value) => ({ embeds: times(2, { fields: times(5, { name: 'Note', value }) }) })],
  ['telegram', 1_024, (caption) => ({ media: [{ caption }] })],
])('%s gets %i characters of a value (%#)', (as, max, bodyWith) => {
  expect(sent(as, bodyWith(A), 'ü'.repeat(max))).toEqual(bodyWith('ü'.repeat(max)));
  expect(sent(as, bodyWith(A), 'ü'.repeat(9_000))).toEqual(bodyWith(`${'ü'.repeat(max - 1)}…`));
});

test.each([
  ['teams', 20_000],
  ['google-chat', 32_000],
  ['text', 8_192],
])('a whole message for %s has at most %i bytes, and keeps its link', (as, max) => {
  const body = bodyOf({ as, body: { parts: times(20, { text: A }), url: '{link}' } }, { a: '"€'.repeat(3_000) });
  expect(Buffer.byteLength(body)).toBeLessThanOrEqual(max);
  expect(Buffer.byteLength(body)).toBeGreaterThan(0.9 * max);
  expect(body).toContain('"https://items.example/console/events/5-0-0?space=acme"');
});

test.each(['', ' \r\n', '\u00a0\u200b'])('the value %j gets its default in a chat, and nowhere else', (a) => {
  const defaults = { 'body:/a': 'none' };
  expect(sent('slack', header(A), a, { defaults })).toEqual(header('none'));
  expect(sent('item', { note: A }, a, { defaults })).toEqual({ note: a });
});

test('a text that the chat requires is never empty, null or a number', () => {
  expect(sent('slack', { text: A, ...header(A) }, '')).toEqual({ text: '', ...header('–') });
  expect(sent('telegram', { text: `<b>${A}</b>` }, '')).toEqual({ text: '<b>–</b>' });
  expect(sent('slack', header(`Note:${A}`), '')).toEqual(header('Note:'));
  expect(sent('gotify', { title: A, message: A }, null, { defaults: { 'body:/a': null } })).toEqual({
    title: null,
    message: '–',
  });
  expect(sent('gotify', { message: A, priority: A }, 5)).toEqual({ message: '5', priority: 5 });
});

test('a body that is over a limit by itself gets a warning', () => {
  const blocks = [...header('a'.repeat(151)).blocks, ...times(50, { type: 'divider' })];
  expect(bodyWriter({ as: 'slack', body: { blocks } }, null).warnings).toEqual([
    'push.body: blocks has 51 entries, but slack takes 50; remove some',
    'push.body: your own text in blocks.0.text.text has 151 characters, and slack may reject more than 150; shorten it',
  ]);
});
