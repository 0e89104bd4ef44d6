// The secrets that an entry has after a change.
import { randomBytes } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { z } from 'zod';
import { FileError } from '../../lib/json-file/json-file.ts';
import { doubtAboutUrl } from '../../lib/json-file/pasted-url.ts';
import { headerDoubtsIn, secretLinesIn } from '../../lib/json-file/secret-file.ts';
import { doubtAboutForm } from '../sources/mistaken-secrets.ts';
import { addressWithLoginIn, headerIn, signingSecretsIn } from '../delivery/endpoint-secrets.ts';
import { addressOf, needsSigningSecret, oauth2Of, objectIn, schemeOf, secretsText } from './definition.ts';
import { invalid } from './refusal.ts';
import { type Definition, NO_SECRETS, type Secrets, type StoredEntry } from './stored-entry.ts';

/** Microsoft Graph can have one for each of its subscriptions. */
export const MAX_SECRETS = 1_000;
export const MAX_SECRET_LENGTH = 8_192;
const text = z
  .string('must be a text')
  .trim()
  .min(1, 'must not be empty')
  .max(MAX_SECRET_LENGTH, `can have at most ${MAX_SECRET_LENGTH} characters`);

/** What is left out stays. */
export const newSecrets = z.strictObject({
  secrets: z.array(text, 'must be a list of texts').max(MAX_SECRETS).optional().meta({
    description: 'They replace the present ones; two during a rotation, the newest last. A push signs with them.',
  }),
  keep: z.int().min(0).max(MAX_SECRETS).optional().meta({
    description: 'Keeps so many of the newest present ones: 1 with a new secret begins a rotation, 1 alone ends it.',
  }),
  generate: z.boolean().optional().meta({ description: 'Makes a signing secret for a push.' }),
  url: text.nullable().optional().meta({ description: 'The URL of a push that has no `url` in its configuration.' }),
  authorization: text.nullable().optional().meta({ description: 'The header Authorization of a push.' }),
  headers: z.record(z.string().max(100), text).nullable().optional().meta({ description: 'Its further headers.' }),
  clientSecret: text.nullable().optional().meta({ description: 'The client secret for `push.oauth2`.' }),
});
export type NewSecrets = z.output<typeof newSecrets>;

export type NextSecrets = { readonly secrets: Secrets; readonly isGenerated: boolean; readonly warnings: string[] };
type Subject = Pick<StoredEntry, 'kind' | 'name' | 'entry'>;

/** In the form of Standard Webhooks. */
const generated = (): string => `whsec_${randomBytes(32).toString('base64')}`;

const OTHER_HOST =
  'The host changes, so the stored authorization and headers are discarded. Enter them again if the new endpoint needs them.';
const OTHER_CLIENT =
  'The stored client secret is discarded, because it belongs to one token URL and one host of the endpoint. Enter it again if the push needs it.';

/** For a new definition. `before` is undefined for a new entry. */
export function secretsForEntry(next: Subject, before: Definition | undefined, present: Secrets): NextSecrets {
  if (next.kind === 'sources') {
    // Under another scheme, a push of the original could send a signing secret as a password.
    if (present.secrets.length === 0 || schemeOf(next.entry) === schemeOf(before ?? {}))
      return { secrets: present, isGenerated: false, warnings: [] };
    const until = schemeOf(next.entry) === undefined ? '' : ' Every webhook is rejected until you enter a new one.';
    const warning = `The scheme changes, so the stored secret is discarded.${until}`;
    return { secrets: NO_SECRETS, isGenerated: false, warnings: [warning] };
  }
  const push = objectIn(next.entry['push']);
  if (push === null) return { secrets: NO_SECRETS, isGenerated: false, warnings: [] };
  const secrets = push['url'] === undefined ? present : { ...present, url: null };
  const isSameHost = addressOf(before ?? {}, present)?.origin === addressOf(next.entry, secrets)?.origin;
  const kept = isSameHost ? secrets : withoutCredentials(secrets);
  // Otherwise whoever may change the entry could have the secret, or its tokens, sent to a server of their own.
  const isSameClient = isSameHost && oauth2Of(before ?? {})?.['url'] === oauth2Of(next.entry)?.['url'];
  return withSigningSecret(next, isSameClient ? kept : withClientSecret(kept, null), [
    ...(!isSameClient && present.clientSecret !== undefined ? [OTHER_CLIENT] : []),
    ...(!isSameHost && hasCredentials(present) ? [OTHER_HOST] : []),
    ...(present.url !== secrets.url ? ['The secret URL is discarded, because the subscription now has push.url.'] : []),
  ]);
}

const hasCredentials = ({ authorization, headers }: Secrets): boolean =>
  authorization !== null || Object.keys(headers).length > 0;
const withoutCredentials = (secrets: Secrets): Secrets => ({ ...secrets, authorization: null, headers: {} });

function withClientSecret(secrets: Secrets, clientSecret: string | null): Secrets {
  const { clientSecret: _former, ...others } = secrets;
  return clientSecret === null ? others : { ...others, clientSecret };
}

function withSigningSecret({ name, entry }: Subject, secrets: Secrets, warnings: string[]): NextSecrets {
  const isGenerated = secrets.secrets.length === 0 && needsSigningSecret(name, entry, secrets);
  return { secrets: isGenerated ? { ...secrets, secrets: [generated()] } : secrets, isGenerated, warnings };
}

export const replacesSecrets = ({ secrets, generate, keep }: NewSecrets): boolean =>
  secrets !== undefined || generate === true || keep !== undefined;

/** For new secrets. Throws `SetupRefusal`. */
export function secretsWith(given: NewSecrets, subject: Subject, present: Secrets): NextSecrets {
  const { generate = false, keep } = given;
  const isReplaced = replacesSecrets(given);
  const kept = isReplaced ? present.secrets.slice(Math.max(0, present.secrets.length - (keep ?? 0))) : present.secrets;
  const secrets = [...new Set([...kept, ...(given.secrets ?? []), ...(generate ? [generated()] : [])])];
  const isDropped = present.secrets.some((secret) => !secrets.includes(secret));
  const doubts = doubtsAbout(given, schemeOf(subject.entry));
  if (subject.kind === 'sources') {
    if (schemeOf(subject.entry) === undefined) throw invalid('', 'this source has no verify that needs a secret');
    for (const field of ['generate', 'url', 'authorization', 'headers', 'clientSecret'] as const)
      if (given[field] !== undefined) throw invalid(`/${field}`, 'is only for a push');
    const apiKeyAt = given.secrets?.findIndex((secret) => STRIPE_API_KEY.test(secret)) ?? -1;
    if (apiKeyAt >= 0 && schemeOf(subject.entry) === 'stripe')
      throw invalid(`/secrets/${apiKeyAt}`, 'is an API key of Stripe; its signing secret begins with whsec_');
    const warnings = isDropped ? [SOURCE_DROPS, ...doubts] : doubts;
    return { secrets: { ...NO_SECRETS, secrets }, isGenerated: false, warnings };
  }
  const { next, isDiscarded } = pushSecretsWith(given, subject.entry, present);
  if (secrets.length > 0) check('/secrets', () => signingSecretsIn(secretsText(secrets)));
  const warnings = [...(isDropped ? [PUSH_DROPS] : []), ...(isDiscarded ? [OTHER_HOST] : []), ...doubts];
  if (present.clientSecret !== undefined && next.clientSecret === undefined && given.clientSecret === undefined)
    warnings.push(OTHER_CLIENT);
  const result = withSigningSecret(subject, { ...next, secrets }, warnings);
  return { ...result, isGenerated: result.isGenerated || generate };
}

/** Stripe calls it "secret key", and shows it first. Other senders, such as Paystack, do sign with such a key. */
const STRIPE_API_KEY = /^[srp]k_(?:live|test)_/;
const SOURCE_DROPS =
  'A present secret is removed. Webhooks that the sender still signs with it are rejected; keep both until the sender has changed.';
const PUSH_DROPS =
  'A present signing secret is removed. A handler that still checks with it rejects every push; keep both until it has the new one.';

function pushSecretsWith(given: NewSecrets, entry: Definition, present: Secrets) {
  const push = objectIn(entry['push']);
  if (push === null) throw invalid('', 'only a subscription with push has secrets');
  const { url = present.url } = given;
  if (url !== null && push['url'] !== undefined) throw invalid('/url', 'needs a subscription without push.url');
  if (url !== null) check('/url', () => addressWithLoginIn(url));
  const address = addressOf(entry, { url });
  const isSameHost = address?.origin === addressOf(entry, present)?.origin;
  const base = isSameHost ? present : withClientSecret(withoutCredentials(present), null);
  const { authorization = base.authorization, clientSecret = base.clientSecret ?? null } = given;
  if (oauth2Of(entry) === null && clientSecret !== null) throw invalid('/clientSecret', 'needs push.oauth2');
  if (oauth2Of(entry) !== null && authorization !== null)
    throw invalid('/authorization', 'cannot be combined with push.oauth2, which sets this header');
  const headers = given.headers === undefined ? base.headers : (given.headers ?? {});
  const next = withClientSecret({ ...base, url, authorization, headers }, clientSecret);
  // They belong to one host, so they cannot wait for whichever comes first.
  if (address === null && (hasCredentials(next) || clientSecret !== null))
    throw invalid('/url', 'is missing; credentials need a URL');
  if (authorization !== null) check('/authorization', () => headerIn(authorization));
  for (const value of Object.values(headers)) check('/headers', () => headerIn(value));
  const isDiscarded =
    (present.authorization !== null && authorization === null && given.authorization === undefined) ||
    (Object.keys(present.headers).length > Object.keys(headers).length && given.headers === undefined);
  return { next, isDiscarded };
}

function check(pointer: string, read: () => unknown): void {
  try {
    read();
  } catch (error) {
    throw error instanceof FileError
      ? invalid(pointer, error.message.replace(/^it /, '').replace('line', 'secret'))
      : error;
  }
}

/** What was probably copied by mistake. Throws if a file would have read a secret as another one. */
function doubtsAbout(
  { secrets = [], url, authorization, headers, clientSecret }: NewSecrets,
  scheme: unknown,
): string[] {
  const ofSecrets = secrets.flatMap((secret, i) => {
    if (secret.startsWith('-----BEGIN ')) return [];
    const read = secretLinesIn(secretsText([secret]));
    if (isDeepStrictEqual(read.secrets, [secret]))
      return read.doubts[0]?.message ?? doubtAboutForm(scheme, secret) ?? [];
    throw invalid(`/secrets/${i}`, 'must be one secret, on one line and without a comment');
  });
  const values = [authorization ?? '', clientSecret ?? '', ...Object.values(headers ?? {})];
  if ([url ?? '', ...values].some((value) => /[\r\n]/.test(value))) throw invalid('', 'a value has a line break');
  const messages = [...ofSecrets, ...values.flatMap(headerDoubtsIn).map(({ message }) => message)];
  const ofUrl = doubtAboutUrl(url ?? '');
  return [
    ...[...new Set(messages)].map((message) => `A secret may be wrong: ${message}.`),
    ...(ofUrl === undefined ? [] : [`The URL ${ofUrl}.`]),
  ];
}
