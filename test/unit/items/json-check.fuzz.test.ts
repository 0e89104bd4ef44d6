// Our check of JSON agrees with JSON.parse, wherever it pauses.
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { checkJson, checkJsonSteps } from '../../../src/model/body/json-check.ts';
import { charactersOf, parseInSteps } from '../../../src/model/json/parse-in-steps.ts';
import { atOnce } from '../../../src/lib/slices.ts';
import { expectLinearTime, fuzzRuns } from '../../support/fuzz.ts';
import { choices, jsonValues, spell } from '../../support/json-spelling.ts';

const IN_STRING = String.raw`a é € 😀 u 0041 \\ \" \n \/ \u0041 \ud83d \uDE00`.split(' ');
const PIECES = [...IN_STRING, ...'[ ] { } , : " \\ \\u 0 1 - + . e true nul {"a":'.split(' '), ' ', '\n', '\0'];
const textOf = (pieces: readonly string[], maxLength: number) =>
  fc.string({ unit: fc.constantFrom(...pieces), maxLength, size: 'max' });

const valid = fc
  .tuple(jsonValues, choices, fc.constantFrom(0, 0, 0, 255, 600))
  .map(([value, choose, levels]) => '['.repeat(levels) + spell(value, choose) + ']'.repeat(levels));
const damaged = fc.tuple(valid, fc.nat(), fc.nat(2), textOf(PIECES, 2)).map(([text, at, removed, added]) => {
  const offset = at % (text.length + 1);
  return text.slice(0, offset) + added + text.slice(offset + removed);
});
const anyText = fc.oneof(valid, damaged, textOf(PIECES, 6)).map((text) => Buffer.from(text));

function parsed(bytes: Buffer): { readonly value: unknown } | null {
  try {
    return { value: JSON.parse(bytes.toString()) };
  } catch {
    return null;
  }
}

/** Without the strings, the brackets and commas are left. */
function shapeOf(bytes: Buffer) {
  const skeleton = bytes.toString().replaceAll(/"(?:[^"\\]|\\.)*"/gs, '0');
  let [depth, levels] = [0, 0];
  for (const [bracket] of skeleton.matchAll(/[[\]{}]/g))
    levels = Math.max(levels, (depth += '[{'.includes(bracket) ? 1 : -1));
  return { levels, values: skeleton.split(/[,[{]/).length };
}

test('a text is accepted if JSON.parse accepts it, and its outline is true', () => {
  fc.assert(
    fc.property(anyText, (bytes) => {
      const [outline, expected] = [checkJson(bytes, Infinity), parsed(bytes)];
      expect(outline === null).toBe(expected === null);
      if (outline === null || expected === null) return;
      expect(outline).toMatchObject({ ...shapeOf(bytes), partCount: outline.parts.length });
      const { value } = expected;
      const parts = outline.parts.map(
        ({ nameStart, nameEnd, start, end }) =>
          (nameStart === -1 ? '' : `${bytes.toString('utf8', nameStart, nameEnd)}:`) +
          bytes.toString('utf8', start, end),
      );
      const rebuilt = Array.isArray(value) ? `[${parts.join()}]` : `{${parts.join()}}`;
      expect(JSON.parse(rebuilt)).toEqual(typeof value === 'object' ? (value ?? {}) : {});
    }),
    fuzzRuns(1_000),
  );
});

test('the result is the same wherever the check pauses, and whatever is checked meanwhile', () => {
  fc.assert(
    fc.property(anyText, anyText, fc.integer({ min: 1, max: 40 }), fc.nat(3), (bytes, other, stepBytes, maxParts) => {
      const steps = checkJsonSteps(bytes, maxParts, stepBytes);
      let step = steps.next();
      for (; step.done !== true; step = steps.next()) checkJson(other, 0);
      const whole = atOnce(checkJsonSteps(bytes, Infinity));
      expect(step.value).toEqual(
        typeof whole === 'number' ? whole : { ...whole, parts: whole.parts.slice(0, maxParts) },
      );
    }),
    fuzzRuns(500),
  );
});

test('a string has the same characters wherever it is divided', () => {
  fc.assert(
    fc.property(textOf(IN_STRING, 40), fc.integer({ min: 8, max: 30 }), (text, pieceBytes) => {
      expect(atOnce(charactersOf(Buffer.from(`"${text}"`), Infinity, pieceBytes))).toBe(JSON.parse(`"${text}"`));
    }),
    fuzzRuns(1_000),
  );
});

test('JSON has the same value wherever it is divided', () => {
  fc.assert(
    fc.property(jsonValues, choices, fc.integer({ min: 8, max: 30 }), (value, choose, pieceBytes) => {
      const json = Buffer.from(spell(value, choose));
      expect(atOnce(parseInSteps(json, pieceBytes))).toEqual(JSON.parse(json.toString()));
    }),
    fuzzRuns(300),
  );
});

test('the time of a check, and of decoding a string, grows like the text', async () => {
  await expectLinearTime(PIECES, (text) => checkJson(Buffer.from(text), 1_000));
  await expectLinearTime(['[', '{"a":', '[0,', ' '], (text) => checkJson(Buffer.from(text), 1_000));
  await expectLinearTime(IN_STRING, (text) => {
    const json = Buffer.from(`"${text}"`);
    return [checkJson(json, 0), atOnce(charactersOf(json, Infinity, 1_024))];
  });
});
