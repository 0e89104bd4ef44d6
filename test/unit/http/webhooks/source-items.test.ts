// /v1/sources/{source}: the items of webhooks, and which deliveries are the same event.
import { gzipSync } from 'node:zlib';
import { describe, expect, test } from 'vitest';
import { problemOf } from '../../../support/problem-of.ts';
import { createSourceApp, outcomeOf, sign } from '../../../support/source-app.ts';
import { type Headers, PROXY_ADDRESS } from '../../../support/test-app.ts';

const { service, deliver, saved } = await createSourceApp();

/** What becomes of these deliveries, one after the other. */
async function outcomesOf(source: string, ...deliveries: readonly (readonly [body: string, headers?: Headers])[]) {
  const outcomes = [];
  for (const [body, headers] of deliveries) outcomes.push(outcomeOf(await deliver(source, body, headers)));
  return outcomes;
}
const typed = (type: string): Headers => ({ 'content-type': type });
const FORM = typed('application/x-www-form-urlencoded');
const LATIN_1 = Buffer.from('{"a":"ä"}', 'latin1');
const NESTED = '['.repeat(97) + ']'.repeat(97);
const json = (text: string) => ({ kind: 'json', text });
const string = (text: string) => ({ kind: 'string', text });

test.each<[string, string | Buffer, Headers, object]>([
  ['JSON', '{"a": 1.0}', {}, json('{"a": 1.0}')],
  ['another JSON', '{}', typed('Application/CloudEvents+JSON'), json('{}')],
  ['invalid JSON', '{"a":', {}, string('{"a":')],
  ['JSON with 97 levels', NESTED, {}, string(NESTED)],
  ['a form', 'a=1&b=%20', FORM, string('a=1&b=%20')],
  ['XML', '<a>ä</a>', typed('application/xml'), string('<a>ä</a>')],
  ['Latin-1', LATIN_1, typed('text/xml; charset=ISO-8859-1'), string('{"a":"ä"}')],
  ['Latin-1 without a charset', LATIN_1, {}, json('{"a":"ä"}')],
  ['a compressed text', gzipSync('text'), { ...typed('text/plain'), 'content-encoding': 'gzip' }, string('text')],
  ['nothing', '', {}, string('')],
  ['a picture', Buffer.from([0xff, 0xd8, 0x80]), typed('image/jpeg'), string('\xff\xd8\x80')],
])('%s is accepted unchanged', async (_name, body, headers, expected) => {
  expect(outcomeOf(await deliver('open', body, headers))).toBe('saved');
  expect(saved()).toMatchObject([{ ...expected, source: 'open' }]);
});

test.each(['', 'json', 'application/json, application/json', 'application/json; charset=unknown'])(
  'an invalid Content-Type, here "%s", stops no JSON, because the sender cannot correct it',
  async (type) => {
    await deliver('orders', '{"id":"ä"}', typed(type));
    expect(saved()).toMatchObject([{ ...json('{"id":"ä"}'), dedupKey: 'ä' }]);
  },
);

test('a rule finds fields of forms, and of JSON with the content type of a text or form', async () => {
  await deliver('orders', 'id=f1&x=1', typed('application/x-www-form-urlencoded;charset=utf-8'));
  await deliver('orders', '{"id":"t1"}', typed('text/plain; charset=UTF-8'));
  // The default of curl, PHP, Python and Ruby.
  await deliver('orders', '{"id":"d1"}', FORM);
  expect(saved()).toMatchObject([{ dedupKey: 'f1' }, { kind: 'string', dedupKey: 't1' }, { dedupKey: 'd1' }]);
});

const WITH_TOKEN = 'sensors?token=user:pass';

test.each([
  ['one of several fields with the same name', 'items[]=apple&items[]=pear', 'items[]=plum&items[]=pear'],
  ['a letter in Latin-1', 'name=M%FCller', 'name=M%F6ller'],
])('forms that differ in %s are different events', async (_name, one, other) => {
  const forms = [`${one}&sentAt=1`, `${other}&sentAt=2`, `${one}&sentAt=3`].map((form) => [form, FORM] as const);
  expect(await outcomesOf(WITH_TOKEN, ...forms)).toEqual(['saved', 'saved', 'duplicate']);
});

const form = (boundary: string, ...parts: string[]) => {
  const disposition = 'Content-Disposition: form-data; name=';
  const body = parts.map((part) => `--${boundary}\r\n${disposition}${part}\r\n`).join('');
  return [`${body}--${boundary}--\r\n`, typed(`multipart/form-data; boundary=${boundary}`)] as const;
};

const idPart = (value: string) => `"id"\r\n\r\n${value}`;
const packed = (data: string) => `"a"; filename="a"\r\nContent-Transfer-Encoding: base64\r\n\r\n${data}`;

describe('a multipart form', () => {
  const paid = '"paid"\r\n\r\nMüller';
  const report = '"file"; filename="a.txt"\r\nContent-Type: text/plain\r\n\r\n1';

  test('has another boundary each time, but is the same event', async () => {
    expect(await outcomesOf('open', form('Xa1', paid, report), form('Yb2', paid, report))).toEqual([
      'saved',
      'duplicate',
    ]);
    expect(saved()[0]).toMatchObject(string(expect.stringContaining('--Xa1\r\n') as string));
  });

  test.each([
    ['a value', form('X', paid.replace('ü', 'ö'), report)],
    ['a further value', form('X', paid, paid, report)],
    ['the name of a file', form('X', paid, report.replace('a.txt', 'b.txt'))],
    ['a file', form('X', paid, `${report}2`)],
  ])('is another event if it differs in %s', async (_name, other) => {
    expect(await outcomesOf('open', form('X', paid, report), other)).toEqual(['saved', 'saved']);
  });

  test('is another event for another value, also if that is its boundary', async () => {
    expect(await outcomesOf('open', form('evt1', idPart('evt1')), form('evt2', idPart('evt2')))).toEqual([
      'saved',
      'saved',
    ]);
  });

  test('has fields that a rule finds', async () => {
    await outcomesOf('orders', form('X', idPart('m1')));
    expect(saved()).toMatchObject([{ dedupKey: 'm1' }]);
    const attempts = ['1', '2'].map((time) => form('X', paid, `"sentAt"\r\n\r\n${time}`));
    expect(await outcomesOf(WITH_TOKEN, ...attempts)).toEqual(['saved', 'duplicate']);
  });

  test.each(['multipart/form-data', 'multipart/form-data; boundary=X', 'multipart/form-data\u00a0'])(
    'is compared as text if it is invalid: %j',
    async (type) => {
      const invalid = ['no form', typed(type)] as const;
      expect(await outcomesOf('open', invalid, invalid)).toEqual(['saved', 'duplicate']);
    },
  );

  test.each(['open', WITH_TOKEN])('with packed files is another event for other files: %s', async (source) => {
    const forms = [form('X', packed('Acg=')), form('Y', packed('AdI=')), form('Z', packed('AdI='))];
    expect(await outcomesOf(source, ...forms)).toEqual(['saved', 'saved', 'duplicate']);
  });
});

describe('an event in the query, without a body', () => {
  test('is saved as a form without the secret', async () => {
    const event = 'sensors?t=2%200&token=user%3Apass&sentAt=';
    expect(outcomeOf(await service.get(`/v1/sources/${event}1`))).toBe('saved');
    expect(await outcomesOf(`${event}2`, [''])).toEqual(['duplicate']);
    expect(saved()[0]).toMatchObject({ ...string('t=2%200&sentAt=1'), source: 'sensors' });
    const answer = await service.get('/v1/sources/orders?id=g1&=');
    expect(answer.headers['cache-control']).toBe('no-store');
    expect(saved().at(-1)).toMatchObject({ dedupKey: 'g1', text: 'id=g1&=' });
  });

  test('needs the secret, and a HEAD saves nothing', async () => {
    problemOf(await service.get('/v1/sources/sensors?t=20&token=x'), 401, 'unauthorized');
    const head = await service.app.inject({ method: 'HEAD', url: '/v1/sources/open?t=20' });
    expect(head.statusCode).toBe(200);
    expect(saved()).toEqual([]);
  });

  test('is not accepted where the sender signs the body, because the signature does not cover it', async () => {
    const headers = { 'x-hub-signature-256': sign('') };
    problemOf(await service.get('/v1/sources/code?paid=1', headers), 400, 'bad-request');
    expect((await service.get('/v1/sources/code?paid=1')).body).toContain('has none');
    expect(saved()).toEqual([]);
    await deliver('code?paid=1', '', headers);
    expect(saved()).toMatchObject([{ text: '' }]);
  });
});

test('with a body, the query is not the event', async () => {
  await deliver('open?shop=7', '{"paid":1}');
  expect(saved()).toMatchObject([json('{"paid":1}')]);
});

test('if each delivery is an event, only retries of the proxy are the same; the sender gets its response', async () => {
  const request = { method: 'GET', url: '/v1/sources/doors?state=open', remoteAddress: PROXY_ADDRESS } as const;
  for (const id of ['a1', 'a1', 'a2']) {
    const answer = await service.app.inject({ ...request, headers: { 'x-attempt-id': id } });
    expect([answer.statusCode, answer.body]).toEqual([200, 'OK']);
  }
  await service.get(request.url);
  expect(saved().map(({ dedupKey }) => dedupKey)).toEqual(['a1', 'a1', 'a2', expect.stringMatching(/^[\da-f-]{36}$/)]);
});

describe('events that look the same are saved each time', () => {
  test.each([
    // https://learn.microsoft.com/onedrive/developer/rest-api/resources/webhooknotification
    ['of a drive', { changeType: 'updated', resourceData: { '@odata.type': '#Microsoft.Graph.DriveItem' } }, 'saved'],
    ['of a list', { siteUrl: '/sites/a' }, 'saved'],
    ['with a version', { changeType: 'updated', resourceData: { id: 'm', '@odata.etag': 'W/"1"' } }, 'duplicate'],
    ['of something new', { changeType: 'created', resourceData: { id: 'm' } }, 'duplicate'],
  ])('Microsoft Graph: a second notification %s', async (_name, notification, second) => {
    const value = [{ clientState: 'user:pass', subscriptionId: 's', resource: 'r', ...notification }];
    const body = [JSON.stringify({ value })] as const;
    expect(await outcomesOf('graph', body, body)).toEqual(['saved', second]);
  });

  test('Dropbox, which names only the account', async () => {
    const body = '{"list_folder":{"accounts":["dbid:1"]},"delta":{"users":[1]}}';
    const delivery = [body, { 'x-dropbox-signature': sign(body).slice('sha256='.length) }] as const;
    expect(await outcomesOf('files', delivery, delivery)).toEqual(['saved', 'saved']);
  });

  test('Google, whose messages have no body, by their numbers', async () => {
    const channel = {
      'x-goog-channel-token': 'user:pass',
      'x-goog-channel-id': 'c',
      'x-goog-resource-state': 'exists',
    };
    const messages = ['2', '3', '2'].map((number) => ['', { ...channel, 'x-goog-message-number': number }] as const);
    expect(await outcomesOf('calendar', ...messages)).toEqual(['saved', 'saved', 'duplicate']);
    expect(saved()[1]).toMatchObject({ text: '', headers: { 'x-goog-resource-state': 'exists' } });
  });

  test('any sender that delivers nothing at all, unless it has an id', async () => {
    expect(await outcomesOf('open', [''], [''])).toEqual(['saved', 'saved']);
    const named = ['', { 'webhook-id': 'm1' }] as const;
    expect(await outcomesOf('open', named, named)).toEqual(['saved', 'duplicate']);
  });
});

test('Shopify leaves out X- in its newer events', async () => {
  const hmac = Buffer.from(sign('{}').slice('sha256='.length), 'hex').toString('base64');
  const headers = { 'shopify-hmac-sha256': hmac, 'shopify-webhook-id': 'b5', 'shopify-topic': 'Product' };
  expect(await outcomesOf('store', ['{}', headers], ['{}', headers])).toEqual(['saved', 'duplicate']);
  expect(saved()[0]).toMatchObject({ dedupKey: 'b5', headers: { 'x-shopify-topic': 'Product' } });
});

test('a response in XML is declared as such, because Twilio sends any other text on', async () => {
  const answer = await deliver('sms', 'MessageSid=SM1');
  expect([answer.body, answer.headers['content-type']]).toEqual(['<Response/>', 'text/xml; charset=utf-8']);
});

test('a CloudEvent whose data is the body is compared by its source and id', async () => {
  const events = ['1', '2', '1'].map((id) => ['{"t":20}', { 'ce-source': '/sensors/1', 'ce-id': id }] as const);
  expect(await outcomesOf('open', ...events)).toEqual(['saved', 'saved', 'duplicate']);
});

test('a delivery without its key is compared by webhook-id or content, counted and logged', async () => {
  await outcomesOf('orders', ['{"x":1}', { 'webhook-id': 'msg_1' }], ['{"x":1}']);
  await outcomesOf('open', ['{"x":1}', { 'webhook-id': 'msg_1' }], ['{"x":1}', { 'svix-id': 'msg_2' }]);
  expect(saved().map(({ dedupKey }) => dedupKey)).toEqual(['msg_1', undefined, 'msg_1', 'msg_2']);
  expect(await service.metrics.registry.metrics()).toContain('source_keys_missing_total{source="orders"} 2');
  const lines = service.lines().filter(({ msg }) => msg === 'request');
  expect(lines.map(({ lacksKey }) => lacksKey)).toEqual([true, true, undefined, undefined]);
  expect(lines[0]).toMatchObject({ source: 'orders' });
});
