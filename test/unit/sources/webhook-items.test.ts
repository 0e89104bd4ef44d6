// The items of a webhook or an import: their keys, and what they keep of the request.
import { describe, expect, test } from 'vitest';
import { originalText, requestOf } from '../../../src/model/original.ts';
import { OLD_FORMS } from '../../../src/features/old-digests/forms.ts';
import { atOnce } from '../../../src/lib/slices.ts';
import { importedItem } from '../../../src/features/sources/imported-item.ts';
import type { Source } from '../../../src/features/sources/source.ts';
import { eachItemOf } from '../../../src/features/sources/webhook-items.ts';
import { event } from '../../../stack/events.ts';
import { sourceWith, webhook } from '../../support/sources.ts';

type Sent = Parameters<typeof webhook>[0];

const itemsOf = (source: Source, sent: ReturnType<typeof webhook>, proof?: Parameters<typeof eachItemOf>[2]) => [
  ...eachItemOf(source, sent, proof, undefined, OLD_FORMS),
];

const { body } = event(1, 'small');
const preset = (scheme: string, more = {}) => ({ verify: { scheme, secretFile: 'secret' }, ...more });
const TOKEN = { scheme: 'token', in: 'query:t', secretFile: 'secret' };
const itemsIn = (entry: object, sent: Sent) => itemsOf(sourceWith(entry), webhook(sent)).map(({ item }) => item);
const keysIn = (entry: object, sent: Sent) => itemsIn(entry, sent).map(({ details }) => details.dedupKey);
const ofOkta = (...events: object[]) => ({ body: JSON.stringify({ eventId: 'd1', data: { events } }) });
const MULTIPART = { 'content-type': 'multipart/form-data; boundary=b0' };
const part = (name: string, value: string) =>
  `--b0\r\nContent-Disposition: form-data; name="${name}"\r\n\r\n${value}\r\n`;

describe('the stored request', () => {
  test('fits into an argument for Redis, also if its envelope is full of escapes', () => {
    const sent = `events=[{"id":1}]&a=${'\u0001'.repeat(3_000_000)}`;
    const headers = { 'content-type': 'application/x-www-form-urlencoded' };
    const [item] = itemsIn({ verify: 'none', items: 'body:/events' }, { body: sent, headers });
    expect(item?.content.text).toBe('{"id":1}');
    expect(originalText(item?.original).length).toBeLessThan(16_777_216);
    expect(requestOf(item!).body.equals(Buffer.from(sent))).toBe(true);
  });

  test.each([
    'referer',
    'x-forwarded-uri',
    'x-rewrite-url',
    'x-envoy-original-path',
    'x-waws-unencoded-url',
    'x-forwarded-for',
    'x-forwarded-proto',
    'x-last-attempt',
    'transfer-encoding',
    'connection',
    'expect',
    'content-length',
    'keep-alive',
    'proxy-connection',
    'te',
    'trailer',
    'upgrade',
    'http2-settings',
  ])('lacks the header %s, which is that of a proxy or a connection', (name) => {
    const [item] = itemsIn({}, { body, headers: { [name]: 'a', 'x-topic': 'paid' } });
    expect(item?.original?.headers).toEqual({ 'x-topic': 'paid' });
  });

  test.each([
    ['the second of two', 'the first secret\nthe-second', 1, 'the-second', ['header:x-copy']],
    ['one of eight characters', '12345678', 0, '12345678', ['header:x-copy']],
    ['none that is short enough to be there by chance', '1234567', 0, '1234567', undefined],
  ])('lacks a copy of a secret: %s', (_name, secrets, secret, copy, withheld) => {
    const sent = webhook({ body, headers: { 'x-copy': `of ${copy}` } });
    const [first] = itemsOf(sourceWith({ verify: TOKEN }, secrets), sent, { way: 'token query:t', secret });
    expect(first?.item.original?.withheld).toEqual(withheld);
  });

  const hmac = { scheme: 'hmac', header: 'x-auth', encoding: 'hex', secretFile: 'secret' };

  test.each([
    ['a header of its key', { dedupKey: 'header:x-auth' }, ['header:x-auth-t', 'query:token']],
    ['a parameter of its key', { dedupKey: 'query:token' }, ['header:x-auth', 'header:x-auth-t']],
    ['what is signed', { verify: { ...hmac, signs: '{header:x-auth-t}{query:token}{body}' } }, undefined],
    [
      'a signature with a part that is signed',
      { verify: { ...hmac, signs: '{nonce}{body}' } },
      ['header:x-auth-t', 'query:token'],
    ],
  ])('has %s, although the name is that of a credential', (_name, entry, withheld) => {
    const [item] = itemsIn(entry, { body, headers: { 'x-auth': 'a', 'x-auth-t': '1' }, query: 'token=b' });
    expect(item?.original?.withheld).toEqual(withheld);
  });

  test('lacks a credential in the query, also if there is no body', () => {
    expect(itemsIn({}, { query: 'token=b&a=1' })[0]?.original).toMatchObject({
      query: 'a=1',
      withheld: ['query:token'],
    });
  });

  test.each([
    ['the whole body', {}, body, {}],
    ['an element', { items: 'body:/events' }, `{"events":[${body}]}`, { around: ['{"events":[', ']}'] }],
  ])('has no second copy of a content that is %s', (_name, entry, text, rest) => {
    expect(itemsIn(entry, { body: text })[0]?.original).toEqual({ method: 'POST', query: '', headers: {}, ...rest });
  });

  test('of an element has its envelope, also if some bytes of the JSON were no text', () => {
    const items = itemsIn({ items: 'body:/events' }, { body: Buffer.from('{"by":"\xe4","events":[1,2]}', 'latin1') });
    expect(items.map((item) => String(requestOf(item).body))).toEqual([
      '{"by":"ä","events":[1]}',
      '{"by":"ä","events":[2]}',
    ]);
  });

  test('of an element is only the element if the form has files, and keeps its proof', () => {
    const form = Buffer.from(`${part('events', '[{"a":1},{"a":2}]')}${part('scan', '\xff\xd8')}--b0--\r\n`, 'latin1');
    const proof = { way: 'token query:t', secret: 0 };
    const source = sourceWith({ items: 'body:/events', verify: TOKEN });
    const items = itemsOf(source, webhook({ body: form, headers: MULTIPART }), proof).map(({ item }) => item);
    expect(items.map(requestOf)).toMatchObject(
      ['{"a":1}', '{"a":2}'].map((text) => ({ body: Buffer.from(text), isPartial: true, proof })),
    );
    expect(items.map(({ details }) => details.hasRawBytes)).toEqual([undefined, undefined]);
  });
});

const keyOfForm = (boundary: string, value: string) => {
  const form = `${part('a', value)}--b0--\r\n`.replaceAll('b0', boundary);
  const headers = { 'content-type': `multipart/form-data; boundary=${boundary}` };
  return keysIn({ dedupKey: 'body' }, { body: form, headers })[0];
};

describe('the key', () => {
  test('is never the secret in the query', () => {
    expect(keysIn({ dedupKey: 'query:t', verify: TOKEN }, { body, query: 't=a-secret' })).toEqual([undefined]);
  });

  const CLOUD_EVENT = { 'ce-source': '/shop', 'ce-id': '1' };

  test.each([
    ['the rule before the rest of the body', { dedupKey: 'body:/sku', ignore: ['/at'] }, {}, /^\w{9}$/],
    ['the rest of the body before webhook-id', { ignore: ['/at'] }, { 'webhook-id': 'm1' }, /^sha256:/],
    ['webhook-id before the id of a CloudEvent', {}, { 'webhook-id': 'm1', ...CLOUD_EVENT }, /^m1$/],
    ['svix-id before webhook-id', {}, { 'svix-id': 's1', 'webhook-id': 'm1' }, /^s1$/],
    ['webhook-id if svix-id is empty', {}, { 'svix-id': '', 'webhook-id': 'm1' }, /^m1$/],
    ['source and id of a CloudEvent together', {}, CLOUD_EVENT, /^\["\/shop","1"\]$/],
  ])('is from %s', (_name, entry, headers, key) => {
    expect(keysIn(entry, { body, headers })[0]).toMatch(key);
  });

  test('of an element that is compared as a whole does not depend on its position', () => {
    const entry = { items: 'body:/*', dedupKey: 'body' };
    const other = event(2, 'small').body;
    expect(keysIn(entry, { body: `[${other},${body}]` })[1]).toBe(keysIn(entry, { body: `[${body}]` })[0]);
  });

  test('of a multipart form that is compared as a whole does not depend on its boundary', () => {
    expect([keyOfForm('b1', 'paid'), keyOfForm('b0', 'sent')].map((key) => key === keyOfForm('b0', 'paid'))).toEqual([
      true,
      false,
    ]);
  });

  test('of a multipart form that names its charset is the one that earlier releases gave it', () => {
    const form = Buffer.from(`${part('_charset_', 'koi8-r')}${part('a', '\xe4')}--b0--\r\n`, 'latin1');
    expect(itemsOf(sourceWith({}), webhook({ body: form, headers: MULTIPART }))).toMatchObject([{ earlier: [] }]);
  });

  test('is not the spare one of the sender for elements, which would share it', () => {
    const sent = { body: '[{"a":1},{"a":2}]', headers: { 'idempotency-key': 'k1' } };
    const source = sourceWith(preset('gitlab', { items: 'body:/*' }), btoa('a-secret'));
    expect(itemsOf(source, webhook(sent)).map(({ item }) => item.details.dedupKey)).toEqual([undefined, undefined]);
  });

  test('of a webhook of Okta without events is its own id', () => {
    expect(keysIn(preset('okta'), ofOkta())).toEqual(['d1']);
  });

  test('is that of the file, also for a webhook that its sender may send twice alike', () => {
    const sent = { body: '{"id":17}', headers: { 'x-wc-webhook-topic': 'order.deleted' } };
    expect(keysIn(preset('woocommerce', { dedupKey: 'body:/id' }), sent)).toEqual(['17']);
  });

  test('of WooCommerce is new each time without a topic', () => {
    expect(keysIn(preset('woocommerce'), { id: 'w1', body: '{"id":17}' })).toEqual(['w1']);
  });

  const updated = { changeType: 'updated', resourceData: { id: 'm' } };

  test.each([
    ['an id', [{ ...updated, id: 'n1' }], undefined],
    ['encrypted content', [{ ...updated, encryptedContent: { data: 'AA==' } }], undefined],
    ['a sequence number', [{ ...updated, resourceData: { sequenceNumber: 1 } }], undefined],
    ['an id that is null', [{ ...updated, id: null }], 'w1'],
    ['only the id of what was updated', [updated], 'w1'],
    ['no id of what was created', [{ changeType: 'created' }], 'w1'],
    ['one with an id and one without', [{ ...updated, id: 'n1' }, updated], 'w1'],
  ])('of Microsoft Graph is new each time only if notifications can be alike: %s', (_name, value, key) => {
    expect(keysIn(preset('microsoft-graph'), { id: 'w1', body: JSON.stringify({ value }) })).toEqual([key]);
  });
});

describe('the events of Okta', () => {
  test.each([
    [100, 100],
    [101, 1],
  ])('are divided only up to a number, because each has the envelope: %i are %i items', (count, items) => {
    const events = Array.from({ length: count }, (_, n) => ({ uuid: `u${n}` }));
    expect(itemsIn(preset('okta'), ofOkta(...events))).toHaveLength(items);
  });

  test('lose their envelope if the file names the list', () => {
    const [item] = itemsIn(preset('okta', { items: 'body:/data/events' }), ofOkta({ uuid: 'a' }));
    expect(item?.content.text).toBe('{"uuid":"a"}');
  });

  test('are not looked up by an earlier key if the file has always had its own', () => {
    const source = sourceWith(preset('okta', { dedupKey: 'body:/data/events/0/uuid' }));
    expect(itemsOf(source, webhook(ofOkta({ uuid: 'a' })))).toMatchObject([{ earlier: [] }]);
  });

  test('have the same key and body if they are imported', () => {
    const { body: text } = ofOkta({ uuid: 'a' });
    const { item } = atOnce(importedItem(sourceWith(preset('okta')), { content: { kind: 'json', text }, details: {} }));
    expect([item.details.dedupKey, String(requestOf(item).body)]).toEqual(['a', text]);
  });
});

test.each([
  [96, 'json'],
  [97, 'string'],
])('JSON with %i levels is stored as %s', (levels, kind) => {
  expect(itemsIn({}, { body: '['.repeat(levels) + ']'.repeat(levels) })[0]?.content.kind).toBe(kind);
});

test('each element is looked up by its own earlier form', () => {
  const source = sourceWith(preset('zoom', { items: 'body:/*' }));
  const texts = [body, event(2, 'small').body];
  const items = itemsOf(source, webhook({ body: `[${texts.join()}]` }));
  expect(items.map(({ earlier }) => earlier.map(({ content }) => content.text))).toEqual(texts.map((text) => [text]));
});

const imported = (entry: object, kind: 'json' | 'string', text: string, dedupKey = 'k1') =>
  requestOf(atOnce(importedItem(sourceWith(entry), { content: { kind, text }, details: { dedupKey } })).item);

describe('an imported event', () => {
  test.each([
    ['body:/data/events', 'json', '{"data":{"events":[1]}}'],
    ['body:/entry/*/changes/*', 'json', '{"entry":[{"changes":[1]}]}'],
    ['body:/events', 'string', '1'],
  ] as const)('of the list %s, as %s, has the body %s', (items, kind, expected) => {
    expect(String(imported({ items }, kind, '1').body)).toBe(expected);
  });

  test.each([
    ['is made of several', ['header:x-id', 'header:x-shop'], '["1","a"]'],
    ['is not for a header', 'header:x-id', 'Köln 📦'],
    ['is in the body', 'body:/id', 'k1'],
  ])('has no header with a key that %s', (_name, rule, key) => {
    expect(imported({ dedupKey: rule }, 'json', body, key).headers).toEqual({ 'content-type': 'application/json' });
  });

  test.each([
    [
      'its own, not that of a list in it',
      { items: 'body:/events', dedupKey: 'body:/id' },
      '{"id":"e1","events":[{"id":"e2"}]}',
      'e1',
    ],
    ['that of the webhook if it has several events', preset('okta'), ofOkta({ uuid: 'a' }, { uuid: 'b' }).body, 'd1'],
    ['none if it lacks a key that earlier releases did not need', preset('adyen'), '{"live":"true"}', undefined],
  ])('is accepted without a given key, and has %s', (_name, entry, text, key) => {
    const { item, lacksKey } = atOnce(
      importedItem(sourceWith(entry), { content: { kind: 'json', text }, details: {} }),
    );
    expect([item.details.dedupKey, lacksKey]).toEqual([key, false]);
  });

  test.each(['json', 'string'] as const)('of the kind %s is looked up as that by its earlier form', (kind) => {
    const { earlier } = atOnce(
      importedItem(sourceWith(preset('zoom')), { content: { kind, text: body }, details: {} }, {}, OLD_FORMS),
    );
    expect(earlier.map(({ content }) => content.kind)).toEqual([kind]);
  });

  test('that is a text is not called JSON', () => {
    expect(imported({}, 'string', 'paid').headers['content-type']).toMatch(/^text\/plain/);
  });
});

test.each([
  [String.raw`"\ud83d\ude00"`, 'string', '😀'],
  [String.raw`"\ud83d"`, 'json', String.raw`"\ud83d"`],
])('the body %s is stored as %s, so that half of a character is not lost', (sent, kind, text) => {
  const [item] = itemsIn({}, { body: sent, headers: { 'content-type': 'application/json' } });
  expect([item?.content.kind, item?.content.text]).toEqual([kind, text]);
});
