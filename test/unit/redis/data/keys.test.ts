// Where an item is stored. Existing items are found only if this never changes.
import { expect, test } from 'vitest';
import { Identity } from '../../../../src/model/content.ts';
import {
  archiveKeys,
  contentLockKey,
  countsKey,
  feedMarkKey,
  indexKey,
  isKeyOf,
  metaKey,
  newRecordsKey,
  placementOf,
  recordKey,
  sentinelRecordKey,
  repeatsKey,
} from '../../../../src/redis/data/keys.ts';

const SPACE = { prefix: 'own:', partitions: 12, buckets: 4_096 };

test('the first four digits of a digest choose the partition, and the next eight the bucket', () => {
  expect(placementOf(SPACE, new Identity(`001100001123${'f'.repeat(28)}`))).toEqual({
    partition: 17 % 12,
    bucket: 0x123,
  });
});

test('a key belongs to a partition only with the prefix of the service', () => {
  const names = ['own:items:{1}', 'own:sub:{1}:a:open', 'own:items:{11}', 'any:items:{1}', 'own:more:items:{1}'];
  expect(names.map((name) => isKeyOf(SPACE, 1, name))).toEqual([true, true, false, false, false]);
});

test('every kind of key belongs to its partition', () => {
  const names = [
    ...[countsKey, feedMarkKey, metaKey, newRecordsKey, repeatsKey].map((key) => key(SPACE, 5)),
    ...Object.values(archiveKeys(SPACE, 5)),
    indexKey(SPACE, 5, 7),
    contentLockKey(SPACE, new Identity('0005'.padEnd(40, 'f'))),
    recordKey(SPACE, 'AAUAtoken'),
  ];
  expect(names.filter((name) => !isKeyOf(SPACE, 5, name))).toEqual([]);
});

test('the first two bytes of a token choose the partition of its record, except in data of the first release', () => {
  const token = Buffer.from([1, 2, 3, 4, 5, 6]).toString('base64url');
  const former = { ...SPACE, records: 'k' } as const;
  expect([sentinelRecordKey(SPACE, token), recordKey(former, token), sentinelRecordKey(former, token)]).toEqual([
    `own:key:{${0x102 % 12}}:${token}`,
    `own:key:{${0x102 % 12}}:${token}`,
    `own:key:{k}:${token}`,
  ]);
});
