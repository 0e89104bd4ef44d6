// What the forms of the configuration make of the texts that people type.
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { bodyIn, pairsIn, pairsText, starterFor, withUsedDefaults } from '../../../console/src/setup/body-draft.ts';
import { CHAT_FORMATS, chatFormatOf } from '../../../console/src/setup/chat-address.ts';
import { whereOf } from '../../../console/src/setup/conditions.ts';
import { differences, numberIn, parsed, timeIn, withValue } from '../../../console/src/setup/draft.ts';
import { wayOf, withArrival, withWay } from '../../../console/src/setup/modes.ts';
import { mayHaveSecret, withProtocol } from '../../../console/src/setup/push-address.ts';
import { guideOf, isLocalHost, signsWithPrivateKey } from '../../../console/src/setup/sender-guides.ts';
import { SENDER_NAMES } from '../../../src/features/sources/known-entries.ts';
import { bodyOf } from '../../support/own-body.ts';
import { senderSources } from '../../support/senders.ts';

test('an input changes only its field, and an empty one removes it', () => {
  const entry = { leaseSeconds: 5, push: { url: 'https://a.example', accept: [404] } };
  expect(withValue(entry, 'push.as', 'item')).toEqual({ ...entry, push: { ...entry.push, as: 'item' } });
  expect(withValue(entry, 'push.url', '')).toEqual({ leaseSeconds: 5, push: { accept: [404] } });
});

test('a long number in typed JSON keeps its digits', () => {
  expect(parsed('[820982911946154502, 17, 2.5]')).toEqual(['820982911946154502', 17, 2.5]);
});

test('a typed body is JSON or a text, and broken JSON is not taken for a text', () => {
  expect(['{"a":"{id}"}', '[{source}] {id}', '7'].map(bodyIn)).toEqual([{ a: '{id}' }, '[{source}] {id}', '7']);
  expect(() => bodyIn('{"a": {id}}')).toThrow(SyntaxError);
});

test('defaults go with their placeholders', () => {
  const push = { url: 'a', body: ['{body:/a}'], defaults: { 'body:/a': '', 'body:/b': 1, link: 'x' } };
  expect(withUsedDefaults({ push })).toEqual({ push: { ...push, defaults: { 'body:/a': '' } } });
  expect(withUsedDefaults({})).toEqual({});
});

test('after any tiles, the first one has all its fields again', () => {
  const shared = { url: 'a', timeoutSeconds: 9 };
  const entries = [{}, { as: 'original', appendPath: true }, { as: 'slack', body: 'b' }, { body: 'b', type: 'c' }]
    .map((own): Record<string, unknown> => ({ push: { ...shared, ...own } }))
    .concat({ leaseSeconds: 5 });
  const ways = fc.array(fc.constantFrom('pull', 'item', 'original', 'body'));
  fc.assert(
    fc.property(fc.constantFrom(...entries), ways, (entry, touched) => {
      const last = [...touched, wayOf(entry)].reduce((draft, way) => withWay(draft, way), entry);
      expect(JSON.parse(JSON.stringify(last))).toEqual(entry);
    }),
  );
});

test.each([{}, { orderKey: 'source' }, { orderKey: '/id', outdated: {} }])(
  '%j is the same after a burst was ticked and unticked',
  (entry) => {
    expect(JSON.parse(JSON.stringify(withArrival(withArrival(entry, true), false)))).toEqual(entry);
  },
);

test('a time can have its unit as a word, and a month is no minute', () => {
  expect(['2 days', '1 Hour', '5min', '2 weeks', '30s', '1 month', '1M'].map(timeIn)).toEqual([
    '2d',
    '1h',
    '5m',
    '14d',
    '30s',
    '1 month',
    '1M',
  ]);
});

test('a default stays for a placeholder in the URL or a header, and for any while the URL is a secret', () => {
  const defaults = { 'body:/a': 1, 'body:/b': 2 };
  for (const push of [{ url: '{body:/a}', headers: { Title: '{body:/b}' } }, {}])
    expect(withUsedDefaults({ push: { ...push, defaults } })).toHaveProperty('push.defaults', defaults);
});

test('headers are lines, and none is lost', () => {
  const headers = { Title: 'Order: {body:/a}', Tags: '' };
  expect([pairsIn(`${pairsText(headers)}\n\n`), pairsIn(' ')]).toEqual([headers, undefined]);
  for (const text of ['Title {body:/a}', 'A: 1\nA: 2']) expect(() => pairsIn(text)).toThrow(SyntaxError);
});

test.each(['item', ...CHAT_FORMATS.map(([as]) => as)])('the first body for %s works for any event', (as) => {
  expect(bodyOf({ as, body: starterFor(as, false) }, {})).toContain('5-0-0');
});

test('the history shows each field that differs', () => {
  expect(differences({ from: 'now', push: { as: 'item' } }, { sources: ['a'], push: { as: 'original' } })).toEqual([
    { path: 'from', before: '"now"', after: null },
    { path: 'push.as', before: '"item"', after: '"original"' },
    { path: 'sources', before: null, after: '["a"]' },
  ]);
});

test.each([
  ['https://hooks.slack.com/services/T0/B0/x', 'slack'],
  ['https://discord.com/api/webhooks/1/x', 'discord'],
  ['https://discord.com/api/webhooks/1/x/slack', 'slack'],
  ['https://prod-1.westeurope.logic.azure.com:443/workflows/x?sig=y', 'teams'],
  ['https://default1.2.environment.api.powerplatform.com/powerautomate/x', 'teams'],
  ['https://api.telegram.org/bot1:a/sendMessage?chat_id=7', 'telegram'],
  ['https://chat.googleapis.com/v1/spaces/a/messages?key=b&token=c', 'google-chat'],
  ['https://push.example/message?token=a', 'gotify'],
  ['https://ntfy.sh/hooks', 'text'],
  ['https://chat.example/hooks/x', 'slack'],
  ['no address', 'text'],
])('%s gets the format %s', (address, format) => {
  expect(chatFormatOf(address)).toBe(format);
});

test('the address has a place for the secret of exactly those senders that send it there', () => {
  const sources = senderSources();
  for (const name of SENDER_NAMES) expect(guideOf(name).query ?? null, name).toBe(sources.get(name)?.secretParameter);
});

test('only hosts that the internet cannot reach get the advice of a tunnel', () => {
  const local = ['localhost', '127.0.0.1', '[::1]', '192.168.1.5', 'items.internal', 'laptop'];
  expect([...local, 'hooks.example.com', '10.example.com', '203.0.113.7'].filter(isLocalHost)).toEqual(local);
});

test('no new signature is promised for exactly those senders that sign with a private key', () => {
  const sources = senderSources();
  for (const name of SENDER_NAMES)
    expect(signsWithPrivateKey(name), name).toBe(sources.get(name)?.signer?.ways[0]?.kind === 'public-key');
});

test.each(['shop.example/a', ' "https://shop.example/a", ', '<https://shop.example/a>', '\u200bshop.example/a\u200e'])(
  '%j is pasted as one URL',
  (pasted) => expect(withProtocol(pasted)).toBe('https://shop.example/a'),
);

test('a number that can be read in two ways is not guessed', () => {
  expect(['1.000', '1,5', '0.125', '1000'].map(numberIn)).toEqual(['1.000', '1,5', 0.125, 1_000]);
  const { where, mistakes } = whereOf([
    { fieldPath: '/a', test: 'gt', text: '1.500' },
    { fieldPath: '/b', test: 'is', text: '19,90' },
    { fieldPath: '/c', test: 'is', text: '19, 90' },
  ]);
  expect(where).toEqual({ '/c': ['19', '90'] });
  expect(mistakes).toEqual(['Write 1500 or 1.5, whichever you mean.', expect.stringContaining('For one number'), '']);
});

test('the URL of a chat is stored as a secret without a tick', () => {
  const urls = ['https://hooks.slack.com/services/T0/B0/x', 'https://slack.com/api/chat.postMessage', 'no URL'];
  expect(urls.map(mayHaveSecret)).toEqual([true, false, false]);
});
