// rate.lua in Redis, with a clock of the test: a worker that is late by random times takes a backlog.
import { readFileSync } from 'node:fs';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { redisAtMaster } from '../support/open-store.ts';

const redis = await redisAtMaster();
const SCRIPT = `
local now, state = 1800000000000, {}
local function command(name, _, a, b, c, d)
  if name == 'HMGET' then return { state[a] or false, state[b] or false } end
  state[a], state[c] = b, d
end
local function setField(_, field, value) state[field] = value end
${readFileSync(new URL('../../src/features/delivery/redis/rate.lua', import.meta.url), 'utf8')}
local plan, takes, start = cjson.decode(ARGV[1]), {}, now
while now - start < plan.forMs do
  local step = plan.steps[#takes % #plan.steps + 1]
  local limit = rate.read({}, plan.perSecond)
  local capacity = rate.capacity(limit)
  local count = math.min(capacity, step.waiting or capacity)
  if capacity > 0 then rate.spend(limit, count, count == capacity) end
  takes[#takes + 1] = { now - start, count, #(state.recent or '') }
  now = now + math.max(1, count == capacity and rate.waitMs(limit) or 0) + step.lateMs
end
return takes`;

type Step = { readonly lateMs: number; readonly waiting?: number };

async function run(perSecond: number, steps: readonly Step[], forMs: number) {
  const takes = (await redis.eval(SCRIPT, 0, JSON.stringify({ perSecond, steps, forMs }))) as [
    number,
    number,
    number,
  ][];
  return {
    times: takes.flatMap(([ms, count]) => Array<number>(count).fill(ms)),
    recordBytes: Math.max(...takes.map(([, , bytes]) => bytes)),
  };
}

/** The shortest time in which one more than `count` items have left. */
const shortestMs = (times: readonly number[], count: number): number =>
  times.slice(count).reduce((least, ms, i) => Math.min(least, ms - times[i]!), Infinity);

const RATES = fc.constantFrom(0.4, 1, 2.5, 3, 10, 49, 100, 333, 10_000);

test('no second has more than the rate, however late the worker is and however the items come', async () => {
  const step = fc.record(
    { lateMs: fc.oneof(fc.integer({ min: 3, max: 30 }), fc.nat(700), fc.nat(2_000)), waiting: fc.nat(20) },
    { requiredKeys: ['lateMs'] },
  );
  await fc.assert(
    fc.asyncProperty(RATES, fc.array(step, { minLength: 2, maxLength: 30 }), async (perSecond, steps) => {
      const { times } = await run(perSecond, steps, 6_000);
      const most = Math.ceil(perSecond);
      expect(shortestMs(times, most)).toBeGreaterThan((1_000 * most) / perSecond);
    }),
    { numRuns: 60 },
  );
});

test.each([
  [10, 0.95],
  [100, 0.85],
])('a worker that is up to %i ms late gets %d of the rate', async (mostMs, share) => {
  const steps = fc.array(fc.record({ lateMs: fc.integer({ min: 2, max: mostMs }) }), { minLength: 5 });
  await fc.assert(
    fc.asyncProperty(RATES, steps, async (perSecond, late) => {
      const { times } = await run(perSecond, late, 10_000);
      expect(times.length).toBeGreaterThanOrEqual(Math.floor(share * perSecond * 10));
    }),
    { numRuns: 20 },
  );
});

test('a pause in the items earns no burst', async () => {
  const { times } = await run(10, [{ lateMs: 400, waiting: 0 }, { lateMs: 0 }, { lateMs: 0 }, { lateMs: 0 }], 5_000);
  expect(shortestMs(times, 1)).toBeGreaterThanOrEqual(80);
});

test('one delay of the worker comes back as no burst', async () => {
  const steps = Array.from({ length: 100 }, (_, i) => ({ lateMs: i === 3 ? 400 : 0 }));
  const { times } = await run(10, steps, 6_000);
  expect(
    shortestMs(
      times.filter((ms) => ms > 1_000),
      1,
    ),
  ).toBeGreaterThanOrEqual(80);
});

test('the record does not grow with the rate', async () => {
  expect((await run(10_000, [{ lateMs: 0 }], 1_500)).recordBytes).toBeLessThan(1_000);
});
