// Subscriptions with `outdated` in Redis: what is marked, what is skipped, and what raises a version.
import fc from 'fast-check';
import { describe, expect, test, vi } from 'vitest';
import { subscriptionsKey } from '../../src/redis/data/keys.ts';
import { DeliveryScript } from '../../src/features/delivery/redis/delivery-script.ts';
import type { AttemptResult, Delivery, Subscription } from '../../src/features/delivery/deliveries.ts';
import { outdatedRule } from '../../src/features/delivery/outdated-rule.ts';
import { AT_ONCE, DONE, ENDED, LATER, PARK, positionAt, subscribe } from '../support/delivery-examples.ts';
import { atEnd } from '../support/ending.ts';
import { openRedisStore } from '../support/redis-deliveries.ts';

const WAITS = { waitMs: 600_000 };
const CONTINUE = { whenParked: 'continue' } as const;
const rule = (action: string, more: object = {}) => ({
  orderKey: '/id',
  outdated: outdatedRule.parse({ version: '/v', ...more, ...(JSON.parse(`{"then":"${action}"}`) as object) }),
});
const [MARK, SKIP] = [rule('mark'), rule('skip')];

let serial = 0;
/** Events of one object. */
const versions = (...all: unknown[]) => all.map((v) => ({ id: 'a', v, serial: serial++ }));
const contentOf = ({ item }: Delivery) => JSON.parse(item.content.text) as { id: string; v: number };
const told = (taken: readonly Delivery[]): string[] => taken.map((one) => `${contentOf(one).v} ${one.freshness}`);

async function start(contents: readonly object[], more: Partial<Subscription>, maxWaiting?: number) {
  const store = await openRedisStore();
  const deliveries = maxWaiting === undefined ? store.deliveries : await store.instance({ maxWaiting });
  const subscription = await subscribe({ deliveries }, more);
  /** Confirms all that comes. */
  const drain = async (): Promise<string[]> => {
    const taken = await subscription.take();
    await subscription.settle(taken, DONE);
    return taken.length === 0 ? [] : [...told(taken), ...(await drain())];
  };
  const keyOf = (kind: string): string => `${subscriptionsKey(store.keyspace, 0)}${subscription.name}:${kind}`;
  const counts = async () => (await subscription.state())?.versions;
  return { ...store, ...subscription, deliveries, drain, keyOf, counts, ids: await store.save(contents) };
}

describe('an item', () => {
  test('is marked by its version, and names the item that has overtaken it', async () => {
    const { drain, history, ids, counts } = await start(versions(9, 10, 2, 10, 'soon', 11), MARK);
    expect(await drain()).toEqual(['9 newest', '10 newest', '2 outdated', '10 tied', 'soon unknown', '11 newest']);
    expect(await history(ids[2])).toMatchObject({ outcome: 'done', outdatedBy: ids[1] });
    expect(await history(ids[3])).not.toHaveProperty('outdatedBy');
    expect(await counts()).toEqual({ objects: 1, marked: 1, skipped: 0, tied: 1, unversioned: 1, forgottenEarly: 0 });
  });

  test('is skipped only if it is lower, also beyond the digits of a double', async () => {
    const [low, high] = ['9007199254740992', '9007199254740993'];
    const { drain, history, ids, state } = await start(versions(high, low, high, undefined), SKIP);
    expect(await drain()).toEqual([`${high} newest`, `${high} tied`, 'undefined unknown']);
    expect(await history(ids[1])).toMatchObject({ state: 'finished', outcome: 'outdated', outdatedBy: ids[0] });
    expect(await state()).toMatchObject({ done: 3, waiting: 0, leased: 0, versions: { skipped: 1 } });
  });

  test('with an equal version is decided by its step, if both have one', async () => {
    const contents = ['paid', 'new', 'odd', 'new', 'sent'].map((s) => ({ ...versions(1)[0], s }));
    const { drain } = await start(contents, rule('mark', { steps: { '/s': ['new', 'paid', 'sent'] } }));
    expect(await drain()).toEqual(['1 newest', '1 outdated', '1 tied', '1 outdated', '1 newest']);
  });

  test('with a number is not compared with a time', async () => {
    const { drain } = await start(versions('2020-01-01T00:00Z', 5, '2019-01-01T00:00Z'), SKIP);
    expect(await drain()).toEqual(['2020-01-01T00:00Z newest', '5 unknown']);
  });

  test('is not outdated by another source, or under another rule', async () => {
    const { drain, save, change } = await start(versions(5), SKIP);
    await save(versions(1), 'other');
    expect(await drain()).toEqual(['5 newest', '1 newest']);
    change(rule('skip', { version: ['/v', '/w'] }));
    await save(versions(2));
    expect(await drain()).toEqual(['2 newest']);
  });

  test('of a subscription without the member has no freshness, and leaves no key', async () => {
    const { drain, redis, keyOf } = await start(versions(2, 1), { orderKey: '/id' });
    const run = vi.spyOn(DeliveryScript.prototype, 'run');
    atEnd(() => run.mockRestore());
    expect(await drain()).toEqual(['2 undefined', '1 undefined']);
    expect(run.mock.calls.flatMap(([, calls]) => calls).join()).not.toContain('"compare"');
    expect(await redis.exists(['versions', 'confirmed', 'overtaken', 'unqueued'].map(keyOf))).toBe(0);
  });
});

describe('a version', () => {
  test('is not raised by an item that is parked, and a parked item is compared anew', async () => {
    const { take, settle, drain, deliveries, name, save } = await start(versions(5, 3), { ...SKIP, ...CONTINUE });
    await settle(await take(), PARK);
    expect(await drain()).toEqual(['3 newest']);
    await save(versions(6));
    expect(await drain()).toEqual(['6 newest']);
    await deliveries.retryParked(name, 'all');
    expect(await drain()).toEqual([]);
  });

  test('is raised by a late confirmation only if that settles the item', async () => {
    const { take, settle, drain, deliveries, name, ids, save } = await start(versions(5, 3), SKIP);
    const late = await take(ENDED);
    const second = await take();
    expect(await settle(late, DONE)).toEqual(['taken-over']);
    await settle(second, LATER);
    await deliveries.drop(name, positionAt(ids[0]));
    expect(await drain()).toEqual(['3 newest']);
    expect(await settle(late, DONE)).toEqual(['settled']);
    await save(versions(4));
    expect(await drain()).toEqual([]);
  });

  test('stays after a seek, until it is forgotten', async () => {
    const { drain, deliveries, name, history, ids } = await start(versions(1, 3, 2), SKIP);
    await drain();
    await deliveries.seek(name, 'beginning');
    expect(await drain()).toEqual(['3 newest']);
    await deliveries.forgetVersions(name);
    await deliveries.seek(name, 'beginning');
    expect(await drain()).toEqual(['1 newest', '3 newest']);
    expect(await history(ids[0])).not.toHaveProperty('outdatedBy');
  });

  test('is forgotten after 30 days, and earlier if there are too many', async () => {
    const objects = Array.from({ length: 102 }, (_, id) => ({ id, v: 2 }));
    const { drain, save, redis, keyOf, counts } = await start(versions(2), SKIP, 5);
    await drain();
    const [old = ''] = await redis.zrange(keyOf('confirmed'), 0, '0');
    await redis.zincrby(keyOf('confirmed'), -31 * 86_400_000, old);
    await save(objects);
    await drain();
    expect(await counts()).toMatchObject({ objects: 100, forgottenEarly: 2 });
    expect(await redis.hkeys(keyOf('versions'))).toHaveLength(100);
    await save(versions(1));
    expect(await drain()).toEqual(['1 newest']);
  });

  test('goes with its subscription, and a late confirmation does not bring it back', async () => {
    const { take, settle, drain, deliveries, name, redis, keyOf, save } = await start(versions(2, 1), MARK);
    await drain();
    await save(versions(3));
    const late = await take();
    await deliveries.remove(name);
    await settle(late, DONE);
    expect(await redis.exists(['versions', 'confirmed', 'overtaken', 'state'].map(keyOf))).toBe(0);
    await subscribe({ deliveries }, MARK);
    await settle(late, DONE);
    expect(await drain()).toEqual(['2 newest', '1 outdated', '3 newest']);
  });
});

describe('an item outside its queue', () => {
  test('is marked and never skipped if it was finished, also after it has failed and was parked', async () => {
    const { drain, resend, ids, take, settle } = await start(versions(2, 1), SKIP);
    await drain();
    expect(await resend(ids[1])).toBe('resent');
    await settle(await take(), AT_ONCE);
    await settle(await take(), PARK);
    await resend(ids[1]);
    expect(await take()).toMatchObject([{ freshness: 'outdated', outdatedBy: ids[0] }]);
  });

  test.each([
    ['first', 5, 3],
    ['second', 3, 5],
  ])('is not at a worker together with another version, if it is taken %s', async (turn, parked, queued) => {
    const { take, settle, resend, ids, save } = await start(versions(parked), { ...MARK, ...CONTINUE });
    await settle(await take(), PARK);
    const steps = [() => resend(ids[0]), () => save(versions(queued))];
    const [first, second] = turn === 'first' ? steps : steps.toReversed();
    await first!();
    const newer = await take();
    await second!();
    expect(await take()).toEqual([]);
    await settle(newer, DONE);
    expect(told([...newer, ...(await take(WAITS))])).toEqual(['5 newest', '3 outdated']);
  });
});

/** Ends the lease of an item, and lets it wait for its next attempt. The returned function makes it due. */
async function loseLease({ redis, keyOf }: Awaited<ReturnType<typeof start>>, id: string | undefined) {
  const { partition, ms, seq } = positionAt(id);
  const open = keyOf('open').replace('{0}', `{${partition}}`);
  const member = (await redis.zrange(open, 0, '-1')).find((one) => one.startsWith(`${ms}-${seq}`)) ?? '';
  await redis.zadd(open, 'XX', -Date.now() - 600_000, member);
  return () => redis.zadd(open, 'XX', -1, member);
}

// The worker has written its version in time, but a failover has delayed its confirmation beyond the lease.
describe('a late confirmation leaves its item unfinished if a lower version may have been written since', () => {
  test('outside its queue', async () => {
    const started = await start(versions(7), { ...SKIP, ...CONTINUE });
    const { take, settle, resend, ids, drain, save } = started;
    await settle(await take(), PARK);
    await resend(ids[0]);
    const late = await take();
    const makeDue = await loseLease(started, ids[0]);
    await save(versions(6));
    expect(await drain()).toEqual(['6 newest']);
    expect(await settle(late, DONE)).toEqual(['taken-over']);
    await makeDue();
    expect(await drain()).toEqual(['7 newest']);
  });

  test('parked', async () => {
    const { take, settle, resend, ids, drain } = await start(versions(7, 6), { ...SKIP, ...CONTINUE });
    const late = await take(ENDED);
    await settle(await take(), PARK);
    expect(await drain()).toEqual(['6 newest']);
    expect(await settle(late, DONE)).toEqual(['taken-over']);
    await resend(ids[0]);
    expect(await drain()).toEqual(['7 newest']);
  });

  test.each([
    [true, 'taken-over', ['7 newest']],
    [false, 'settled', []],
  ])('first in its queue, after a resend: %s', async (isResent, outcome, then) => {
    const started = await start(versions(6, 7), { ...SKIP, ...CONTINUE });
    const { take, settle, resend, ids, drain } = started;
    await settle(await take(), PARK);
    const late = await take();
    const makeDue = await loseLease(started, ids[1]);
    if (isResent) await resend(ids[0]);
    expect(await drain()).toEqual(isResent ? ['6 newest'] : []);
    expect(await settle(late, DONE)).toEqual([outcome]);
    await makeDue();
    expect(await drain()).toEqual(then);
  });
});

describe('a pull', () => {
  test('goes on after items that are all skipped, and they do not use up the rate', async () => {
    const { take, settle, counts } = await start(versions(50, ...Array.from({ length: 40 }, (_, v) => v), 51), SKIP);
    await settle(await take(), DONE);
    expect(told(await take({ ...WAITS, limits: { leased: 1, perSecond: 0.001 } }))).toEqual(['51 newest']);
    expect(await counts()).toMatchObject({ skipped: 40 });
  });

  test('skips an item once, and hands out the next, if the reply of the comparison is lost', async () => {
    const { take, settle, drain, counts } = await start(versions(2, 1, 3), SKIP);
    await settle(await take(), DONE);
    // oxlint-disable-next-line typescript/unbound-method -- it is applied to its object
    const { run } = DeliveryScript.prototype;
    const spy = vi.spyOn(DeliveryScript.prototype, 'run').mockImplementation(async function (
      this: DeliveryScript,
      ...args
    ) {
      const result = await run.apply(this, args);
      if (!args[1].join().includes('"compare"')) return result;
      spy.mockRestore();
      return { kind: 'unknown', reason: 'timeout', mayHaveRun: 1_000 };
    });
    atEnd(() => spy.mockRestore());
    expect(await drain()).toEqual(['3 newest']);
    expect(await counts()).toMatchObject({ skipped: 1 });
  });
});

const OBJECTS = ['a', 'b', 'c'];
const result = fc.constantFrom<AttemptResult>(DONE, DONE, DONE, AT_ONCE, PARK, { disposition: 'release' });
const step = fc.oneof(
  {
    weight: 4,
    arbitrary: fc.record({
      save: fc.array(fc.record({ id: fc.constantFrom(...OBJECTS), v: fc.nat(12) }), { minLength: 1, maxLength: 6 }),
    }),
  },
  {
    weight: 6,
    arbitrary: fc.record({
      take: fc.nat(1),
      isLost: fc.constantFrom(false, false, false, true),
      results: fc.array(result, { maxLength: 3 }),
    }),
  },
  { weight: 3, arbitrary: fc.record({ settle: fc.nat(20), result }) },
  { weight: 1, arbitrary: fc.record({ seek: fc.nat(20) }) },
  { weight: 1, arbitrary: fc.record({ resend: fc.nat(20) }) },
  { weight: 1, arbitrary: fc.constant({ retryParked: true }) },
);

test.each([
  ['versions', [MARK, SKIP], 30, ['newest', 'tied', 'outdated', 'skipped', 'taken-over']],
  ['bursts', [{ ...SKIP, delayMs: 1 }], 20, ['newest', 'skipped', 'overtaken']],
])('shuffled %s with failures and replays leave a consumer on the newest of each object', async (...given) => {
  const [, rules, numRuns, expected] = given;
  const store = await openRedisStore();
  const instances = [store.deliveries, await store.instance()];
  const seen = new Set<unknown>();
  const steps = fc.array(step, { minLength: 12, maxLength: 30 });
  const property = fc.asyncProperty(
    fc.constantFrom(...rules),
    fc.constantFrom({}, CONTINUE),
    steps,
    async (compared, whenParked, plan) => {
      const entry = { name: `run-${serial++}`, from: 'now', ...compared, ...whenParked } as const;
      const workers = await Promise.all(instances.map((deliveries) => subscribe({ deliveries }, entry)));
      const worker = workers[0]!;
      const saved = new Map<string, { id: string; v: number }>();
      const [confirmed, written] = [new Map<string, number>(), new Map<string, number>()];
      const [attempts, resent] = [[] as Delivery[], new Set<string>()];
      let beforeSeek: Delivery[] = [];
      const idAt = (n: number) => [...saved.keys()][n % saved.size];

      async function take(instance: number, options = {}): Promise<readonly Delivery[]> {
        const taken = await workers[instance]!.take(options);
        for (const one of taken) {
          const { id, v } = contentOf(one);
          const highest = confirmed.get(id) ?? -1;
          const allowed = v < highest ? ['outdated'] : v > highest ? ['newest'] : ['newest', 'tied'];
          expect(allowed).toContain(one.freshness);
          expect(compared !== MARK && one.freshness === 'outdated' && !resent.has(one.item.id)).toBe(false);
          const [firstId, first] = [...saved].find(([, other]) => other.id === id)!;
          if (first.v < v && !attempts.some(({ item }) => item.id === firstId)) seen.add('overtaken');
          if (one.freshness !== 'outdated') written.set(id, v);
          seen.add(one.freshness);
        }
        attempts.push(...taken);
        return taken;
      }
      async function settle(one: Delivery | undefined, how: AttemptResult): Promise<void> {
        if (one === undefined) return;
        const [outcome] = await worker.settle([one], how);
        const { id, v } = contentOf(one);
        if (how === DONE && outcome === 'settled') confirmed.set(id, Math.max(v, confirmed.get(id) ?? -1));
        seen.add(outcome);
      }
      async function expectNoWrongSkip(): Promise<void> {
        const outcomes = await worker.outcomes([...saved.keys()]);
        const skipped = [...saved.values()].filter((_, i) => outcomes[i] === 'outdated');
        expect(skipped.filter(({ id, v }) => v >= (confirmed.get(id) ?? -1))).toEqual([]);
        if (outcomes.includes('outdated')) seen.add('skipped');
      }

      for (const next of plan) {
        if ('save' in next) {
          const ids = await store.save(next.save.map((one) => ({ ...one, serial: serial++ })));
          ids.forEach((id, i) => saved.set(id, next.save[i]!));
        } else if ('take' in next) {
          const taken = await take(next.take, next.isLost ? ENDED : {});
          await expectNoWrongSkip();
          for (const [i, how] of next.results.entries()) await settle(taken[i], how);
        } else if ('settle' in next) {
          await settle(attempts.at(-1 - (next.settle % attempts.length)), next.result);
        } else if ('retryParked' in next) {
          await store.deliveries.retryParked(worker.name, 'all');
        } else if ('seek' in next && saved.size > 0) {
          // After a second seek, a receipt is void, and its item would wait for the end of its lease.
          for (const one of beforeSeek) await settle(one, AT_ONCE);
          beforeSeek = attempts.slice();
          // Not past an unfinished item, which it would give up.
          const open = (await worker.outcomes([...saved.keys()])).indexOf(null);
          await store.deliveries.seek(worker.name, positionAt(idAt(open === -1 ? next.seek : next.seek % (open + 1))));
        } else if ('resend' in next && saved.size > 0) {
          await worker.resend(idAt(next.resend));
          resent.add(idAt(next.resend)!);
        }
      }
      // From here on, nothing fails.
      for (const one of attempts) await settle(one, AT_ONCE);
      for (let [left, round] = [1, 0]; left > 0; round++) {
        await store.deliveries.retryParked(worker.name, 'all');
        await store.deliveries.resendWaiting(worker.name);
        for (const one of await take(0)) await settle(one, DONE);
        const { unread, leased, waiting, parked } = (await worker.state())!;
        left = unread + leased + waiting + parked;
        expect(round, JSON.stringify({ unread, leased, waiting, parked })).toBeLessThan(200);
      }
      await expectNoWrongSkip();
      const newest = new Map<string, number>();
      for (const { id, v } of saved.values()) newest.set(id, Math.max(v, newest.get(id) ?? -1));
      expect(confirmed).toEqual(newest);
      expect(written).toEqual(newest);
      await store.deliveries.remove(worker.name);
    },
  );
  await fc.assert(property, { numRuns, seed: 75, endOnFailure: true });
  expect([...seen]).toEqual(expect.arrayContaining(expected));
});
