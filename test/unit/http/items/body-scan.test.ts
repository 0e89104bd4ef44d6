// The scan of JSON text: positions of fields, and limits.
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { readBatch } from '../../../../src/http/routes/items/item-body.ts';
import { MAX_BODY_BYTES } from '../../../../src/http/server/limits.ts';
import { partsOf } from '../../../../src/model/json/json-scan.ts';
import { atOnce } from '../../../../src/lib/slices.ts';
import { anyCharacter } from '../../../support/any-character.ts';
import { choices, jsonValues, spell } from '../../../support/json-spelling.ts';

const NO_LIMITS = { maxContentBytes: Infinity, maxContentLevels: Infinity };

test('the parts of an object or array are its fields with their original text', () => {
  const containers = fc.oneof(fc.array(jsonValues), fc.dictionary(fc.string({ unit: anyCharacter }), jsonValues));
  fc.assert(
    fc.property(containers, choices, (value, choose) => {
      const text = spell(value, choose);
      const parts = partsOf(text).map(({ name, start, end }) => [name, text.slice(start, end)] as const);
      const parsed = parts.map(([name, part]) => [name, JSON.parse(part) as unknown] as const);
      const rebuilt = Array.isArray(value) ? parsed.map(([, element]) => element) : Object.fromEntries(parsed);
      expect(rebuilt).toEqual(JSON.parse(text));
      for (const [, part] of parts) expect(part).toBe(part.trim());
    }),
  );
});

test('a batch within its limits of size and items can have any number of values', () => {
  const item = `{"content":[${'0,'.repeat(Math.floor(MAX_BODY_BYTES / 2_000) - 10)}0]}`;
  const body = `{"items":[${Array.from({ length: 1_000 }, () => item).join(',')}]}`;
  expect(atOnce(readBatch(Buffer.from(body), NO_LIMITS)).map(atOnce)).toHaveLength(1_000);
});
