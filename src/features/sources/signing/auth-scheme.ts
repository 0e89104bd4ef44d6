// The ways in which a sender proves who it is. They are plain JSON and contain no secret.
import { type FieldSelector, selectorText } from '../../../model/field-selector.ts';
import { headerOf, type Webhook } from '../webhook.ts';
import { type Slot, type Template, templateOf, WHOLE_BODY } from './template.ts';

export type Signature = {
  /** `hmac` is also the plain hash of a text that contains the secret. */
  readonly kind: 'hmac' | 'public-key';
  /** The field with the signature. */
  readonly in: FieldSelector;
  /** The text before the signature. A field can have several, separated by commas, semicolons or spaces. */
  readonly prefix: string;
  readonly encoding: 'hex' | 'base64';
  readonly algorithm: 'sha1' | 'sha256' | 'sha512';
  readonly signs: Template;
  /** `whsec` is base64 with or without the prefix `whsec_`. */
  readonly secretEncoding: 'text' | 'hex' | 'base64' | 'whsec';
  /** How old a signed time can be. */
  readonly toleranceMs: number;
  /** The address that the sender uses, if a proxy changes it. */
  readonly url?: string | undefined;

  // The others are habits of single senders.
  /** A time in the signed body. */
  readonly timeAt?: FieldSelector;
  /** A copy of the time that is not signed. It is only renewed, for handlers that check it. */
  readonly timeCopyAt?: FieldSelector;
  /** How times are written where no earlier one shows it; by default in seconds. */
  readonly timeFormat?: 'ms' | 'iso';
  /** Between the parts of the field, where no earlier one shows it; by default a comma. */
  readonly separator?: string;
  /** Every handler accepts a field with several signatures. Otherwise only a request that had several shows that. */
  readonly takesSeveral?: boolean;
  /** Its signature is by another secret than those of the other ways. */
  readonly hasOwnSecret?: boolean;
  /** Each element of this list has its own signature, and the paths begin in the element. */
  readonly each?: readonly string[];
  /** A query parameter with the SHA-256 of a body that is no form. */
  readonly bodyHashIn?: string;
  /** The values of a repeated field are sorted, and each counts once. */
  readonly sortsValues?: boolean;
  /** Some escapes of the address are decoded before it is signed. */
  readonly decodesUrl?: boolean;
  /** Applies only if this header has this value; null for a missing one. */
  readonly when?: { readonly header: string; readonly is: string | null };
  /** Too weak to be accepted. It is only renewed, for handlers that check it. */
  readonly isOutdated?: boolean;
};

export type AuthScheme =
  | Signature
  /** `Authorization: Basic` (RFC 7617); the secret is `user:password`. */
  | { readonly kind: 'basic' }
  /** The secret itself, in a header with or without `Bearer`. */
  | { readonly kind: 'token'; readonly in: Extract<FieldSelector, { name: string }> }
  /** Microsoft Graph: each notification in the body contains the secret of its subscription. */
  | { readonly kind: 'client-state' };

/** The tolerance for signed times, as Stripe, Slack and Standard Webhooks recommend. */
export const USUAL_TOLERANCE_MS = 300_000;

export const isSignature = (way: AuthScheme): way is Signature => way.kind === 'hmac' || way.kind === 'public-key';

/** Where the signature, password or token is. */
export function fieldOf(way: AuthScheme): FieldSelector {
  if (way.kind === 'basic') return { place: 'header', name: 'authorization' };
  return way.kind === 'client-state' ? { place: 'body', path: ['value', '*', 'clientState'] } : way.in;
}

/** Items remember this name, so it must not change. */
export const nameOf = (way: AuthScheme): string =>
  `${way.kind} ${selectorText(fieldOf(way))}${isSignature(way) ? ` ${way.algorithm}` : ''}`;

export const appliesTo = (way: AuthScheme, webhook: Pick<Webhook, 'headers'>): boolean =>
  !isSignature(way) || way.when === undefined || (headerOf(webhook, way.when.header) ?? null) === way.when.is;

/** Where the signed times are. */
export const timesOf = ({ signs, timeAt }: Signature): Slot[] => [
  ...signs.filter(({ isTime }) => isTime === true),
  ...(timeAt === undefined ? [] : [timeAt]),
];

const HEX = /^(?:[\da-f]{2})+$/i;
const WHSEC = /^(?:whsec_)?([a-z\d+/]{2,}={0,2})$/i;

/** The bytes of a secret. Null if it is not in the encoding, because anybody could sign with an empty key. */
export function keyOf({ secretEncoding }: Signature, secret: string): Buffer | null {
  if (secretEncoding === 'text') return Buffer.from(secret);
  if (secretEncoding === 'hex') return HEX.test(secret) ? Buffer.from(secret, 'hex') : null;
  const key = Buffer.from(secretEncoding === 'whsec' ? (WHSEC.exec(secret)?.[1] ?? '') : secret, 'base64');
  return key.length === 0 ? null : key;
}

/** Whether a line of the secret file is meant for this way. */
export function fits(way: AuthScheme, secret: string): boolean {
  if (way.kind === 'basic') return secret.includes(':');
  return !isSignature(way) || keyOf(way, secret) !== null;
}

/** By default the SHA-256 HMAC of the body, in hex. */
export const hmacIn = (at: FieldSelector, more: Partial<Signature> = {}): Signature => ({
  kind: 'hmac',
  in: at,
  prefix: '',
  encoding: 'hex',
  algorithm: 'sha256',
  signs: WHOLE_BODY,
  secretEncoding: 'text',
  toleranceMs: USUAL_TOLERANCE_MS,
  ...more,
});

const standardScheme = (prefix: string): Signature =>
  hmacIn(
    { place: 'header', name: `${prefix}-signature` },
    {
      prefix: 'v1,',
      encoding: 'base64',
      secretEncoding: 'whsec',
      separator: ' ',
      takesSeveral: true,
      signs: templateOf(`{header:${prefix}-id}.{header:${prefix}-timestamp}.{body}`) ?? [],
    },
  );

/** https://www.standardwebhooks.com, also with the names of Svix. If `svix-id` is there, it is the key and must be signed. */
export const STANDARD_WAYS: readonly Signature[] = [
  { ...standardScheme('webhook'), when: { header: 'svix-id', is: null } },
  standardScheme('svix'),
];
