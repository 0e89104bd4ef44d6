// Projects follow the folders of test/; CONTRIBUTING.md says which test belongs where, and which command runs it.
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { configDefaults, defineConfig } from 'vitest/config';
import { BaseSequencer, type TestSpecification } from 'vitest/node';

// The tests start hundreds of programs. With this cache, Node strips the types of a file and compiles it only once.
process.env['NODE_COMPILE_CACHE'] ??= join(import.meta.dirname, 'node_modules/.cache/compiled');

/**
 * These limits end tests that hang. Slow ones must stay far below: with 20 busy processes for each core, the slowest test
 * took a minute, and the start of the compose project over five.
 */
const WAITS = { testTimeout: 300_000, hookTimeout: 900_000, expect: { poll: { timeout: 120_000 } } };

/**
 * These measure CPU time, send bursts, expect no alert about latency, or start two sets or three Docker engines. Or they use
 * Chromium, which loses its requests whenever a container adds a network interface.
 */
const ALONE = [
  'compose-operations',
  'compose-runbook',
  'compose-second-set',
  'compose-shards',
  'compose-update*',
  'console-pages',
  'docs-page',
  'packages',
  'proxies',
  'same-traffic*',
  'save-cost',
  'status-page',
  'three-machines*',
].map((name) => `test/slow/${name}.test.ts`);

/** These would harm later files of a shared process: they wrap built-in methods, or load large packages that keep state. */
const OWN_PROCESS = ['archive-bucket-errors', 'kubernetes', 'search-steps', 'sender-packages'].map(
  (name) => `test/system/${name}.test.ts`,
);

const BUILD_CONSOLE = 'test/support/build-console.ts';

/** The files of a worker share its process, so that modules are loaded once and not once for each file. */
const SHARED_PROCESS = {
  isolate: false,
  // With a larger young generation, V8 collects garbage less often.
  execArgv: ['--min-semi-space-size=64'],
  unstubEnvs: true,
  setupFiles: ['test/support/seed-properties.ts', 'test/support/require-real-timers.ts'],
};

/** Tests also wait, so a small machine runs more of them at once than it has cores. */
const SIDE_BY_SIDE = {
  ...WAITS,
  maxWorkers: Math.min(8, Math.max(4, availableParallelism())),
  sequence: { groupOrder: 1 },
};

/** Small files that take long. Vitest starts the largest first, so these would run last, beside an idle core. */
const SMALL_BUT_LONG =
  /\/test\/system\/(released-|up-|delivery-examples|event-cost|local-stack|parser-growth|simulations)/;
const rankOf = ({ moduleId }: TestSpecification): number => (SMALL_BUT_LONG.test(moduleId) ? 0 : 1);

class LongFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    // oxlint-disable-next-line unicorn/no-array-sort -- not that of an array
    const byProject = Map.groupBy(await super.sort(files), ({ project }) => project);
    return [...byProject.values()].flatMap((own) => own.toSorted((a, b) => rankOf(a) - rankOf(b)));
  }
}

export default defineConfig({
  test: {
    sequence: { sequencer: LongFirst },
    reporters: [
      ...configDefaults.reporters,
      './test/support/skipped-reporter.ts',
      './test/support/results-reporter.ts',
    ],
    // `npm run coverage`. It sees only what runs in the process of a test: not a service that a test starts, and no Lua.
    coverage: {
      include: ['src/**/*.ts', 'client/**/*.ts'],
      exclude: ['client/dist/**'],
      reportsDirectory: '.vitest/coverage',
      reporter: ['text', 'html', 'json'],
      reportOnFailure: true,
    },
    projects: [
      { test: { name: 'unit', include: ['test/unit/**/*.test.ts'], ...SHARED_PROCESS, ...SIDE_BY_SIDE } },
      {
        test: {
          name: 'integration',
          include: ['test/integration/**/*.test.ts'],
          globalSetup: ['test/support/shared-redis.ts'],
          ...SHARED_PROCESS,
          ...SIDE_BY_SIDE,
        },
      },
      {
        test: {
          name: 'cluster',
          include: ['test/cluster/**/*.test.ts'],
          globalSetup: ['test/support/shared-stack.ts'],
          ...SIDE_BY_SIDE,
        },
      },
      {
        test: {
          name: 'features',
          include: ['test/features/**/*.test.ts'],
          globalSetup: ['test/support/shared-redis.ts'],
          ...SHARED_PROCESS,
          ...SIDE_BY_SIDE,
        },
      },
      {
        test: {
          name: 'system',
          include: ['test/system/**/*.test.ts'],
          exclude: OWN_PROCESS,
          globalSetup: ['test/support/shared-redis.ts'],
          ...SHARED_PROCESS,
          ...SIDE_BY_SIDE,
        },
      },
      {
        test: {
          name: 'system-alone',
          include: OWN_PROCESS,
          setupFiles: ['test/support/seed-properties.ts'],
          ...SIDE_BY_SIDE,
        },
      },
      // After those, because Chromium aborts its requests when the network changes, as it does when Docker starts a container.
      {
        test: {
          name: 'browser',
          include: ['test/browser/**/*.test.ts'],
          globalSetup: [BUILD_CONSOLE],
          ...WAITS,
          maxWorkers: 2,
          sequence: { groupOrder: 2 },
        },
      },
      {
        test: {
          name: 'slow',
          include: ['test/slow/**/*.test.ts'],
          exclude: ALONE,
          globalSetup: [BUILD_CONSOLE, 'test/support/shared-redis.ts'],
          ...WAITS,
          maxWorkers: 2,
          sequence: { groupOrder: 2 },
        },
      },
      {
        test: {
          name: 'slow-alone',
          include: ALONE,
          globalSetup: [BUILD_CONSOLE, 'test/support/shared-redis.ts'],
          ...WAITS,
          fileParallelism: false,
          sequence: { groupOrder: 3 },
        },
      },
      // The tests of the HTTP contract once more, with three Redis masters.
      {
        test: {
          name: 'slow-shards',
          include: ['test/cluster/{attacks,batches,http-contract}.test.ts'],
          globalSetup: ['test/support/shared-stack.ts'],
          ...WAITS,
          maxWorkers: 2,
          sequence: { groupOrder: 2 },
        },
      },
    ],
  },
});
