// Erasing: index and log stay consistent, and the replicas confirm it.
import { randomBytes, randomUUID } from 'node:crypto';
import { describe, expect, test, vi } from 'vitest';
import { identityOfEvent } from '../../src/model/content.ts';
import type { ServiceFailure } from '../../src/model/errors.ts';
import type { SaveCommand } from '../../src/model/ports.ts';
import type { UnconfirmedReason } from '../../src/redis/connection/faults.ts';
import {
  archiveKeys,
  countsKey,
  indexKey,
  itemsKey,
  keysOfSubscription,
  partitionLockKey,
  placementOf,
} from '../../src/redis/data/keys.ts';
import { RedisItemErasure } from '../../src/features/erasure/redis/item-erasure.ts';
import { erasedKeyStart } from '../../src/features/items/redis/save/erased-note.ts';
import { Hopeless, waitFor } from '../../stack/wait.ts';
import { PARK, subscribe } from '../support/delivery-examples.ts';
import {
  accessTo,
  command,
  confirmed,
  expire,
  onlyShard,
  openTestStore,
  recordingObservers,
  redisAtMaster,
  saveAged,
  saved,
  singleShard,
} from '../support/open-store.ts';
import { ownDeploymentWithoutKeeper, pauseAll, resumeAll } from '../support/own-redis.ts';

const store = await openTestStore();
const redis = await redisAtMaster();

const save = async (what: SaveCommand, target = store) => (await saved(target, what))[0]!;

const indexed = ({ identity: key }: SaveCommand) => {
  const { partition, bucket } = placementOf(store.keyspace, key);
  return redis.hget(indexKey(store.keyspace, partition, bucket), key.digest);
};

async function replicationOffset(): Promise<number> {
  return Number(/^master_repl_offset:(\d+)/m.exec(await redis.info('replication'))?.[1]);
}

test.each([
  ['a string', command('erased')],
  ['a string of the largest size', command('x'.repeat(65_536))],
  ['an item with a deduplication key', command('erased', { dedupKey: 'order 17' })],
  ['a JSON value', command({ kind: 'json', text: '{ "b": 1, "a": 1.0 }' })],
])('%s is erased from log and index, and can be saved again', async (_name, what) => {
  const position = await save(what);
  expect(await store.erasure.erase(position)).toBe('erased');
  expect(await store.items.find(position)).toBeNull();
  expect(await indexed(what)).toBeNull();
  expect(await store.erasure.erase(position)).toBe('absent');
  const again = await save(what);
  expect(again).not.toEqual(position);
  expect(await store.items.find(again)).not.toBeNull();
  // The id of the first item says nothing about the second one.
  expect(await store.erasure.erase(position)).toBe('absent');
  expect(await store.items.find(again)).not.toBeNull();
});

test('always writes, because WAIT confirms nothing without a write', async () => {
  const position = await save(command('erased for the offset'));
  for (const outcome of ['erased', 'absent'] as const) {
    const before = await replicationOffset();
    expect(await store.erasure.erase(position)).toBe(outcome);
    expect(await replicationOffset()).toBeGreaterThan(before);
  }
});

test('an index entry for another item is an error, and nothing is erased', async () => {
  const what = command('index changed by hand');
  const position = await save(what);
  const { partition, bucket } = placementOf(store.keyspace, what.identity);
  await redis.hset(indexKey(store.keyspace, partition, bucket), what.identity.digest, '1-1');
  await expect(store.erasure.erase(position)).rejects.toThrow(/index does not name/);
  expect(await store.items.find(position)).not.toBeNull();
  expect(await indexed(what)).toBe('1-1');
});

const eraseUnknown = () => store.erasure.erase({ ms: 1, seq: 0, partition: 0 });

test('200 erasures can wait, and each makes room when it ends', async () => {
  const results = await Promise.allSettled(Array.from({ length: 201 }, eraseUnknown));
  expect(results.at(-1)).toMatchObject({ reason: { code: 'overloaded' } });
  expect(await eraseUnknown()).toBe('absent');
});

test('an id of a partition that does not exist leaves no key behind', async () => {
  const partition = store.keyspace.partitions;
  expect(await store.erasure.erase({ ms: 1, seq: 0, partition })).toBe('absent');
  expect(await redis.exists(countsKey(store.keyspace, partition))).toBe(0);
});

test('an item that never existed is absent, also after an attempt that was not confirmed', async () => {
  expect(await doubting(['short_wait']).erase({ ms: 1, seq: 0, partition: 0 })).toBe('absent');
});

/** An erasure whose first attempts end with these doubts. `before` runs before each script. */
function doubting(doubts: UnconfirmedReason[], before: () => UnconfirmedReason | undefined = () => undefined) {
  const { commits, ...rest } = onlyShard(redis, store.keyspace).shardOf(0);
  const ackRule = () => before() ?? { commands: [], judge: () => doubts.pop() ?? null };
  const shards = singleShard({ ...rest, commits: { ...commits, ackRule } }, store.keyspace);
  const deps = { shards, observer: recordingObservers([]), deadlineMs: 600_000, trimmedKeysAt: async () => [] };
  return new RedisItemErasure(deps);
}

describe('after attempts that were not confirmed', () => {
  test('an erasure is reported, although only the first of them found the item', async () => {
    const position = await save(command(randomUUID()));
    expect(await doubting(['short_wait', 'short_wait', 'short_wait']).erase(position)).toBe('erased');
  });

  test('an item is absent if none was sent, and somebody else has erased it', async () => {
    const what = command(randomUUID());
    const position = await save(what);
    const { partition, bucket } = placementOf(store.keyspace, what.identity);
    let attempts = 0;
    const erasure = doubting([], () => {
      if (attempts++ > 0) return undefined;
      // On the same connection, so before the next attempt.
      void redis.hdel(indexKey(store.keyspace, partition, bucket), what.identity.digest);
      void redis.xdel(itemsKey(store.keyspace, partition), `${position.ms}-${position.seq}`);
      return 'no_view';
    });
    expect(await erasure.erase(position)).toBe('absent');
  });

  test('an item of another space is still there, and nothing says that it exists', async () => {
    const position = await save(command(randomUUID(), { source: 'acme/shop' }));
    expect(await doubting(['short_wait']).erase(position, 'other')).toBe('foreign');
    expect(await store.items.find(position, 'acme')).not.toBeNull();
  });
});

test('an index that disagrees only for a moment, as during a failover, is no error', async () => {
  const what = command(randomUUID());
  const position = await save(what);
  const { partition, bucket } = placementOf(store.keyspace, what.identity);
  const ids = ['1-1', '1-1'];
  const erasure = doubting([], () => {
    const id = ids.pop() ?? `${position.ms}-${position.seq}`;
    void redis.hset(indexKey(store.keyspace, partition, bucket), what.identity.digest, id);
    return undefined;
  });
  expect(await erasure.erase(position)).toBe('erased');
});

test('an erasure is repeated if the item cannot be read', async () => {
  const position = await save(command(randomUUID()));
  using _ = vi.spyOn(redis, 'callBuffer').mockRejectedValueOnce(new Error('Connection is closed.'));
  expect(await doubting([]).erase(position)).toBe('erased');
});

/** One partition with an old item, and an erasure that waits for no replica. */
async function withOldItem(deadlineMs = 600_000) {
  const keyspace = { prefix: `test-${randomUUID()}:`, partitions: 1, buckets: 1 };
  const position = await saveAged(redis, keyspace, 'old', 7_200_000);
  const deps = { shards: onlyShard(redis, keyspace), observer: recordingObservers([]), trimmedKeysAt: async () => [] };
  const erase = () => new RedisItemErasure({ ...deps, deadlineMs }).erase(position);
  return { keyspace, position, erase, counts: countsKey(keyspace, 0), erased: archiveKeys(keyspace, 0).erased };
}

test('an erasure whose turn comes after its deadline leaves the item', async () => {
  const { keyspace, erase } = await withOldItem(0);
  await expect(erase()).rejects.toMatchObject({ code: 'store-unavailable' });
  expect(await redis.xlen(itemsKey(keyspace, 0))).toBe(1);
});

test('without an archive or a move, neither the id nor the digest of an erased item is kept', async () => {
  const { erase, counts, erased } = await withOldItem();
  await erase();
  expect([await redis.hgetall(counts), await redis.exists(erased)]).toEqual([{ saved: '1', deleted: '1' }, 0]);
});

test('the archiver is told about the newest expired item, which it does not count as archived', async () => {
  const { keyspace, position, erase, counts, erased } = await withOldItem();
  await expire(redis, keyspace, 3_600_000);
  await redis.hset(counts, { archive: 'any', archived: 4 });
  await erase();
  expect(await redis.hmget(counts, 'archived', 'noted')).toEqual(['4', '1']);
  expect(await redis.smembers(erased)).toEqual([`${position.ms}-${position.seq}`]);
});

test('a post is erased beside an event with the same source and content, which stays', async () => {
  const text = randomUUID();
  const posted = command(text, { source: 'shop' });
  const theirs = await save(command(text, { source: 'bank' }));
  const event = await save({ ...posted, identity: identityOfEvent(posted.item, 'shop') });
  await store.erasure.erase(theirs);
  expect(await store.erasure.erase(await save(posted))).toBe('erased');
  expect(await store.items.find(event)).not.toBeNull();
});

test('a client of another space cannot take an item from a subscription by erasing it', async () => {
  await using own = await openTestStore();
  const position = await save(command(randomUUID(), { source: 'acme/shop' }), own);
  const { take, settle, state } = await subscribe(own, { space: 'acme' });
  const delivery = await waitFor(async () => (await take())[0], { what: 'the item was not handed out' });
  await settle([delivery], PARK);
  expect(await own.erasure.erase(position, 'other')).toBe('absent');
  expect(await state()).toMatchObject({ parked: 1 });
});

test('an erasure fails if a subscription cannot forget the item, and a retry completes it', async () => {
  await using own = await openTestStore();
  const position = await save(command(randomUUID()), own);
  const { name, take, settle, state } = await subscribe(own);
  await settle([await waitFor(async () => (await take())[0], { what: 'the item was not handed out' })], PARK);
  const key = keysOfSubscription(own.keyspace, position.partition, name).state;
  await redis.multi().rename(key, `${key}:aside`).set(key, 'no hash').exec();

  await expect(own.erasure.erase(position)).rejects.toThrow('the delivery script failed: WRONGTYPE');
  await redis.rename(`${key}:aside`, key);
  expect(await own.erasure.erase(position)).toBe('absent');
  expect(await state()).toMatchObject({ parked: 0 });
});

test('expired items are erased from every bucket of the index', async () => {
  await using own = await openTestStore({ keyspace: { prefix: `test-${randomUUID()}:`, partitions: 1, buckets: 17 } });
  const commands = Array.from({ length: 200 }, (_, n) => command(`expired ${n}`));
  const byBucket = new Map(commands.map((one) => [placementOf(own.keyspace, one.identity).bucket, one]));
  const positions = await saved(own, ...byBucket.values());
  await expire(redis, own.keyspace, -60_000);
  expect(positions).toHaveLength(17);
  for (const position of positions) expect(await own.erasure.erase(position)).toBe('erased');
});

test('concurrent saves and erasures of one content leave an item with its index entry, or neither', async () => {
  await using other = await openTestStore({ keyspace: store.keyspace });
  const what = command('wanted and unwanted');
  const { partition } = placementOf(store.keyspace, what.identity);
  for (let round = 0; round < 30; round++) {
    const position = await save(what);
    await Promise.all([
      store.saves.commit([what]),
      other.erasure.erase(position),
      other.saves.commit([what]),
      store.erasure.erase(position),
    ]);
    const entries = await redis.xrange(itemsKey(store.keyspace, partition), '-', '+');
    const stored = entries.filter(([, fields]) => fields[1] === what.item.content.text).map(([id]) => id);
    const named = await indexed(what);
    expect(stored).toEqual(named === null ? [] : [named]);
    expect(named).not.toBe(`${position.ms}-${position.seq}`);
  }
});

describe('counts only when every promotable replica has it', () => {
  test('with a silent replica, it fails after the deadline, and a retry in time reports the erasure', async () => {
    await using own = await ownDeploymentWithoutKeeper();
    const access = accessTo(own.sentinels);
    await using hasty = await openTestStore({ access, ackTimeoutMs: 200, deadlineMs: 1_000 });
    await using patient = await openTestStore({
      access,
      ackTimeoutMs: 200,
      deadlineMs: 60_000,
      keyspace: hasty.keyspace,
    });
    const [first, second] = [await save(command('one'), hasty), await save(command('two'), hasty)];
    const replica = own.nodes[1]!;
    await pauseAll(replica);
    await notReplicated(() => hasty.erasure.erase(first));
    // The erasure is not confirmed before the replica has it.
    await notReplicated(() => hasty.erasure.erase(first));
    const erasing = patient.erasure.erase(second);
    await waitFor(() => patient.seen.includes('unconfirmed short_wait'), {
      what: 'it was confirmed',
    });
    await resumeAll(replica);
    expect(await erasing).toBe('erased');
    // With several attempts within its second.
    const erase = () => hasty.erasure.erase(first);
    expect(await waitFor(erase, { what: 'it was not known to be absent' })).toBe('absent');
  });
});

/** Erases until it fails for this reason, because an attempt can also fail while the master is unknown. */
async function notReplicated(erase: () => Promise<string>): Promise<void> {
  const fails = async (): Promise<boolean> => {
    const { outcome, code } = await erase().then(
      (done) => ({ outcome: done, code: '' }),
      (error: ServiceFailure) => ({ outcome: '', code: error.code }),
    );
    if (outcome !== '') throw new Hopeless(`it was ${outcome}`);
    return code === 'not-replicated';
  };
  await waitFor(fails, { what: 'it did not fail because it was not replicated' });
}

describe('a webhook that is saved late', () => {
  const webhook = (
    text: string,
    { source = 'shop', token = 'first', dedupKey, receivedMs }: Late = {},
  ): SaveCommand => {
    const { item: plain, requesters } = command(text, { source, token, dedupKey });
    const original = { method: 'POST', query: '', headers: {}, ...(receivedMs !== undefined && { receivedMs }) };
    const item = { ...plain, original };
    return { identity: identityOfEvent(item, source), item, requesters };
  };
  type Late = { source?: string; token?: string; dedupKey?: string | undefined; receivedMs?: number };
  const HOUR_MS = 3_600_000;

  test.each([undefined, 'event 1'])('does not bring back an item that was erased since (key: %s)', async (dedupKey) => {
    const [text, receivedMs] = [randomUUID(), Date.now()];
    const position = await save(webhook(text, { dedupKey }));
    await store.erasure.erase(position);
    const repeated = webhook(text, { dedupKey, token: 'second', receivedMs });
    const ownWithClockAhead = webhook(text, { dedupKey, receivedMs: receivedMs + HOUR_MS });
    for (const late of [repeated, ownWithClockAhead])
      expect(await confirmed(store, [late])).toEqual([{ kind: 'erased', position }]);
    expect(await store.items.lookup(repeated.identity)).toBeNull();
  });

  test.each<[string, Late]>([
    ['arrived after the erasure', { token: 'second', receivedMs: Date.now() + HOUR_MS }],
    ['is of another source', { source: 'other', token: 'second', receivedMs: 1 }],
    ['is not late', { token: 'second' }],
  ])('is saved if it %s', async (_case, late) => {
    const text = randomUUID();
    await store.erasure.erase(await save(webhook(text)));
    expect(await store.items.find(await save(webhook(text, late)))).toMatchObject({ content: { text } });
  });

  test('only the erasure of a webhook leaves a note, and that expires', async () => {
    const [ofClient, ofSender] = [command(randomUUID()), webhook(randomUUID())];
    const ttls = [];
    for (const what of [ofClient, ofSender]) {
      const position = await save(what);
      await store.erasure.erase(position);
      ttls.push(await redis.ttl(erasedKeyStart(store.keyspace, position.partition) + what.identity.hex));
    }
    expect(ttls.map((seconds) => (seconds < 0 ? 'none' : Math.round(seconds / 86_400)))).toEqual(['none', 8]);
  });
});

describe('many items at once', () => {
  test('each gets its own outcome, over several steps and partitions, and a damaged one fails alone', async () => {
    await using own = await openTestStore();
    const large = Array.from({ length: 40 }, () => command(randomBytes(30_000).toString('hex')));
    const small = Array.from({ length: 450 }, (_, n) => command(`small ${n}`));
    const positions = await saved(own, ...large, ...small);
    const damaged = command('damaged');
    const others = await saved(own, command('theirs', { source: 'acme/shop' }), damaged);
    const { partition, bucket } = placementOf(own.keyspace, damaged.identity);
    await redis.hset(indexKey(own.keyspace, partition, bucket), damaged.identity.digest, '1-1');
    const unknown = { ms: 1, seq: 0, partition: 0 };

    const [theirs, failure, never, ...outcomes] = await own.erasure.eraseAll([...others, unknown, ...positions], '');
    expect([theirs, never, new Set(outcomes), outcomes.length]).toEqual(['absent', 'absent', new Set(['erased']), 490]);
    expect(String(failure)).toMatch(/index does not name/);
    expect(await own.items.counts()).toMatchObject({ deleted: 490, stored: 2 });
    expect(new Set(await own.erasure.eraseAll(positions, ''))).toEqual(new Set(['absent']));
  });

  test('calls that wait share a step, and each keeps its own space and outcome', async () => {
    const ofAcme = () => save(command(randomUUID(), { source: 'acme/shop' }));
    const [ours, theirs, guarded] = [await save(command(randomUUID())), await ofAcme(), await ofAcme()];
    let steps = 0;
    const erasure = doubting([], () => void steps++);
    const outcomes = await Promise.all([
      erasure.erase(theirs, 'acme'),
      erasure.erase(guarded, ''),
      erasure.erase(ours, ''),
      erasure.erase({ ms: 1, seq: 0, partition: 0 }, 'acme'),
    ]);
    expect({ outcomes, steps }).toEqual({ outcomes: ['erased', 'foreign', 'erased', 'absent'], steps: 1 });
    expect(await store.items.find(guarded, 'acme')).not.toBeNull();
  });

  test('a call that always fails does not keep those that shared its step from their outcomes', async () => {
    const keyspace = { prefix: `test-${randomUUID()}:`, partitions: 2, buckets: 1 };
    await redis.set(partitionLockKey(keyspace, 1), 'moving');
    const deps = { shards: onlyShard(redis, keyspace), observer: recordingObservers([]), deadlineMs: 600_000 };
    const erasure = new RedisItemErasure({ ...deps, trimmedKeysAt: async () => [] });
    const eraseIn = (partition: number) => erasure.erase({ ms: 1, seq: 0, partition });
    const [first, moving, last] = [eraseIn(0), eraseIn(1), erasure.erase({ ms: 2, seq: 0, partition: 0 })];
    expect(await Promise.all([first, last])).toEqual(['absent', 'absent']);
    await redis.del(partitionLockKey(keyspace, 1));
    expect(await moving).toBe('absent');
  });

  test('expired items are found among others, and only those of the space', async () => {
    await using own = await openTestStore();
    const old = await saved(own, ...Array.from({ length: 60 }, (_, n) => command(`old ${n}`)));
    const theirs = await save(command('old', { source: 'acme/shop' }), own);
    await expire(redis, own.keyspace, -60_000);
    const young = await save(command('young'), own);
    const outcomes = await own.erasure.eraseAll([theirs, young, ...old.slice(10)], '');
    expect(outcomes).toEqual(['absent', ...Array.from({ length: 51 }, () => 'erased')]);
    expect(await own.erasure.eraseAll([theirs, old[0]!], 'acme')).toEqual(['erased', 'absent']);
  });
});
