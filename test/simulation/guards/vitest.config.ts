// For test-trials.ts. It has one worker, because a guard that is caught need not be removed again.
import { defineConfig } from 'vitest/config';

export default defineConfig({
  test: {
    include: ['test/**/*.test.ts'],
    globalSetup: ['test/support/shared-redis.ts'],
    setupFiles: ['test/support/seed-properties.ts', 'test/simulation/guards/test-trials.ts'],
    retry: 1_000,
    isolate: false,
    maxWorkers: 1,
    unstubEnvs: true,
    testTimeout: 60_000,
    hookTimeout: 300_000,
    expect: { poll: { timeout: 120_000 } },
    // Work that goes on without its guard can fail after its test.
    dangerouslyIgnoreUnhandledErrors: true,
    reporters: [{}],
  },
});
