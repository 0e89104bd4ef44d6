// POST /v1/items: invalid bodies, and the largest valid ones.
import { describe, expect, test } from 'vitest';
import { whyNoBrotli } from '../../../../src/lib/node-version.ts';
import { problemOf } from '../../../support/problem-of.ts';
import { MAX_CONTENT_BYTES, sharedTestApp } from '../../../support/test-app.ts';

const service = await sharedTestApp();

const A = '{"content":"a"}';
const around = (...bytes: number[]) =>
  Buffer.concat([Buffer.from('{"content":"a'), Buffer.from(bytes), Buffer.from('"}')]);

test.each([
  ['empty', ''],
  ['cut off', '{"content":"a'],
  ['single quotes', "{'content':'a'}"],
  ['a trailing comma', '{"content":"a",}'],
  ['NaN', '{"content":NaN}'],
  ['a no-break space', '{"content":\u00a01}'],
  ['a raw line feed in a string', '{"content":"a\nb"}'],
  ['a bad escape', '{"content":"\\x41"}'],
  ['a byte that is not UTF-8', around(0xff)],
  ['a surrogate in UTF-8', around(0xed, 0xa0, 0x80)],
  ['UTF-16', Buffer.from(A, 'utf16le')],
  ['two byte order marks', `\ufeff\ufeff${A}`],
  ['another first byte than in a byte order mark', `\u1eff${A}`],
  ['another second byte', `\uff3f${A}`],
  ['another third byte', `\ufefc${A}`],
])('400 for a body that is not JSON: %s', async (_name, body) => {
  problemOf(await service.post(body), 400, 'malformed-json');
  expect(service.items.saves).toEqual([]);
});

test('a byte order mark is ignored', async () => {
  expect((await service.post(Buffer.from(`\ufeff${A}`))).json()).toMatchObject({ content: 'a' });
  expect((await service.post('{"content":"\ufeffa"}')).json()).toMatchObject({ content: '\ufeffa' });
});

test('without a body, 400; with one, 415 without a content type', async () => {
  const request = { method: 'POST', url: '/v1/items' } as const;
  problemOf(await service.app.inject(request), 400, 'malformed-json');
  problemOf(await service.app.inject({ ...request, payload: A }), 415, 'unsupported-media-type');
});

test.each([
  ['forms and text', ['text/plain', 'application/x-www-form-urlencoded', 'multipart/form-data; boundary=x']],
  ['similar names', ['application/jsonx', 'application/json-patch', 'text/plain+jsonx', 'json', 'application/*']],
  ['JSON as a parameter', ['text/plain; type=application/cloudevents+json']],
  ['two types', ['text/plain, application/json', 'text/plain, text/plain']],
  ['wrong spellings', ['application/ json', 'application\t/json', ';', '']],
  [
    'other charsets',
    ['latin1', 'utf-16', '"iso-8859-1"', 'utf-8-but-not'].map((c) => `application/json; charset=${c}`),
  ],
])('415 for other content types: %s', async (_name, types) => {
  for (const type of types) {
    problemOf(await service.post(A, { 'content-type': type }), 415, 'unsupported-media-type');
  }
  expect(service.items.saves).toEqual([]);
});

test('415 for unknown content encodings, with those that are known', async () => {
  for (const encoding of ['compress', 'gzip, gzip', 'constructor', '*']) {
    const answer = await service.post(A, { 'content-encoding': encoding });
    problemOf(answer, 415, 'unsupported-media-type');
    expect(answer.headers['accept-encoding']).toBe(`gzip, deflate, ${whyNoBrotli() === null ? 'br, ' : ''}zstd`);
  }
  for (const encoding of ['identity', 'Identity', '', 'utf-8']) {
    service.reset();
    expect((await service.post(A, { 'content-encoding': encoding })).statusCode, encoding).toBe(201);
  }
});

test.each([
  'application/json, Application/JSON;charset=utf-8',
  'Application/Json; Charset=UTF-8',
  '\tapplication/json;',
  `application/json; charset='utf-8'`,
  'application/json; charset="UTF8"',
  'application/json; charset=utf_8',
  'application/json; charset=us-ascii',
  'application/json; charset=ANSI_X3.4-1968',
  'application/json; odata.metadata=minimal; charset=utf-8',
  'text/json',
  'application/cloudevents+json',
  'APPLICATION/LD+JSON;profile="https://example.org/a;b"',
])('JSON as %j is read and checked', async (type) => {
  problemOf(await service.post('{}', { 'content-type': type }), 422, 'validation-failed');
  expect((await service.post(A, { 'content-type': type })).statusCode).toBe(201);
});

test('two different types are not read as JSON, because a browser would go by the last one', async () => {
  problemOf(await service.post(A, { 'content-type': 'application/json, text/plain' }), 415, 'unsupported-media-type');
});

const EMOJI = '\u{1F600}'.repeat(MAX_CONTENT_BYTES / 4);

test.each([
  ['two contents', '{"content":"a","content":"a"}', '/content'],
  ['a missing content', '{}', '/content'],
  ['one byte too many', JSON.stringify({ content: 'x'.repeat(MAX_CONTENT_BYTES + 1) }), '/content'],
  ['one emoji too many', JSON.stringify({ content: `${EMOJI}x` }), '/content'],
  ['an unknown field', '{"content":"a","id":"1"}', '/id'],
  ['an escaped field __proto__', '{"content":"a","\\u005f_proto__":{"x":1}}', '/__proto__'],
  ['fields constructor.prototype', '{"content":"a","constructor":{"prototype":{"x":1}}}', '/constructor'],
  ['a field with / and ~', '{"content":"a","b/c~d":1}', '/b~1c~0d'],
  ['an empty field name', '{"content":"a","":1}', '/'],
  ['null as the body', 'null', ''],
  ['an array as the body', '[{"content":"a"}]', ''],
  ['a number as the body', '1e400', ''],
])('422 with a pointer for %s', async (_name, body, pointer) => {
  const { errors } = problemOf(await service.post(body), 422, 'validation-failed');
  expect(service.items.saves).toEqual([]);
  expect(errors).toEqual([{ pointer, detail: expect.stringMatching(/\S/) as string }]);
  expect({}).not.toHaveProperty('x');
});

test('every mistake is named, up to a limit', async () => {
  const { errors } = problemOf(await service.post('{"a":1,"b":2}'), 422, 'validation-failed');
  expect(errors?.map(({ pointer }) => pointer).toSorted()).toEqual(['/a', '/b', '/content']);
  const many = JSON.stringify(Object.fromEntries(Array.from({ length: 5_000 }, (_, i) => [`key ${i}`, i])));
  const answer = await service.post(many);
  expect(problemOf(answer, 422, 'validation-failed').errors?.length).toBeLessThanOrEqual(100);
  expect(answer.body.length).toBeLessThan(10_000);
});

describe('sizes', () => {
  test.each([
    ['65,536 bytes', JSON.stringify({ content: 'x'.repeat(MAX_CONTENT_BYTES) })],
    ['65,536 bytes in emoji', JSON.stringify({ content: EMOJI })],
    ['65,536 bytes, each escaped', `{"content":"${'\\u0000'.repeat(MAX_CONTENT_BYTES)}"}`],
  ])('201 for a content of %s', async (_name, body) => {
    expect((await service.post(body)).json()).toMatchObject(JSON.parse(body) as object);
  });

  test('413 for a body over the limit, whatever is in it', async () => {
    const padded = `{"content":"a"${' '.repeat(8 * 2 ** 20)}}`;
    expect(problemOf(await service.post(padded), 413, 'payload-too-large').detail).toMatch(/\d/);
    problemOf(await service.post(Buffer.alloc(2 ** 23 + 1, 0xff)), 413, 'payload-too-large');
    expect(service.items.saves).toEqual([]);
  });

  test('422 for a content that its many fields make too large', async () => {
    const names = Array.from({ length: 10_000 }, (_, i) => `"name ${i}":1`).join(',');
    const { errors } = problemOf(await service.post(`{"content":{${names}}}`), 422, 'validation-failed');
    expect(errors).toEqual([{ pointer: '/content', detail: 'must have at most 65536 bytes in UTF-8' }]);
  });
});
