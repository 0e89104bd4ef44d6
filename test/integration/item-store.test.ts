// The save script and its acknowledgement with a real Redis deployment.
import { describe, expect, test } from 'vitest';
import { formatItemId, type ItemPosition, parseItemId } from '../../src/model/log-id.ts';
import type { SaveCommand, SaveResult } from '../../src/model/ports.ts';
import { indexKey, itemsKey, placementOf, recordKey } from '../../src/redis/data/keys.ts';
import { command, decided, DECIDES_AT_ONCE, openTestStore, redisAtMaster } from '../support/open-store.ts';

const store = await openTestStore(DECIDES_AT_ONCE);
const redis = await redisAtMaster();

const decide = (...commands: SaveCommand[]): Promise<readonly SaveResult[]> => decided(store, commands);

const idOf = (result: SaveResult | undefined): string => {
  if (result === undefined || !('position' in result)) throw new Error(`no item: ${result?.kind}`);
  return formatItemId(result.position);
};

const large = (n: number, text: string) => command(text, { dedupKey: `large ${n}` });

describe('a commit', () => {
  test('returns about 16 MiB of originals, and leaves other duplicates for the next commit', async () => {
    const numbers = Array.from({ length: 20 }, (_, n) => n);
    for (const n of numbers) await decide(large(n, String(n).padEnd(1_048_576, 'x')));
    const results = await decide(...numbers.map((n) => large(n, 'another content')));
    expect(results.map(({ kind }) => kind)).toEqual(numbers.map((n) => (n < 16 ? 'duplicate' : 'postponed')));
    expect(await decide(...numbers.slice(16).map((n) => large(n, 'another content')))).toMatchObject(
      Array.from({ length: 4 }, () => ({ kind: 'duplicate' })),
    );
  });

  test('stores an idempotency key for a day, and rejects it for another content', async () => {
    const keyed = command('keyed', { token: `token-${store.keyspace.prefix}`, isIdempotencyKey: true });
    expect(await decide(keyed)).toMatchObject([{ kind: 'saved' }]);
    expect(await decide(keyed)).toMatchObject([{ kind: 'duplicate', token: keyed.token }]);
    const [reused] = await decide(command('another', { token: keyed.token, isIdempotencyKey: true }));
    expect(reused).toEqual({ kind: 'key_reused' });
    const seconds = await redis.ttl(recordKey(store.keyspace, keyed.token));
    expect(seconds).toBeGreaterThan(86_000);
    expect(seconds).toBeLessThanOrEqual(86_400);
  });

  test('keeps texts as they are, byte for byte', async () => {
    const texts = ['\0', ' a ', 'a\r\n', 'é🙂', '{"a":1}', 'x'.repeat(65_536), '\ufeffa', '*3\r\n$1\r\n'];
    const results = await decide(...texts.map((text) => command(text)));
    for (const [i, result] of results.entries()) {
      if (!('position' in result)) throw new Error(result.kind);
      expect(await store.items.find(result.position)).toMatchObject({ content: { text: texts[i] } });
    }
  });

  test('survives a flushed script cache', async () => {
    await redis.script('FLUSH');
    expect(await decide(command('after flush'))).toMatchObject([{ kind: 'saved' }]);
    expect(store.seen).not.toContain('unconfirmed noscript');
  });

  test('reports an index entry without a log entry', async () => {
    const lost = command('lost by hand');
    const id = idOf((await decide(lost))[0]);
    const { partition } = placementOf(store.keyspace, lost.identity);
    await redis.xdel(itemsKey(store.keyspace, partition), id.replace(/-\d+$/, ''));
    expect(await decide(lost)).toMatchObject([{ kind: 'damaged' }]);
  });
});

/** Saves new items one after the other in one batch. Returns their times and sequences. */
async function orderOf(what: string): Promise<[ms: number, seq: number][]> {
  const results = await decide(...Array.from({ length: 40 }, (_, n) => command(`${what} ${n}`)));
  const positions = results.map((result) => parseItemId(idOf(result)) as ItemPosition);
  expect(new Set(positions.map(({ partition }) => partition)).size).toBe(store.keyspace.partitions);
  return positions.map(({ ms, seq }) => [ms, seq]);
}

const sorted = (order: [number, number][]) => order.toSorted(([a, b], [c, d]) => a - c || b - d);

describe('ids are in the order of the saves', () => {
  test('whichever logs they are in', async () => {
    const order = [...(await orderOf('first')), ...(await orderOf('second'))];
    expect(order).toEqual(sorted(order));
    expect(new Set(order.map(String)).size).toBe(order.length);
  });

  test('when a log is ahead of the clock, because an earlier version saved there', async () => {
    const aheadMs = Date.now() + 3_600_000;
    await redis.xadd(itemsKey(store.keyspace, 1), `${aheadMs}-7`, 'c', 'by hand', 'm', 's anonymous token');
    await orderOf('meets it');
    const order = await orderOf('after it');
    expect(order).toEqual(sorted(order));
    expect(order[0]?.[0]).toBe(aheadMs);
  });
});

test('the index stays small enough for its compact form', async () => {
  const one = command('indexed');
  await decide(one);
  const { partition, bucket } = placementOf(store.keyspace, one.identity);
  expect(await redis.object('ENCODING', indexKey(store.keyspace, partition, bucket))).toBe('listpack');
});
