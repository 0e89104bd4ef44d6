// Where an item is stored. Existing items are found only if this never changes.
import { expect, test } from 'vitest';
import { Identity } from '../../../../src/items/content.ts';
import { isKeyOf, placeOf } from '../../../../src/redis/data/keys.ts';

const SPACE = { prefix: 'own:', partitions: 12, buckets: 4_096 };

test('the first four digits of a digest choose the partition, and the next eight the bucket', () => {
  expect(placeOf(SPACE, new Identity(`001100001123${'f'.repeat(28)}`))).toEqual({ partition: 17 % 12, bucket: 0x123 });
});

test('a key belongs to a partition only with the prefix of the service', () => {
  const names = ['own:items:{1}', 'own:sub:{1}:a:open', 'own:items:{11}', 'any:items:{1}', 'own:more:items:{1}'];
  expect(names.map((name) => isKeyOf(SPACE, 1, name))).toEqual([true, true, false, false, false]);
});
