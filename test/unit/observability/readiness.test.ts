// Readiness, and the regular check of the store.
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { createLogger } from '../../../src/lib/observability/logger.ts';
import { Readiness } from '../../../src/lib/observability/readiness.ts';
import { Findings } from '../../../src/app/findings.ts';
import { watchStore } from '../../../src/app/store-watch.ts';
import { certain, type SetupProblem } from '../../../src/redis/checks/setup-problem.ts';

const TOLERANCE_MS = 15_000;

describe('an instance', () => {
  let nowMs = 1_000;
  const create = () => new Readiness(TOLERANCE_MS, () => nowMs);

  test('stays ready while the store is unavailable for the time of a failover, and reports it', () => {
    const readiness = create();
    readiness.started();
    expect(readiness.report().status).toBe('store-unreachable');
    readiness.storeResponded(true);
    nowMs += TOLERANCE_MS;
    readiness.storeResponded(false);
    expect(readiness.report()).toMatchObject({ status: 'ready', storeReachable: false });
    nowMs += 1;
    expect(readiness.report()).toMatchObject({ status: 'store-unreachable', storeReachable: false });
  });

  test('stays "draining" once it drains', () => {
    const readiness = create();
    readiness.storeResponded(true);
    readiness.drain();
    readiness.started();
    expect(readiness.isDraining).toBe(true);
    expect(readiness.report()).toMatchObject({ status: 'draining', storeReachable: true });
  });
});

const problem = (effect: SetupProblem['effect'], kind: SetupProblem['kind'] = 'eviction') =>
  certain(kind, effect, `${kind} ${effect}`);

/** Lets time pass until the status is this one. */
const becomes = async (readiness: Readiness, wanted: string): Promise<void> => {
  const status = () => readiness.report().status;
  for (let ms = 0; status() !== wanted && ms < TOLERANCE_MS + 3_000; ms += 100) await vi.advanceTimersByTimeAsync(100);
  expect(status()).toBe(wanted);
};

describe('the regular check of the store', () => {
  const mismatches: string[] = [];
  const logged: string[] = [];
  let stop: () => void;
  type Store = Parameters<typeof watchStore>[0];
  type Checks =
    Parameters<typeof watchStore> extends [unknown, unknown, unknown, unknown, ...infer Rest] ? Rest : never;
  const watch = (store: Partial<Store> = {}, ...checks: Checks) => {
    const fit: Store = {
      ping: async () => true,
      checkDataVersion: async () => null,
      checks: { obstacles: [], problems: [], savesForbiddenBy: null },
    };
    const readiness = new Readiness(TOLERANCE_MS, () => Date.now());
    const logger = createLogger('silent');
    for (const level of ['warn', 'error'] as const) {
      vi.spyOn(logger, level).mockImplementation((_, text) => void logged.push(`${level}: ${text}`));
    }
    const [watched, findings] = [{ ...fit, ...store }, new Findings(logger)];
    findings.addOfStore(() => watched.checks.problems);
    stop = watchStore(watched, readiness, { logger, findings }, (detail) => mismatches.push(detail), ...checks);
    return readiness;
  };

  beforeEach(() => {
    for (const list of [mismatches, logged]) list.length = 0;
    vi.useFakeTimers();
  });
  afterEach(() => {
    stop();
    vi.useRealTimers();
  });

  test('makes it ready when the store is available, and notices when it fails and recovers', async () => {
    let isReachable = false;
    const readiness = watch({ ping: async () => isReachable });
    await vi.advanceTimersByTimeAsync(1_000);
    expect(readiness.report().status).toBe('starting');
    isReachable = true;
    await becomes(readiness, 'ready');
    isReachable = false;
    await becomes(readiness, 'store-unreachable');
    isReachable = true;
    await becomes(readiness, 'ready');
  });

  test('notices later that the data was replaced', async () => {
    let mismatch: string | null = null;
    await becomes(watch({ checkDataVersion: async () => mismatch }), 'ready');
    mismatch = 'the data was replaced';
    await vi.advanceTimersByTimeAsync(3_000);
    expect(mismatches).toEqual(['the data was replaced']);
  });

  test('does not make it ready if the data was made with other settings, and reports them', async () => {
    const readiness = watch({ checkDataVersion: async () => 'partitions is 8' });
    await vi.advanceTimersByTimeAsync(10_000);
    expect([mismatches, readiness.report().status]).toEqual([['partitions is 8'], 'starting']);
  });

  test('does not make it ready before the setup is right, and logs the reason once', async () => {
    const checks = { obstacles: null as SetupProblem[] | null, problems: [] as SetupProblem[], savesForbiddenBy: null };
    const checkDataVersion = async (): Promise<null> => {
      if (checks.obstacles?.length !== 0) throw new Error('the setup has obstacles');
      return null;
    };
    const readiness = watch({ checkDataVersion, checks });
    await vi.advanceTimersByTimeAsync(1_000);
    expect(readiness.report()).toMatchObject({ status: 'starting', reasons: [] });
    checks.obstacles = [problem('prevents', 'names')];
    checks.problems = [...checks.obstacles, problem('warns', 'keeper')];
    await vi.advanceTimersByTimeAsync(1_000);
    expect(readiness.report()).toMatchObject({ status: 'starting', reasons: ['names prevents'] });
    expect(logged).toEqual(['error: names prevents', 'warn: keeper warns']);
    checks.obstacles = [];
    await becomes(readiness, 'ready');
  });

  test('leaves it ready when no save is possible, but not when saves would be lost', async () => {
    const checks = { obstacles: [] as SetupProblem[], problems: [], savesForbiddenBy: null };
    const readiness = watch({ checks });
    await becomes(readiness, 'ready');
    checks.obstacles = [problem('prevents')];
    await vi.advanceTimersByTimeAsync(2_000);
    expect(readiness.report().status).toBe('ready');
    checks.obstacles = [problem('forbids')];
    await becomes(readiness, 'misconfigured');
    checks.obstacles = [];
    await becomes(readiness, 'ready');
  });

  test('asks for reasons against the start only until it has started', async () => {
    let reason: string | null = null;
    await becomes(
      watch({}, async () => reason),
      'ready',
    );
    reason = 'the key file is lost';
    await vi.advanceTimersByTimeAsync(3_000);
    expect(mismatches).toEqual([]);
  });

  test('logs a problem again if it comes back', async () => {
    const checks = { obstacles: [], problems: [] as SetupProblem[], savesForbiddenBy: null };
    watch({ checks });
    for (const problems of [[problem('warns')], [], [problem('warns')]]) {
      checks.problems = problems;
      await vi.advanceTimersByTimeAsync(2_000);
    }
    expect(logged).toEqual(Array(2).fill('warn: eviction warns'));
  });

  test('sends no queries after it was stopped', async () => {
    const { promise, resolve } = Promise.withResolvers<boolean>();
    const ping = vi.fn<() => Promise<boolean>>().mockReturnValue(promise);
    watch({ ping });
    stop();
    resolve(true);
    await vi.advanceTimersByTimeAsync(10_000);
    expect(ping).toHaveBeenCalledTimes(1);
    expect(vi.getTimerCount()).toBe(0);
  });
});

test('an instance can serve from its start until it loses the store or the setup is unsafe', () => {
  let nowMs = 0;
  const readiness = new Readiness(TOLERANCE_MS, () => nowMs);
  const state = () => [readiness.canServe, readiness.cannotStart];
  readiness.storeResponded(true);
  expect(state()).toEqual([false, false]);
  readiness.obstructedBy([problem('forbids')]);
  expect(state()).toEqual([false, true]);
  readiness.started();
  expect(state()).toEqual([false, false]);
  readiness.obstructedBy([]);
  expect(state()).toEqual([true, false]);
  nowMs += TOLERANCE_MS + 1;
  expect(state()).toEqual([false, false]);
});
