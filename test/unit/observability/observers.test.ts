// What the store and the save queue report becomes the series and log lines that alerts and operators rely on.
import { expect, test, vi } from 'vitest';
import { observeSaves, observeStore } from '../../../src/lib/observability/metrics.ts';
import { useFakeTime } from '../../support/fake-time.ts';
import { recordedReporting } from '../../support/reporting.ts';

test('connections are counted while they are up', async () => {
  const { metrics, logger, series, lines } = recordedReporting();
  const store = observeStore(metrics, logger);
  for (const shard of ['a', 'b', 'c']) store.up('commit', shard);
  store.down('commit', 'b');
  store.reconnecting('commit');
  store.failed('commit', new Error('ECONNREFUSED'), 'b');
  store.masterChanged('10.0.0.2:6379', 'b');
  expect(await series('redis_')).toMatchObject({
    'redis_connection_up{connection="commit"}': 2,
    'redis_connection_up{connection="command"}': 0,
    'redis_reconnects_total{connection="commit"}': 1,
    'redis_master_changes_total{shard="b"}': 1,
  });
  expect(lines.slice(2)).toMatchObject([
    { level: 'info', connection: 'commit', shard: 'c' },
    { level: 'warn', connection: 'commit', shard: 'b' },
    { level: 'warn', reason: 'ECONNREFUSED' },
    { level: 'warn', master: '10.0.0.2:6379', shard: 'b' },
  ]);
});

test('commits, confirmations and locks are measured in seconds', async () => {
  const { metrics, logger, series } = recordedReporting({ pendingSaves: () => 7 });
  const [saves, store] = [observeSaves(metrics), observeStore(metrics, logger)];
  saves.joined();
  saves.committed(20, 250);
  store.acknowledged(0.5);
  store.unconfirmed('timeout');
  store.lockAttempted('busy', 0.125);
  store.lockLost();
  expect(await series('')).toMatchObject({
    item_saves_pending: 7,
    item_saves_joined_total: 1,
    commit_batch_size_sum: 20,
    commit_duration_seconds_sum: 0.25,
    replication_ack_seconds_sum: 0.5,
    'replication_ack_failures_total{reason="timeout"}': 1,
    'content_lock_acquire_seconds_sum{outcome="busy"}': 0.125,
    content_lock_lost_total: 1,
  });
});

test('problems of the setup are counted by kind, until they are gone', async () => {
  let problems = [{ kind: 'eviction' }, { kind: 'eviction' }];
  const { series } = recordedReporting({ checks: { kinds: ['eviction', 'version'], problems: () => problems } });
  expect(Object.values(await series('setup_problems'))).toEqual([2, 0]);
  problems = [{ kind: 'version' }];
  expect(Object.values(await series('setup_problems'))).toEqual([0, 1]);
});

test('each failed read of the archive is counted, and one in ten seconds is logged', async () => {
  useFakeTime();
  const { metrics, logger, series, lines } = recordedReporting();
  const store = observeStore(metrics, logger);
  for (const [n, laterMs] of [0, 9_999, 1].entries()) {
    await vi.advanceTimersByTimeAsync(laterMs);
    store.archiveFailed(new Error(`read ${n}`, { cause: new Error('EIO') }));
  }
  expect(await series('archive_read')).toEqual({ archive_read_failures_total: 3 });
  expect(lines).toMatchObject(['read 0', 'read 2'].map((reason) => ({ level: 'error', reason, cause: 'EIO' })));
});

test('contents that cannot be removed are an error in the log', () => {
  const { metrics, logger, lines } = recordedReporting();
  observeStore(metrics, logger).expiryFailed(new Error('NOPERM'));
  expect(lines).toMatchObject([{ level: 'error', reason: 'NOPERM' }]);
});

test.each([
  [true, 1],
  [false, 0],
])('alerts can tell whether REDIS_URL is in use: %s', async (usesRedisUrl, value) => {
  expect(await recordedReporting({ usesRedisUrl }).series('redis_url')).toEqual({ redis_url_in_use: value });
});

test('confirmations are measured for each shard, and notices about the data keep their level', async () => {
  const { metrics, logger, series, lines } = recordedReporting();
  const store = observeStore(metrics, logger);
  store.acknowledged(0.5, 'b');
  store.unconfirmed('timeout', 'b');
  expect(await series('shard="b"')).toMatchObject({
    'replication_ack_seconds_sum{shard="b"}': 0.5,
    'replication_ack_failures_total{reason="timeout",shard="b"}': 1,
  });
  const levels = ['info', 'warn', 'error'] as const;
  for (const level of levels) store.dataNoticed(level, 'noticed');
  expect(lines).toMatchObject(levels.map((level) => ({ level, msg: 'noticed' })));
});
