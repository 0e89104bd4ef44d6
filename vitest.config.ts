// Projects follow the folders of test/; CONTRIBUTING.md says which test belongs where. `npm test` runs all but the slow ones.
import { join } from 'node:path';
import { configDefaults, defineConfig } from 'vitest/config';

// The tests start hundreds of programs. With this cache, Node strips the types of a file and compiles it only once.
process.env['NODE_COMPILE_CACHE'] ??= join(import.meta.dirname, 'node_modules/.cache/compiled');

/**
 * These limits end tests that hang. Slow ones must stay far below: with 20 busy processes for each core, the slowest test
 * took a minute, and the start of the compose project over five.
 */
const WAITS = { testTimeout: 300_000, hookTimeout: 900_000, expect: { poll: { timeout: 120_000 } } };

/** These measure CPU time, expect no alert about latency, or start two sets or three Docker engines. */
const ALONE = [
  'compose-operations',
  'compose-runbook',
  'compose-second-set',
  'compose-shards',
  'compose-update*',
  'save-cost',
  'three-machines*',
].map((name) => `test/slow/${name}.test.ts`);

/** Chromium aborts its requests when the network of the machine changes, as it does whenever Docker starts a container. */
const IN_BROWSER = ['test/integration/{console,console-kept,console-keys,console-setup}.test.ts'];

const SEED_PROPERTIES = 'test/support/seed-properties.ts';

export default defineConfig({
  test: {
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
      // Without isolation the modules are loaded once and not once a file: 4 s of CPU instead of 10. Vitest would leave one
      // core unused.
      {
        test: {
          name: 'unit',
          include: ['test/unit/**/*.test.ts'],
          setupFiles: [SEED_PROPERTIES, 'test/support/require-real-timers.ts'],
          isolate: false,
          maxWorkers: '100%',
          ...WAITS,
        },
      },
      // These wait more than they compute, so there are more of them at once than cores.
      {
        test: {
          name: 'integration',
          include: ['test/integration/**/*.test.ts'],
          exclude: IN_BROWSER,
          setupFiles: [SEED_PROPERTIES],
          globalSetup: ['test/support/shared-redis.ts'],
          ...WAITS,
          maxWorkers: 4,
          sequence: { groupOrder: 1 },
        },
      },
      {
        test: {
          name: 'cluster',
          include: ['test/cluster/**/*.test.ts'],
          globalSetup: ['test/support/shared-stack.ts'],
          ...WAITS,
          maxWorkers: 4,
          sequence: { groupOrder: 1 },
        },
      },
      {
        test: {
          name: 'browser',
          include: IN_BROWSER,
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
          globalSetup: ['test/support/shared-redis.ts'],
          ...WAITS,
          maxWorkers: 2,
          sequence: { groupOrder: 2 },
        },
      },
      {
        test: {
          name: 'slow-alone',
          include: ALONE,
          globalSetup: ['test/support/shared-redis.ts'],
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
