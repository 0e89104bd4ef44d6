// What the store and the archive get from the settings.
import { expect, test } from 'vitest';
import { openArchiveFiles } from '../../../src/app/open-archive-files.ts';
import { storeSettings } from '../../../src/app/store-settings.ts';
import { load, SENTINELS } from '../../support/load-config.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';

test('each setting of the store reaches it', () => {
  const config = load({
    REDIS_SENTINELS: 'sentinel:1',
    REDIS_MASTER_NAME: 'other',
    REDIS_USERNAME: 'service',
    REDIS_PASSWORD: 'one',
    SENTINEL_USERNAME: 'watcher',
    SENTINEL_PASSWORD: 'two',
    REDIS_KEY_PREFIX: 'acme:',
    PARTITIONS: '3',
    INDEX_BUCKETS: '5',
    ACKS: '2',
    ACK_TIMEOUT_MS: '700',
    REPLICA_GRACE_MS: '900',
    DURABILITY: 'disk',
    SAVE_DEADLINE_MS: '20000',
    CONTENT_RETENTION: '1d',
    FORGET_AFTER: '30d',
  });
  expect(storeSettings(config)).toEqual({
    access: {
      target: { kind: 'sentinel', sentinels: [{ host: 'sentinel', port: 1 }], masterName: 'other' },
      username: 'service',
      password: 'one',
      sentinelUsername: 'watcher',
      sentinelPassword: 'two',
    },
    keyspace: { prefix: 'acme:', partitions: 3, buckets: 5 },
    acks: 2,
    ackTimeoutMs: 700,
    replicaGraceMs: 900,
    durability: 'disk',
    deadlineMs: 20_000,
    contentRetentionMs: 86_400_000,
    findOldLayout: expect.any(Function),
    forgetAfterMs: 2_592_000_000,
  });
});

test('FORGET_AFTER also removes contents, and CONTENT_RETENTION cannot keep them longer', () => {
  expect(storeSettings(load({ ...SENTINELS, FORGET_AFTER: '30d' })).contentRetentionMs).toBe(2_592_000_000);
  expect(() => load({ ...SENTINELS, FORGET_AFTER: '30d', CONTENT_RETENTION: '720h' })).not.toThrow();
  expect(() => load({ ...SENTINELS, FORGET_AFTER: '30d', CONTENT_RETENTION: '721h' })).toThrow(
    'FORGET_AFTER is shorter',
  );
});

test.each(['8d', '719h'])('FORGET_AFTER=%s needs a confirmation that names the consequence', (FORGET_AFTER) => {
  expect(() => load({ ...SENTINELS, FORGET_AFTER })).toThrow(
    /saved and delivered again.*ACCEPT=resends-are-saved-twice/,
  );
  const config = load({ ...SENTINELS, FORGET_AFTER, FORGET_AFTER_ACCEPT: 'resends-are-saved-twice' });
  expect(storeSettings(config).forgetAfterMs).toBeLessThan(2_592_000_000);
});

test('with Sentinels and a cluster, the items move from the Sentinel deployment to the cluster', () => {
  expect(storeSettings(load({ ...SENTINELS, REDIS_CLUSTER: 'node:2' })).access.target).toMatchObject({
    kind: 'migrating',
    from: { kind: 'sentinel' },
    to: { kind: 'cluster', nodes: [{ host: 'node', port: 2 }] },
  });
});

test.each(['ARCHIVE_ACCESS_KEY_ID', 'ARCHIVE_SECRET_ACCESS_KEY'])('%s alone is rejected', async (name) => {
  const config = load({ ...SENTINELS, ARCHIVE_URL: temporaryFolder('archive'), [name]: 'half' });
  await expect(openArchiveFiles(config.ARCHIVE_URL!, config)).rejects.toThrow('set both or neither');
});
