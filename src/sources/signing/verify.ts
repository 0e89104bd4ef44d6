// Checks signatures, passwords and tokens of webhooks, in constant time.
import { hash, type KeyObject, timingSafeEqual } from 'node:crypto';
import { stringify, parse } from 'node:querystring';
import type { Proof } from '../../items/content.ts';
import { headerOf, parameterOf, type Webhook } from '../webhook.ts';
import { isSignedBy } from './public-keys.ts';
import { digestOf, membersOf, type Pieces, signaturesOf, signedPieces, slotText, textAt } from './signed-text.ts';
import { hasSlot } from './template.ts';
import { appliesTo, isSignature, nameOf, type Signature, timesOf, type AuthScheme } from './auth-scheme.ts';

/** A sender signs with two keys while it replaces one. */
const MAX_SIGNATURES = 8;
const DIGEST_BYTES = { sha1: 20, sha256: 32, sha512: 64 };
/** Those of Ed25519 and of ECDSA with P-256 are the shortest. */
const MIN_PUBLIC_SIGNATURE_BYTES = 64;

export type Verifier = {
  readonly ways: readonly AuthScheme[];
  /** The lines of the secret file. */
  readonly secrets: readonly string[];
  readonly publicKeys: readonly KeyObject[];
};

/** `stale`: the signature is right, but its time is not recent. */
export type Refusal = 'wrong' | 'stale';

/** How the webhook proves that it comes from the sender. `nowMs` is the time of day. */
export function verify(verifier: Verifier, webhook: Webhook, nowMs: number): Proof | Refusal {
  let refusal: Refusal = 'wrong';
  for (const way of verifier.ways) {
    const result = appliesTo(way, webhook) ? verifyScheme(way, verifier, webhook, nowMs) : 'wrong';
    if (typeof result !== 'string') return { way: nameOf(way), ...result };
    if (result === 'stale') refusal = result;
  }
  return refusal;
}

type Result = Omit<Proof, 'way'> | Refusal;

const resultFor = (secret: number, more?: Partial<Proof>): Result => (secret === -1 ? 'wrong' : { secret, ...more });

function verifyScheme(way: AuthScheme, verifier: Verifier, webhook: Webhook, nowMs: number): Result {
  const { secrets } = verifier;
  switch (way.kind) {
    case 'hmac':
    case 'public-key':
      return way.isOutdated === true ? 'wrong' : verifySignature(way, verifier, webhook, nowMs);
    case 'basic': {
      const credentials = /^basic +(\S+)$/i.exec(headerOf(webhook, 'authorization') ?? '')?.[1] ?? '';
      return resultFor(indexAmong(secrets, Buffer.from(credentials, 'base64')));
    }
    case 'token':
      if (way.in.place === 'header') return verifyToken(headerOf(webhook, way.in.name) ?? '', secrets);
      return resultFor(indexAmong(secrets.map(spaced), spaced(parameterOf(webhook, way.in.name) ?? '')));
    case 'client-state':
      return verifyClientStates(webhook, secrets);
  }
}

/** People paste base64 secrets into addresses without encoding them, and `+` means a space there. */
const spaced = (text: string): string => text.replaceAll('+', ' ');

/** Compares in constant time. A missing text can be passed as '', because no secret is empty. */
function indexAmong(secrets: readonly string[], given: string | Buffer): number {
  const digest = hash('sha256', given, 'buffer');
  return secrets.findIndex((secret) => timingSafeEqual(digest, hash('sha256', secret, 'buffer')));
}

/** The word `Bearer` can be a part of the secret, or stand before it. */
function verifyToken(header: string, secrets: readonly string[]): Result {
  const whole = indexAmong(secrets, header);
  if (whole !== -1) return { secret: whole };
  return resultFor(indexAmong(secrets, header.replace(/^bearer +/i, '')), { isBearer: true });
}

function verifyClientStates({ body }: Webhook, secrets: readonly string[]): Result {
  const notices = membersOf(body)?.at(['value'])[0]?.elements ?? [];
  // Hashes, so that the time of a lookup reveals nothing about a secret.
  const hashes = new Set(secrets.map((secret) => hash('sha256', secret)));
  const isGenuine = notices.every((notice) => hashes.has(hash('sha256', notice.scalarAt(['clientState']) ?? '')));
  return notices.length > 0 && isGenuine ? { secret: 0 } : 'wrong';
}

function verifySignature(way: Signature, verifier: Verifier, webhook: Webhook, nowMs: number): Result {
  const signatures = signaturesOf(way, webhook);
  const signerOf = (bytes: Buffer): number => {
    const signers = signatures.map((one) => signerIndex(one, verifier, webhook, bytes));
    return signers.includes(-1) ? -1 : (signers[0] ?? -1);
  };
  let result = resultFor(signerOf(webhook.bytes));
  // Some senders sign the body before they compress it.
  if (result === 'wrong' && webhook.unpacked !== webhook.bytes)
    result = resultFor(signerOf(webhook.unpacked), { isOfUnpacked: true });
  if (result === 'wrong') return result;
  return isRecent(way, webhook, nowMs) ? result : 'stale';
}

const isRecent = (way: Signature, webhook: Webhook, nowMs: number): boolean =>
  timesOf(way).every((at) => Math.abs(nowMs - timeMs(slotText(at, way, webhook))) <= way.toleranceMs);

/** Whether the webhook has a signature that another secret or key could have made just now. */
export function looksSigned({ ways }: Verifier, webhook: Webhook, nowMs: number): boolean {
  const isWellFormed = (way: Signature): boolean =>
    signaturesIn(way, textAt(webhook, way.in) ?? '').some(({ length }) =>
      way.kind === 'hmac' ? length === DIGEST_BYTES[way.algorithm] : length >= MIN_PUBLIC_SIGNATURE_BYTES,
    );
  return ways.filter(isSignature).some((way) => {
    if (way.isOutdated === true || !appliesTo(way, webhook)) return false;
    const signatures = signaturesOf(way, webhook);
    return signatures.length > 0 && signatures.every(isWellFormed) && isRecent(way, webhook, nowMs);
  });
}

/** Which secret made one of the signatures in the field, for one of the addresses that the sender may have used; or -1. */
function signerIndex(way: Signature, { secrets, publicKeys }: Verifier, webhook: Webhook, bytes: Buffer): number {
  const given = signaturesIn(way, textAt(webhook, way.in) ?? '');
  if (given.length === 0) return -1;
  const urls = hasSlot(way.signs, 'url') ? urlsOf(way, webhook) : [''];
  const isSignedWith = (secret: string, isRight: (pieces: Pieces) => boolean): boolean =>
    urls.some((url) => {
      const pieces = signedPieces(way, webhook, { bytes, url, secret });
      return pieces !== null && isRight(pieces);
    });

  if (way.kind === 'public-key') {
    return publicKeys.findIndex((key) =>
      isSignedWith('', (pieces) => {
        const text = Buffer.concat(pieces.map((piece) => Buffer.from(piece)));
        return given.some((signature) => isSignedBy(key, way.algorithm, text, signature));
      }),
    );
  }
  return secrets.findIndex((secret) =>
    isSignedWith(secret, (pieces) => {
      const expected = digestOf(way, secret, pieces);
      return given.some((signature) => signature.length === expected?.length && timingSafeEqual(signature, expected));
    }),
  );
}

const patterns = new Map<string, RegExp>();

function signaturesIn({ prefix, encoding, in: at }: Signature, written: string): Buffer[] {
  const pattern =
    patterns.get(prefix) ??
    new RegExp(`(?<=(?:^|[,;\\s])${prefix.replaceAll(/[^\w=]/g, String.raw`\$&`)})[^,;\\s]+`, 'g');
  patterns.set(prefix, pattern);
  const field = at.place === 'query' && encoding === 'base64' ? written.replaceAll(' ', '+') : written;
  const found = field.match(pattern) ?? [];
  return found.slice(0, MAX_SIGNATURES).map((text) => Buffer.from(text, encoding));
}

/** Senders sign with or without the port, and some escape the query anew. */
function urlsOf({ url, bodyHashIn }: Signature, webhook: Webhook): string[] {
  const { query } = webhook;
  const addresses = url === undefined ? webhook.urls() : [url.split('?', 1)[0] ?? ''];
  const withPorts = addresses.flatMap((address) => {
    const bare = address.replace(/^(https?:\/\/[^/]*?):\d+(?=\/|$)/, '$1');
    return [address, bare, bare.replace(/^https?:\/\/[^/]*/, bare.startsWith('https') ? '$&:443' : '$&:80')];
  });
  const queries =
    query === ''
      ? ['']
      : [query, new URL(`http://host?${query}`).search.slice(1), stringify(parse(query, '&', '=', { maxKeys: 0 }))];
  const urls = queries.flatMap((one) => withPorts.map((address) => (one === '' ? address : `${address}?${one}`)));
  // A proxy can also change the query. That cannot be accepted if the event or its hash is there.
  const hasHash = bodyHashIn !== undefined && parameterOf(webhook, bodyHashIn) !== undefined;
  const needsQuery = hasHash || (webhook.unpacked.length === 0 && query !== '');
  return [...new Set(url === undefined || needsQuery ? urls : [url, ...urls])];
}

/** Unix time in seconds or milliseconds, or ISO 8601. NaN for other texts. */
export function timeMs(text = ''): number {
  if (!/^\d+$/.test(text)) return Date.parse(text);
  return Number(text) * (text.length > 11 ? 1 : 1_000);
}
