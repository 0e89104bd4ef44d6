// The push workers: src/push/main.ts as its own process, as in production.
import { join } from 'node:path';
import type { Launcher } from './launcher.ts';
import { Part } from './part.ts';
import { COLLECTOR_FLAGS, programAt, ROOT } from './root.ts';

export type PushOptions = {
  readonly launcher: Launcher;
  readonly name: string;
  readonly port: number;
  /** Of the deployment. */
  readonly secrets: string;
  /** The service. */
  readonly url: string;
  readonly instanceUrls: readonly string[];
  /** The settings of the instances, which name the files. */
  readonly env: Readonly<Record<string, string>>;
};

/** It shows the service that a request comes from the push workers. */
export const pushKeyOf = (secrets: string): string => join(secrets, 'push', 'key');

/** How the push workers reach endpoints. */
const NETWORK = /^(https_proxy|no_proxy|node_extra_ca_certs)$/i;

export function createPush({ launcher, name, port, secrets, url, instanceUrls, env }: PushOptions): Part {
  const { SUBSCRIPTIONS_FILE = '', SOURCES_FILE = '', SETUP_KEY_FILE = '', PUSH_TARGETS = '' } = env;
  return new Part({
    launcher,
    command: {
      name,
      argv: [process.execPath, ...COLLECTOR_FLAGS, programAt('src/push/main')],
      env: {
        ...Object.fromEntries(Object.entries(env).filter(([setting]) => NETWORK.test(setting))),
        HOST: '127.0.0.1',
        PORT: `${port}`,
        ITEMS_URL: url,
        INSTANCE_URLS: instanceUrls.join(),
        PUSH_KEY_FILE: pushKeyOf(secrets),
        SUBSCRIPTIONS_FILE,
        SOURCES_FILE,
        SETUP_KEY_FILE,
        PUSH_TARGETS,
      },
      dir: ROOT,
    },
    isReady: async () =>
      (await fetch(`http://127.0.0.1:${port}/readyz`, { signal: AbortSignal.timeout(1_000) })).status === 200,
    // Longer than SHUTDOWN_GRACE_MS.
    stopGraceMs: 20_000,
  });
}
