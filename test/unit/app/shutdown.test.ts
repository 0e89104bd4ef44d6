// The order of a shutdown, and its time limit.
import { beforeEach, describe, expect, test, vi } from 'vitest';
import { createLogger } from '../../../src/lib/observability/logger.ts';
import { shutDown } from '../../../src/app/shutdown.ts';
import { useFakeTime } from '../../support/fake-time.ts';

const GRACE_MS = 15_000;
/** A timer of 0 ms takes 1, once for each step. */
const TIMER_SLACK_MS = 5;
const STEPS = ['first', 'middle', 'last'];

type Work = () => Promise<unknown>;
const hang: Work = () => new Promise(() => {});
const fail: Work = () => Promise.reject(new Error('broken'));
const throwAtOnce: Work = () => {
  throw new Error('broken');
};
const taking =
  (ms: number): Work =>
  () =>
    new Promise((resolve) => setTimeout(resolve, ms));

/** Shuts down, and returns when each step began, which ones were logged as errors, and how long it all took. */
async function run(work: Partial<Record<string, Work>> = {}, graceMs = GRACE_MS) {
  const startedMs = performance.now();
  const began = new Map<string, number>();
  let log = '';
  const steps = STEPS.map((name) => {
    const step = (): Promise<unknown> => {
      began.set(name, performance.now() - startedMs);
      return work[name]?.() ?? Promise.resolve();
    };
    return [name, step] as const;
  });
  let tookMs = Number.NaN;
  const logger = createLogger('info', { write: (line) => (log += line) });
  const done = shutDown(steps, graceMs, logger).then(() => (tookMs = performance.now() - startedMs));
  await Promise.all([done, vi.advanceTimersByTimeAsync(10 * graceMs)]);
  const logged = [...log.matchAll(/"level":"error".*"step":"([^"]+)"/g)].map(([, name]) => name);
  return { began, order: [...began.keys()], logged, tookMs };
}

beforeEach(useFakeTime);

test('goes on serving for two seconds, so that load balancers notice, and then runs the steps in turn', async () => {
  const { began, logged } = await run({ first: taking(100) });
  expect([...began]).toEqual([
    ['first', 2_000],
    ['middle', 2_100],
    ['last', 2_100],
  ]);
  expect(logged).toEqual([]);
});

test('leaves most of a short grace time to the steps', async () => {
  expect((await run({}, 1_000)).began.get('first')).toBe(250);
});

describe.each(STEPS)('the %s step', (name) => {
  test.each([
    ['hangs', hang],
    ['fails', fail],
    ['throws', throwAtOnce],
  ])('does not prevent the others if it %s, and is logged', async (_how, work) => {
    const { order, logged, tookMs } = await run({ [name]: work });
    expect([order, logged]).toEqual([STEPS, [name]]);
    expect(tookMs).toBeLessThanOrEqual(GRACE_MS + TIMER_SLACK_MS);
  });
});

test('ends within the grace time if all steps hang', async () => {
  const { order, tookMs } = await run({ first: hang, middle: hang, last: hang });
  expect(order).toEqual(STEPS);
  expect(tookMs).toBeLessThanOrEqual(GRACE_MS + TIMER_SLACK_MS);
});

test('gives saves most of the grace time', async () => {
  expect((await run({ middle: taking(11_000) })).logged).toEqual([]);
});

test('reserves time for the last step', async () => {
  expect((await run({ first: hang, last: taking(1_000) })).logged).toEqual(['first']);
});
