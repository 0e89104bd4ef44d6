// Which records count when Redis catches up with the archive.
import { expect, test } from 'vitest';
import { restoredSetup } from '../../../src/features/setup/restored.ts';
import { MAX_DELETED } from '../../../src/features/setup/stored-entry.ts';
import { recordOf } from '../../support/stored-records.ts';

test('secrets that were encrypted with a new key after a backup come back with that key', () => {
  const archived = { stamp: 'new', records: recordOf('shop', 1) };
  const records = { 'sources/shop': archived.records['sources/shop']?.replace('sealed at', 'old key at') ?? '' };
  expect(restoredSetup({ stamp: 'old', records }, archived)).toEqual(archived);
});

test('a Redis that is newer in everything keeps its stamp, and a mixture gets a new one', () => {
  const present = { stamp: 'redis', records: { ...recordOf('a', 2, 'deleted'), ...recordOf('b', 2) } };
  expect(restoredSetup(present, { stamp: 'archive', records: recordOf('a', 1) })).toEqual(present);
  const mixed = restoredSetup(present, { stamp: 'archive', records: recordOf('b', 3) });
  expect(mixed.records).toEqual({ ...present.records, ...recordOf('b', 3) });
  expect(['redis', 'archive', '']).not.toContain(mixed.stamp);
});

test('an entry does not return although the record of its deletion is forgotten', () => {
  const deletions = Array.from({ length: MAX_DELETED }, (_, n) => recordOf(`later-${n}`, 10 + n, 'deleted'));
  const archived = { stamp: 'archive', records: Object.fromEntries(deletions.flatMap((one) => Object.entries(one))) };
  expect(restoredSetup({ stamp: 'backup', records: recordOf('long-gone', 1) }, archived)).toEqual(archived);
});
