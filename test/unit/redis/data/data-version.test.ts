// Which layout the data has, and when it is refused.
import { describe, expect, test } from 'vitest';
import { layoutBesideFormat2 } from '../../../../src/migrations/1-format.ts';
import { decideLayout, isMetaOf, type Meta, metaOf } from '../../../../src/redis/data/data-version.ts';

const FORMER: Meta = { version: '2', partitions: '16', buckets: '2048' };
const BY_FORMER = { partitions: 16, buckets: 2_048, records: 'k' } as const;
const DEFAULT = { partitions: 12, buckets: 4_096 };

function decide(metas: readonly Meta[], former: Meta) {
  const layout = decideLayout(metas);
  return typeof layout === 'string' ? layout : layoutBesideFormat2(former, metas, layout);
}

describe('the layout', () => {
  test.each<[string, readonly Meta[], Meta, ReturnType<typeof decideLayout>]>([
    ['without data', [], {}, null],
    ['of this format', [metaOf(DEFAULT), metaOf(DEFAULT)], {}, DEFAULT],
    ['if some partitions do not have it yet', [{}, { version: '5' }, metaOf(DEFAULT)], {}, DEFAULT],
    ['of partitions in formats 5, 6 and 7', [5, 6, 7].map((version) => metaOf(DEFAULT, version)), {}, DEFAULT],
    ['of format 2', [{}, {}], FORMER, BY_FORMER],
    ['of format 2, in the middle of a first start', [metaOf(BY_FORMER), {}], FORMER, BY_FORMER],
    [
      'of format 2, after 09824f2 used it with the right settings',
      [metaOf({ partitions: 16, buckets: 2_048 })],
      FORMER,
      { partitions: 16, buckets: 2_048 },
    ],
  ])('%s', (_name, metas, former, layout) => {
    expect(decide(metas, former)).toEqual(layout);
  });
});

describe('is refused', () => {
  test.each<[string, readonly Meta[], Meta, RegExp]>([
    ['a newer format', [{ ...metaOf(DEFAULT), version: '9' }], {}, /has format 9, .*: start the newer version/],
    ['a format without a release', [{ ...metaOf(DEFAULT), version: '4' }], {}, /has format 4, .*: export the items/],
    ['such a one before there were partitions', [], { ...FORMER, version: '1' }, /has format 1, .*: export the items/],
    [
      'format 2, after 09824f2 saved items in another layout',
      [metaOf(DEFAULT)],
      FORMER,
      /16 partitions and 2048 buckets, but .* 12 partitions and 4096 buckets: .*repair\.sh/,
    ],
    [
      'a mixture of buckets',
      [metaOf(DEFAULT), metaOf({ ...DEFAULT, buckets: 8 })],
      {},
      /4096 buckets, .* 8 buckets: restore/,
    ],
    ['a resized index beside other partitions', [{ ...metaOf(DEFAULT), resizes: '1' }], FORMER, /repair\.sh/],
    ['format 2 beside other buckets', [metaOf({ partitions: 16, buckets: 8 })], FORMER, /repair\.sh/],
    [
      'a mixture',
      [metaOf(DEFAULT), metaOf({ ...DEFAULT, partitions: 48 })],
      {},
      /12 partitions .* 48 partitions .*: restore/,
    ],
  ])('%s', (_name, metas, former, sentence) => {
    expect(decide(metas, former)).toMatch(sentence);
  });
});

test.each<[string, Meta, boolean]>([
  ['all its fields', { id: 'any' }, true],
  ['the format of FORGET_AFTER', { version: '8' }, true],
  ['a newer format', { version: '9' }, false],
  ['format 2', { version: '2' }, false],
  ['other partitions', { partitions: '12' }, false],
  ['other buckets', { buckets: '4096' }, false],
  ['its records elsewhere', { records: '' }, false],
])('whether a hash with %s describes a layout', (_name, fields, expected) => {
  expect(isMetaOf(BY_FORMER, { ...metaOf(BY_FORMER), ...fields })).toBe(expected);
});

test('a resized index counts, although the hash of format 2 has its former buckets', () => {
  const layout = { partitions: 16, buckets: 8_192 };
  expect(decide([{ ...metaOf(layout), resizes: '1' }], FORMER)).toEqual(layout);
});
