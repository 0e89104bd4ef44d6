// Parses and validates the sources file.
import { dirname, resolve } from 'node:path';
import { z } from 'zod';
import { FileError, parseFile, readBy, type ReadFile, secretsIn } from '../access/json-file.ts';
import { ANONYMOUS, clientName } from '../access/key-file.ts';
import { pathOf } from '../items/json/json-pointer.ts';
import { HEADER_NAME, keyPlace, type KeyPlace } from './dedup-key.ts';
import type { Webhook } from './webhook.ts';
import { withKnownEntry } from './known-entries.ts';
import { type Sender, SENDERS } from './senders.ts';
import {
  basicPassword,
  type Check,
  hmacSignature,
  isStandardWebhooksSecret,
  publicKeysIn,
  publicKeySignature,
  sharedToken,
  type SignatureRule,
} from './signatures.ts';
import { type Place, placeIn, templateOf } from './signed-text.ts';

/** An address for the webhooks of one sender. */
export type Source = {
  readonly name: string;
  /** Only clients of this space see its items. */
  readonly space: string | undefined;
  /** The parts of the deduplication key; null if the content is compared. */
  readonly key: readonly KeyPlace[] | null;
  /** The path of the items in a webhook; null if it is one item. */
  readonly items: readonly string[] | null;
  /** See `Sender.isNotice`. */
  readonly isNotice: Sender['isNotice'];
  /** Members of the body that are not compared. */
  readonly ignored: readonly (readonly string[])[];
  /** Headers that are stored with the item. */
  readonly headers: readonly string[];
  /** `nothing` lets everybody post. */
  readonly asksFor: 'api-key' | 'signature' | 'nothing';
  /** The secret that the webhook proves to know; empty if it needs none; null if it proves nothing. */
  readonly secretOf: (webhook: Webhook, nowMs: number) => string | null;
  /** The authentication scheme for WWW-Authenticate (RFC 9110, section 11.3). */
  readonly authScheme: 'Basic' | 'Bearer';
  readonly handshake: Sender['handshake'];
  /** Whether an event can be in the query. Not with a signature, which would not cover it. */
  readonly takesQueries: boolean;
  /** The query parameter that contains the secret. */
  readonly secretParameter: string | null;
  /** The text that the sender expects after each webhook, with 200; null for our own response. */
  readonly response: string | null;
  /** How long the sender waits for a response. */
  readonly timeoutMs: number;
  /** Whether the key is the sender's id of the event, so that a duplicate is certainly the same event. */
  readonly hasEventId: boolean;
  /** The longest normal pause between webhooks; null if it is unknown. */
  readonly expectEveryMs: number | null;
  /** For requests that verify the address: copies the text at `from` to the place `to` of the response. */
  readonly echo: { readonly from: Place; readonly to?: Place | undefined } | null;
  /** Security warnings for the log. */
  readonly warnings: readonly string[];
};

/** A shorter one could be guessed. */
const MIN_SECRET_LENGTH = 16;
/** These contain passwords. Everybody who reads items would see them. */
const SECRET_HEADERS = ['authorization', 'proxy-authorization', 'cookie'];
const MAX_SOURCES = 200;
/** Many senders disconnect after 5 s. */
const USUAL_TIMEOUT_MS = 5_000;

const headerName = readBy((text) => (HEADER_NAME.test(text) ? text.toLowerCase() : null), 'the name of a header');
const UNITS = { s: 1_000, m: 60_000, h: 3_600_000, d: 86_400_000 };
const durationMs = (text: string): number | null => {
  const [, count, unit] = /^([1-9]\d{0,3})([smhd])$/.exec(text) ?? [];
  return unit === undefined ? null : Number(count) * UNITS[unit as keyof typeof UNITS];
};
const secretFile = z.string().min(1);
const tokenPlace = (text: string) => {
  const place = placeIn(text);
  return place?.place === 'body' ? null : place;
};
const place = readBy(placeIn, 'like header:x-signature or body:/signature');

const signature = {
  secretFile,
  /** The header of the signature, or another place. */
  header: headerName.optional(),
  in: place.optional(),
  prefix: z.string().max(100).default(''),
  encoding: z.enum(['hex', 'base64']),
  algorithm: z.enum(['sha1', 'sha256', 'sha512']).default('sha256'),
  signs: readBy(
    (text) => (text.length <= 1_000 ? templateOf(text) : null),
    'like {header:x-timestamp}.{body}',
  ).optional(),
  url: z.url({ protocol: /^https?$/ }).optional(),
  tolerance: readBy(durationMs, 'a duration like 5m').optional(),
};
const hasPlace = ({ header, in: at }: { header?: string | undefined; in?: Place | undefined }): boolean =>
  (header === undefined) !== (at === undefined);
const ONE_PLACE = 'needs either header or in, where the signature is';

const verify = z.discriminatedUnion('scheme', [
  z.strictObject({ scheme: z.enum(Object.keys(SENDERS) as (keyof typeof SENDERS)[]), secretFile }),
  z
    .strictObject({
      scheme: z.literal('hmac'),
      ...signature,
      secretEncoding: z.enum(['text', 'hex', 'base64']).default('text'),
    })
    .refine(hasPlace, ONE_PLACE),
  z.strictObject({ scheme: z.literal('public-key'), ...signature }).refine(hasPlace, ONE_PLACE),
  z.strictObject({ scheme: z.literal('basic'), secretFile }),
  z.strictObject({
    scheme: z.literal('token'),
    secretFile,
    in: readBy(tokenPlace, 'like query:token or header:x-token'),
  }),
  z.strictObject({ scheme: z.literal('none') }),
]);
type Verify = z.output<typeof verify>;

const source = z.strictObject({
  space: clientName.optional(),
  dedupKey: z
    .union([z.string(), z.array(z.string())], 'must be a text or a list of texts')
    .transform((given) => [given].flat())
    .pipe(z.array(readBy(keyPlace, 'delivery, or like body:/order/id or header:x-request-id')).min(1).max(8))
    .optional(),
  ignore: z.array(readBy(pathOf, 'a JSON pointer like /sentAt')).min(1).max(32).optional(),
  headers: z.array(headerName).max(16).optional(),
  items: readBy(
    (text) => (text.startsWith('body:') ? pathOf(text.slice(5)) : null),
    'like body:/* or body:/events',
  ).optional(),
  response: z.string().max(1_000).optional(),
  timeout: readBy(durationMs, 'a duration like 10s').optional(),
  expectEvery: readBy(durationMs, 'a duration like 1h').optional(),
  echo: z
    .union([
      place.transform((from) => ({ from, to: undefined })),
      z.strictObject({ from: place, to: place.optional() }),
    ])
    .optional(),
  verify: z.preprocess((given) => (given === 'none' ? { scheme: 'none' } : given), verify).optional(),
});

const sourceFile = z.strictObject({
  sources: z
    .record(
      // Its events would be compared with the items of all clients without a key.
      clientName.refine((name) => name !== ANONYMOUS, `must not be ${ANONYMOUS}`),
      z.preprocess(withKnownEntry, source),
    )
    .refine((sources) => Object.keys(sources).length <= MAX_SOURCES, `must be at most ${MAX_SOURCES}`),
});

/**
 * Returns the sources by name. Paths of secrets are relative to the file. With `needsVerify`, every source must have
 * `verify`. Throws `FileError` with a line for each mistake.
 */
export function readSources(path: string, needsVerify: boolean, readFile: ReadFile): ReadonlyMap<string, Source> {
  const given = parseFile(sourceFile, readFile(path));
  const mistakes: string[] = [];
  const sources = new Map<string, Source>();
  for (const [name, entry] of Object.entries(given.sources)) {
    if (entry.verify === undefined && needsVerify) mistakes.push(`sources.${name}: ${OPEN}`);
    try {
      sources.set(
        name,
        sourceFrom(name, entry, (file) => readFile(resolve(dirname(path), file))),
      );
    } catch (error) {
      if (!(error instanceof FileError)) throw error;
      mistakes.push(`sources.${name}.verify.secretFile: ${error.message}`);
    }
  }
  if (mistakes.length > 0) throw new FileError(mistakes.join('\n'));
  return sources;
}

const OPEN = 'needs verify, because there are no API keys; "none" accepts everything';

function sourceFrom(name: string, given: z.output<typeof source>, readFile: ReadFile): Source {
  const { dedupKey, ignore, verify: rule } = given;
  const scheme = rule?.scheme;
  const sender: Sender | undefined = SENDERS[scheme as keyof typeof SENDERS];
  // The sender's way to compare webhooks applies only if the file has none.
  const comparing = dedupKey === undefined && ignore === undefined ? sender : undefined;
  const secrets = secretsOf(rule, sender, readFile);
  const check = checkOf(rule, readFile);
  const token = rule?.scheme === 'token' ? rule.in : undefined;
  const headers = given.headers ?? sender?.headers ?? [];
  const stored = headers.filter((header) => !SECRET_HEADERS.includes(header) && header !== token?.name);
  const passwords = scheme === 'basic' ? secrets.map((secret) => secret.slice(secret.indexOf(':') + 1)) : secrets;
  const warnings: string[] = [];
  if (passwords.some(({ length }) => length < MIN_SECRET_LENGTH))
    warnings.push(`its secret can be guessed, because it has fewer than ${MIN_SECRET_LENGTH} characters`);
  if (stored.length < headers.length) warnings.push('headers with passwords or tokens are not stored');
  return {
    name,
    space: given.space,
    key: dedupKey ?? comparing?.dedupKey ?? null,
    items: given.items ?? null,
    isNotice: comparing?.isNotice,
    ignored: ignore ?? [],
    headers: stored,
    asksFor: scheme === undefined ? 'api-key' : scheme === 'none' ? 'nothing' : 'signature',
    secretOf: (webhook, nowMs) => check(secrets, webhook, nowMs) ?? null,
    authScheme: scheme === 'basic' ? 'Basic' : 'Bearer',
    handshake: sender?.handshake,
    takesQueries: scheme === undefined || ['none', 'basic', 'token'].includes(scheme),
    secretParameter: token?.place === 'query' ? token.name : null,
    response: given.response ?? sender?.response ?? null,
    hasEventId: comparing?.dedupKey !== undefined || dedupKey?.some((at) => !('path' in at)) === true,
    expectEveryMs: given.expectEvery ?? null,
    echo: given.echo ?? null,
    timeoutMs: given.timeout ?? sender?.timeoutMs ?? USUAL_TIMEOUT_MS,
    warnings,
  };
}

function secretsOf(rule: Verify | undefined, sender: Sender | undefined, readFile: ReadFile): string[] {
  if (rule === undefined || rule.scheme === 'none' || rule.scheme === 'public-key') return [];
  const secrets = secretsIn(readFile(rule.secretFile), sender?.maxSecrets);
  if (rule.scheme === 'standard-webhooks' && !secrets.every(isStandardWebhooksSecret))
    throw new FileError('it must contain secrets in base64, with or without the prefix whsec_');
  return secrets;
}

function checkOf(rule: Verify | undefined, readFile: ReadFile): Check {
  if (rule === undefined || rule.scheme === 'none') return () => '';
  switch (rule.scheme) {
    case 'hmac':
      return hmacSignature(signatureRuleOf(rule));
    case 'public-key':
      return publicKeySignature(signatureRuleOf(rule), publicKeysIn(readFile(rule.secretFile)));
    case 'basic':
      return basicPassword;
    case 'token':
      return sharedToken(rule.in.place, rule.in.name);
    default:
      return SENDERS[rule.scheme].check;
  }
}

const signatureRuleOf = ({ header = '', tolerance, ...rule }: Extract<Verify, { signs?: unknown }>): SignatureRule => ({
  ...rule,
  in: rule.in ?? { place: 'header', name: header },
  toleranceMs: tolerance,
});
