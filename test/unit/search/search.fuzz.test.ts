// Searches with generated texts: against `includes` on what Node's parsers decode, and for time that grows too fast.
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { fieldIn } from '../../../src/features/search/form-field.ts';
import { type Match } from '../../../src/features/search/query.ts';
import { atOnce, STEP_LENGTH } from '../../../src/features/search/work.ts';
import { expectLinearTime, fuzzRuns } from '../../support/fuzz.ts';
import { newItem } from '../../support/new-item.ts';
import { queryOf } from '../../support/query.ts';

const finds = (typed: string, text: string, match: Match = 'anywhere'): boolean =>
  atOnce(queryOf(typed, match).findIn(newItem(text))) !== null;
const textsOf = (pieces: readonly string[], maxLength: number) =>
  fc.string({ unit: fc.constantFrom(...pieces), minLength: 1, maxLength });

const LETTERS = ['g', 'G', 'h', 'ü', 'Ü', 'ж'];
/** Each is a way in which a sender writes a text. The letters above are in no escape. */
const SPELLINGS = [
  (text: string) => text,
  (text: string) => text.normalize('NFD'),
  encodeURIComponent,
  (text: string) => text.replaceAll(/[^ -~]/g, (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`),
  (text: string) => text.replaceAll(/[^ -~]/g, (char) => `&#${char.charCodeAt(0)};`),
];

test('a word is found exactly where the decoded text has it, in any case and wherever a step ends', () => {
  const before = fc.constantFrom(0, STEP_LENGTH - 5, 2 * STEP_LENGTH - 3);
  fc.assert(
    fc.property(
      textsOf(LETTERS, 4),
      textsOf(LETTERS, 20),
      fc.constantFrom(...SPELLINGS),
      before,
      (word, text, spell, n) => {
        expect(finds(word, '_'.repeat(n) + spell(text))).toBe(text.toLowerCase().includes(word.toLowerCase()));
      },
    ),
    fuzzRuns(500),
  );
});

test('a whole number is found exactly where it stands between other characters, with any leading zeros', () => {
  const numbers = fc.stringMatching(/^[17][017]{3,4}$/);
  fc.assert(
    fc.property(
      numbers,
      fc.array(fc.oneof(numbers, textsOf(['0', '1', '7'], 6))),
      fc.nat(2),
      (typed, others, zeros) => {
        const all = zeros === 0 ? others : [...others, '0'.repeat(zeros - 1) + typed];
        expect(finds(typed, `#${all.join('#')}#`, 'whole')).toBe(all.some((one) => Number(one) === Number(typed)));
      },
    ),
    fuzzRuns(300),
  );
});

test('the form of the search page has the text that URLSearchParams finds', () => {
  const forms = textsOf(['text=', 'text', 'a', '&', '=', '+', '%', '%2', '%26', '%c3%a4', '%e4', '%0D', '%0A'], 12);
  fc.assert(
    fc.property(forms, (form) => {
      // A browser writes each field with its `=`.
      fc.pre(!/(?:^|&)text(?:&|$)/.test(form));
      const expected = (new URLSearchParams(form).get('text') ?? '').replaceAll('\r\n', '\n');
      expect(atOnce(fieldIn(Buffer.from(form), 'text'))).toBe(expected);
    }),
    fuzzRuns(500),
  );
});

const PIECES = String.raw`a ß 0 1 4711 . , - ( + " “ [ ] { } : \ \u00 % %25 %c3 & &# ; < €`
  .split(' ')
  .concat(' ', '\n', '\u0308', '\u200b');

test('a typed text takes no more than linear time, and never throws', () =>
  expectLinearTime(PIECES, (typed) => typed.trim() === '' || finds(typed, '{"a":"a 4711"}', 'whole'), 65_536));

test.each(['aaß a', '0151 4711', '{"a":1.50}'])('the search for %s takes no more than linear time', (typed) =>
  expectLinearTime(PIECES, (text) => finds(typed, text, 'whole'), 131_072),
);
