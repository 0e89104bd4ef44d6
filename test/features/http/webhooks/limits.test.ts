// /v1/sources/{source}: each limit of a webhook, from both sides, and the work that a stranger can ask for.
import { createHmac } from 'node:crypto';
import { gzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { MAX_WEBHOOK_ITEMS } from '../../../../src/model/body/json-lines.ts';
import { MAX_HEAD_ENTRIES, MAX_HEADS_LENGTH, MAX_PARTS } from '../../../../src/model/body/multipart.ts';
import { keyOfRest } from '../../../../src/features/sources/dedup-key.ts';
import { MAX_HASHED_BODIES } from '../../../../src/features/sources/signing/attempts.ts';
import {
  MAX_UNVERIFIED_FIELDS,
  MAX_UNVERIFIED_GROWTH_BYTES,
  MAX_UNVERIFIED_VALUES,
} from '../../../../src/features/sources/signing/signed-text.ts';
import { verifySteps } from '../../../../src/features/sources/signing/verify.ts';
import { MAX_REPEATED_BYTES } from '../../../../src/features/sources/webhook-items.ts';
import { MAX_FORM_FIELDS } from '../../../../src/features/intake/webhook-limits.ts';
import { sourcesIn, sourceWith, webhook } from '../../../support/sources.ts';
import { type Headers, sharedTestApp } from '../../../support/test-app.ts';

const SECRET = 'the-secret-of-the-sender';
const secretFile = 'secret';
const maxBytes = 1_048_576;
const sources = sourcesIn(
  JSON.stringify({
    sources: {
      open: { maxBytes, verify: 'none' },
      list: { maxBytes, verify: 'none', items: 'body:/events' },
      repeats: { maxBytes, verify: 'none', items: 'body:/events', ignore: ['/attempt'] },
      mailgun: { maxBytes, verify: { scheme: 'mailgun', secretFile } },
      mandrill: { maxBytes, verify: { scheme: 'mandrill', secretFile } },
    },
  }),
  { '/etc/secret': `the-secret-before-that\n${SECRET}` },
);
const service = await sharedTestApp({ sources });

const FORM = { 'content-type': 'application/x-www-form-urlencoded' };
/** The boundary must not occur in a signature, so it is not hexadecimal. */
const MULTIPART = { 'content-type': 'multipart/form-data; boundary=zz' };
const send = (source: string, body: string | Buffer, headers: Headers = {}) =>
  service.post(body, headers, `/v1/sources/${source}`);
const fields = (count: number): string => 'a=1&'.repeat(count);
const list = (count: number): string => JSON.stringify(Array.from({ length: count }, (_, n) => ({ n })));
const refusal = (status: number, limit: number) => ({ status, detail: expect.stringContaining(` ${limit} `) });

const form = (count: number): string => `${fields(count - 1)}events=${encodeURIComponent(list(3))}`;

test('the fields of a form are limited only if its source reads them', async () => {
  expect((await send('list', form(MAX_FORM_FIELDS), FORM)).json()).toMatchObject({ items: { length: 3 } });
  expect((await send('list', form(MAX_FORM_FIELDS + 1), FORM)).json()).toMatchObject(refusal(413, MAX_FORM_FIELDS));
  expect((await send('open', form(MAX_FORM_FIELDS + 1), FORM)).statusCode).toBe(201);
});

const line = (n: number): string => `{"n":${n},"url":"${fields(MAX_FORM_FIELDS)}"}\n`;

test('JSON lines with the type of a form have no fields to count', async () => {
  expect((await send('list', line(1) + line(2), FORM)).json()).toMatchObject({ items: { length: 2 } });
});

test('a list in a form has the limit of any list', async () => {
  const response = await send('list', `events=[${'0,'.repeat(1_000_000)}0]`, FORM);
  expect(response.json()).toMatchObject(refusal(413, MAX_WEBHOOK_ITEMS));
});

test('what each event of a list repeats is limited in its sum', async () => {
  const response = await send(`list?a=${'x'.repeat(4_000)}`, `{"events":${list(MAX_WEBHOOK_ITEMS)}}`);
  expect(response.json()).toMatchObject(refusal(413, MAX_REPEATED_BYTES));
  expect(service.items.saves).toEqual([]);
});

test('a small webhook stores its envelope only so often as its size allows, and all its events', async () => {
  await send('list', `{"a":"${'x'.repeat(100_000)}","events":${list(100)}}`);
  const whole = service.items.saves.filter(({ item }) => item.original?.isPartial !== true);
  expect([service.items.saves.length, whole.length]).toEqual([100, 75]);
});

const largeEvent = (attempt: number, text = 'x'): string => JSON.stringify({ attempt, a: text.repeat(200_000) });

test('a large event is compared without its ignored fields like a small one, alone and in a list', async () => {
  await send('repeats', largeEvent(1));
  await send('repeats', `{"events":[${largeEvent(2)},${largeEvent(3, 'y')}]}`);
  const keys = ['x', 'x', 'y'].map((text) => keyOfRest(largeEvent(0, text), [['attempt']]));
  expect(service.items.saves.map(({ item }) => item.details.dedupKey)).toEqual(keys);
});

function ofMailgun(): Record<string, string> {
  const timestamp = String(Math.floor(Date.now() / 1_000));
  return { timestamp, token: 't', signature: createHmac('sha256', SECRET).update(`${timestamp}t`).digest('hex') };
}
const part = ([name, value]: readonly string[], head = ''): string =>
  `--zz\r\nContent-Disposition: form-data; name="${name}"\r\n${head}\r\n${value}\r\n`;
const parts = (more: string): string =>
  `${Object.entries(ofMailgun())
    .map((one) => part(one))
    .join('')}${more}--zz--`;

test.each<[string, number, Headers, (size: number) => string | Buffer]>([
  ['fields', MAX_UNVERIFIED_FIELDS, FORM, (size) => fields(size - 3) + String(new URLSearchParams(ofMailgun()))],
  [
    'values',
    MAX_UNVERIFIED_VALUES,
    {},
    (size) => JSON.stringify({ signature: ofMailgun(), a: Array(size - 6).fill(0) }),
  ],
  ['parts', MAX_PARTS - 2, MULTIPART, (size) => parts(part(['a', '1']).repeat(size - 3))],
  [
    'headers of parts',
    MAX_HEADS_LENGTH,
    MULTIPART,
    (size) => parts(part(['a', '1'], `a:${'x'.repeat(size > MAX_HEADS_LENGTH ? size : size - 300)}\r\n`)),
  ],
  [
    'lines in headers of parts',
    MAX_HEAD_ENTRIES,
    MULTIPART,
    (size) => parts(part(['a', '1'], 'a:\r\n'.repeat(size - 8))),
  ],
  [
    'bytes in Latin-1',
    MAX_UNVERIFIED_GROWTH_BYTES,
    FORM,
    (size) => Buffer.from(`a=${'ä'.repeat(size)}&${String(new URLSearchParams(ofMailgun()))}`, 'latin1'),
  ],
])(
  'a signature in a body with too many %s is not checked, and the response says why',
  async (_, limit, headers, body) => {
    expect((await send('mailgun', body(limit), headers)).statusCode).toBe(200);
    expect((await send('mailgun', body(limit + 1), headers)).json()).toMatchObject(refusal(401, limit));
  },
);

test('large forms that come at once are all saved, with the second secret and behind a proxy', async () => {
  const responses = [1, 2, 3].map((n) => {
    const events = JSON.stringify([1, 2, 3].map((i) => ({ n, i, text: 'a b'.repeat(300_000) })));
    const signed = `http://inner.example/v1/sources/mandrillmandrill_events${events}`;
    return send('mandrill', gzipSync(String(new URLSearchParams({ mandrill_events: events }))), {
      ...FORM,
      host: 'inner.example:8080',
      'x-forwarded-host': 'outer.example',
      'content-encoding': 'gzip',
      'x-mandrill-signature': createHmac('sha1', SECRET).update(signed).digest('base64'),
    });
  });
  expect((await Promise.all(responses)).map(({ statusCode }) => statusCode)).toEqual([200, 200, 200]);
  expect(service.items.saves).toHaveLength(9);
});

const urls = () => Array.from({ length: 50 }, (_, n) => `https://host${n}.example/`);

test('a large body is hashed only a few times, however many URLs a stranger offers', () => {
  const { signer } = sourceWith({ verify: { scheme: 'square', secretFile } });
  const headers = { 'x-square-hmacsha256-signature': Buffer.alloc(32).toString('base64') };
  const steps = verifySteps(signer!, { ...webhook({ body: Buffer.alloc(2 ** 21), headers }), urls }, 0);
  // It pauses before each hash.
  expect([...steps].length).toBeLessThan(2 * MAX_HASHED_BODIES);
});
