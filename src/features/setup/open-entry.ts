// Decrypts and reads a stored entry, and says why it does not work.
import type { SetupKeys } from '../auth/setup-key.ts';
import { FileError } from '../../lib/json-file/json-file.ts';
import type { Source } from '../sources/source.ts';
import { type SubscriptionConfig, NO_ORDER_IN_CLUSTER } from '../delivery/subscription-file.ts';
import { addressOf, subscriptionOf, forbiddenFields, sourceOf } from './definition.ts';
import { decryptSecrets } from './encryption.ts';
import { definitionOf, NO_SECRETS, type Secrets, type StoredEntry } from './stored-entry.ts';

export const ENTRY_PROBLEMS = [
  'secret-missing',
  'address-missing',
  'secrets-locked',
  'hidden-by-file',
  'invalid',
] as const;
export type EntryProblem = { readonly code: (typeof ENTRY_PROBLEMS)[number]; readonly detail: string };

export type OpenEntry = {
  readonly record: StoredEntry;
  /** Null if no key decrypts them. */
  readonly secrets: Secrets | null;
  /** One of these two is there, unless the entry is invalid. */
  readonly source?: Source;
  readonly subscription?: SubscriptionConfig;
  readonly problem: EntryProblem | null;
};

export const LOST_KEY = 'Restore the encryption key in SETUP_KEY_FILE, or all secrets must be entered again.';

const LOCKED: EntryProblem = {
  code: 'secrets-locked',
  detail: `Its secrets cannot be decrypted, because the encryption key is missing or wrong. ${LOST_KEY}`,
};
const NO_SECRET: EntryProblem = {
  code: 'secret-missing',
  detail: 'It has no secret yet, and rejects every webhook. Enter the secret that the sender shows.',
};
const NO_ADDRESS: EntryProblem = {
  code: 'address-missing',
  detail: 'It has no URL yet, so its items wait. Set push.url, or the url among its secrets.',
};
const NO_CLIENT_SECRET: EntryProblem = {
  code: 'secret-missing',
  detail: 'It has no client secret for OAuth 2 yet, so its items wait. Set clientSecret among its secrets.',
};

export function openEntry(record: StoredEntry, keys: SetupKeys, supportsOrderKeys = true): OpenEntry {
  const secrets = decryptSecrets(keys, record);
  try {
    return { record, secrets, ...readEntry(record, secrets, supportsOrderKeys) };
  } catch (error) {
    if (!(error instanceof FileError)) throw error;
    const detail = `It is not used, because this instance cannot read it: ${error.message.replaceAll('\n', '; ')}.`;
    return { record, secrets, problem: { code: 'invalid', detail } };
  }
}

/** Throws `FileError`. */
export function readEntry(
  record: Pick<StoredEntry, 'kind' | 'name' | 'entry' | 'forgetAfter' | 'secrets'>,
  secrets: Secrets | null,
  supportsOrderKeys: boolean,
): Pick<OpenEntry, 'source' | 'subscription' | 'problem'> {
  const { kind, name, secrets: state } = record;
  const entry = definitionOf(record);
  const forbidden = forbiddenFields(kind, name, entry);
  if (forbidden.length > 0) throw new FileError(forbidden.join('\n'));
  if (kind === 'sources') {
    const source = sourceOf(name, entry, secrets?.secrets ?? []);
    if (source.lacksSecret === undefined) return { source, problem: null };
    const isLocked = secrets === null && state.count > 0;
    return isLocked
      ? { source: { ...source, lacksSecret: 'locked' }, problem: LOCKED }
      : { source, problem: NO_SECRET };
  }
  // A locked subscription keeps its position. Only the push workers would read its secrets.
  const subscription = subscriptionOf(
    name,
    entry,
    secrets ?? { ...NO_SECRETS, secrets: state.count > 0 ? ['locked'] : [] },
  );
  if (subscription.orderKey !== undefined && !supportsOrderKeys)
    throw new FileError(`subscriptions.${name}.orderKey: ${NO_ORDER_IN_CLUSTER}`);
  if (subscription.push === undefined) return { subscription, problem: null };
  if (secrets === null) return { subscription, problem: LOCKED };
  if (addressOf(entry, secrets) === null) return { subscription, problem: NO_ADDRESS };
  const lacksClientSecret = subscription.push.oauth2 !== undefined && secrets.clientSecret === undefined;
  return { subscription, problem: lacksClientSecret ? NO_CLIENT_SECRET : null };
}
