// What the service says about the Redis behind REDIS_URL. The kind `durability` causes no alert.
import { expect, test } from 'vitest';
import type { UrlView } from '../../../../src/redis/masters/url-watch.ts';
import { urlProblems } from '../../../../src/redis/checks/url-problems.ts';
import { brief, info } from '../../../support/setup-info.ts';

const TWO = { nodeId: 'a', replicationId: 'b', showsReplication: true, waitRefusal: null };
const NONE = { listed: 0, confirming: 0, awaited: 0, usual: 0 };

const problemsOf = (view: Partial<UrlView>, acks: 'all' | number = 'all', fields: Record<string, string> = {}) =>
  urlProblems({
    info: info(fields),
    view: { ...TWO, listed: 2, confirming: 2, awaited: 2, usual: 2, ...view },
    acks,
    graceMs: undefined,
    hasTls: false,
    isOnDisk: false,
  });

test('a master whose replicas all confirm has no problem', () => {
  expect([...problemsOf({}), ...problemsOf({}, 2), ...problemsOf({ listed: 0, showsReplication: false })]).toEqual([]);
});

test.each<[Partial<UrlView>, 'all' | number, string, RegExp]>([
  [{ listed: 1, confirming: 1 }, 'all', 'replicas warns', /back or replaced.*ACKS=1.*REPLICA_GRACE_MS/],
  [{ confirming: 0, waitRefusal: 'ERR' }, 'all', 'refused forbids', /refuses WAIT.*ACKS=0/],
  [{ ...NONE, showsReplication: false, waitRefusal: 'ERR' }, 'all', 'refused forbids', /ACKS=0/],
  [{ ...NONE, waitRefusal: 'ERR' }, 'all', 'durability warns', /on one node only/],
  [{ disks: 'slow' }, 'all', 'durability warns', /appendfsync always.*DURABILITY=memory/],
  [{ confirming: 0 }, 'all', 'replicas warns', /do not confirm.*ACKS=0/],
  [NONE, 'all', 'durability warns', /on one node only/],
  [{ ...NONE, showsReplication: false }, 'all', 'durability warns', /hides its replicas.*failover can lose/],
  [{}, 0, 'acks warns', /failover can lose.*unset ACKS/],
  [{ confirming: 0 }, 0, 'durability warns', /failover can lose/],
  [{ ...NONE, waitRefusal: 'ERR unknown command' }, 0, 'durability warns', /ACKS is 0/],
  [{ listed: 0 }, 1, 'acks warns', /has 2 replicas/],
  [{ confirming: 0 }, 1, 'acks warns', /has 2 replicas/],
  [{}, 3, 'acks prevents', /lower ACKS or add replicas/],
])('%j with ACKS=%s', (view, acks, expected, text) => {
  const problems = problemsOf(view, acks);
  expect(brief(problems)).toEqual([expected]);
  expect(problems[0]!.text).toMatch(text);
});

test('the defaults of providers cause no alert, but the eviction of items forbids saves', () => {
  const usual = problemsOf({}, 'all', { aof_enabled: '0', maxmemory_policy: 'volatile-lru' });
  expect(brief(usual)).toEqual(['durability warns', 'durability warns']);
  expect(brief(problemsOf({}, 'all', { maxmemory_policy: 'allkeys-lru' }))).toEqual(['eviction forbids']);
});
