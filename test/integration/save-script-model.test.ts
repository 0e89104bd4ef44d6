// Compares the scripts with a simple model, for random sequences of commits, erasures, lock changes and expiries, some
// with a full Redis.
import { randomUUID } from 'node:crypto';
import fc from 'fast-check';
import type { Lock } from 'redlock';
import { expect, test } from 'vitest';
import { identityOfEvent } from '../../src/model/content.ts';
import { formatItemId, type ItemPosition, positionOf } from '../../src/model/log-id.ts';
import { countsKey, indexKey, itemsKey, placementOf } from '../../src/redis/data/keys.ts';
import { finalResults, underSharedDigest } from '../support/archive.ts';
import { FakeRedis } from '../support/fake-store.ts';
import {
  accessTo,
  command,
  decided,
  DECIDES_AT_ONCE,
  expire,
  lockItem,
  openTestStore,
  redisAtMaster,
  useOldDigests,
} from '../support/open-store.ts';
import { ownSentinelDeployment } from '../support/own-redis.ts';
import type { SaveResult } from '../../src/model/ports.ts';

const own = await ownSentinelDeployment({ downAfterMs: 20_000 });
const isWebhookSource = (source: string): boolean => source === 'shop' || source === 'bank';
const store = await openTestStore({ ...DECIDES_AT_ONCE, isWebhookSource, access: accessTo(own.sentinels) });
const redis = await redisAtMaster(own.sentinels);
await useOldDigests(redis, store);

const name = fc.constantFrom('a', 'b', 'c');
const requester = fc.record({
  token: fc.constantFrom('t1', 't2', 't3', 't4'),
  isIdempotencyKey: fc.boolean(),
  source: fc.constantFrom('anonymous', 'acme'),
});
const requesters = fc.uniqueArray(requester, { selector: ({ token }) => token, minLength: 1, maxLength: 3 });
const save = fc.record({ content: name, requesters });
const saves = fc.uniqueArray(save, { selector: ({ content }) => content, minLength: 1, maxLength: 3 });
const step = fc.oneof(
  { weight: 3, arbitrary: fc.record({ saves, isFull: fc.boolean() }) },
  { weight: 1, arbitrary: fc.record({ lock: name, holder: fc.constantFrom('other', null) }) },
  { weight: 1, arbitrary: fc.record({ erase: name }) },
  { weight: 1, arbitrary: fc.constant({ expire: true }) },
);

/** Ids differ between the model and Redis, but items must not. */
function comparable(results: readonly SaveResult[], ids: Map<string, string>): unknown[] {
  return results.map((result) => {
    if (!('position' in result)) return result;
    const id = formatItemId(result.position);
    if (!ids.has(id)) ids.set(id, `item ${ids.size}`);
    return { ...result, position: ids.get(id) };
  });
}

test('decides like the model, and leaves one item and one index entry for each content', async () => {
  await fc.assert(
    fc.asyncProperty(fc.array(step, { minLength: 1, maxLength: 12 }), async (steps) => {
      const run = randomUUID();
      const locks = new Map<string, Lock>();
      const model = new FakeRedis();
      const [real, modelled] = [new Map<string, string>(), new Map<string, string>()];
      const erasures: [real: string, modelled: string][] = [];
      const keyOf = (content: string) => command(`${run} ${content}`).identity;
      for (const next of steps) {
        if ('erase' in next) {
          const key = keyOf(next.erase);
          const { partition, bucket } = placementOf(store.keyspace, key);
          // The position of the item, or an unused one.
          const id = (await redis.hget(indexKey(store.keyspace, partition, bucket), key.digest)) ?? '1-1';
          erasures.push([await store.erasure.erase(positionOf(id, partition)), model.erase(key)]);
          continue;
        }
        if ('expire' in next) {
          await redis.config('SET', 'maxmemory', '1');
          // Longer than the difference of clocks and the duration of the test.
          await expire(redis, store.keyspace, -60_000);
          await redis.config('SET', 'maxmemory', '0');
          model.expireAll();
          continue;
        }
        if ('lock' in next) {
          const key = keyOf(next.lock);
          await locks.get(key.hex)?.release();
          locks.delete(key.hex);
          model.holders.delete(key.hex);
          if (next.holder === null) continue;
          locks.set(key.hex, await lockItem(redis, store.keyspace, key));
          model.holders.set(key.hex, next.holder);
          continue;
        }
        const commands = next.saves.map((one) =>
          command(`${run} ${one.content}`, {
            requesters: one.requesters.map((each) => ({ ...each, token: `${run} ${each.token}` })),
          }),
        );
        if (next.isFull) await redis.config('SET', 'maxmemory', '1');
        const results = await decided(store, commands);
        await redis.config('SET', 'maxmemory', '0');
        const expected = commands.map((one) => model.decide(one, 'mine', next.isFull));
        expect(comparable(results, real)).toEqual(comparable(expected, modelled));
      }
      expect(erasures.map(([outcome]) => outcome)).toEqual(erasures.map(([, modelledOutcome]) => modelledOutcome));
      for (const content of ['a', 'b', 'c']) {
        const key = keyOf(content);
        const { partition, bucket } = placementOf(store.keyspace, key);
        const entries = await redis.xrange(itemsKey(store.keyspace, partition), '-', '+');
        const stored = entries.filter(([, fields]) => fields[1] === `${run} ${content}`);
        const indexed = await redis.hget(indexKey(store.keyspace, partition, bucket), key.digest);
        const saved = model.saved.get(key.hex);
        expect(indexed === null).toBe(saved === undefined);
        expect(stored.map(([id]) => id)).toEqual(saved?.item ? [indexed] : []);
      }
    }),
    { numRuns: 60 },
  );
});

test('posts are compared with all posts, and events with those of their source, whichever release saved them', async () => {
  const action = fc.record({
    source: fc.constantFrom('shop', 'bank', 'app', 'job'),
    does: fc.constantFrom('send', 'send', 'send to 1.1.0', 'send to 0.3.0', 'erase', 'expire'),
  });
  await fc.assert(
    fc.asyncProperty(fc.array(action, { minLength: 6, maxLength: 12 }), async (actions) => {
      const text = randomUUID();
      /** The one item of each source, and that of all clients. */
      const model = new Map<string, ItemPosition>();
      const commandOf = async (source: string, does: string) => {
        const posted = command(text, { source });
        if (!isWebhookSource(source)) return posted;
        const request = does === 'send to 0.3.0' ? {} : { original: { method: 'POST', query: '', headers: {} } };
        const event = {
          ...posted,
          item: { ...posted.item, ...request },
          identity: identityOfEvent(posted.item, source),
        };
        const isFree = (await store.items.lookup(posted.identity)) === null;
        return does !== 'send' && isFree && !model.has(source) ? underSharedDigest(event) : event;
      };
      for (const { source, does } of actions) {
        const group = isWebhookSource(source) ? source : 'clients';
        const position = model.get(group);
        if (does === 'expire') await expire(redis, store.keyspace, -60_000);
        if (does === 'erase' && model.delete(group)) await store.erasure.erase(position!);
        if (!does.startsWith('send')) continue;
        const [result] = await finalResults(store, [await commandOf(source, does)]);
        expect(result).toMatchObject(position === undefined ? { kind: 'saved' } : { kind: 'duplicate', position });
        model.set(group, (result as { position: ItemPosition }).position);
      }
    }),
    { numRuns: 60 },
  );
});

test('counts every saved item once', async () => {
  const counts = await Promise.all(
    Array.from({ length: store.keyspace.partitions }, (_, partition) =>
      redis.hgetall(countsKey(store.keyspace, partition)),
    ),
  );
  const lengths = await Promise.all(
    Array.from({ length: store.keyspace.partitions }, (_, partition) =>
      redis.xlen(itemsKey(store.keyspace, partition)),
    ),
  );
  const indexed = await Promise.all(
    Array.from({ length: store.keyspace.partitions }, async (_, partition) => {
      const buckets = Array.from({ length: store.keyspace.buckets }, (_bucket, bucket) =>
        redis.hlen(indexKey(store.keyspace, partition, bucket)),
      );
      return (await Promise.all(buckets)).reduce((total, length) => total + length, 0);
    }),
  );
  expect(counts.map(({ saved, deleted }) => Number(saved ?? 0) - Number(deleted ?? 0))).toEqual(indexed);
  const sum = (field: string) => counts.reduce((total, counted) => total + Number(counted[field] ?? 0), 0);
  const stored = lengths.reduce((total, length) => total + length, 0);
  expect(await store.items.counts()).toEqual({
    saved: sum('saved'),
    duplicates: sum('duplicates'),
    replayed: sum('replayed'),
    deleted: sum('deleted'),
    stored,
    expired: sum('saved') - sum('deleted') - stored,
  });
  expect(sum('deleted')).toBeGreaterThan(0);
});

/** Nothing else writes to this deployment. */
async function replicationOffset(): Promise<number> {
  return Number(/^master_repl_offset:(\d+)/m.exec(await redis.info('replication'))?.[1]);
}

test('always writes, because WAIT confirms nothing without a write', async () => {
  const first = command('twice', { token: `twice-${store.keyspace.prefix}`, isIdempotencyKey: true });
  const held = command('held for the offset');
  await decided(store, [first]);
  await lockItem(redis, store.keyspace, held.identity);
  const reused = command('another', { token: first.token, isIdempotencyKey: true });
  for (const again of [first, command('twice'), held, reused]) {
    const before = await replicationOffset();
    await decided(store, [again]);
    expect(await replicationOffset()).toBeGreaterThan(before);
  }
});
