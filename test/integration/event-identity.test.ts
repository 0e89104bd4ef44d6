// Events without a deduplication key are compared within their source, and those that earlier versions saved stay known.
import { randomUUID } from 'node:crypto';
import fc from 'fast-check';
import { expect, test, vi } from 'vitest';
import { identityOf, identityOfEvent, PLACEMENT_HEX_DIGITS } from '../../src/model/content.ts';
import { type ItemPosition } from '../../src/model/log-id.ts';
import type { SaveCommand } from '../../src/model/ports.ts';
import { countsKey, expiredSourcesKey, itemsKey, placementOf } from '../../src/redis/data/keys.ts';
import { finalResults, underSharedDigest, webhook } from '../support/archive.ts';
import { newItem } from '../support/new-item.ts';
import {
  command,
  confirmed,
  DECIDES_AT_ONCE,
  expire,
  openTestStore,
  redisAtMaster,
  useOldDigests,
} from '../support/open-store.ts';
import { RedisSaveStore } from '../../src/features/items/redis/save/save-store.ts';

const redis = await redisAtMaster();
const openOld = async (...settings: Parameters<typeof openTestStore>) =>
  useOldDigests(redis, await openTestStore(...settings));
const store = await openOld();

/** As a client saves it, and as earlier versions save an event. */
const posted = (text: string, source: string): SaveCommand => command(text, { source });
const event = (text: string, source: string): SaveCommand => ({
  ...posted(text, source),
  identity: identityOfEvent(newItem(text), source),
});

const save = (...commands: SaveCommand[]) => saveIn(store, commands);

async function saveIn(own: typeof store, commands: SaveCommand[]): Promise<{ readonly position: ItemPosition }[]> {
  return (await confirmed(own, commands)).map((result) => {
    if (!('position' in result)) throw new Error(result.kind);
    return result;
  });
}

test('nobody can keep an event from its source by posting it first, and its repetitions stay known', async () => {
  const text = randomUUID();
  // All in one commit, so that each sees the one before.
  const results = await save(posted(text, 'acme'), event(text, 'shop'), event(text, 'bank'));
  expect(results).toMatchObject([
    { kind: 'saved', source: 'acme' },
    { kind: 'saved', source: 'shop' },
    { kind: 'saved', source: 'bank' },
  ]);
  // Also if the item of the client is gone.
  await store.erasure.erase(results[0]!.position);
  expect(await save(event(text, 'shop'), event(text, 'bank'))).toMatchObject([
    { kind: 'duplicate', position: results[1]!.position },
    { kind: 'duplicate', position: results[2]!.position },
  ]);
});

test('an event that an earlier version saved is known', async () => {
  const text = randomUUID();
  const [old] = await save(posted(text, 'shop'));
  expect(await save(event(text, 'shop'))).toMatchObject([{ kind: 'duplicate', position: old!.position }]);
});

test('a post beside an event under an old digest is saved once, and can be erased', async () => {
  await using own = await openOld(DECIDES_AT_ONCE);
  const old = webhook(1, { hasKey: false });
  await saveIn(own, [underSharedDigest(old)]);
  const post = command(old.item.content, { isIdempotencyKey: true });
  const [result] = await finalResults(own, [post]);
  const { position } = result as { position: ItemPosition };
  expect(result).toMatchObject({ kind: 'saved' });
  // A retry finds its own save.
  expect(await finalResults(own, [post])).toMatchObject([{ position, token: post.token, reused: [] }]);
  expect(await own.erasure.erase(position)).toBe('erased');
  expect(await finalResults(own, [old])).toMatchObject([{ kind: 'duplicate' }]);
});

test('in data that began with this version, a save looks for no other digest', async () => {
  await using own = await openTestStore(DECIDES_AT_ONCE);
  using commit = vi.spyOn(RedisSaveStore.prototype, 'commit');
  const commands = [posted('order', 'acme'), event('order', 'shop'), event('order', 'bank')];
  expect(await saveIn(own, commands)).toMatchObject(commands.map(() => ({ kind: 'saved' })));
  expect(await saveIn(own, commands)).toMatchObject(commands.map(() => ({ kind: 'duplicate' })));
  expect(commit.mock.calls.flatMap(([sent]) => sent.map(({ other }) => other))).toEqual(Array(6).fill(undefined));
});

test('posts beside events under old digests share one further commit, and each gets its own result', async () => {
  await using own = await openOld(DECIDES_AT_ONCE);
  const events = [1, 2, 3].map((n) => underSharedDigest(webhook(n, { hasKey: false })));
  await saveIn(own, events);
  const posts = [command('new'), ...events.map(({ item }) => command(item.content))];
  using commit = vi.spyOn(RedisSaveStore.prototype, 'commit');
  expect(await finalResults(own, posts)).toMatchObject(posts.map(({ token }) => ({ kind: 'saved', token })));
  expect(commit.mock.lastCall?.[0]).toHaveLength(3);
});

test('an event can be erased under either digest, and saved again', async () => {
  const text = randomUUID();
  const [, second] = await save(event(text, 'shop'), event(text, 'bank'));
  expect(await store.erasure.erase(second!.position)).toBe('erased');
  expect(await save(event(text, 'bank'), event(text, 'shop'))).toMatchObject([
    { kind: 'saved' },
    { kind: 'duplicate', source: 'shop' },
  ]);
});

const openOnePartition = () => openOld({ keyspace: { prefix: `test-${randomUUID()}:`, partitions: 1, buckets: 4 } });
/** A retention below zero expires all. */
const expireAll = ({ keyspace }: typeof store) => expire(redis, keyspace, -600_000);

/** As an earlier release does, or the archiver: neither notes the sources. */
async function removeAll({ keyspace }: typeof store, mark: 'expired' | 'trimmed'): Promise<void> {
  const [last] = await redis.xrevrange(itemsKey(keyspace, 0), '+', '-', 'COUNT', 1);
  await redis.hset(countsKey(keyspace, 0), mark, last![0]);
  await redis.xtrim(itemsKey(keyspace, 0), 'MAXLEN', 0);
}

test('after its content has expired, an event under an old digest is a duplicate only for its source, or if that is not known', async () => {
  const sources = ['shop', 'bank', 'mail'];
  const round = fc.record({
    senders: fc.array(fc.constantFrom(...sources), { minLength: 1, maxLength: 6 }),
    removal: fc.constantFrom('ours', 'ours', 'expired', 'trimmed'),
  });
  await fc.assert(
    fc.asyncProperty(fc.array(round, { minLength: 1, maxLength: 5 }), async (rounds) => {
      await using own = await openOnePartition();
      const repeats: SaveCommand[] = [];
      const expected: object[] = [];
      for (const { senders, removal } of rounds) {
        const texts = senders.map(() => randomUUID());
        const saved = await saveIn(
          own,
          senders.map((sender, i) => posted(texts[i]!, sender)),
        );
        await (removal === 'ours' ? expireAll(own) : removeAll(own, removal));
        for (const [i, { position }] of saved.entries()) {
          for (const source of sources) {
            repeats.push(event(texts[i]!, source));
            expected.push(
              source === senders[i] || removal !== 'ours' ? { kind: 'duplicate', position } : { kind: 'saved' },
            );
          }
        }
      }
      expect(await saveIn(own, repeats)).toMatchObject(expected);
      expect(await saveIn(own, repeats)).toMatchObject(repeats.map(() => ({ kind: 'duplicate' })));
    }),
    { numRuns: 12, seed: 49 },
  );
});

test('an expired item of a client keeps no event from its source, also among more than one step removes', async () => {
  await using own = await openOnePartition();
  const texts = Array.from({ length: 450 }, () => randomUUID());
  await saveIn(
    own,
    texts.map((text, i) => (i % 3 === 0 ? posted(text, 'acme') : posted(text, 'shop'))),
  );
  await expireAll(own);
  const results = await saveIn(
    own,
    texts.map((text) => event(text, 'shop')),
  );
  expect(results).toMatchObject(texts.map((_, i) => ({ kind: i % 3 === 0 ? 'saved' : 'duplicate' })));
});

test('one source of items without a key is noted once, whatever items with a key lie between', async () => {
  await using own = await openOnePartition();
  for (let round = 0; round < 3; round++) {
    const item = { ...newItem('order'), details: { dedupKey: randomUUID() } };
    const keyed = { ...posted('order', 'bank'), item, identity: identityOf(item, 'bank') };
    await saveIn(own, [event(randomUUID(), 'shop'), keyed, event(randomUUID(), 'shop')]);
    await expireAll(own);
  }
  expect(await redis.xlen(expiredSourcesKey(own.keyspace, 0))).toBe(1);
});

test('both digests of an event have the same partition and bucket', () => {
  const item = newItem('event');
  const [own, shared] = [identityOfEvent(item, 'shop'), identityOf(item, 'shop')];
  expect(own.ofContent).toBe(shared.hex);
  expect(placementOf(store.keyspace, own)).toEqual(placementOf(store.keyspace, shared));
  expect(own.hex.slice(PLACEMENT_HEX_DIGITS)).not.toBe(shared.hex.slice(PLACEMENT_HEX_DIGITS));
});
