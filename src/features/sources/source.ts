// A source: the address for the webhooks of one sender, as its entry in the sources file describes it.
import { type RateRule, rateRuleOf } from '../../lib/json-file/rate-rule.ts';
import { BlockList, isIPv6 } from 'node:net';
import { FileError, type ReadFile, secretsIn } from '../../lib/json-file/json-file.ts';
import { isCredentialName } from '../../model/credentials.ts';
import { type FieldSelector, type ItemSelector, selectorText } from '../../model/field-selector.ts';
import type { AddressCheck } from './address-check.ts';
import type { KeyPart } from './dedup-key.ts';
import { mistakenSecrets } from './mistaken-secrets.ts';
import type { ResponseTemplate } from './response-template.ts';
import { type KeyFor, SENDER_KEYS } from './sender-keys.ts';
import type { Sender } from './senders.ts';
import {
  fieldOf,
  fits,
  hmacIn,
  isSignature,
  STANDARD_WAYS,
  timesOf,
  USUAL_TOLERANCE_MS,
  type AuthScheme,
} from './signing/auth-scheme.ts';
import { publicKeysIn } from './signing/public-keys.ts';
import { hasSlot, WHOLE_BODY } from './signing/template.ts';
import type { Verifier } from './signing/verify.ts';
import type { SourceEntry, Verify } from './source-schema.ts';
import { spellingsOf } from './webhook.ts';

/** Which items a webhook has, and when two are the same. */
export type Comparison = {
  /** The path of the items in a webhook; null if it is one item. */
  readonly items: readonly string[] | null;
  /** See `Sender.events`. */
  readonly keepsEnvelope: boolean;
  /** The parts of the deduplication key; null if the content is compared. */
  readonly key: readonly KeyPart[] | null;
  /** Only with the rule of a preset: the parts for one event, where `key` is not enough. */
  readonly keyFor?: KeyFor | undefined;
  /** Fields of the body that are not compared. */
  readonly ignored: readonly (readonly string[])[];
  /** Only if its events are versions: the parts of the key of their object, and where they have the sender's version. */
  readonly object?: { readonly key: readonly ItemSelector[]; readonly version: ItemSelector | undefined };
} & Pick<Sender, 'isNotice' | 'spareKey'>;

export type Source = Comparison & {
  readonly name: string;
  /** Only clients of this space see its items. */
  readonly space: string | undefined;
  /** That of releases up to 0.3.0, if it was another one. */
  readonly earlier: Comparison | null;
  /** Whether the key is the sender's id of the event, so that a duplicate is certainly the same event. */
  readonly hasEventId: boolean;
  /** Headers that the JSON of its items shows. */
  readonly headers: readonly string[];
  /** `nothing` lets everybody post. */
  readonly asksFor: 'api-key' | 'signature' | 'nothing';
  /** The IP addresses that may post; undefined if all may. */
  readonly allow?: BlockList;
  /** The only API clients that may post, without their space. */
  readonly clients?: readonly string[];
  /** Checks its webhooks, and signs them anew. Null unless it asks for a signature, which can also be a password or token. */
  readonly signer: Verifier | null;
  /** Only a stored source can lack its secret: it has none yet, or no key decrypts it. Then it verifies nothing. */
  readonly lacksSecret?: 'missing' | 'locked';
  /** Whether webhooks with a wrong signature are kept, so that they can be accepted later. */
  readonly keepsRejected: boolean;
  /** Whether its webhooks may be held while Redis cannot save them. */
  readonly holds: boolean;
  /** The field paths of its passwords and tokens, like `header:x-token`. Also those of signatures that never expire. */
  readonly secretFields: ReadonlySet<string>;
  /** The field paths that its rules read. They are stored even if their names look like credentials. */
  readonly usedFields: ReadonlySet<string>;
  /** Whether an event can be in the query. Not with a signature that does not cover it. */
  readonly takesQueries: boolean;
  /** The query parameter that contains the secret. */
  readonly secretParameter: string | null;
  /** The headers that can be the event of a request without a body. */
  readonly eventHeaders: readonly string[];
  /** What the sender expects after each event; null for our own response. A text is sent with 200. */
  readonly response: string | ResponseTemplate | null;
  readonly checks: readonly AddressCheck[];
  /** How long the sender waits for a response. */
  readonly timeoutMs: number;
  /** Of one event; null for MAX_CONTENT_BYTES. */
  readonly maxBytes: number | null;
  /** Whether the sender retries a failed webhook; null if that is unknown. */
  readonly senderRetries: boolean | null;
  /** Of verified webhooks at each instance. */
  readonly rateLimit: RateRule | null;
  /** The longest normal pause between webhooks; null if it is unknown. */
  readonly expectEveryMs: number | null;
  /** Older events are erased, see `src/features/erasure/retention`. Null: never. */
  readonly forgetAfterMs: number | null;
  /** For requests that verify the address: copies the text at `from` to the field path `to` of the response. */
  readonly echo: { readonly from: FieldSelector; readonly to?: FieldSelector | undefined } | null;
  /** Empty unless it is a well-known one. */
  readonly sender: Pick<Sender, 'checkFields' | 'wants200' | 'answersFormsEmpty' | 'wantsEmpty401' | 'testsSignatures'>;
  /** The scheme of a well-known sender, such as `stripe`. */
  readonly senderName: string | null;
  /** For the log. */
  readonly warnings: readonly string[];
};

/** A shorter one could be guessed. */
const MIN_SECRET_LENGTH = 16;
/** These contain passwords. Everybody who reads items would see them. */
const SECRET_HEADERS = ['header:authorization', 'header:proxy-authorization', 'header:cookie'];
/** Many senders disconnect after 5 s. */
const USUAL_TIMEOUT_MS = 5_000;

/** Throws `FileError` if the secret file cannot be used. */
export function sourceFrom(name: string, entry: SourceEntry, readFile: ReadFile): Source {
  const sender = entry.preset?.sender ?? {};
  const signer = signerOf(entry.verify, sender, readFile);
  const ways = signer?.ways ?? [];
  const [first] = ways;
  const comparison = comparisonOf(entry);
  const passwordFields = [...SECRET_HEADERS, ...ways.filter((way) => !isSignature(way)).flatMap(fieldsOf)];
  const headers = (entry.headers ?? []).filter((header) => !passwordFields.includes(`header:${header}`));
  const keyHeaders = (comparison.key ?? []).flatMap((at) => (at.place === 'header' ? at.name : []));
  const hasPresetKey = entry.preset?.compares === true && comparison.key !== null;
  return {
    name,
    space: entry.space,
    ...comparison,
    earlier: earlierComparison(entry),
    hasEventId: hasPresetKey || comparison.key?.some((at) => at.place === 'header' || at.place === 'delivery') === true,
    headers,
    asksFor: entry.verify === undefined ? 'api-key' : signer === null ? 'nothing' : 'signature',
    ...(entry.allow && { allow: listOf(entry.allow) }),
    ...(entry.clients && { clients: entry.clients }),
    signer,
    holds: entry.hold ?? true,
    keepsRejected: entry.keepRejected ?? true,
    secretFields: new Set([...passwordFields, ...ways.filter(neverExpires).flatMap(fieldsOf)]),
    usedFields: usedFieldsOf({ ...entry, headers }, ways),
    takesQueries: sender.takesQueries ?? (first === undefined || coversQuery(first)),
    secretParameter: first?.kind === 'token' && first.in.place === 'query' ? first.in.name : null,
    // Microsoft Graph has no event without a body, because its secret is there.
    eventHeaders: first?.kind === 'client-state' ? [] : [...headers, ...keyHeaders],
    response: entry.response ?? null,
    checks: entry.checks ?? [],
    timeoutMs: entry.timeout ?? USUAL_TIMEOUT_MS,
    maxBytes: entry.maxBytes ?? null,
    senderRetries: entry.senderRetries ?? null,
    rateLimit: rateRuleOf(entry.rateLimit),
    expectEveryMs: entry.expectEvery ?? null,
    forgetAfterMs: entry.forgetAfter ?? null,
    echo: entry.echo ?? null,
    sender,
    senderName: entry.preset?.name ?? null,
    warnings: warningsOf(entry, signer, headers),
  };
}

const familyOf = (address: string) => (isIPv6(address) ? 'ipv6' : 'ipv4');

function listOf(ranges: NonNullable<SourceEntry['allow']>): BlockList {
  const list = new BlockList();
  for (const [address, bits] of ranges) list.addSubnet(address, bits, familyOf(address));
  return list;
}

/** An IPv4 address also matches in its IPv6 form. A text that is no address never does. */
export const mayPost = ({ allow }: Source, address: string): boolean =>
  allow?.check(address, familyOf(address)) ?? true;

function comparisonOf({ items, dedupKey, ignore, versionOf, version, preset }: SourceEntry): Comparison {
  const { events, isNotice, spareKey } = preset?.compares === true ? preset.sender : {};
  return {
    items: items === 'none' ? null : (items ?? events ?? null),
    keepsEnvelope: items === undefined && events !== undefined,
    key: dedupKey ?? null,
    keyFor: preset?.compares === true ? SENDER_KEYS[preset.name] : undefined,
    ignored: ignore ?? [],
    ...(versionOf && { object: { key: versionOf, version } }),
    ...(isNotice && { isNotice }),
    ...(spareKey && { spareKey }),
  };
}

function earlierComparison({ items, preset }: SourceEntry): Comparison | null {
  const key = preset?.compares === true ? preset.sender.earlierKey : undefined;
  return key === undefined || items === 'none'
    ? null
    : { items: items ?? null, keepsEnvelope: false, key, ignored: [] };
}

function signerOf(rule: Verify | undefined, sender: Sender, readFile: ReadFile): Verifier | null {
  if (rule === undefined || rule.scheme === 'none') return null;
  const own = waysOf(rule).map((way) => (isSignature(way) ? { ...way, ...sender.signature } : way));
  const first = own.find(isSignature) ?? hmacIn({ place: 'header', name: '' });
  const ways = [...own, ...(sender.otherWays?.(first) ?? [])];
  const text = readFile(rule.secretFile);
  if (rule.scheme === 'public-key') return { ways, secrets: [], publicKeys: publicKeysIn(text) };
  const secrets = secretsIn(text, sender.maxSecrets);
  if (rule.scheme === 'standard-webhooks' && !secrets.every((secret) => ways.some((way) => fits(way, secret))))
    throw new FileError('it must contain secrets in base64, with or without the prefix whsec_');
  return { ways, secrets, publicKeys: [] };
}

function waysOf(rule: Exclude<Verify, { scheme: 'none' }>): readonly AuthScheme[] {
  switch (rule.scheme) {
    case 'hmac':
    case 'public-key': {
      const { scheme, header = '', prefix, encoding, algorithm, signs = WHOLE_BODY, url, tolerance } = rule;
      return [
        {
          kind: scheme,
          in: rule.in ?? { place: 'header', name: header },
          prefix,
          encoding,
          algorithm,
          signs,
          secretEncoding: 'secretEncoding' in rule ? rule.secretEncoding : 'text',
          toleranceMs: tolerance ?? USUAL_TOLERANCE_MS,
          url,
        },
      ];
    }
    case 'standard-webhooks':
      return STANDARD_WAYS;
    case 'microsoft-graph':
      return [{ kind: 'client-state' }];
    case 'basic':
      return [{ kind: 'basic' }];
    case 'token':
      return [{ kind: 'token', in: rule.in }];
  }
}

const coversQuery = (way: AuthScheme): boolean =>
  isSignature(way) ? hasSlot(way.signs, 'url') : way.kind !== 'client-state';

/** Whoever reads such a signature could post its body again at any time, with other headers. It is made anew for a push. */
const neverExpires = (way: AuthScheme): boolean =>
  way.kind === 'hmac' && timesOf(way).length === 0 && !hasSlot(way.signs, 'part');

const spelt = (at: FieldSelector): string[] =>
  at.place === 'header' ? spellingsOf(at.name).map((name) => `header:${name}`) : [selectorText(at)];

const fieldsOf = (way: AuthScheme): string[] => spelt(fieldOf(way));

function usedFieldsOf(
  { headers = [], parameters = [], dedupKey = [], versionOf = [], version }: SourceEntry,
  ways: readonly AuthScheme[],
): Set<string> {
  const signed = ways.filter(isSignature).flatMap((way) => [way.in, ...way.signs]);
  return new Set([
    ...headers.map((name) => `header:${name}`),
    ...parameters.map((name) => `query:${name}`),
    ...[...dedupKey, ...versionOf, version].flatMap((at) =>
      at?.place === 'header' || at?.place === 'query' ? selectorText(at) : [],
    ),
    ...signed.flatMap((slot) => (slot.place === 'header' || slot.place === 'query' ? spelt(slot) : [])),
  ]);
}

function warningsOf(entry: SourceEntry, signer: Verifier | null, headers: readonly string[]): string[] {
  const { ways = [], secrets = [] } = signer ?? {};
  const isBasic = ways[0]?.kind === 'basic';
  const passwords = isBasic ? secrets.map((secret) => secret.slice(secret.indexOf(':') + 1)) : secrets;
  const warnings = mistakenSecrets(entry.preset?.name, secrets);
  if (passwords.some(({ length }) => length < MIN_SECRET_LENGTH))
    warnings.push(`its secret can be guessed, because it has fewer than ${MIN_SECRET_LENGTH} characters`);
  if (ways[0]?.kind === 'hmac' && !secrets.every((secret) => ways.some((way) => fits(way, secret))))
    warnings.push('a secret is not written in its secretEncoding, so no signature matches it');
  if (headers.length < (entry.headers?.length ?? 0)) warnings.push('headers with passwords or tokens are not stored');
  if (entry.dedupKey?.some((at) => at.place === 'body' && at.path.includes('*')) === true)
    warnings.push('a dedupKey with * is found only in lists of one element; "items" makes an item of each element');
  if (entry.dedupKey?.some((at) => at.place === 'query' && isCredentialName(at.name)) === true)
    warnings.push('its dedupKey names a parameter that looks like a credential; everybody who reads items sees it');
  if ([...(entry.versionOf ?? []), entry.version].some((at) => at?.place === 'query' && isCredentialName(at.name)))
    warnings.push(
      'its versionOf or version names a parameter that looks like a credential; everybody who reads items sees it',
    );
  return warnings;
}

/** Whether each webhook is another event. */
export const isAlwaysNew = ({ key }: Source): boolean => key?.some(({ place }) => place === 'delivery') === true;

/** The current webhook sources by name. */
export type SourceLookup = { get(name: string): Source | undefined };
