// How the Redis adapter reads errors, Sentinels and keys.
import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { failureOf, isRefusal, quoteOf, reasonOf } from '../../../../src/redis/connection/faults.ts';
import { contentLockKey, indexKey, placementOf } from '../../../../src/redis/data/keys.ts';
import { identityOfContent } from '../../../support/new-item.ts';

describe('an error', () => {
  test.each([
    ['NOSCRIPT No matching script. Please use EVAL.', 'noscript', 'store-unavailable'],
    ["READONLY You can't write against a read only replica.", 'readonly', 'store-unavailable'],
    ['LOADING Redis is loading the dataset in memory', 'loading', 'store-unavailable'],
    ['MISCONF Redis is configured to save RDB snapshots', 'misconf', 'store-unavailable'],
    ["OOM command not allowed when used memory > 'maxmemory'.", 'oom', 'storage-full'],
    ['NOREPLICAS Not enough good replicas to write.', 'noreplicas', 'not-replicated'],
    ['BUSY Redis is busy running a script.', 'busy', 'store-unavailable'],
    ['CLUSTERDOWN The cluster is down', 'cluster_down', 'store-unavailable'],
    ['MOVED 3999 127.0.0.1:6381', 'moved', 'store-unavailable'],
    ['ASK 3999 127.0.0.1:6381', 'moved', 'store-unavailable'],
    ['TRYAGAIN Multiple keys request during rehashing of slot', 'moved', 'store-unavailable'],
    ['ERR Script attempted to access a non local key in a cluster node', 'moved', 'store-unavailable'],
    ['ERR Script attempted to execute a command while the cluster is down', 'cluster_down', 'store-unavailable'],
    ['UNBLOCKED force unblock from blocking operation, instance state changed', 'not_master', 'store-unavailable'],
    ['ERR WAIT cannot be used with replica instances.', 'not_master', 'store-unavailable'],
    ["CROSSSLOT Keys in request don't hash to the same slot", 'other', 'store-unavailable'],
    ['Connection is closed.', 'connection', 'store-unavailable'],
    ["Stream isn't writeable and enableOfflineQueue options is false", 'connection', 'store-unavailable'],
    ['Command aborted due to connection close', 'connection', 'store-unavailable'],
    ['Reached the max retries per request limit (which is 0).', 'connection', 'store-unavailable'],
    ['connect ECONNREFUSED 127.0.0.1:1', 'connection', 'store-unavailable'],
    ['write EPIPE', 'connection', 'store-unavailable'],
    ['MASTERDOWN Link with MASTER is down', 'readonly', 'store-unavailable'],
    ['UNKILLABLE Sorry the script already executed write commands', 'busy', 'store-unavailable'],
    ['Command timed out', 'timeout', 'store-unavailable'],
    ["Socket timeout. Expecting data, but didn't receive any in 2000ms.", 'timeout', 'store-unavailable'],
    ['WRONGTYPE Operation against a key', 'other', 'store-unavailable'],
  ] as const)('%s means %s', (message, reason, failure) => {
    expect(reasonOf(new Error(message))).toBe(reason);
    expect(failureOf(reason)).toBe(failure);
  });

  test.each([
    ['ReplyError', 'NOPERM User app has no permissions to run the xadd command', true],
    ['ReplyError', 'ERR this command is not allowed on a shared connection', true],
    ['ReplyError', 'ERR timeout is not supported', true],
    ['ReplyError', 'LOADING Redis is loading the dataset in memory', false],
    ['Error', 'Connection is closed.', false],
  ])('%s: %s is a refusal: %s', (name, message, expected) => {
    expect(isRefusal(Object.assign(new Error(message), { name }))).toBe(expected);
  });

  test('is quoted without the contents that Redis repeats, and not at any length', () => {
    const message = 'ERR unknown command \'evalsha\', with args beginning with: \'{\n  "card": "4242"\' ';
    expect(quoteOf(new Error(message))).toBe("ERR unknown command 'evalsha'");
    expect(quoteOf(new Error('x'.repeat(1_000)))).toHaveLength(200);
  });

  test.each(['short_wait', 'not_on_disk'] as const)('of the kind %s is not-replicated for clients', (reason) => {
    expect(failureOf(reason)).toBe('not-replicated');
  });
});

describe('the location of a content', () => {
  const keyspace = { prefix: '', partitions: 16, buckets: 4_096 };

  test('is within the configured ranges, and lock and index of a content share a slot', () => {
    fc.assert(
      fc.property(fc.string(), (text) => {
        const key = identityOfContent(text);
        const { partition, bucket } = placementOf(keyspace, key);
        expect(partition).toBeLessThan(16);
        expect(bucket).toBeLessThan(4_096);
        const tag = `{${partition}}`;
        expect(contentLockKey(keyspace, key)).toContain(tag);
        expect(indexKey(keyspace, partition, bucket)).toContain(tag);
      }),
    );
  });
});
