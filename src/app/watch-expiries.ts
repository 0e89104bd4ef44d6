// Collects the expiry dates of all that the service uses. Files are read again, because they are renewed while it runs.
import { dirname, resolve } from 'node:path';
import type { KeyRecord } from '../features/auth/key-file.ts';
import {
  authoritiesEndMs,
  chainEndMs,
  expiriesInFolder,
  expiriesOfKeys,
  type Expiry,
  expiryFindings,
  textOrNothing,
  tokenEndMs,
} from '../features/notices/credential-expiry.ts';
import { PollLoop } from '../lib/poll-loop.ts';
import { filesOf } from '../features/setup/definition.ts';
import type { KnownSetup } from '../features/setup/known-setup.ts';
import { NO_SECRETS } from '../features/setup/stored-entry.ts';
import type { SubscriptionConfig } from '../features/delivery/subscription-file.ts';
import type { Config } from './config.ts';

const INTERVAL_MS = 10_000;

type Settings = Pick<Config, 'TLS' | 'REDIS_TLS_CA' | 'SUBSCRIPTIONS_FILE'>;
type Deps = {
  readonly keys: () => readonly KeyRecord[];
  readonly subscriptionConfigs: () => ReadonlyMap<string, SubscriptionConfig>;
  readonly known: Pick<KnownSetup, 'find'>;
};

export function watchExpiries(
  { TLS, REDIS_TLS_CA = '', SUBSCRIPTIONS_FILE = '' }: Settings,
  { keys, subscriptionConfigs, known }: Deps,
) {
  const ofRedis: Expiry = {
    name: 'REDIS_TLS_CA',
    what: 'The certificate in REDIS_TLS_CA',
    atMs: authoritiesEndMs(REDIS_TLS_CA),
    advice: 'From then on, the service cannot connect to Redis. Replace it, and restart the service.',
  };
  const readerFor = (subscription: SubscriptionConfig) => async (file: string) => {
    const stored = known.find('subscriptions', subscription.name);
    if (stored?.subscription === subscription) return filesOf(stored.secrets ?? NO_SECRETS)(file);
    return textOrNothing(resolve(dirname(SUBSCRIPTIONS_FILE), file));
  };
  let expiries: readonly Expiry[] = [];
  const polls = new PollLoop(async () => {
    const found = TLS === undefined ? [] : await expiriesInFolder(TLS);
    // With Compose, it is one of the folder.
    if (!found.some(({ name, atMs }) => name === 'ca.crt' && atMs === ofRedis.atMs)) found.push(ofRedis);
    for (const subscription of subscriptionConfigs().values())
      found.push(...(await expiriesOfPush(subscription, readerFor(subscription))));
    expiries = [...found, ...expiriesOfKeys(keys(), Date.now())];
  }, INTERVAL_MS);
  return { problems: () => expiryFindings(expiries, Date.now()), stop: () => polls.close() };
}

async function expiriesOfPush(
  { name, push }: SubscriptionConfig,
  read: (file: string) => Promise<string>,
): Promise<Expiry[]> {
  if (push === undefined) return [];
  const headers = Object.entries({ authorization: push.authorizationFile, ...push.headerFiles });
  const parts = [
    ['certFile', push.certFile, `client certificate ${push.certFile}`, chainEndMs],
    ['caFile', push.caFile, `CA certificate ${push.caFile}`, authoritiesEndMs],
    ...headers.map(([header, file]) => [header, file, `token in the header ${header}`, tokenEndMs] as const),
  ] as const;
  return Promise.all(
    parts.map(async ([field, file, what, endMsOf]) => ({
      name: `${name}/${field}`,
      what: `Subscription ${name}: its ${what}`,
      atMs: file === undefined ? Infinity : endMsOf(await read(file)),
      advice: 'From then on, its pushes fail. Replace it with a new one.',
    })),
  );
}
