// Stored identities depend on the canonical form, so it is byte for byte that of earlier releases.
import { hash } from 'node:crypto';
import canonicalize from 'canonicalize';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { contentDiffersSoon, EncodedContent } from '../../../src/model/content.ts';
import { canonicalBytes, canonicalSteps } from '../../../src/model/json/canonical-json.ts';
import { needsMoreThan } from '../../../src/model/json/least-length.ts';
import { STEP_VALUES } from '../../../src/model/json/sorted-values.ts';
import { keyOfRest, withoutPaths } from '../../../src/features/sources/dedup-key.ts';
import { anyCharacter } from '../../support/any-character.ts';
import { expectLinearTime, fuzzRuns } from '../../support/fuzz.ts';
import { choices, jsonValues, spell } from '../../support/json-spelling.ts';
import { referenceBytes } from '../../support/reference-canonical-json.ts';

/** The text lies between other bytes, as a content does in its request. */
function expectReferenceForm(text: string): void {
  const json = Buffer.from(`"\\1${text}1\\"`).subarray(3, -3);
  expect(canonicalBytes(json)?.toString('latin1')).toBe(referenceBytes(json)?.toString('latin1'));
}

// These make texts and not values, because a value cannot have a name twice or a number that no double holds.
const joined = (piece: fc.Arbitrary<string>, maxLength: number) =>
  fc.array(piece, { maxLength, size: 'max' }).map((pieces) => pieces.join(''));
const mostly = <T>(usual: fc.Arbitrary<T>, rare: fc.Arbitrary<T>, weight: number) =>
  fc.oneof({ arbitrary: usual, weight }, rare);

/** With the characters around those that UTF-8 and UTF-16 sort differently. */
const plain = fc.constantFrom(
  ...'ab !#/:,[]{}09\x7f\x80é\u07ff\u2028\ud7ff\ue000\uefff\uf000\uffff\u{10000}\u{10ffff}'.match(/./gsu)!,
);
const escape = mostly(
  fc.constantFrom(
    ...String.raw`\" \\ \/ \b \f \n \r \t \\u \u0061 \u0000 \u001F \u000a \u0022 \uE000 \ud83d\uDE00`.split(' '),
  ),
  fc.constantFrom('\\ud800', '\\udfff'),
  40,
);
const character = anyCharacter.map((char) => JSON.stringify(char).slice(1, -1));
const string = joined(fc.oneof(plain, escape, character), 9).map((text) => `"${text}"`);

const beginning = fc.constantFrom('', '', 'a', 'abc', 'abcd', 'abcde');
const plainName = fc.oneof(
  fc.tuple(beginning, joined(plain, 3)).map(([first, rest]) => `"${first}${rest}"`),
  fc.constantFrom('__proto__', 'constructor', 'toJSON', 'length', '01', '-1', '4294967295').map((name) => `"${name}"`),
  fc.nat(120).map((index) => `"${index}"`),
);
const name = mostly(plainName, string, 8);

const digits = (maxLength: number) => joined(fc.constantFrom('0', '0', '1', '5', '9'), maxLength);
const number = fc.oneof(
  fc.constantFrom('0', '-0', '1e20', '1E21', '9007199254740993', '999999999999999', '1e400', '1e99999999999999999999'),
  fc.double({ noNaN: true, noDefaultInfinity: true }).map(String),
  digits(25).map((rest) => `9${rest}`),
  fc
    .tuple(fc.constantFrom('0', '-0', '1', '-12'), digits(25), fc.constantFrom('', 'e0', 'E+2', 'e-7', 'e19', 'e-330'))
    .map(([whole, fraction, exponent]) => `${whole}${fraction && '.'}${fraction}${exponent}`),
);

const space = fc.constantFrom('', '', '', '', ' ', '\r\n\t');
const spaced = (token: fc.Arbitrary<string>) => fc.tuple(space, token, space).map((parts) => parts.join(''));
const objectOf = (fields: readonly (readonly string[])[]): string => `{${fields.map((m) => m.join(':')).join()}}`;
const { text: jsonText } = fc.letrec<{ text: string }>((tie) => ({
  text: spaced(
    fc.oneof(
      { maxDepth: 4, depthSize: 'max' },
      fc.oneof(string, number, fc.constantFrom('true', 'false', 'null', '[ ]', '{ }')),
      fc.array(tie('text'), { maxLength: 4 }).map((elements) => `[${elements.join()}]`),
      fc.array(fc.tuple(spaced(name), tie('text')), { maxLength: 6 }).map(objectOf),
    ),
  ),
}));

test('any JSON text has the form of the reference, or none like it', () => {
  const seen = { withForm: 0, without: 0 };
  fc.assert(
    fc.property(jsonText, (text) => {
      JSON.parse(text);
      expectReferenceForm(text);
      seen[referenceBytes(Buffer.from(text)) === null ? 'without' : 'withForm']++;
    }),
    fuzzRuns(2_000),
  );
  expect(Math.min(seen.withForm, seen.without)).toBeGreaterThan(100);
});

test('so has any spelling of any value', () => {
  fc.assert(
    fc.property(jsonValues, choices, (value, choose) => expectReferenceForm(spell(value, choose))),
    fuzzRuns(100),
  );
});

// Sorting over 128 fields is a step of its own.
test.each([2, 30, 127, 128, 129, 300])('so has an object with %i names, also if one comes twice', (count) => {
  const names = fc.uniqueArray(plainName, { minLength: count, maxLength: count });
  fc.assert(
    fc.property(names, fc.nat(count - 1), fc.nat(count), (unique, repeated, place) => {
      for (const list of [unique, unique.toSpliced(place, 0, unique[repeated]!)])
        expectReferenceForm(objectOf(list.map((one, i) => [one, `${i}`])));
    }),
    fuzzRuns(20),
  );
});

test.each([STEP_VALUES, STEP_VALUES + 1])('so has an object with %i names, where another sort begins', (count) => {
  const fields = Array.from({ length: count }, (_, i) => [`"field_${(i * 7_919) % 10_007}é"`, `${i}`]);
  for (const list of [fields, fields.with(count - 1, fields[7]!)]) expectReferenceForm(objectOf(list));
});

// A text with over 4,096 values gets more memory while it is read.
test('so have long and deep texts', () => {
  const around = fc.constantFrom(['[', ']'], ['{"b":1e20,"a":', '}'], ['[{},', ',"\\/"]'], ['{"b":[],"a":0},', '']);
  fc.assert(
    fc.property(jsonText, around, fc.integer({ min: 1_000, max: 9_000 }), (text, [before, after], times) =>
      expectReferenceForm(`[${before.repeat(times)}${text}${after.repeat(times)}]`),
    ),
    fuzzRuns(20),
  );
});

test('a body without its ignored fields has the deduplication key of the reference', () => {
  const step = fc.constantFrom('*', '0', '1', 'a', 'abc', '', '__proto__');
  const paths = fc.array(fc.array(step, { minLength: 1, maxLength: 2 }), { minLength: 1, maxLength: 4 });
  fc.assert(
    fc.property(jsonText, paths, (text, ignored) => {
      const rest = referenceBytes(Buffer.from(withoutPaths(text, ignored)));
      expect(keyOfRest(text, ignored)).toBe(rest && `sha256:${hash('sha256', `rest\n${rest.toString()}`)}`);
    }),
    fuzzRuns(300),
  );
});

test('any value has the form that another implementation of RFC 8785 gives it', () => {
  fc.assert(
    fc.property(fc.jsonValue({ stringUnit: 'binary' }), (value) => {
      expect(canonicalBytes(Buffer.from(JSON.stringify(value)))?.toString()).toBe(canonicalize(value));
    }),
    fuzzRuns(200),
  );
});

test('texts whose steps take turns have the forms of the reference', () => {
  const count = fc.constantFrom(1, 600, STEP_VALUES - 2, STEP_VALUES - 1, STEP_VALUES, 2 * STEP_VALUES + 1);
  const large = fc.tuple(count, fc.boolean(), fc.boolean(), jsonText).map(([length, isList, repeats, text]) => {
    const fields = Array.from({ length }, (_, i) => [`"${(i * 7_919) % (repeats ? STEP_VALUES : 1e5)}"`, `${i}.50`]);
    return Buffer.from(
      isList ? `[${fields.map(([, value]) => value).join()},${text}]` : objectOf([...fields, ['"z"', text]]),
    );
  });
  fc.assert(
    fc.property(large, large, (...texts) => {
      const works = texts.map((text, n) => ({ n, steps: canonicalSteps(text) }));
      const forms: (string | undefined)[] = [];
      for (let work; (work = works.shift()) !== undefined;) {
        const step = work.steps.next();
        if (step.done === true) forms[work.n] = step.value?.toString();
        else works.push(work);
      }
      expect(forms).toEqual(texts.map((text) => referenceBytes(text)?.toString()));
    }),
    fuzzRuns(10),
  );
});

const keyed = (text: string) => ({
  content: new EncodedContent('json', Buffer.from(text)),
  details: { dedupKey: 'k' },
});
/** With each character of its strings as an escape, and with much white space. */
const longWinded = (text: string): string =>
  text.replaceAll(/"(?:[^"\\]|\\.)*"|,/gs, (token) =>
    token === ','
      ? `,${' '.repeat(100)}`
      : `"${(JSON.parse(token) as string).replaceAll(/[^]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`)}"`,
  );

const formOf = (text: string): string => referenceBytes(Buffer.from(text))?.toString() ?? text;

test('two contents differ if their forms do, however long their spellings are', async () => {
  await fc.assert(
    fc.asyncProperty(jsonText, jsonText, async (one, other) => {
      for (const saved of [other, longWinded(one), `[${Array(20).fill(other).join()}]`])
        expect(await contentDiffersSoon(keyed(formOf(one)), keyed(saved))).toBe(formOf(one) !== formOf(saved));
    }),
    fuzzRuns(200),
  );
});

test.each(['0,', '0.1234567890123456,', '"a",', '{"a":[]},'])(
  'a long list of %s is told from a short text by its beginning',
  (unit) => {
    expect(needsMoreThan(`[${unit.repeat(1_000)}0]`, 10)).toBe(true);
  },
);

test('the time of the canonical form grows like the text', async () => {
  const values = ['0,', '1.50,', '1e20,', '"\\u0061",', '{"b":0,"\\n":[]},', '[[]],', ' '];
  await expectLinearTime(values, (text) => canonicalBytes(Buffer.from(`[${text}0]`)));
  await expectLinearTime(['0', '1', '9'], (text) => canonicalBytes(Buffer.from(`[1${text},0.${text}0,1e${text}0]`)));
  await expectLinearTime(['a', 'é', '\\n', '|', '😀'], (text) => {
    const fields = text.split('|').map((start, i) => [`"${start}${i}"`, '0']);
    canonicalBytes(Buffer.from(objectOf(fields)));
  });
});
