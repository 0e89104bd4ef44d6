// The files that operators write: what is accepted, and what a mistake says.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { z } from 'zod';
import { doubtsAbout } from '../../../src/lib/json-file/file-findings.ts';
import { FileError, jsonIn, parseFile, readTextFile, secretsIn } from '../../../src/lib/json-file/json-file.ts';
import { nearest } from '../../../src/lib/json-file/schema-messages.ts';
import { secretLinesIn } from '../../../src/lib/json-file/secret-file.ts';
import { anyCharacter } from '../../support/any-character.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';

const dir = temporaryFolder('json-file');

test('JSON means what it means to JSON.parse', () => {
  const text = fc.oneof(fc.json({ stringUnit: anyCharacter }), fc.constant('{"__proto__":{"a":1},"b":"//","b":"/*"}'));
  fc.assert(
    fc.property(text, (json) => {
      expect(JSON.stringify(jsonIn(json))).toBe(JSON.stringify(JSON.parse(json)));
    }),
    { seed: 1, numRuns: 300 },
  );
});

test('comments and commas before a bracket are accepted', () => {
  expect(jsonIn('// a\r\n{ "a": [1, 2,], /* "b": 1, */ "c": "http://x", // d\r\n}')).toEqual({
    a: [1, 2],
    c: 'http://x',
  });
});

test.each([
  ['"b": 1\n  "c": 2', 4, 'a comma is missing after line 3'],
  ['"b": "one" 2', 3, 'a comma is missing, or a text has a quote too many'],
  ['"b": [1 }', 3, 'a bracket or colon does not fit here'],
  ['"b": "hunter2,\n  "c": True', 3, 'no closing quote'],
  ['"b": 1,,', 3, 'remove a comma'],
  ['"b": ,', 3, 'a value is missing'],
  ['"b" 1', 3, 'a colon is missing'],
  ['"b": hunter2', 3, 'double quotes'],
  ['b: 1', 3, 'double quotes'],
  ['"b": \'hunter2\'', 3, 'straight double quotes'],
  ['"b": “hunter2”', 3, 'straight double quotes'],
  ['"b": "hunter2,\n  "c": 2', 3, 'no closing quote'],
  ['"b": "C:\\keys\\hunter2"', 3, 'single backslash'],
  ['"b": True', 3, 'small letters'],
  ['"b": 007', 3, 'zero in front'],
  ['# hunter2\n  "b": 1', 3, 'must begin with //'],
  ['\u00a0"b": 1', 3, 'invisible character'],
  ['```json', 3, 'code block'],
  ['/* hunter2', 3, 'add */'],
  ['"b": {', 4, 'a } is missing'],
  ['"b": 1 }', 4, 'more after the last }'],
])('the mistake in %j has one line with its number and cure, and quotes nothing', (wrong, line, cure) => {
  const parse = () => jsonIn(`{\n  "a": 1,\n  ${wrong}\n}\n`);
  expect(parse).toThrow(new RegExp(`^line ${line}: it is not valid JSON: .*$`));
  expect(parse).toThrow(cure);
  expect(parse).not.toThrow('hunter2');
});

test.each(['\n', '\r\n', '\r'])('lines that end with %j are counted as an editor counts them', (end) => {
  expect(() => jsonIn(['{', '"a": 1,', '', '"b": True', '}'].join(end))).toThrow(/^line 4:/);
});

test('a file with a mistake is rejected, although what can be read of it is valid', () => {
  const schema = z.object({ a: z.number(), b: z.number() });
  expect(() => parseFile(schema, '{\n  "a": 1\n  "b": 2\n}')).toThrow('a comma is missing after line 2');
});

test.each(['', '\n// nothing\n', '['.repeat(100_000)])('a text without a value is a mistake of the file', (text) => {
  expect(() => jsonIn(text)).toThrow(FileError);
});

test.each([
  ['// nothing', 'line 1: it is empty'],
  ['}', 'line 1: it is not valid JSON'],
  ['null', 'the file: must be an object'],
  ['7', 'the file: must be an object'],
])('the file %j is rejected with "%s"', (text, message) => {
  expect(() => parseFile(z.object({}), text)).toThrow(message);
});

test('fields are not checked while the structure is unclear', () => {
  expect(() => parseFile(z.object({ a: z.number() }), '{ "a" 1 }')).toThrow(
    new FileError('line 1: it is not valid JSON: a colon is missing after the name'),
  );
});

test('the first 20 mistakes of the syntax are listed', () => {
  expect(() => jsonIn(`[${'True,\n'.repeat(30)}]`)).toThrow(/^(line \d+: .*\n){19}line 20: .*$/);
});

test.each([
  ['UTF-16LE', Buffer.from('\uFEFF{"ä":1}', 'utf16le')],
  ['UTF-16BE', Buffer.from('\uFEFF{"ä":1}', 'utf16le').swap16()],
  ['UTF-8 with a byte order mark', Buffer.from('\uFEFF{"ä":1}')],
])('a file can be %s', (_name, bytes) => {
  writeFileSync(join(dir, 'file'), bytes);
  expect(readTextFile(join(dir, 'file'))).toBe('{"ä":1}');
});

test.each([
  ['Windows-1252', Buffer.from('{\n"ä":1}', 'latin1'), 'line 2: is not UTF-8'],
  ['UTF-16 without a byte order mark', Buffer.from('{"a":1}', 'utf16le'), 'line 1: is not UTF-8'],
  ['UTF-16 that was cut', Buffer.from('\uFEFF{\n}', 'utf16le').subarray(0, -1), 'line 2: is not UTF-16LE'],
])('no byte is replaced in %s', (_name, bytes, message) => {
  writeFileSync(join(dir, 'file'), bytes);
  expect(() => readTextFile(join(dir, 'file'))).toThrow(message);
});

describe('a file of secrets', () => {
  const SECRET = 'made-up-token-for-tests';

  test.each([
    `# the token of the form\n${SECRET}\n`,
    `${SECRET}\r\n\r\n  # old-token\r\n`,
    `#####\n// new\n; new\n-- new\nREM new\n/* new */\n${SECRET}`,
    `${SECRET}   # since May`,
    `# new\r${SECRET}\r`,
  ])('has one secret in %j', (text) => {
    expect(secretLinesIn(text)).toEqual({ secrets: [SECRET], doubts: [] });
  });

  test('keeps a passphrase whole that has a # between its words', () => {
    expect(secretLinesIn('horse #7 staple').secrets).toEqual(['horse #7 staple']);
  });

  test.each(['\\#abc', 'a#b', 'Bearer abc', 'user:password', 'AB_c==', 'remote', '--abc', 'whsec_YQ=='])(
    'can have the secret %s',
    (text) => {
      expect(secretLinesIn(text)).toEqual({ secrets: [text.replace('\\', '')], doubts: [] });
    },
  );

  test('has no secret that was turned off', () => {
    const message = expect.stringContaining('counts as a comment') as string;
    expect(secretLinesIn(`${SECRET}\n#old-token`)).toEqual({ secrets: [SECRET], doubts: [{ line: 2, message }] });
  });

  test.each(['# put the token here', '# old\n#old-token'])('with only %j is rejected', (text) => {
    expect(() => secretsIn(text)).toThrow('has only comments');
  });

  test.each([
    ['#9fK2generated', 'the only one'],
    ['//9fK2base64', 'if it is a comment'],
    [`"${SECRET}"`, 'quotes'],
    [`STRIPE_SECRET=${SECRET}`, 'write only the value'],
    ['correct horse # battery', 'with its spaces'],
    ['token of the form', 'with its spaces'],
    [`${SECRET}\u200b`, 'invisible'],
    ['K\uFFFDln', 'not UTF-8'],
  ])('keeps %j as it is, with a warning', (text, doubt) => {
    const message = expect.stringContaining(doubt) as string;
    expect(secretLinesIn(`\n${text}\n`)).toEqual({ secrets: [text], doubts: [{ line: 2, message }] });
  });
});

test('a folder is not taken for a missing file', () => {
  expect(() => readTextFile(dir)).toThrow('it cannot be read: EISDIR');
});

test.each([
  [z.number().min(1).max(9), 0, 'must be at least 1'],
  [z.number().min(1).max(9), 10, 'must be at most 9'],
  [z.array(z.number()).max(1), [1, 2], 'can have at most 1 entries'],
  [z.array(z.number()).min(1), [], 'must not be empty'],
  [z.string().min(1), '', 'must not be empty'],
  [z.string().max(2), 'abc', 'can have at most 2 characters'],
  [z.string(), undefined, 'is missing; it must be a text in double quotes'],
  [z.enum(['hex', 'base64']), 'text', 'must be hex or base64'],
  [
    z.strictObject({ secretFile: z.string().optional() }),
    { secret: 1 },
    'has the unknown field "secret"; did you mean "secretFile"?',
  ],
  [z.strictObject({ in: z.string().optional() }), { id: 1 }, 'has the unknown field "id"; remove it, or use one of in'],
])('a wrong field is told what it can be (%#)', (schema, a, message) => {
  expect(() => parseFile(z.object({ a: schema }), JSON.stringify({ a }))).toThrow(new FileError(`a: ${message}`));
});

test.each([
  ['edupKey', 'dedupKey'],
  ['xxdedupKey', 'dedupKey'],
  ['dadupKayValue', undefined],
  ['xxxdedupKey', undefined],
  ['ded', undefined],
  ['Source', 'source'],
])('the suggestion for the name %s is %s', (typed, meant) => {
  expect(nearest(typed, ['dedupKey', 'sources', 'source'])).toBe(meant);
});

test('a file can have 8 MiB, and no more', () => {
  const path = join(dir, 'large');
  writeFileSync(path, ' '.repeat(8 * 1_048_576));
  expect(readTextFile(path).length).toBe(8 * 1_048_576);
  writeFileSync(path, ' ', { flag: 'a' });
  expect(() => readTextFile(path)).toThrow(new FileError('it is larger than 8388608 bytes'));
});

const doubtsIn = (text: string) => doubtsAbout({ path: 'a.json', texts: new Map([['a.json', text]]) });

test.each([
  ['a space in a name', '{"type ":"paid"}', 1],
  ['a space without width', '{"type":"pa\u200bid"}', 1],
  ['a no-break space', '{"type":"not\u00a0paid"}', 1],
  ['a control character', String.raw`{"path":"keys\new"}`, 1],
  ['a long negative number', '{"id":-12345678901234567891}', 0],
  ['a fraction, or the longest exact number', '{"a":1.5,"b":9007199254740991}', 0],
  ['an entry that comes twice, but not each of its fields', '{"a":{"b":1},"a":{"b":1}}', 1],
  ['hundreds of doubts', JSON.stringify(Array(300).fill(' ')), 100],
])('the warnings about %s', (_name, text, count) => {
  expect(doubtsIn(text)).toHaveLength(count);
});
