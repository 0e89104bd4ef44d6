// Starts the shared Redis deployment of the integration tests: in containers if there is a Docker engine, else as local processes.
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TestProject } from 'vitest/node';
import { LocalLauncher } from '../../stack/local-launcher.ts';
import { startSentinelDeployment } from '../../stack/sentinel-deployment.ts';
import { fillCompileCache } from './compile-cache.ts';
import { ContainerLauncher, whyNoContainers } from './container-launcher.ts';
import { TEST_PREFIXES } from './open-store.ts';

declare module 'vitest' {
  interface ProvidedContext {
    /** The shared Redis deployment. Tests use their own key prefixes and cause no faults. */
    sentinels: string;
    /** The directory of the passwords of every set, see `makeSecrets`. */
    secrets: string;
  }
}

export default async function setup(project: TestProject): Promise<() => Promise<void>> {
  const dir = await mkdtemp(join(tmpdir(), 'items-test-'));
  const filling = fillCompileCache();
  const why = await whyNoContainers();
  console.log(`Redis of the integration tests: ${why === null ? 'in containers' : `local processes, because ${why}`}`);
  const launcher = new (why === null ? ContainerLauncher : LocalLauncher)(join(dir, 'log'));
  // A long timeout, so that a busy machine causes no failover.
  const deployment = await startSentinelDeployment({ launcher, dir, keyPrefix: TEST_PREFIXES, downAfterMs: 60_000 });
  await filling;
  project.provide('sentinels', deployment.sentinels);
  project.provide('secrets', deployment.secrets);
  return async () => {
    // Tests of forbidden commands use their own deployment.
    const refused = await deployment.refused();
    await deployment.stop();
    await rm(dir, { recursive: true, force: true });
    if (refused.length > 0) throw new Error(`Redis refused what a role should have: ${refused.join('; ')}`);
  };
}
