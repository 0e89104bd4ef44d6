// Invalid JSON or UTF-8 gets its position, in a body and in a line.
import fc from 'fast-check';
import { expect, onTestFinished, test, vi } from 'vitest';
import { notJson, notUtf8 } from '../../../../src/http/server/request/malformed.ts';
import { settleBody } from '../../../../src/http/routes/subscriptions/subscription-bodies.ts';
import { readBody } from '../../../../src/http/server/request/json-body.ts';
import { problemOf } from '../../../support/problem-of.ts';
import { sharedTestApp } from '../../../support/test-app.ts';

const service = await sharedTestApp();
const send = (url: string, payload: string | Buffer, type = 'json') =>
  service.app.inject({ method: 'POST', url, payload, headers: { 'content-type': `application/${type}` } });

const NO_NUMBER = ': JSON has no NaN or Infinity; send null or a string instead';

test.each([
  ['{"content":NaN}', `column 12${NO_NUMBER}`],
  ['{"content":-Infinity}', `column 13${NO_NUMBER}`],
  ['{\r\n "content": ["ä😀", None]\r\n}', 'line 2, column 20'],
  ["{'content':1}", 'column 2'],
  ['{"content" 1}', 'column 12'],
  ['{"content":1,}', 'column 14'],
  ['{"content":[1}', 'column 14'],
  ['{"content":1.}', 'column 14'],
  ['{"content":1} x', 'column 15'],
  [String.raw`{"content":"C:\data"}`, 'column 15'],
  ['{"con\ttent":1}', 'column 6'],
  ['{"content":"a', 'column 14: it ends too early'],
  ['{"content":1', 'column 13: it ends too early'],
])('%j', async (body, where) => {
  const { detail } = problemOf(await send('/v1/items', body), 400, 'malformed-json');
  expect(detail).toBe(`the body is not valid JSON at ${where}`);
});

test('a batch and the lines of a stream have it, too', async () => {
  const latin1 = Buffer.from('{"content":"Zoë"}', 'latin1');
  expect(problemOf(await send('/v1/items/batch', '{"items":[{"content":NaN}]}'), 400).detail).toContain('column 22');
  expect(problemOf(await send('/v1/items', latin1), 400).detail).toContain('UTF-8 at column 15 (byte offset 14)');
  const lines = await send('/v1/items/batch', Buffer.concat([Buffer.from('{"content":NaN}\n'), latin1]), 'x-ndjson');
  expect(lines.json<{ results: { detail: string }[] }>().results.map(({ detail }) => detail)).toEqual([
    expect.stringContaining(`the line is not valid JSON at column 12${NO_NUMBER}`),
    expect.stringContaining('the line is not valid UTF-8 at column 15'),
  ]);
});

test('UTF-16 is named, as Windows PowerShell writes it', async () => {
  const body = Buffer.from('\ufeff{"content":1}', 'utf16le');
  expect(problemOf(await send('/v1/items', body), 400).detail).toContain('it is UTF-16');
});

test('a NaN is found after any valid JSON', () => {
  fc.assert(
    fc.property(fc.json({ stringUnit: 'grapheme' }), (json) => {
      const before = `[${json},`;
      const column = before.match(/./gsu)!.length + 1;
      expect(notJson(Buffer.from(`${before}NaN]`)).message).toContain(`column ${column}${NO_NUMBER}`);
    }),
  );
});

test('the first invalid byte is found after any valid text', () => {
  const invalid = fc.constantFrom('ff', '80', 'c328', 'e28228', 'eda080', 'c0af', 'f4908080', '8080808080');
  const text = fc.tuple(fc.string({ unit: 'binary', minLength: 1 }), fc.nat(3_000));
  fc.assert(
    fc.property(text, invalid, text, ([unit, times], hex, [later, laterTimes]) => {
      const before = Buffer.from(unit.repeat(times));
      const bytes = Buffer.concat([before, Buffer.from(hex, 'hex'), Buffer.from(later.repeat(laterTimes))]);
      expect(notUtf8(bytes).message).toContain(`(byte offset ${before.length})`);
    }),
  );
});

test('JSON.parse gets no malformed body, which some versions of Node mishandle', async () => {
  const parse = vi.spyOn(JSON, 'parse');
  onTestFinished(() => parse.mockRestore());
  await expect(readBody(settleBody, Buffer.from('{"done":[1,]}'))).rejects.toThrow('column 12');
  expect(parse).not.toHaveBeenCalled();
});
