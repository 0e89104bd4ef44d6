import fc from 'fast-check';

const SURROGATES = { first: 0xd800, count: 0x800 };

const characterAt = (index: number): string =>
  String.fromCodePoint(index < SURROGATES.first ? index : index + SURROGATES.count);

function indexOf(character: unknown): number {
  const point = (typeof character === 'string' ? character.codePointAt(0) : undefined) ?? 0;
  const index = point < SURROGATES.first ? point : point - SURROGATES.count;
  if (characterAt(index) !== character) throw new Error('not one character');
  return index;
}

/** The same values as the unit "binary" of fast-check, which takes seconds to fill a table of a million characters. */
export const anyCharacter = fc.nat(0x10ffff - SURROGATES.count).map(characterAt, indexOf);
