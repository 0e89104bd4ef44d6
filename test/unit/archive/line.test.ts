// A line is the same, whether it is made from the text of its content or from the bytes.
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { lineOf } from '../../../src/features/archive/format/line.ts';
import { event } from '../../../stack/events.ts';
import { anyCharacter } from '../../support/any-character.ts';

const ITEM = {
  partition: 3,
  id: '1000-0',
  digest: 'ab',
  source: 'shop',
  kind: 'json',
  token: 't',
  details: '{"é":"😀"}',
  original: null,
} as const;

test('for real events, any text, and bytes that are no UTF-8', () => {
  const texts = fc.oneof(
    fc.nat(100).map((n) => event(n).body),
    fc.string({ unit: anyCharacter }),
    fc.string({ unit: 'binary-ascii' }),
    fc.tuple(fc.string({ unit: 'binary-ascii' }), fc.nat(5_000)).map(([text, times]) => `é"${text}`.repeat(times)),
    fc.constant('\ufeff\u2028\u0085'),
  );
  const contents = fc.oneof(
    texts.map((text) => Buffer.from(text)),
    fc.uint8Array().map((bytes) => Buffer.from(bytes)),
  );
  fc.assert(
    fc.property(contents, (contentBytes) => {
      const item = { ...ITEM, content: contentBytes.toString() };
      expect(lineOf({ ...item, content: contentBytes }).toString('hex')).toBe(lineOf(item).toString('hex'));
    }),
  );
});
