// The feed with a real Redis deployment: every acknowledged item once and in order.
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { MAX_ENTRIES_PER_READ } from '../../src/features/items/redis/read/read-log.ts';
import { type ItemPosition, parseItemId } from '../../src/model/log-id.ts';
import type { FeedEvent, ListCursor } from '../../src/model/ports.ts';
import { decodeCursor, encodeCursor } from '../../src/model/list-cursor.ts';
import { waitFor } from '../../stack/wait.ts';
import { expectOrder, numbered, read, saveAll, textsOf, withReader } from '../support/feed-reading.ts';
import { accessTo, command, openTestStore, redisAtMaster, unconfirmed } from '../support/open-store.ts';
import { ownDeploymentWithoutKeeper, pauseAll, resumeAll } from '../support/own-redis.ts';

const PARTITIONS = 4;

describe('begins', () => {
  test('at the beginning, after any delivered item, and after a page of a listing', async () => {
    await using own = await openTestStore();
    const texts = numbered('begin', 100);
    await saveAll(own, ...texts);
    const all = await withReader(own, 'beginning', (reader) => read(reader, 100));
    expect(textsOf(all).toSorted()).toEqual(texts.toSorted());
    expectOrder(all.map(({ item }) => item));
    for (const n of [0, 1, 15, 16, 17, 50, 98]) {
      // Through its text, as a client returns it.
      const cursor = decodeCursor(encodeCursor((all[n] as FeedEvent).cursor), PARTITIONS) as ListCursor;
      const rest = await withReader(own, cursor, (reader) => read(reader, 99 - n));
      expect(textsOf(rest).toSorted()).toEqual(textsOf(all.slice(n + 1)).toSorted());
    }
    const page = await own.items.list('asc', 40);
    const rest = await withReader(own, page.next as ListCursor, (reader) => read(reader, 60));
    expect([...page.items.map(({ content }) => content.text), ...textsOf(rest)].toSorted()).toEqual(texts.toSorted());
  });

  test('at the newest item, and can continue from there before any item arrives', async () => {
    await using own = await openTestStore();
    await saveAll(own, 'before');
    const reader = await own.feed.open('latest');
    await saveAll(own, 'after');
    expect(textsOf(await read(reader, 1))).toEqual(['after']);
    expect(textsOf(await withReader(own, reader.start, (again) => read(again, 1)))).toEqual(['after']);
    reader.close();
  });

  test('with nothing when everything was delivered, until a new item is saved', async () => {
    await using own = await openTestStore();
    await saveAll(own, 'only');
    await withReader(own, 'beginning', async (reader) => {
      const openedMs = performance.now();
      expect(reader.isAtEnd(openedMs)).toBe(false);
      expect(textsOf(await read(reader, 1))).toEqual(['only']);
      expect(await reader.next(100)).toEqual([]);
      await waitFor(() => reader.isAtEnd(openedMs), { what: 'the reader did not reach the end' });
      const waiting = read(reader, 1);
      await saveAll(own, 'next');
      expect(textsOf(await waiting)).toEqual(['next']);
    });
  });
});

test('every item arrives once, in the order of its partition, while two instances save and others read', async () => {
  await using one = await openTestStore();
  await using two = await openTestStore({ keyspace: one.keyspace });
  const texts = numbered('load', 600);
  const saving = [one, two].map(async (target, side) => {
    for (let n = side * 3; n < texts.length; n += 6) await saveAll(target, ...texts.slice(n, n + 3));
  });
  const readers = [one, one, two, two].map((target) => withReader(target, 'beginning', (reader) => read(reader, 600)));
  await Promise.all(saving);
  for (const events of await Promise.all(readers)) {
    expect(textsOf(events).toSorted()).toEqual(texts.toSorted());
    expectOrder(events.map(({ item }) => item));
  }
});

test('partitions take turns, so that a busy one holds up no other', async () => {
  await using own = await openTestStore();
  const round = MAX_ENTRIES_PER_READ * PARTITIONS;
  await saveAll(own, ...numbered('turn', 2 * round));
  // Opening a reader at `latest` waits until the feed knows the newest item of each partition.
  const events = await withReader(own, 'latest', () => withReader(own, 'beginning', (reader) => read(reader, round)));
  expect(new Set(events.map(({ item }) => parseItemId(item.id)?.partition)).size).toBe(PARTITIONS);
});

test('a reader that closes, or whose feed is closed, ends at once', async () => {
  await using own = await openTestStore();
  const [left, kept] = [await own.feed.open('beginning'), await own.feed.open('beginning')];
  const waiting = [left.next(60_000), kept.next(60_000)];
  left.close();
  expect(await waiting[0]).toBeNull();
  own.feed.close();
  expect(await waiting[1]).toBeNull();
  await expect(own.feed.open('beginning')).rejects.toMatchObject({ code: 'draining' });
  await expect(own.feed.open('latest')).rejects.toMatchObject({ code: 'draining' });
});

test('erased items are left out, in the middle and at the end', async () => {
  await using own = await openTestStore();
  const texts = numbered('erasable', 60);
  await saveAll(own, ...texts);
  const all = await withReader(own, 'beginning', (reader) => read(reader, 60));
  const gone = all.filter((_, n) => n % 3 === 0 || n > 40);
  for (const { item } of gone) await own.erasure.erase(parseItemId(item.id) as ItemPosition);
  const rest = all.filter((event) => !gone.includes(event));
  await withReader(own, 'beginning', async (reader) => {
    expect(textsOf(await read(reader, rest.length)).toSorted()).toEqual(textsOf(rest).toSorted());
    expect(await reader.next(200)).toEqual([]);
    await saveAll(own, 'afterwards');
    expect(textsOf(await read(reader, 1))).toEqual(['afterwards']);
  });
});

describe('unacknowledged items are not delivered', () => {
  let own: Awaited<ReturnType<typeof ownDeploymentWithoutKeeper>>;
  beforeAll(async () => {
    own = await ownDeploymentWithoutKeeper();
  });
  afterAll(() => own[Symbol.asyncDispose]());

  test('while a promotable replica is silent; they are delivered afterwards', async () => {
    await using target = await openTestStore({ access: accessTo(own.sentinels), ackTimeoutMs: 200 });
    await saveAll(target, 'before');
    await withReader(target, 'beginning', async (reader) => {
      expect(textsOf(await read(reader, 1))).toEqual(['before']);
      const replica = own.nodes[1]!;
      await pauseAll(replica);
      await unconfirmed(target, [command('meanwhile')], 'not-replicated');
      // The item can be listed, but it could still be lost.
      expect((await target.items.list('asc', 10)).items.map(({ content }) => content.text)).toContain('meanwhile');
      expect(await reader.next(1_500)).toEqual([]);
      await resumeAll(replica);
      expect(textsOf(await read(reader, 1))).toEqual(['meanwhile']);
    });
  });

  test('a connection that breaks repeatedly neither loses nor repeats items', async () => {
    await using target = await openTestStore({ access: accessTo(own.sentinels) });
    const master = await redisAtMaster(own.sentinels);
    using cleanup = new DisposableStack();
    cleanup.defer(() => master.disconnect());
    const texts = numbered('cut', 300);
    const cut = async (): Promise<boolean> => {
      const clients = String(await master.client('LIST'));
      const id = /^id=(\d+) .* name=items-feed /m.exec(clients)?.[1];
      return id !== undefined && (await master.call('CLIENT', 'KILL', 'ID', id)) === 1;
    };
    const reader = await target.feed.open('beginning');
    const reading = read(reader, texts.length);
    for (let n = 0; n < texts.length; n += 10) {
      await saveAll(target, ...texts.slice(n, n + 10));
      if (n % 50 === 0) await waitFor(cut, { everyMs: 5, what: 'there was nothing to cut' });
    }
    const events = await reading;
    reader.close();
    expect(textsOf(events).toSorted()).toEqual(texts.toSorted());
    expectOrder(events.map(({ item }) => item));
  });
});
