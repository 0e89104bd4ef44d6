// Compares subscriptions in Redis with those in memory, for random sequences of saves, takes, results and replays. Tests of
// what is above the store use the latter.
import { randomUUID } from 'node:crypto';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { itemAt } from '../../src/model/item.ts';
import { formatItemId, type ItemPosition } from '../../src/model/log-id.ts';
import type { AttemptResult, Deliveries, Subscription } from '../../src/features/delivery/deliveries.ts';
import { where } from '../../src/features/delivery/item-filter.ts';
import { decide } from '../../src/features/delivery/selection.ts';
import { THOROUGH } from '../support/delivery-examples.ts';
import { MemoryDeliveries } from '../support/memory-deliveries.ts';
import { command, DECIDES_AT_ONCE, openTestStore, saved } from '../support/open-store.ts';

const LONG_MS = 600_000;
const DAY_MS = 86_400_000;

const store = await openTestStore(DECIDES_AT_ONCE);
const memory = new MemoryDeliveries();
memory.nowMs = Date.now();

/** Of the pause of a person. The last two are over at once. */
const ENDS = [undefined, { forMs: DAY_MS }, { forMs: 0 }, { untilMs: 1 }];

const order = fc.constantFrom<Partial<Subscription>>(
  {},
  { orderKey: '/order' },
  { orderKey: '/order', whenParked: 'continue' },
);
const result = fc.constantFrom<AttemptResult>(
  { disposition: 'done' },
  { disposition: 'done' },
  { disposition: 'retry', afterMs: 0, reason: 'HTTP 500' },
  { disposition: 'park', reason: 'no such order' },
  { disposition: 'park', reason: 'nobody tried', isUntried: true },
  { disposition: 'extend', leaseMs: LONG_MS },
  { disposition: 'release' },
  { disposition: 'release', afterMs: LONG_MS },
);
const step = fc.oneof(
  // The values of the order key.
  {
    weight: 3,
    arbitrary: fc.record({ save: fc.array(fc.constantFrom(1, 2, 3, null), { minLength: 1, maxLength: 8 }) }),
  },
  { weight: 3, arbitrary: fc.record({ leaseMs: fc.constantFrom(0, LONG_MS, LONG_MS) }) },
  // Numbers are those of earlier attempts.
  {
    weight: 4,
    arbitrary: fc.record({ settle: fc.array(fc.tuple(fc.nat(30), result), { minLength: 1, maxLength: 6 }) }),
  },
  {
    weight: 1,
    arbitrary: fc.record({ unpark: fc.constantFrom('retryParked', 'dropParked'), which: fc.option(fc.nat(20)) }),
  },
  { weight: 1, arbitrary: fc.record({ seek: fc.nat(20) }) },
  { weight: 1, arbitrary: fc.record({ resend: fc.nat(20) }) },
  { weight: 2, arbitrary: fc.record({ setAside: fc.constantFrom('park', 'drop'), which: fc.nat(20) }) },
  { weight: 1, arbitrary: fc.record({ wanted: fc.subarray([1, 2, 3], { minLength: 1 }) }) },
);
/** Apart from the others, because they hold items back, and would leave those less to do. */
const stepInTime = fc.oneof(
  { weight: 14, arbitrary: step },
  // No item of this test is as old as the delay, so removing it stands for its end.
  { weight: 2, arbitrary: fc.record({ delayMs: fc.constantFrom(DAY_MS, undefined) }) },
  { weight: 2, arbitrary: fc.record({ halt: fc.constantFrom(...ENDS) }) },
  { weight: 1, arbitrary: fc.constant({ resume: true }) },
  { weight: 2, arbitrary: fc.record({ replay: fc.nat(20), length: fc.integer({ min: 1, max: 6 }) }) },
);

type Step = typeof stepInTime extends fc.Arbitrary<infer T> ? T : never;

/** Does the same with both, and expects the same results. */
async function expectSame(work: (deliveries: Deliveries, side: 0 | 1) => Promise<unknown>): Promise<void> {
  expect(await work(store.deliveries, 0)).toEqual(await work(memory, 1));
}

test.each<[string, fc.Arbitrary<Step>, number]>([
  ['delivered, settled, parked and replayed', step, 40],
  ['delayed, paused, and replayed in a span', stepInTime, 25],
])('each item is %s like in memory', async (_what, oneStep, numRuns) => {
  await fc.assert(
    fc.asyncProperty(order, fc.array(oneStep, { minLength: 3, maxLength: 15 }), async (ordered, steps) => {
      const name = randomUUID();
      let subscription: Subscription = { name, from: 'now', ...ordered };
      const positions: ItemPosition[] = [];
      let hasSought = false;
      /** In Redis and in memory. */
      const attempts: [string, string][] = [];
      await expectSame((deliveries) => deliveries.create(subscription));
      for (const next of steps) {
        if ('save' in next) {
          const commands = next.save.map((value) =>
            command({ kind: 'json', text: JSON.stringify({ order: value, is: randomUUID() }) }),
          );
          const places = await saved(store, ...commands);
          memory.add(...places.map((position, i) => itemAt(position, commands[i]!.item, 'anonymous')));
          positions.push(...places);
        } else if ('wanted' in next) {
          subscription = { ...subscription, where: where.parse({ '/order': next.wanted }) };
        } else if ('delayMs' in next) {
          subscription = { ...subscription, ...next };
        } else if ('halt' in next) {
          await expectSame(async (deliveries) => {
            await deliveries.halt(subscription, `person-${attempts.length}`, next.halt);
            const { halt } = (await deliveries.state(name))!;
            return halt && { by: halt.by, hasEnd: halt.untilMs !== undefined };
          });
        } else if ('resume' in next) {
          await expectSame((deliveries) => deliveries.resume(name));
        } else if ('replay' in next && positions.length > 0) {
          const items = positions
            .slice(next.replay % positions.length)
            .slice(0, next.length)
            .flatMap((position) => {
              const wanted = decide(
                subscription,
                memory.items.find(({ id }) => id === formatItemId(position))!,
              );
              return wanted === null ? [] : [{ position, key: wanted.key }];
            });
          // Redis would take a second report of a finished attempt for that of the next one.
          [attempts.length, hasSought] = [0, true];
          await expectSame((deliveries) => deliveries.replay(subscription, items));
        } else if ('resend' in next && positions.length > 0) {
          const position = positions[next.resend % positions.length]!;
          const options = [{ keepOrder: true }, { batch: 'a' }, {}][next.resend % 3];
          await expectSame((deliveries) => deliveries.resend(subscription, position, options));
        } else if ('setAside' in next && positions.length > 0) {
          const position = positions[next.which % positions.length]!;
          await expectSame((deliveries) =>
            next.setAside === 'park' ? deliveries.park(subscription, position) : deliveries.drop(name, position),
          );
        } else if ('leaseMs' in next) {
          // Which item goes on trial first is not specified, so only the first take leaves a lease without a response.
          const leaseMs = attempts.length === 0 && !hasSought ? next.leaseMs : LONG_MS;
          const taken: Record<string, [string, string]> = {};
          await expectSame(async (deliveries, side) => {
            const take = () => deliveries.take(subscription, { max: 1_000, leaseMs, ...THOROUGH });
            // After a seek, the first pull can return only the items that are due.
            const some = [...(await take()), ...(hasSought ? await take() : [])];
            for (const { item, attempt } of some) (taken[item.id] ??= ['', ''])[side] = attempt;
            return new Map(some.map(({ item, attemptNumber }) => [item.id, attemptNumber]));
          });
          attempts.push(...Object.values(taken));
        } else if ('settle' in next && attempts.length > 0) {
          for (const [n, how] of next.settle) {
            const attempt = attempts[n % attempts.length]!;
            await expectSame((deliveries, side) =>
              deliveries.settle(subscription, [{ attempt: attempt[side], ...how }]),
            );
          }
        } else if ('unpark' in next && positions.length > 0) {
          const which = next.which === null ? 'all' : [positions[next.which % positions.length]!];
          await expectSame((deliveries) => deliveries[next.unpark](name, which));
        } else if ('seek' in next && positions.length > 0) {
          hasSought = true;
          await expectSame((deliveries) => deliveries.seek(name, positions[next.seek % positions.length]!));
        }
      }
      for (const position of positions) {
        await expectSame(async (deliveries) => {
          const { state, outcome } = (await deliveries.historyOf(position)).find((one) => one.subscription === name)!;
          return { state, outcome };
        });
      }
      await expectSame(async (deliveries) => {
        const first = await deliveries.parked(name, null, 2);
        const rest = first.next && (await deliveries.parked(name, first.next, 1_000));
        const { leased, parked, done } = (await deliveries.state(name))!;
        const all = [first, rest].map((page) =>
          page?.items.map(({ item, attempts: n, reason }) => [item?.id, n, reason]),
        );
        return { all, leased, parked, done };
      });
      await expectSame(async (deliveries) => {
        await deliveries.remove(name);
        return deliveries.state(name);
      });
    }),
    { numRuns, seed: 46, endOnFailure: true },
  );
});
