// The arguments of the save script.
import { expect, test } from 'vitest';
import { saveCall } from '../../../../src/redis/save/save-script.ts';
import { command } from '../../../support/open-store.ts';

test('a content is sent as it came if its partition no longer allows compression, as after a restore', () => {
  const locked = { command: command('as it came'), packed: 'compressed', lockKey: 'lock', lockValue: 'ours' };
  const shards = { keyspace: { prefix: '', partitions: 1, buckets: 8 }, isCluster: false };
  expect(saveCall([locked], shards, () => true).args).toContain('compressed');
  expect(saveCall([locked], shards, () => false).args).toContain('as it came');
});
