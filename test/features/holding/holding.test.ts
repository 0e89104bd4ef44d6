// Holding webhooks and saving them, with files and a store in memory, and a clock that the test moves.
import fc from 'fast-check';
import { beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { FileError } from '../../../src/lib/object-store/errors.ts';
import type { FileStore } from '../../../src/lib/object-store/file-store.ts';
import { FolderStore } from '../../../src/lib/object-store/folder-store.ts';
import { ThreadShare } from '../../../src/lib/object-store/thread-share.ts';
import { lineOf, newHeldFile } from '../../../src/features/holding/held-file.ts';
import { Holding } from '../../../src/features/holding/holding.ts';
import { LIMITS } from '../../../src/features/holding/holding-location.ts';
import { LABEL } from '../../../src/features/holding/label.ts';
import type { HoldingStore } from '../../../src/features/holding/ports.ts';
import { ServiceFailure } from '../../../src/model/errors.ts';
import type { LateWebhook } from '../../../src/model/late-webhook.ts';
import { useFakeTime } from '../../support/fake-time.ts';
import { lateWebhook, textOf } from '../../support/late-webhook.ts';
import { MemoryFiles } from '../../support/memory-files.ts';
import { asBucket, listingTurns } from '../../support/metered-bucket.ts';

beforeEach(useFakeTime);
const pass = (ms = 2_000) => vi.advanceTimersByTimeAsync(ms);
const never = () => new Promise<never>(() => {});

type Site = Pick<HoldingStore, 'confirm'> & { readonly isPassive?: boolean };

/** One Redis and one location, for any number of instances. */
function world() {
  const files = new MemoryFiles();
  const redis = {
    isUp: true,
    owners: ['ours'] as [string, ...string[]],
    used: false,
    isTaken: false,
    saved: [] as string[],
  };
  const hooks = { save: async (_webhook: LateWebhook, _isWithdrawn: () => boolean): Promise<void> => {} };
  const answer = async <T>(value: () => T): Promise<T> => (redis.isUp ? value() : Promise.reject(new Error('away')));
  const takeTurn = () => {
    if (redis.isTaken) return null;
    redis.isTaken = true;
    return { isLost: false, release: () => void (redis.isTaken = false) };
  };
  const listingTurn = listingTurns();
  const start = (limits = {}, location: FileStore = files, site: Site = {}) => {
    const holding = new Holding({
      files: location,
      store: {
        owners: () => answer(() => [...redis.owners]),
        takeOver: (owners) => answer(() => void redis.owners.push(...owners)),
        wasUsed: () => answer(() => redis.used),
        remember: () => answer(() => void (redis.used = true)),
        takeTurn: () => answer(takeTurn),
        listingTurn,
        ...(site.confirm && { confirm: site.confirm }),
      },
      isPassive: () => site.isPassive === true,
      canSave: () => redis.isUp && site.isPassive !== true,
      async save(webhook, isWithdrawn) {
        await hooks.save(webhook, isWithdrawn);
        redis.saved.push(textOf(webhook));
      },
      maxItems: 4,
      partItems: 4,
      limits: { ...LIMITS, ...limits },
      observer: { savedHeld() {} },
    });
    onTestFinished(() => holding.stop());
    return holding;
  };
  const put = (webhooks: LateWebhook[], owner = 'ours'): string => {
    const { file, bytes } = newHeldFile(webhooks.map(lineOf), owner);
    files.bytes.set(file.name, bytes);
    return file.name;
  };
  const held = () => [...files.bytes.keys()].filter((name) => name.startsWith('held/'));
  return { files, redis, hooks, start, put, held };
}

/** An instance that has met Redis, which is away now. */
async function inOutage(limits = {}) {
  const all = world();
  const holding = all.start(limits);
  await pass();
  all.redis.isUp = false;
  const hold = async (text: string, by = holding) => {
    const isHeld = by.hold(lateWebhook(text), () => true);
    await pass(300);
    return isHeld;
  };
  return { ...all, holding, hold };
}

describe('holding', () => {
  test('webhooks wait in files while Redis is away, and are then saved and deleted', async () => {
    const { holding, hold, redis, held } = await inOutage();
    const sinceMs = Date.now();
    expect([await hold('one'), await hold('two')]).toEqual([true, true]);
    await pass();
    expect(holding.state).toMatchObject({ webhooks: 2, sinceMs, canHold: true, problems: [] });
    expect(redis.saved).toEqual([]);
    redis.isUp = true;
    await pass(600);
    expect([redis.saved, held()]).toEqual([['one', 'two'], []]);
    expect(holding.state).toMatchObject({ webhooks: 0, bytes: 0, sinceMs: null });
  });

  test('an instance that has never reached Redis holds, and another one saves', async () => {
    const { holding, hold, redis, start } = await inOutage();
    const late = start();
    expect(await hold('one', late)).toBe(true);
    late.stop();
    await pass();
    expect(holding.state.webhooks).toBe(1);
    redis.isUp = true;
    await pass();
    expect(redis.saved).toEqual(['one']);
  });

  test('a flood shares files, and leaves out what was saved meanwhile', async () => {
    const { holding, held } = await inOutage();
    const results = Promise.all(
      Array.from({ length: 100 }, (_, n) => holding.hold(lateWebhook(`${n}`), () => n !== 50)),
    );
    await pass(300);
    expect((await results).flatMap((isHeld, n) => (isHeld ? [] : [n]))).toEqual([50]);
    expect([held().length, holding.state.webhooks]).toEqual([2, 99]);
  });

  test('a folder whose steps take 100 ms holds a steady stream within a second', async () => {
    const { files, redis, start } = world();
    const share = new ThreadShare();
    const slowly =
      <Args extends unknown[], T>(step: (...args: Args) => Promise<T>) =>
      (...args: Args) =>
        share.run(() => new Promise((resolve) => setTimeout(resolve, 100)).then(() => step(...args)));
    const folder = Object.assign(new FolderStore('in memory'), {
      read: slowly(files.read.bind(files)),
      write: slowly(files.write.bind(files)),
      remove: files.remove.bind(files),
      list: files.list.bind(files),
      diskSpace: async () => null,
    });
    const holding = start({}, folder);
    await pass();
    redis.isUp = false;
    const waitsMs: number[] = [];
    for (let n = 0; n < 100; n++) {
      const sentMs = Date.now();
      void holding.hold(lateWebhook(`${n}`), () => true).then((isHeld) => isHeld && waitsMs.push(Date.now() - sentMs));
      await pass(50);
    }
    await pass(5_000);
    expect(waitsMs).toHaveLength(100);
    expect(Math.max(...waitsMs)).toBeLessThanOrEqual(1_000);
  });

  test('a location responds while it takes files, however long its listing waits', async () => {
    const { holding, hold, files } = await inOutage();
    files.list = () => ({ [Symbol.asyncIterator]: () => ({ next: never }) }) as never;
    await pass(60_000);
    expect(holding.state.canHold).toBe(false);
    expect(await hold('one')).toBe(true);
    expect(holding.state).toMatchObject({ canHold: true, problems: [] });
  });

  test('a bucket gets only the write and its check, because the sender waits for each request', async () => {
    const { hold, files } = await inOutage();
    asBucket(files);
    const reads = vi.spyOn(files, 'read');
    expect(await hold('one')).toBe(true);
    expect(reads.mock.calls.map(([name]) => name.split('/')[0])).toEqual(['held']);
  });

  test.each<[string, (files: MemoryFiles) => unknown, RegExp]>([
    ['has lost its label', (files) => files.bytes.delete(LABEL), /has no holding\.json\. Mount its volume/],
    [
      'is unmounted during the write',
      (files) => (files.write = async (name, bytes) => void files.bytes.set(name, bytes).delete(LABEL)),
      /has no holding\.json/,
    ],
    [
      'cuts uploads short',
      (files) => (files.write = async (name, bytes) => void files.bytes.set(name, bytes.subarray(1))),
      /came back changed/,
    ],
    [
      'rejects writes',
      (files) =>
        (files.write = () => Promise.reject(new FileError('unavailable', 'no', { cause: new Error('ENOSPC') }))),
      /ENOSPC/,
    ],
  ])('nothing counts as held in a location that %s', async (_case, damage, problem) => {
    const { holding, hold, files, held } = await inOutage();
    damage(files);
    expect([await hold('one'), held()]).toEqual([false, []]);
    expect(holding.state).toMatchObject({ canHold: false, problems: [expect.stringMatching(problem)] });
  });

  test.each([{ maxFiles: 2 }, { maxBytes: 300 }])('the limit %j counts the files of all instances', async (limits) => {
    const { holding, hold, put, redis } = await inOutage(limits);
    put([lateWebhook('of another instance')]);
    await pass();
    expect([await hold('fits'), await hold('too much')]).toEqual([true, false]);
    expect(holding.state.problems).toEqual([expect.stringContaining('which is its limit')]);
    redis.isUp = true;
    await pass();
    expect(await hold('room again')).toBe(true);
  });

  test('it stops before the disk is full', async () => {
    const { holding, hold, files } = await inOutage();
    Object.assign(files, { diskSpace: async () => ({ freeBytes: LIMITS.minFreeBytes, totalBytes: 2 ** 40 }) });
    await pass();
    expect(await hold('one')).toBe(false);
    expect(holding.state.problems).toEqual([expect.stringContaining('its disk is nearly full')]);
  });

  test('a location that hangs is reported, and takes a bounded amount of memory', async () => {
    const { holding, files } = await inOutage();
    Object.assign(files, { read: never, diskSpace: never });
    const large = lateWebhook('x'.repeat(8_000_000));
    const results: boolean[] = [];
    for (let n = 0; n < 14; n++) void holding.hold(large, () => true).then((isHeld) => results.push(isHeld));
    await pass(30_000);
    expect(results).toEqual([false]);
    expect(holding.state.problems).toEqual([expect.stringContaining('does not respond')]);
  });

  test('what a crash has left unfinished is removed, but not while it may still be written', async () => {
    const { files, start } = world();
    files.bytes.set('unfinished/left', Buffer.from('a part of a webhook'));
    start();
    await pass();
    expect([...files.bytes.keys()]).toEqual(['unfinished/left', LABEL]);
    await pass(320_000);
    expect([...files.bytes.keys()]).toEqual([LABEL]);
  });
});

describe('the label', () => {
  test('is never replaced when it is lost, until an operator creates an empty one', async () => {
    const { files, start } = world();
    start().stop();
    await pass();
    files.bytes.clear();
    const holding = start();
    await pass(20_000);
    expect([files.bytes.size, holding.state.canHold]).toEqual([0, false]);
    files.bytes.set(LABEL, Buffer.alloc(0));
    await pass(5_000);
    expect(holding.state).toMatchObject({ canHold: true, problems: [] });
  });

  test('is not to be created empty by a site, which would then miss the claims of the other one', async () => {
    const { files, start } = world();
    const holding = start({}, files, { confirm: async () => {} });
    await pass();
    files.bytes.clear();
    await pass(20_000);
    expect(holding.state.problems).toEqual([expect.stringMatching(/^(?!.*empty file).*both sites share/)]);
  });

  test('keeps webhooks from a Redis that came back empty, until its data is back', async () => {
    const { holding, hold, redis } = await inOutage();
    await hold('one');
    Object.assign(redis, { isUp: true, owners: ['empty'], used: false });
    await pass(20_000);
    expect([redis.saved, holding.state.problems]).toEqual([[], [expect.stringContaining('Redis has other data')]]);
    redis.owners = ['ours'];
    await pass();
    expect([redis.saved, holding.state.problems]).toEqual([['one'], []]);
  });

  test('gives all files to this Redis when it is emptied', async () => {
    const { files, redis, put, start } = world();
    put([lateWebhook('one')], 'lost');
    start();
    await pass();
    expect(redis.saved).toEqual([]);
    files.bytes.set(LABEL, Buffer.alloc(0));
    await pass(3_000);
    expect(redis.saved).toEqual(['one']);
    expect(files.bytes.get(LABEL)?.toString()).toContain('"owner":"ours"');
  });
});

describe('saving the held webhooks', () => {
  test('goes by the time of arrival through overlapping files, and saves each webhook once', async () => {
    const times = fc.array(fc.array(fc.nat(1_000), { minLength: 1, maxLength: 6 }), { maxLength: 25 });
    await fc.assert(
      fc.asyncProperty(times, async (ofFiles) => {
        const { put, start, redis, held } = world();
        for (const ofFile of ofFiles) put(ofFile.map((ms) => lateWebhook(`${ms}`, ms)));
        const instances = [start(), start()];
        await pass();
        for (const instance of instances) instance.stop();
        expect(redis.saved.map(Number)).toEqual(ofFiles.flat().toSorted((a, b) => a - b));
        expect(held()).toEqual([]);
      }),
      { numRuns: 30 },
    );
  });

  test('begins soon after the location has stalled for a minute', async () => {
    const { files, put, start, redis } = world();
    const stall = new Promise((resolve) => setTimeout(resolve, 60_000));
    Object.assign(files, { diskSpace: () => stall.then(() => null) });
    start();
    await pass(61_000);
    put([lateWebhook('one')]);
    await pass(11_000);
    expect(redis.saved).toEqual(['one']);
  });

  test('takes only its share of the save queue', async () => {
    const { put, start, hooks } = world();
    put(Array.from({ length: 20 }, (_, n) => lateWebhook(`${n}`)));
    const save = (hooks.save = vi.fn<typeof hooks.save>(never));
    start();
    await pass();
    expect(save).toHaveBeenCalledTimes(4);
  });

  test('keeps a file until its last webhook is confirmed, and repeats only that one', async () => {
    const { put, start, redis, hooks, held } = world();
    const name = put([lateWebhook('one', 1), lateWebhook('stuck', 2), lateWebhook('three', 3)]);
    put([lateWebhook('four', 4)]);
    hooks.save = async (webhook) => {
      if (textOf(webhook) === 'stuck') throw new ServiceFailure('not-replicated', 'busy');
    };
    start();
    await pass(10_000);
    expect([redis.saved, held()]).toEqual([['one', 'three', 'four'], [name]]);
    hooks.save = async () => {};
    await pass();
    expect([redis.saved, held()]).toEqual([['one', 'three', 'four', 'stuck'], []]);
  });

  test('stops at once when Redis is full, so that the order is kept', async () => {
    const { put, start, redis, hooks } = world();
    put(Array.from({ length: 100 }, (_, n) => lateWebhook(`${n}`, n)));
    const save = (hooks.save = vi.fn<typeof hooks.save>(() =>
      Promise.reject(new ServiceFailure('storage-full', 'full')),
    ));
    start();
    await pass(100);
    expect(save.mock.calls.length).toBeLessThanOrEqual(4);
    hooks.save = async () => {};
    await pass();
    expect(redis.saved).toEqual(Array.from({ length: 100 }, (_, n) => `${n}`));
  });

  test('withdraws the later webhooks when one has waited for memory in vain', async () => {
    const { put, start, redis, hooks } = world();
    put([lateWebhook('first', 1), lateWebhook('second', 2)]);
    const [deadline, room] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    hooks.save = async (webhook, isWithdrawn) => {
      const isFirst = textOf(webhook) === 'first';
      await (isFirst ? deadline : room).promise;
      if (isFirst || isWithdrawn()) throw new ServiceFailure('overloaded', 'Redis is full');
    };
    start();
    await pass(100);
    deadline.resolve();
    await pass(100);
    hooks.save = async () => {};
    room.resolve();
    await pass();
    expect(redis.saved).toEqual(['first', 'second']);
  });

  test('withdraws no earlier webhook when a full queue refuses a later one', async () => {
    const { put, start, redis, hooks } = world();
    put([lateWebhook('first', 1), lateWebhook('second', 2)]);
    const commit = Promise.withResolvers<void>();
    hooks.save = async (webhook, isWithdrawn) => {
      const isFirst = textOf(webhook) === 'first';
      if (isFirst) await commit.promise;
      if (!isFirst || isWithdrawn()) throw new ServiceFailure('overloaded', 'too many saves are waiting');
    };
    start();
    await pass(100);
    commit.resolve();
    await pass();
    expect(redis.saved).toEqual(['first']);
  });

  test('keeps a file whose webhooks went into a Redis that had just come back empty', async () => {
    const { put, start, redis, hooks, held } = world();
    const name = put([lateWebhook('one')]);
    hooks.save = async () => void (redis.owners = ['empty']);
    start();
    await pass();
    expect(held()).toEqual([name]);
    hooks.save = async () => {};
    redis.owners = ['ours'];
    await pass();
    expect([redis.saved, held()]).toEqual([['one', 'one'], []]);
  });

  test.each([
    ['ends in the middle of a file', ['one', 'two'], true],
    ['loses that Redis before it can ask whose data it has', ['one'], false],
  ])('saves again what went into an empty Redis, if the pass %s', async (_case, texts, staysUp) => {
    const { put, start, redis, hooks, held } = world();
    put(texts.map((text, n) => lateWebhook(text, n)));
    hooks.save = async (webhook) => {
      Object.assign(redis, { owners: ['empty'], isUp: staysUp });
      if (textOf(webhook) === 'two') throw new ServiceFailure('not-replicated', 'busy');
    };
    start();
    await pass();
    expect(redis.saved).toEqual(['one']);
    hooks.save = async () => {};
    Object.assign(redis, { owners: ['ours'], isUp: true, saved: [] });
    await pass();
    expect([redis.saved, held()]).toEqual([texts, []]);
  });

  test('reports a damaged file, keeps it, and goes on with the others', async () => {
    const { files, put, start, redis, held } = world();
    const damaged = put([lateWebhook('one', 1)]);
    files.bytes.get(damaged)!.fill(0);
    put([lateWebhook('two', 2)]);
    const holding = start();
    await pass();
    expect([redis.saved, held()]).toEqual([['two'], [damaged]]);
    expect(holding.state.problems).toEqual([expect.stringContaining(`${damaged} is damaged`)]);
  });
});

describe('in a bucket, which charges for listings', () => {
  const MINUTE_MS = 60_000;
  function bucketWorld() {
    const all = world();
    const bucket = asBucket(all.files);
    const confirm = vi.fn<() => Promise<void>>(async () => {});
    /** In ten minutes, after the first five. */
    const listings = async (): Promise<number> => {
      await pass(5 * MINUTE_MS);
      bucket.listed.length = 0;
      confirm.mockClear();
      await pass(10 * MINUTE_MS);
      return bucket.listed.filter((folder) => folder === 'held').length + confirm.mock.calls.length;
    };
    return { ...all, confirm, listings, startAtSite: () => all.start({}, all.files, { confirm }) };
  }

  test.each<[string, (all: ReturnType<typeof world>) => unknown]>([
    ['no file', () => {}],
    ['a damaged file', ({ files, put }) => files.bytes.get(put([lateWebhook('one')]))!.fill(0)],
    ['a file of other data', ({ put }) => put([lateWebhook('one')], 'lost')],
  ])('with %s, one of three instances lists twice a minute, and the others once', async (_case, prepare) => {
    const all = bucketWorld();
    prepare(all);
    for (const _ of [1, 2, 3]) all.start();
    expect(await all.listings()).toBeLessThanOrEqual(40);
  });

  test('with a second site and a damaged file, one instance lists every ten seconds, and a standby once a minute', async () => {
    const { files, put, start, startAtSite, listings } = bucketWorld();
    files.bytes.get(put([lateWebhook('one')]))!.fill(0);
    for (const _ of [1, 2]) startAtSite();
    start({}, files, { isPassive: true });
    expect(await listings()).toBeLessThanOrEqual(60 + 10 + 10);
  });

  test('what a standby holds is saved within ten seconds, and soon also after the listing instance has ended', async () => {
    const { put, redis, startAtSite } = bucketWorld();
    const first = startAtSite();
    await pass(3_000);
    const second = startAtSite();
    for (let n = 1; n <= 20; n++) {
      await pass(7_300);
      put([lateWebhook(`${n}`)]);
      await pass(10_000);
      expect(redis.saved).toHaveLength(n);
    }
    await pass(MINUTE_MS);
    // One of them has the turn.
    startAtSite();
    await pass(1_000);
    for (const holding of [first, second]) holding.stop();
    put([lateWebhook('last')]);
    await pass(13_000);
    expect(redis.saved).toContain('last');
  });

  test('a long outage lists every ten seconds, and its end is noticed at once', async () => {
    const { put, redis, start, listings } = bucketWorld();
    start();
    await pass();
    redis.isUp = false;
    put([lateWebhook('one')]);
    expect(await listings()).toBeLessThanOrEqual(60);
    redis.isUp = true;
    await pass(600);
    expect(redis.saved).toEqual(['one']);
  });

  test('a site that is no longer active neither saves nor labels', async () => {
    const { files, put, redis, confirm, startAtSite } = bucketWorld();
    confirm.mockRejectedValue(new Error('this site is no longer active'));
    files.bytes.set(LABEL, Buffer.from('{"owner":"theirs"}'));
    put([lateWebhook('one')]);
    startAtSite();
    await pass(20_000);
    expect([redis.saved, files.bytes.get(LABEL)?.toString()]).toEqual([[], '{"owner":"theirs"}']);
  });
});
