// Starts the shared stack for test/cluster. Tests must not stop parts of it or expect it to be empty.
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TestProject } from 'vitest/node';
import { type StackOptions, startClusterStack, startStack } from '../../stack/stack.ts';

/** An allowed origin of the shared stack. */
export const ORIGIN = 'https://app.example';

/** `workers` gets only the items of its test. A Redis Cluster has no order keys. */
const subscriptionsOn = (isCluster: boolean): object => ({
  demo: { from: 'beginning' },
  workers: { where: { '/for': 'workers' }, retryAfter: ['1s'], ...(!isCluster && { orderKey: '/order' }) },
});

declare module 'vitest' {
  interface ProvidedContext {
    /** The URL of nginx, in front of two instances. */
    stackUrl: string;
  }
}

/** Starts such a stack in a folder. With `isCluster`, it has three Redis masters. */
export async function startSharedStack(dir: string, isCluster = false) {
  const sources = join(dir, 'sources.json');
  await writeFile(sources, JSON.stringify({ sources: { demo: { verify: 'none' } } }));
  const subscriptions = join(dir, 'subscriptions.json');
  await writeFile(subscriptions, JSON.stringify({ subscriptions: subscriptionsOn(isCluster) }));
  // Long timeouts, so that a busy machine causes no failover and no 503.
  const options: StackOptions = {
    dir,
    instances: 2,
    downAfterMs: 60_000,
    env: {
      CORS_ORIGINS: ORIGIN,
      SOURCES_FILE: sources,
      SUBSCRIPTIONS_FILE: subscriptions,
      SAVE_DEADLINE_MS: '19000',
    },
  };
  return isCluster ? startClusterStack({ ...options, shards: 3 }) : startStack(options);
}

export default async function setup(project: TestProject): Promise<() => Promise<void>> {
  const dir = await mkdtemp(join(tmpdir(), 'items-cluster-'));
  const stack = await startSharedStack(dir, project.name === 'slow-shards');
  project.provide('stackUrl', stack.url);
  return async () => {
    await stack.stop();
    await rm(dir, { recursive: true, force: true });
  };
}
