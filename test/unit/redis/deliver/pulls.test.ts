// Pulls that share their calls: which master they ask, what they wait for, and when they end.
import { getEventListeners } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { ServiceFailure } from '../../../../src/model/errors.ts';
import type { LogReader } from '../../../../src/redis/data/log-reader.ts';
import type { Shard } from '../../../../src/redis/data/shards.ts';
import { NEWS, type TakeArgs, type TakeReply } from '../../../../src/features/delivery/redis/delivery-calls.ts';
import { LogCache } from '../../../../src/features/delivery/redis/log-cache.ts';
import { rateOfTurns } from '../../../../src/features/delivery/redis/leaser.ts';
import { Pulls } from '../../../../src/features/delivery/redis/pulls.ts';
import type { LeaserDeps } from '../../../../src/features/delivery/redis/leaser.ts';
import type { Awaited } from '../../../../src/features/delivery/redis/work-watch.ts';
import type { Delivery, Subscription, TakeOptions } from '../../../../src/features/delivery/deliveries.ts';
import { event } from '../../../../stack/events.ts';
import { idsOf } from '../../../support/delivery-examples.ts';
import { entryFieldsOf } from '../../../support/entry-fields.ts';
import { useFakeTime } from '../../../support/fake-time.ts';

beforeEach(() => useFakeTime());
const BILLING: Subscription = { name: 'billing', from: 'now' };
const ORDERED = { ...BILLING, orderKey: '/order' };
const FIELDS = entryFieldsOf({ content: { kind: 'json', text: event(1).body }, details: {} }, 'shop', 'token');
const WAITS = { waitMs: 600_000 };
const NOW_MS = 50_000;
const pass = (ms = 100) => vi.advanceTimersByTimeAsync(ms);

/** A master with one partition and no new entries. Its script hands out the ids in `due`, and replies after `replyMs`. */
function masterOf(partition: number) {
  const script = {
    due: [] as string[],
    status: 'taken' as TakeReply[0],
    limit: '',
    waitMs: 0,
    flags: '',
    isBlocked: false,
    replyMs: 1,
    onCall: (_call: TakeArgs): void => {},
  };
  const calls: TakeArgs[] = [];
  const run = async (_kind: string, args: () => TakeArgs) => {
    const call = args();
    calls.push(call);
    const { due, status, limit, waitMs, flags, isBlocked } = script;
    const taken = call.pulls.map(({ max }) => due.splice(0, max).map((id) => `${partition} ${id} 1 0  1 0 `));
    const logs = `${partition} 0 0 0-0 0-0 0 ${Number(isBlocked)}`;
    script.onCall(call);
    await sleep(script.replyMs);
    return { reply: [status, taken.map((lines) => lines.join('\n')), logs, limit, waitMs, flags], nowMs: NOW_MS };
  };
  const log = {
    after: vi.fn<LogReader['after']>(async () => [{ partition, entries: [], isEnd: true }]),
    at: vi.fn<LogReader['at']>(async (_redis, { id }) => [id, FIELDS]),
    countAfter: async () => 0,
  };
  const waits = new Set<Awaited>();
  const redis = { stream: {} };
  return {
    redis,
    script,
    calls,
    log,
    waits,
    queue: { run, holdFor: (work: unknown) => work },
    cache: new LogCache({ deliveries: { redis } } as Shard, log),
    watch: {
      add: (awaited: Awaited) => {
        waits.add(awaited);
        return () => waits.delete(awaited);
      },
    },
  };
}

function pullsAt(...all: ReturnType<typeof masterOf>[]) {
  const settle = vi.fn<LeaserDeps['settle']>(async () => {});
  const create = vi.fn<LeaserDeps['create']>(async () => {});
  const deps = { shards: { all, partitionsOf: () => [0] }, masters: { all, deadlineMs: () => 0 }, create, settle };
  const pulls = new Pulls(deps as unknown as LeaserDeps);
  onTestFinished(() => pulls.close());
  /** The result is empty until the pull has ended. */
  const pull = (options: Partial<TakeOptions> = {}) => {
    const result: { ids?: string[]; taken?: readonly Delivery[]; error?: unknown } = {};
    pulls.take(BILLING, { max: 1, leaseMs: 1_000, waitMs: 0, ...options }).then(
      (taken) => Object.assign(result, { ids: idsOf(taken), taken }),
      (error: unknown) => Object.assign(result, { error }),
    );
    return result;
  };
  return { pulls, pull, settle, create };
}

function atOneMaster() {
  const master = masterOf(0);
  return { ...master, ...pullsAt(master) };
}

describe('with several masters', () => {
  test('each has its turn to be the first, and the others hand out nothing then', async () => {
    const masters = [masterOf(0), masterOf(1)];
    for (const { script } of masters) script.due.push('1-0', '2-0');
    const { pull } = pullsAt(...masters);
    using random = vi.spyOn(Math, 'random');
    const results = [];
    for (const value of [0, 0.9]) {
      random.mockReturnValue(value);
      results.push(pull());
      await pass();
    }
    expect(results).toMatchObject([{ ids: ['1-0-0'] }, { ids: ['1-0-1'] }]);
    expect(masters.map(({ script }) => script.due)).toEqual([['2-0'], ['2-0']]);
  });

  test.each([
    [5, 2],
    [1, 1],
  ])('of %i leases, each of two gets %i, and half of the rate, rounded down', async (leased, share) => {
    const masters = [masterOf(0), masterOf(1)];
    pullsAt(...masters).pull({ limits: { leased, perSecond: 41 } });
    await pass();
    for (const { calls } of masters) expect(calls.at(-1)).toMatchObject({ leased: share, perSecond: 20 });
  });

  test.each([
    [1, 1],
    [10, 10],
    [4.5, 4.5],
    [9, undefined],
    [100, undefined],
  ])('a rate of %d needs turns if three cannot share it in whole numbers: %s', (perSecond, expected) => {
    const all = Array.from({ length: 3 }) as Parameters<typeof rateOfTurns>[0]['all'];
    expect(rateOfTurns({ all }, [{ limits: { perSecond } } as TakeOptions])).toBe(expected);
  });

  test('a pull does not wait while one of them has more to do', async () => {
    const [idle, busy] = [masterOf(0), masterOf(1)];
    busy.script.status = 'busy';
    const result = pullsAt(idle, busy).pull(WAITS);
    await pass();
    Object.assign(busy.script, { status: 'taken', due: ['1-0'] });
    await pass();
    expect(result.ids).toEqual(['1-0-1']);
  });

  test.each([
    ['its rate allows the next item', { limit: 'rate', waitMs: 200 }, NEWS.none],
    ['a lease ends', { limit: 'concurrency' }, NEWS.freed],
  ])('a pull looks again when at one of them %s, while the other has nothing', async (_, obstacle, news) => {
    const [idle, limited] = [masterOf(0), masterOf(1)];
    Object.assign(limited.script, obstacle);
    const { pulls, pull } = pullsAt(idle, limited);
    const result = pull({ ...WAITS, limits: { leased: 2 } });
    await pass();
    Object.assign(limited.script, { limit: '', due: ['1-0'] });
    pulls.tell(news);
    await pass(300);
    expect(result.ids).toEqual(['1-0-1']);
  });

  test('a pull waits at all of them, until its time is over', async () => {
    const masters = [masterOf(0), masterOf(1)];
    const result = pullsAt(...masters).pull({ waitMs: 1_000 });
    await pass();
    expect(masters.map(({ waits }) => waits.size)).toEqual([1, 1]);
    await pass(1_000);
    expect([result.ids, ...masters.map(({ waits }) => waits.size)]).toEqual([[], 0, 0]);
  });
});

describe('a waiting pull', () => {
  test.each([
    ['a pause that another instance ends early', { limit: 'pause', waitMs: 3_600_000 }, 3_000],
    ['the time that the rate needs', { limit: 'rate', waitMs: 200 }, 200],
    ['the limit of a partition', { isBlocked: true }, 3_000],
    ['its name has belonged to another space', { status: 'elsewhere' }, 3_000],
  ])('looks again by itself after %s', async (_, obstacle, ms) => {
    const { script, pull } = atOneMaster();
    Object.assign(script, obstacle);
    const result = pull(WAITS);
    await pass();
    Object.assign(script, { status: 'taken', limit: '', isBlocked: false, due: ['1-0'] });
    await pass(50);
    expect(result).toEqual({});
    await pass(ms);
    expect(result.ids).toEqual(['1-0-0']);
  });

  test('gets an item that became due while the reply was on its way', async () => {
    const { script, pulls, pull } = atOneMaster();
    script.onCall = (call) => {
      if (call.pulls.length === 0) return;
      script.due.push('1-0');
      pulls.tell(NEWS.due);
      pulls.tell(NEWS.freed);
    };
    const result = pull(WAITS);
    await pass();
    expect(result.ids).toEqual(['1-0-0']);
  });

  test.each([
    ['concurrency', ['1-0-0']],
    ['', undefined],
  ])('at the limit "%s" gets %j when a lease of this instance ends', async (limit, expected) => {
    const { script, pulls, pull } = atOneMaster();
    script.limit = limit;
    const result = pull({ ...WAITS, limits: { leased: 1 } });
    await pass();
    script.due.push('1-0');
    pulls.tell(NEWS.freed);
    await pass();
    expect(result.ids).toEqual(expected);
  });

  test('is not woken by retries that their limit holds back, and asks again later', async () => {
    const { script, calls, waits, pull } = atOneMaster();
    script.flags = 'h';
    pull(WAITS);
    await pass();
    expect([...waits]).toMatchObject([{ open: 'ready' }]);
    const before = calls.length;
    await pass(3_000);
    expect(calls).toHaveLength(before + 1);
  });

  test('is woken by retries, unless no pull wants any', async () => {
    const { waits, pull } = atOneMaster();
    pull({ ...WAITS, maxRetries: 0 });
    await pass();
    expect([...waits]).toMatchObject([{ open: 'ready' }]);
    pull(WAITS);
    await pass();
    expect([...waits]).toMatchObject([{ open: 'due' }]);
  });

  test('ends at once when it is aborted, and the others go on', async () => {
    const { waits, pull } = atOneMaster();
    const ending = new AbortController();
    const results = [pull({ ...WAITS, signal: ending.signal }), pull(WAITS)];
    await pass();
    ending.abort();
    await pass();
    expect([...results.map(({ ids }) => ids), waits.size]).toEqual([[], undefined, 1]);
  });

  test('ends if its time runs out while a reply is on its way', async () => {
    const { script, pull } = atOneMaster();
    script.replyMs = 1_000;
    const result = pull({ waitMs: 500 });
    await pass(3_000);
    expect(result.ids).toEqual([]);
  });

  test('gives its items back if it was aborted while they were on their way', async () => {
    const { script, settle, pull } = atOneMaster();
    const ending = new AbortController();
    script.due.push('1-0');
    script.onCall = (call) => void (call.pulls.length > 0 && ending.abort());
    const result = pull({ ...WAITS, signal: ending.signal });
    await pass();
    expect(result.ids).toEqual([]);
    expect(settle.mock.calls).toMatchObject([[BILLING, [{ id: '1-0', disposition: 'release' }]]]);
  });

  test('takes nothing if it was aborted before', async () => {
    const { script, pull } = atOneMaster();
    script.due.push('1-0');
    const result = pull({ ...WAITS, signal: AbortSignal.abort() });
    await pass();
    expect([result.ids, script.due]).toEqual([[], ['1-0']]);
  });

  test('leaves no timer and no listener behind', async () => {
    const { script, pulls, pull } = atOneMaster();
    const { signal } = new AbortController();
    Object.assign(script, { limit: 'pause', waitMs: 3_000 });
    const result = pull({ ...WAITS, signal });
    await pass();
    pulls.close();
    await pass();
    expect([result.ids, getEventListeners(signal, 'abort'), vi.getTimerCount()]).toEqual([[], [], 0]);
  });

  test('with an order key does not ask again and again while a partition is at its limit', async () => {
    const { script, log, calls, pull } = atOneMaster();
    script.isBlocked = true;
    log.after.mockImplementation(async (_redis, [from]) => {
      const id = `${Number.parseInt(from!.id, 10) + 1}-0`;
      return [{ partition: 0, entries: [[id, FIELDS]], isEnd: false }];
    });
    pull({ ...WAITS, current: () => ORDERED });
    await pass();
    expect(calls.filter(({ pulls }) => pulls.length > 0)).toHaveLength(1);
  });

  test('takes nothing after its subscription has left the file, and the others do', async () => {
    const { script, pulls, pull } = atOneMaster();
    let current: Subscription | undefined = BILLING;
    const results = [pull({ ...WAITS, current: () => current }), pull(WAITS)];
    await pass();
    current = undefined;
    script.due.push('1-0');
    pulls.tell(NEWS.due);
    await pass();
    expect(results).toMatchObject([{ ids: [] }, { ids: ['1-0-0'] }]);
  });
});

describe('a further pull', () => {
  test.each([
    ['that waits long', WAITS, 100, 0],
    ['that waits a second', { waitMs: 1_000 }, 100, 1],
    ['with a changed subscription', { ...WAITS, current: () => ORDERED }, 100, 1],
    ['long after the last round', WAITS, 16_000, 1],
  ])('%s begins a round only if the running wait cannot serve it', async (_, options, afterMs, rounds) => {
    const { calls, pull } = atOneMaster();
    pull(WAITS);
    await pass(afterMs);
    calls.length = 0;
    pull(options);
    await pass();
    expect(calls).toHaveLength(rounds);
  });

  test.each([
    ['had room for more', { max: 2 }, 100, 0],
    ['was full', { max: 1 }, 100, 1],
    ['wanted no retries', { max: 2, maxRetries: 0 }, 100, 1],
    ['has ended long ago', { max: 2 }, 2_000, 1],
  ])('after one that %s looks for items only if some may be left', async (_, options, afterMs, rounds) => {
    const { script, calls, waits, pull } = atOneMaster();
    script.due.push('1-0');
    pull({ ...WAITS, ...options });
    await pass(afterMs);
    calls.length = 0;
    pull(WAITS);
    await pass();
    expect([calls.length, waits.size]).toEqual([rounds, 1]);
  });

  test('that does not wait gets a round of its own, also if it arrives during another', async () => {
    const { script, pull } = atOneMaster();
    script.replyMs = 60;
    pull(WAITS);
    await pass();
    script.due.push('1-0', '2-0');
    const result = pull();
    await pass();
    expect(result.ids).toEqual(['2-0-0']);
  });
});

test('a pull that does not wait ends, although the script has work without end', async () => {
  const { script, pull } = atOneMaster();
  Object.assign(script, { status: 'busy', replyMs: 1_000 });
  const [usual, patient] = [pull(), pull({ searchMs: 30_000 })];
  await pass(20_000);
  expect([usual.ids, patient.ids]).toEqual([[], undefined]);
  await pass(20_000);
  expect(patient.ids).toEqual([]);
});

test('pulls of one round have their own items, in the order of ids, and their own leases', async () => {
  const { script, pulls, pull } = atOneMaster();
  const results = [pull({ ...WAITS, max: 2 }), pull({ ...WAITS, leaseMs: 7_000 })];
  await pass();
  script.due.push('10-0', '9-0', '1-0');
  pulls.tell(NEWS.due);
  await pass();
  expect(results).toMatchObject([
    { ids: ['9-0-0', '10-0-0'], taken: [{ leasedUntilMs: NOW_MS + 1_000 }, {}] },
    { ids: ['1-0-0'], taken: [{ leasedUntilMs: NOW_MS + 7_000 }] },
  ]);
});

test('a round has the limits of its latest pull, because the file may have changed since the first', async () => {
  const { calls, pulls, pull } = atOneMaster();
  for (const leased of [5, 2]) {
    pull({ ...WAITS, limits: { leased } });
    pulls.tell(NEWS.due);
    await pass();
  }
  expect(calls.at(-1)).toMatchObject({ pulls: { length: 2 }, leased: 2 });
});

test('a round has the subscription of its latest pull', async () => {
  const { calls, pull } = atOneMaster();
  for (const subscription of [BILLING, ORDERED]) {
    pull({ ...WAITS, current: () => subscription });
    await pass();
  }
  expect(calls.at(0)).toMatchObject({ isOrdered: false });
  expect(calls.at(-1)).toMatchObject({ pulls: { length: 2 }, isOrdered: true });
});

test('the filter is sent again when the script asks for it', async () => {
  const { script, calls, pull } = atOneMaster();
  const isSentAfter = async (flags: string): Promise<boolean> => {
    script.flags = flags;
    for (let n = 0; n < 2; n++) {
      pull();
      await pass();
    }
    return calls.at(-1)?.filterText !== undefined;
  };
  expect([await isSentAfter(''), await isSentAfter('f')]).toEqual([false, true]);
});

test('a pull creates a subscription that the store has lost', async () => {
  const { script, create, pull } = atOneMaster();
  script.status = 'missing';
  create.mockImplementation(async () => Object.assign(script, { status: 'taken', due: ['1-0'] }));
  const result = pull();
  await pass();
  expect(result.ids).toEqual(['1-0-0']);
});

test('an item does not get the content that a former master had under its id', async () => {
  const { script, log, redis, pull } = atOneMaster();
  const lost = entryFieldsOf({ content: { kind: 'string', text: 'never confirmed' }, details: {} }, 'shop', 'token');
  log.after.mockResolvedValueOnce([{ partition: 0, entries: [['1-0', lost]], isEnd: true }]);
  script.due.push('1-0');
  script.onCall = (call) => {
    if (call.pulls.length > 0) redis.stream = {};
  };
  const result = pull();
  await pass();
  expect(result.taken).toMatchObject([{ item: { content: { text: event(1).body } } }]);
});

test('pulls that want more than one script should hand out get their items in several', async () => {
  const { script, calls, pull } = atOneMaster();
  script.due.push(...Array.from({ length: 1_000 }, (_, n) => `${n + 1}-0`));
  const results = Array.from({ length: 10 }, () => pull({ max: 100 }));
  await pass();
  expect(results.map(({ ids }) => ids?.length)).toEqual(results.map(() => 100));
  expect(Math.max(...calls.map(({ pulls }) => pulls.length))).toBeLessThan(5);
});

describe('an item without an entry', () => {
  test('is reported as gone, and the pull gets the next one', async () => {
    const { script, log, settle, pull } = atOneMaster();
    script.due.push('1-0', '2-0');
    log.at.mockResolvedValueOnce(null);
    const result = pull();
    await pass();
    expect(settle.mock.calls).toMatchObject([[BILLING, [{ id: '1-0', disposition: 'gone' }]]]);
    expect(result.ids).toEqual(['2-0-0']);
  });

  test('costs the pull no other item, even if that report fails', async () => {
    const { script, log, settle, pull } = atOneMaster();
    script.due.push('1-0', '2-0');
    log.at.mockResolvedValueOnce(null);
    settle.mockRejectedValue(new ServiceFailure('not-replicated', 'no replica'));
    const result = pull({ max: 2 });
    await pass();
    expect(result.ids).toEqual(['2-0-0']);
  });
});

test('an item that cannot be read is put off, and fails only a pull that has no other', async () => {
  const { script, log, settle, pulls, pull } = atOneMaster();
  const results = [pull(WAITS), pull(WAITS)];
  await pass();
  const failure = new ServiceFailure('store-unavailable', 'the archive is away');
  log.at.mockRejectedValueOnce(failure);
  script.due.push('1-0', '2-0');
  pulls.tell(NEWS.due);
  await pass();
  expect(results).toMatchObject([{ error: failure }, { ids: ['2-0-0'] }]);
  expect(settle.mock.calls).toMatchObject([[BILLING, [{ id: '1-0', disposition: 'release', ms: 5_000 }]]]);
});

test('a pull fails only if the log cannot be read three times in a row', async () => {
  const { log, pull } = atOneMaster();
  const results = [];
  for (const failures of [2, 2, 3]) {
    for (let n = 0; n < failures; n++) log.after.mockRejectedValueOnce(new Error('Connection is closed.'));
    results.push(pull());
    await pass();
  }
  expect(results).toMatchObject([{ ids: [] }, { ids: [] }, { error: { code: 'store-unavailable' } }]);
});

test('a pull fails at once if the archive is away', async () => {
  const { log, pull } = atOneMaster();
  const failure = new ServiceFailure('store-unavailable', 'the archive is away');
  log.after.mockRejectedValueOnce(failure);
  const result = pull();
  await pass();
  expect(result).toEqual({ error: failure });
});
