// Long texts and requests are converted in parts, with the same result as at once.
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { type NewItem, NO_DETAILS, type Original } from '../../../src/model/content.ts';
import { decoded, encodedParts, joined } from '../../../src/model/long-text.ts';
import { originalIn, originalText, prepareOriginal, storedOriginal } from '../../../src/model/original.ts';
import { atOnce } from '../../../src/lib/slices.ts';

const unit = fc.string({ unit: fc.constantFrom('a', '"', '\\', '\n', '\u0001', 'ä', '€', '😀'), minLength: 1 });
const textsOf = (length: number) =>
  fc.tuple(unit, unit).map(([start, repeated]) => start + repeated.repeat(length / repeated.length));

test('no character is cut', () => {
  const property = fc.property(textsOf(200_000), (text) => {
    const bytes = atOnce(joined(atOnce(encodedParts(text))));
    expect([bytes.equals(Buffer.from(text)), atOnce(decoded(bytes)) === text]).toEqual([true, true]);
  });
  fc.assert(property, { seed: 1, numRuns: 30 });
});

test('a large request that is prepared for its commit is read back unchanged', async () => {
  const property = fc.asyncProperty(textsOf(1_100_000), unit, fc.boolean(), async (text, other, isAround) => {
    const rest = isAround ? { around: [other, text] as const } : { body: Buffer.from(text) };
    const original: Original = { method: 'POST', query: other, headers: {}, ...rest };
    const item: NewItem = { content: { kind: 'json', text: '1' }, details: NO_DETAILS, original };
    await prepareOriginal(item);
    const stored = storedOriginal(original);
    const isSame = originalText(originalIn(stored.toString())) === originalText(original);
    expect([Buffer.isBuffer(stored), isSame]).toEqual([true, true]);
  });
  await fc.assert(property, { seed: 1, numRuns: 6, endOnFailure: true });
});
