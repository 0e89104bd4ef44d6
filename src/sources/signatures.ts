// Checks signatures, passwords and tokens of webhooks, in constant time.
import { createHmac, createPublicKey, hash, type KeyObject, timingSafeEqual, verify } from 'node:crypto';
import { Webhook as StandardWebhook } from 'standardwebhooks';
import { FileError } from '../access/json-file.ts';
import { type Webhook, headerOf, webhookPrefix } from './webhook.ts';
import { type Place, signedTexts, type Template, textAt, WHOLE_BODY } from './signed-text.ts';

/** The tolerance for signed timestamps, as Stripe, Slack and Standard Webhooks recommend. */
const USUAL_TOLERANCE_MS = 300_000;
/** A sender signs with two keys while it replaces one. */
const MAX_SIGNATURES = 8;

/** Returns the secret that the webhook proves to know, or undefined. `nowMs` is the time of day. */
export type Check = (secrets: readonly string[], webhook: Webhook, nowMs: number) => string | undefined;

/** How a sender signs its webhooks. */
export type SignatureRule = {
  /** Where the signature is. */
  readonly in: Place;
  /** The text before the signature. There can be several signatures, separated by commas, semicolons or spaces. */
  readonly prefix?: string;
  readonly encoding: 'hex' | 'base64';
  readonly algorithm?: 'sha1' | 'sha256' | 'sha512';
  /** The signed text. */
  readonly signs?: Template | undefined;
  readonly secretEncoding?: 'text' | 'hex' | 'base64';
  /** How old a signed time can be. */
  readonly toleranceMs?: number | undefined;
  /** The address that the sender uses, if a proxy changes it. */
  readonly url?: string | undefined;
};

/** Accepts a webhook if `isValid` accepts one of its signatures for one of the texts that the sender may have signed. */
function signatureCheck(
  { in: place, prefix = '', encoding, signs = WHOLE_BODY, toleranceMs = USUAL_TOLERANCE_MS, url }: SignatureRule,
  isValid: (signature: Buffer, text: Buffer, secret: string) => boolean,
): Check {
  const pattern = new RegExp(`(?:^|[,;\\s])${prefix.replaceAll(/[^\w=]/g, String.raw`\$&`)}([^,;\\s]+)`, 'g');
  return (secrets, webhook, nowMs) => {
    const found = textAt(webhook, place) ?? '';
    const field = place.place === 'query' && encoding === 'base64' ? found.replaceAll(' ', '+') : found;
    const signatures = [...field.matchAll(pattern).take(MAX_SIGNATURES)].map(([, text = '']) =>
      Buffer.from(text, encoding),
    );
    if (signatures.length === 0) return undefined;
    return secrets.find((secret) =>
      signedTexts(signs, webhook, { field, secret, url, nowMs, toleranceMs }).some((text) =>
        signatures.some((signature) => isValid(signature, text, secret)),
      ),
    );
  };
}

/** An HMAC, or the hash of a text that contains the secret. */
export function hmacSignature(rule: SignatureRule): Check {
  const { algorithm = 'sha256', secretEncoding = 'text', signs = WHOLE_BODY } = rule;
  const isHash = signs.some(({ place }) => place === 'secret');
  return signatureCheck(rule, (signature, text, secret) => {
    const key = Buffer.from(secret, secretEncoding === 'text' ? 'utf8' : secretEncoding);
    const expected = isHash ? hash(algorithm, text, 'buffer') : createHmac(algorithm, key).update(text).digest();
    return signature.length === expected.length && timingSafeEqual(signature, expected);
  });
}

/** A signature that only the sender can create: Ed25519, ECDSA or RSA. It needs no secret. */
export function publicKeySignature(rule: SignatureRule, keys: readonly KeyObject[]): Check {
  const { algorithm = 'sha256' } = rule;
  const check = signatureCheck(rule, (signature, text) =>
    keys.some((key) => {
      const isEdwards = key.asymmetricKeyType?.startsWith('ed') === true;
      // Some senders omit the DER structure around the two numbers of an ECDSA signature.
      const dsaEncoding = key.asymmetricKeyType === 'ec' && signature.length === 64 ? 'ieee-p1363' : 'der';
      return verify(isEdwards ? null : algorithm, text, { key, dsaEncoding }, signature);
    }),
  );
  return (_secrets, webhook, nowMs) => check([''], webhook, nowMs);
}

const ED25519_PREFIX = Buffer.from('302a300506032b6570032100', 'hex');

/** Reads public keys or certificates: PEM, or one per line in base64 or, for Ed25519, in hex. Throws `FileError`. */
export function publicKeysIn(text: string): KeyObject[] {
  const blocks =
    text.match(/-----BEGIN [^-]+-----[^-]+-----END [^-]+-----/g) ?? text.split('\n').filter((line) => line.trim());
  try {
    if (blocks.length > 0) return blocks.map((block) => publicKeyIn(block.trim()));
  } catch {
    // The message of OpenSSL would not help.
  }
  throw new FileError('it must contain public keys or certificates: PEM, or one per line in base64 or hex');
}

function publicKeyIn(text: string): KeyObject {
  if (text.startsWith('-')) return createPublicKey(text);
  const bytes = Buffer.from(text, /^[\da-f]{64}$/i.test(text) ? 'hex' : 'base64');
  const key = bytes.length === 32 ? Buffer.concat([ED25519_PREFIX, bytes]) : bytes;
  return createPublicKey({ key, format: 'der', type: 'spki' });
}

/** https://www.standardwebhooks.com; the library checks the timestamp against the clock of this machine. */
export const standardWebhooks: Check = (secrets, webhook) => {
  const prefix = webhookPrefix(webhook);
  const headers = ['id', 'timestamp', 'signature'].map((name) => [
    `webhook-${name}`,
    headerOf(webhook, `${prefix}-${name}`) ?? '',
  ]);
  return secrets.find((secret) =>
    succeeds(() => new StandardWebhook(secret).verify(webhook.body, Object.fromEntries(headers), { jsonParse: false })),
  );
};

export const isStandardWebhooksSecret = (secret: string): boolean =>
  succeeds(() => new StandardWebhook(secret).sign('', new Date(0), ''));

function succeeds(call: () => unknown): boolean {
  try {
    call();
    return true;
  } catch {
    return false;
  }
}

/** `Authorization: Basic` (RFC 7617); the secret is `user:password`. */
export const basicPassword: Check = (secrets, webhook) => {
  const credentials = /^basic +(\S+)$/i.exec(headerOf(webhook, 'authorization') ?? '')?.[1] ?? '';
  return secrets.find((secret) => isSameText(Buffer.from(credentials, 'base64'), secret));
};

/** People paste base64 secrets into addresses without encoding them, and `+` means a space there. */
const spaced = (text: string): string => text.replaceAll('+', ' ');

/** A secret in a header or query parameter, with or without `Bearer`. */
export function sharedToken(place: 'header' | 'query', name: string): Check {
  if (place === 'query')
    return (secrets, { query }) => secrets.find((secret) => isSameText(spaced(query.get(name) ?? ''), spaced(secret)));
  return (secrets, webhook) => {
    const token = headerOf(webhook, name)?.replace(/^bearer +/i, '') ?? '';
    return secrets.find((secret) => isSameText(token, secret));
  };
}

/** Compares in constant time. A missing text can be passed as '', because no secret is empty. */
const isSameText = (given: string | Buffer, secret: string): boolean =>
  timingSafeEqual(hash('sha256', given, 'buffer'), hash('sha256', secret, 'buffer'));
