// Opens the store of the service without the service.
import { settingsSchema } from '../src/app/settings.ts';
import type { Keyspace } from '../src/redis/data/keys.ts';
import { openStore, type StoreSettings } from '../src/app/store.ts';
import { DEFAULT_BUCKETS } from '../src/model/index-size.ts';
import { MASTER_NAME } from '../stack/redis-node.ts';
import { loginAs } from '../stack/secrets.ts';
import { waitFor } from '../stack/wait.ts';

const { PARTITIONS } = settingsSchema.shape;

/** What an instance without settings uses. */
export const DEFAULT_KEYSPACE: Keyspace = {
  prefix: '',
  partitions: PARTITIONS.parse(undefined),
  buckets: DEFAULT_BUCKETS,
};

const nothing = (): void => {};

/** `sentinels` as in REDIS_SENTINELS; `secrets` is the directory of the deployment's passwords. */
export type BenchDeployment = { readonly sentinels: string; readonly secrets: string };

/** Waits until it confirms. */
export async function openBenchStore(
  set: BenchDeployment,
  settings: Partial<StoreSettings> = {},
): Promise<ReturnType<typeof openStore>> {
  const addresses = set.sentinels.split(',').map((text) => {
    const [host = '', port = ''] = text.split(':');
    return { host, port: Number(port) };
  });
  const { username, password } = loginAs(set.secrets, 'service');
  const store = openStore(
    {
      access: {
        target: { kind: 'sentinel', sentinels: addresses, masterName: MASTER_NAME },
        username,
        password,
        sentinelUsername: username,
        sentinelPassword: password,
      },
      keyspace: DEFAULT_KEYSPACE,
      acks: 'all',
      ackTimeoutMs: 5_000,
      deadlineMs: 10_000,
      ...settings,
    },
    {
      up: nothing,
      down: nothing,
      reconnecting: nothing,
      failed: nothing,
      masterChanged: nothing,
      acknowledged: nothing,
      unconfirmed: nothing,
      lockAttempted: nothing,
      lockLost: nothing,
      expiryFailed: nothing,
      archiveFailed: nothing,
      dataNoticed: nothing,
    },
  );
  const fits = async (): Promise<boolean> => (await store.checkDataVersion()) === null;
  await waitFor(fits, { timeoutMs: 60_000, what: 'the store did not respond' });
  // Confirmed like a save, and changes nothing.
  await waitFor(async () => (await store.erasure.erase({ ms: 0, seq: 1, partition: 0 })) === 'absent', {
    timeoutMs: 60_000,
    what: 'the store did not confirm',
  });
  return store;
}
