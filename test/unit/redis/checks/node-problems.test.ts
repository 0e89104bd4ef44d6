// Problems in the setup of one node. Each message names the setting and the fix.
import { describe, expect, test } from 'vitest';
import { nodeProblems } from '../../../../src/redis/checks/node-problems.ts';
import { queryProblem, rejectedWrite } from '../../../../src/redis/checks/setup-problem.ts';
import { brief, info } from '../../../support/setup-info.ts';

describe('a node', () => {
  test('with the right setup has no problem', () => {
    expect(nodeProblems('a', info(), false)).toEqual([]);
  });

  test.each<[Record<string, string>, string, RegExp]>([
    [{ maxmemory_policy: 'allkeys-random', maxmemory: '0' }, 'eviction warns', /set maxmemory-policy noeviction/],
    [{ maxmemory_policy: 'allkeys-lru', role: 'slave' }, 'eviction prevents', /set maxmemory-policy noeviction/],
    [{ maxmemory_policy: 'volatile-lru' }, 'eviction warns', /idempotency keys.*noeviction/],
    [{ redis_mode: 'cluster' }, 'mode forbids', /name its nodes in REDIS_CLUSTER/],
    [{ redis_mode: '', server_mode: 'cluster' }, 'mode forbids', /name its nodes in REDIS_CLUSTER/],
    [{ aof_enabled: '0' }, 'persistence warns', /appendonly yes/],
    [{ aof_last_write_status: 'err' }, 'persistence warns', /check its disk/],
    [{ aof_last_bgrewrite_status: 'err' }, 'persistence warns', /check its disk/],
    [{ redis_version: '6.2.14' }, 'version warns', /7\.0\.4 or later/],
    [{ redis_version: '7.0.0' }, 'version warns', /7\.0\.4 or later/],
    [{ used_memory: '950000000' }, 'memory warns', /raise maxmemory \(954 MiB\)/],
  ])('with %j', (fields, expected, text) => {
    const problems = nodeProblems('redis-1:6379', info(fields), false);
    expect(brief(problems)).toEqual([expected]);
    expect(problems[0]!.text).toMatch(/^redis-1:6379 /);
    expect(problems[0]!.text).toMatch(text);
  });

  test('of a cluster has no problem where a cluster is expected', () => {
    expect(nodeProblems('a', info({ redis_mode: 'cluster' }), true)).toEqual([]);
  });

  test.each([
    ['9.0.0', ['version forbids']],
    ['9.0.1', ['version forbids']],
    ['9.0.2', []],
    ['8.1.5', []],
  ])('of a cluster with Valkey %s, which may load transactions into wrong slots', (version, expected) => {
    const node = info({ redis_mode: 'cluster', redis_version: '7.2.4', valkey_version: version });
    expect(brief(nodeProblems('a', node, true))).toEqual(expected);
  });

  test.each<Record<string, string>>([
    { aof_enabled: '0', master_sync_in_progress: '1' },
    { aof_enabled: '0', loading: '1' },
    { maxmemory: '0' },
    { redis_version: '7.0.15' },
    { valkey_version: '9.0.0' },
  ])('with %j has no problem', (fields) => {
    expect(nodeProblems('a', info(fields), false)).toEqual([]);
  });

  test('whose clock differs', () => {
    expect(brief(nodeProblems('a', info({}, -11_000), false))).toEqual(['clock warns']);
    expect(nodeProblems('a', info({}, 9_000), false)).toEqual([]);
  });

  test('with several problems reports all of them at once', () => {
    const bad = info({ maxmemory_policy: 'allkeys-lfu', aof_enabled: '0', redis_mode: 'cluster' });
    expect(brief(nodeProblems('a', bad, false))).toEqual(['mode forbids', 'eviction forbids', 'persistence warns']);
  });

  test('that rejects the query is reported and used', () => {
    expect(brief(nodeProblems('a', { fields: new Map(), clockAheadMs: 0 }, false))).toEqual(['login warns']);
  });
});

test.each([
  ['NOAUTH Authentication required.', false, 'login', /requires a password: set REDIS_PASSWORD/],
  ['NOPERM this user has no permissions', false, 'login', /lacks permissions.*acl files/],
  ['getaddrinfo ENOTFOUND redis', false, 'unreachable', /name is not known here/],
  ['read ECONNRESET', false, 'unreachable', /set REDIS_TLS_CA/],
  [
    "Stream isn't writeable and enableOfflineQueue options is false",
    false,
    'unreachable',
    /: the connection is closed\. .*set REDIS_TLS_CA/,
  ],
  ['connect ETIMEDOUT', true, 'unreachable', /unset REDIS_TLS_CA/],
  ['self-signed certificate in certificate chain', true, 'unreachable', /does not fit REDIS_TLS_CA/],
  ['connect ECONNREFUSED 10.0.0.1:6379', false, 'unreachable', /ECONNREFUSED 10\.0\.0\.1:6379$/],
  ['connect ECONNREFUSED 10.0.0.1:6379', true, 'unreachable', /ECONNREFUSED 10\.0\.0\.1:6379$/],
  ['connect ETIMEDOUT', 'works' as const, 'unreachable', /ETIMEDOUT$/],
  ['read ECONNRESET', 'works' as const, 'unreachable', /ECONNRESET$/],
  ['connect ETIMEDOUT', false, 'unreachable', /ETIMEDOUT$/],
  ['SSL routines::wrong version number', true, 'unreachable', /unset REDIS_TLS_CA/],
])('a node that answers %s', (message, hasTls, kind, text) => {
  const problem = queryProblem('the node', new Error(message), 'REDIS_PASSWORD', hasTls);
  expect(problem).toMatchObject({ kind, effect: 'prevents' });
  expect(problem.text).toMatch(text);
});

test.each([
  ['NOPERM No permissions to access a key', /REDIS_KEY_PREFIX/],
  ['NOREPLICAS Not enough good replicas to write.', /min-replicas-to-write/],
  ['SOMETHING else', /rejects every write \(SOMETHING else\)/],
])('a first write fails with %s', (message, text) => {
  expect(rejectedWrite(new Error(message)).text).toMatch(text);
});

test('a write without permission is reported at once, and one that a full Redis rejects only if that lasts', () => {
  expect(['NOPERM', 'OOM'].map((code) => rejectedWrite(new Error(code)).isCertain)).toEqual([true, false]);
});
