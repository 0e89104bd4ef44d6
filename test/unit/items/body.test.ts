// The reader of bodies: it agrees with the parsers of Node, decodes by the named charset, and never throws.
import fc from 'fast-check';
import { describe, expect, test, vi } from 'vitest';
import { Body } from '../../../src/model/body/body.ts';
import { JsonValue } from '../../../src/model/body/json-value.ts';
import { pathOf } from '../../../src/model/json/json-pointer.ts';
import { anyBodies, damaged, jsonTexts } from '../../support/bodies.ts';

/** Counts the brackets outside of strings, because parsing would drop the first of two fields with one name. */
function levelsOf(text: string): number {
  let depth = 0;
  const brackets = text.replaceAll(/"(?:[^"\\]|\\.)*"/g, '').match(/[[\]{}]/g) ?? [];
  return Math.max(0, ...brackets.map((bracket) => ('[{'.includes(bracket) ? ++depth : --depth)));
}

const RUNS = { seed: 46, numRuns: 1_500 };

function parsed(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

/** Every field and element is where JSON.parse has it. */
function expectSame(value: JsonValue, expected: unknown): void {
  expect(JSON.parse(value.text)).toEqual(expected);
  if (typeof expected !== 'object' || expected === null) return;
  for (const [name, field] of Object.entries(expected)) expectSame(value.step(name)[0] as JsonValue, field);
}

describe('JSON', () => {
  test('is valid exactly if JSON.parse accepts it', () => {
    const scraps = fc.string({
      unit: fc.constantFrom(...'[]{},:"\\u0-1.eE+ \n\0'.split(''), 'true', 'nul', '"a":'),
      maxLength: 7,
    });
    fc.assert(
      fc.property(fc.oneof(damaged(jsonTexts), scraps), (text) => {
        const bytes = Buffer.from(text);
        expect(JsonValue.in(bytes) !== null).toBe(parsed(bytes.toString()) !== undefined);
      }),
      { ...RUNS, numRuns: 10_000 },
    );
  });

  test('has strings that end where JSON.parse says, whatever two characters meet at whatever place', () => {
    const chars = [...Array.from({ length: 128 }, (_, code) => String.fromCharCode(code)), 'â', 'ܢ', '\u0080', '😀'];
    const wrong = ['', 'a', 'ab', 'abc']
      .flatMap((before) => chars.flatMap((first) => chars.map((second) => `"${before}${first}${second}"`)))
      .flatMap((text) => [text, `[${text},1234]`])
      .filter((text) => (JsonValue.in(Buffer.from(text)) !== null) !== (parsed(text) !== undefined));
    expect(wrong).toEqual([]);
  });

  test.each([
    '',
    ' ',
    '[1,]',
    '{"a":1,}',
    '{"a"}',
    '[1}',
    '{"a",1}',
    '01',
    '1.',
    '-',
    '1e',
    '"\\u12"',
    '"\\x"',
    '"\t"',
    '1\0',
    '[]]',
  ])('%j is invalid', (text) => expect(JsonValue.in(Buffer.from(text))).toBeNull());

  test('has the fields and the depth that others find', () => {
    fc.assert(
      fc.property(jsonTexts, (text) => {
        const value = JsonValue.in(Buffer.from(text)) as JsonValue;
        expectSame(value, JSON.parse(text));
        expect(value.outline.levels).toBe(levelsOf(text));
      }),
      RUNS,
    );
  });

  test.each([
    ['the last of two fields with one name', '{"a":1,"a":2}', '/a', '2'],
    ['a field whose name has escapes', '{"\\u0061":1}', '/a', '1'],
    ['a field whose name looks like an escape of the path', '{"/":1,"~1":2}', '/~01', '2'],
    ['a field whose name is an asterisk', '{"*":1,"a":2}', '/*', '1'],
    ['the only element', '[{"a":true}]', '/*/a', 'true'],
    ['nothing among several elements', '[{"a":1},{"a":2}]', '/*/a', undefined],
    ['nothing in null', '{"a":null}', '/a', undefined],
    ['nothing in a list', '{"a":[]}', '/a', undefined],
    ['all digits of a long id', '{"a":-12345678901234567890000}', '/a', '-12345678901234567890000'],
    ['one spelling of a number', '{"a":17.0}', '/a', '17'],
  ])('a path finds %s', (_name, text, pointer, scalar) => {
    expect(JsonValue.in(Buffer.from(text))?.scalarAt(pathOf(pointer) ?? [])).toBe(scalar);
  });

  test.each([
    ['"a, [b]"', 1],
    ['[1, 2, 3]', 4],
    ['{"a":{"b":[]},"c":1}', 5],
  ])('%s counts as %i values towards the limit of a body', (text, values) => {
    expect(JsonValue.in(Buffer.from(text))?.outline.values).toBe(values);
  });

  test('keeps the places of at most 1,000 elements, so that a check of a huge list needs little memory', () => {
    const lists = [1_000, 1_001].map((length) => JsonValue.in(Buffer.from(`[${'0,'.repeat(length - 1)}0]`)));
    expect(lists.map((list) => list?.outline.parts.length)).toEqual([1_000, 1_000]);
  });

  test('has an element only at its number, written in the usual way', () => {
    const list = JsonValue.of(['a', 'b']);
    const names = ['0', '1', '2', '', '01', '-1', '-0', '1.0', '1e0', ' 1', '1\n', 'length', '9'.repeat(400)];
    expect(names.flatMap((name) => list.step(name).map(({ scalar }) => scalar))).toEqual(['a', 'b']);
  });

  test('does not go through a list to look for a field', () => {
    const list = JsonValue.of([1, 2, 3]);
    const outline = vi.spyOn(list, 'outline', 'get');
    expect(list.step('type')).toEqual([]);
    expect(outline).not.toHaveBeenCalled();
  });

  test('decodes the names of an object once, however many fields are looked for', () => {
    const object = JsonValue.of({ a: 1, b: 2, c: 3 });
    const decode = vi.spyOn(object.bytes, 'toString');
    expect(['type', 'topic', 'a'].map((name) => object.step(name).length)).toEqual([0, 0, 1]);
    expect(decode).toHaveBeenCalledTimes(3);
  });

  test('can be very long and very deep', () => {
    const numbers = Array.from({ length: 5_000 }, (_, i) => i);
    expect(JsonValue.in(Buffer.from(JSON.stringify(numbers)))?.scalarAt(['4999'])).toBe('4999');
    expect(JsonValue.in(Buffer.from('['.repeat(200_000) + ']'.repeat(200_000)))?.outline.levels).toBe(200_000);
  });
});

test('no body and no type makes the reader throw, and its text is always valid', () => {
  fc.assert(
    fc.property(
      anyBodies,
      fc.array(fc.constantFrom('*', '0', 'id', 'a'), { maxLength: 3 }),
      ({ bytes, type }, path) => {
        const body = Body.ofRequest(bytes, type);
        expect(Buffer.from(body.text).equals(body.utf8)).toBe(true);
        for (const one of [body, body.asReadEarlier]) one?.tree?.scalarAt(path);
      },
    ),
    { ...RUNS, numRuns: 5_000 },
  );
});

const latin1 = (text: string) => Buffer.from(text, 'latin1');
const xml = (encoding: string, text: string) => `<?xml version="1.0" encoding="${encoding}"?><a>${text}</a>`;
const part = (name: string, value: string, type?: string) =>
  `--b0\r\nContent-Disposition: form-data; name="${name}"\r\n${type ? `Content-Type: ${type}\r\n` : ''}\r\n${value}\r\n`;
const MULTIPART = 'multipart/form-data; boundary=b0';
const END = '--b0--\r\n';
const UTF8_UMLAUT = Buffer.from('ä').toString('latin1');

test.each<[string, Buffer, string, string]>([
  ['the request', latin1('\x80'), 'text/plain; charset=windows-1252', '€'],
  ['the XML', latin1(xml('Shift_JIS', '\x93\xfa')), 'text/xml', xml('Shift_JIS', '日')],
  ['the XML, in seven bits', latin1(xml('ISO-2022-JP', '\x1b$BF|\x1b(B')), 'text/xml', xml('ISO-2022-JP', '日')],
  ['the mark of big-endian XML', Buffer.from('\ufeff<a>ä</a>', 'utf16le').swap16(), 'text/xml', '<a>ä</a>'],
  ['the XML, after an empty line', latin1(`\n${xml('koi8-r', '\xe4')}`), 'text/xml', `\n${xml('koi8-r', 'Д')}`],
  [
    'the request, for a part that names none',
    latin1(part('a', '\xe4') + part('b', '\xe4', 'text/plain; charset=latin1') + END),
    `${MULTIPART}; charset=koi8-r`,
    part('a', 'Д') + part('b', 'ä', 'text/plain; charset=latin1') + END,
  ],
  [
    'a part, before that in the list of SendGrid',
    latin1(part('a', '\xe4', 'text/plain; charset=latin1') + part('charsets', '{"a":"koi8-r"}') + END),
    MULTIPART,
    part('a', 'ä', 'text/plain; charset=latin1') + part('charsets', '{"a":"koi8-r"}') + END,
  ],
  [
    '_charset_, also in the name of a part',
    latin1(part('_charset_', 'koi8-r') + part('\xe4', '1') + END),
    MULTIPART,
    part('_charset_', 'koi8-r') + part('Д', '1') + END,
  ],
  ['the mark of the XML', Buffer.from('\ufeff<a>ä</a>', 'utf16le'), 'application/xml', '<a>ä</a>'],
  [
    'the request, before that of the XML',
    latin1(xml('koi8-r', '\xe4')),
    'text/xml; charset=latin1',
    xml('koi8-r', 'ä'),
  ],
  ['UTF-8, if the XML is wrong about it', Buffer.from(xml('ISO-8859-1', 'ä')), 'text/xml', xml('ISO-8859-1', 'ä')],
  ['UTF-8, if the XML claims UTF-16', Buffer.from(xml('utf-16', 'ab')), 'text/xml', xml('utf-16', 'ab')],
  [
    'each part',
    latin1(part('a', '\xe4', 'text/plain; charset=koi8-r') + part('b', UTF8_UMLAUT) + END),
    MULTIPART,
    part('a', 'Д', 'text/plain; charset=koi8-r') + part('b', 'ä') + END,
  ],
  [
    '_charset_',
    latin1(part('_charset_', 'koi8-r') + part('a', '\xe4') + END),
    MULTIPART,
    part('_charset_', 'koi8-r') + part('a', 'Д') + END,
  ],
  [
    'the list of SendGrid',
    latin1(part('a', '\xe4') + part('charsets', '{"a":"koi8-r"}') + END),
    MULTIPART,
    part('a', 'Д') + part('charsets', '{"a":"koi8-r"}') + END,
  ],
])('text is decoded by the charset of %s', (_name, bytes, type, expected) => {
  const { text, hasRawBytes } = Body.ofRequest(bytes, type);
  expect([text, hasRawBytes]).toEqual([expected, false]);
});

test('an attachment does not spoil the text beside it', () => {
  const body = Body.ofRequest(
    latin1(part('subject', UTF8_UMLAUT) + part('scan', '\xff\xd8', 'image/jpeg') + END),
    MULTIPART,
  );
  expect([body.tree?.scalarAt(['subject']), body.tree?.scalarAt(['scan'])]).toEqual(['ä', '\xff\xd8']);
  expect(body.hasRawBytes).toBe(true);
  expect(body.asReadEarlier?.tree?.scalarAt(['subject'])).toBe(UTF8_UMLAUT);
});

test.each([
  ['', 'json'],
  ['Application/JSON ; charset=utf-8', 'json'],
  ['text/json', 'json'],
  ['application/cloudevents+json', 'json'],
  ['application/x-www-form-urlencoded', 'form'],
  ['application/jsonl', 'text'],
])('the type %j means %s', (type, kind) => expect(Body.ofRequest(Buffer.from('1'), type).kind).toBe(kind));

test('a multipart form with too many parts has no fields', () => {
  const fields = [998, 999].map((parts) => Body.ofRequest(latin1(part('a', '1').repeat(parts) + END), MULTIPART).tree);
  expect(fields.map((tree) => tree !== null)).toEqual([true, false]);
});

test('UTF-8 is not copied', () => {
  const bytes = Buffer.from('{"a":"ä"}');
  expect(Body.ofRequest(bytes, 'application/json; charset=UTF-8').utf8).toBe(bytes);
});
