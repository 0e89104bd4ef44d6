// Checks signatures, passwords and tokens of webhooks, in constant time.
import { hash, type KeyObject, timingSafeEqual } from 'node:crypto';
import { stringify, parse } from 'node:querystring';
import { STEP_BYTES } from '../../../model/body/charsets.ts';
import type { Proof } from '../../../model/content.ts';
import { atOnce, type Steps } from '../../../lib/slices.ts';
import { headerOf, parameterOf, type Webhook } from '../webhook.ts';
import { Attempts } from './attempts.ts';
import {
  concatenated,
  lengthOf,
  listAt,
  type Pieces,
  piecesFor,
  signatureField,
  signaturesOf,
  signedForm,
  slotText,
} from './signed-text.ts';
import { hasSlot } from './template.ts';
import { appliesTo, isSignature, nameOf, type Signature, timesOf, type AuthScheme } from './auth-scheme.ts';

/** A sender signs with two keys while it replaces one. */
export const MAX_SIGNATURES = 8;
export const DIGEST_BYTES = { sha1: 20, sha256: 32, sha512: 64 };
/** Those of Ed25519 and of ECDSA with P-256 are the shortest. */
export const MIN_PUBLIC_SIGNATURE_BYTES = 64;

export type Verifier = {
  readonly ways: readonly AuthScheme[];
  /** The lines of the secret file. */
  readonly secrets: readonly string[];
  readonly publicKeys: readonly KeyObject[];
  /** A response tells anybody the HMAC of a `CHALLENGE_TEXT` with one of these secrets, so that proves nothing. */
  readonly signsChallenges?: boolean;
};

const MAX_CHALLENGE_LENGTH = 512;
/** The only texts whose HMAC a response can have. No JSON object, XML or form of several fields is one. */
export const CHALLENGE_TEXT = new RegExp(`^[\\w+/=.-]{1,${MAX_CHALLENGE_LENGTH}}$`);

const isChallenge = (pieces: Pieces): boolean =>
  lengthOf(pieces) <= MAX_CHALLENGE_LENGTH && CHALLENGE_TEXT.test(pieces.map(String).join(''));

/** `stale`: the signature is right, but its time is not recent. */
export type Refusal = 'wrong' | 'stale';

/** How the webhook proves that it comes from the sender. `nowMs` is the time of day. */
export const verify = (verifier: Verifier, webhook: Webhook, nowMs: number): Proof | Refusal =>
  atOnce(verifySteps(verifier, webhook, nowMs));

/** The same as `verify`. It pauses only for a large body. */
export function* verifySteps(verifier: Verifier, webhook: Webhook, nowMs: number): Steps<Proof | Refusal> {
  const check = { verifier, webhook, attempts: new Attempts(webhook.unpacked.length) };
  let refusal: Refusal = 'wrong';
  for (const way of verifier.ways) {
    if (!appliesTo(way, webhook)) continue;
    const result = isSignature(way) ? yield* verifySignature(way, check, nowMs) : verifySecret(way, verifier, webhook);
    if (typeof result !== 'string') return { way: nameOf(way), ...result };
    if (result === 'stale') refusal = result;
  }
  return refusal;
}

type Signed = Omit<Proof, 'way'>;
type Check = { readonly verifier: Verifier; readonly webhook: Webhook; readonly attempts: Attempts };
type Result = Signed | Refusal;

const resultFor = (secret: number, more?: Partial<Proof>): Result => (secret === -1 ? 'wrong' : { secret, ...more });

function verifySecret(way: Exclude<AuthScheme, Signature>, { secrets }: Verifier, webhook: Webhook): Result {
  switch (way.kind) {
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

/** Hashes, so that the time of a lookup reveals nothing about a secret. A source can have a thousand. */
const hashesOfSecrets = new WeakMap<readonly string[], ReadonlySet<string>>();

function verifyClientStates({ body }: Webhook, secrets: readonly string[]): Result {
  const hashes = hashesOfSecrets.get(secrets) ?? new Set(secrets.map((secret) => hash('sha256', secret)));
  hashesOfSecrets.set(secrets, hashes);
  let result: Result = 'wrong';
  for (const notice of listAt(body, ['value'])?.eachElement() ?? []) {
    if (!hashes.has(hash('sha256', notice.scalarAt(['clientState']) ?? ''))) return 'wrong';
    result = { secret: 0 };
  }
  return result;
}

function* verifySignature(way: Signature, check: Check, nowMs: number): Steps<Result> {
  if (way.isOutdated === true) return 'wrong';
  const { webhook } = check;
  const signatures = signaturesOf(way, webhook);
  const ofSent = yield* allSigned(signatures, check, webhook.bytes);
  // Some senders sign the body before they compress it.
  const proof =
    ofSent ?? (webhook.unpacked === webhook.bytes ? null : yield* allSigned(signatures, check, webhook.unpacked));
  if (proof === null) return 'wrong';
  if (!isRecent(way, webhook, nowMs)) return 'stale';
  return ofSent ?? { ...proof, isOfUnpacked: true };
}

const isRecent = (way: Signature, webhook: Webhook, nowMs: number): boolean =>
  timesOf(way).every((at) => Math.abs(nowMs - timeMs(slotText(at, way, webhook))) <= way.toleranceMs);

/** Whether the field has a signature of the right length. */
export const isWellFormed = (way: Signature, webhook: Webhook): boolean =>
  signaturesIn(way, signatureField(way, webhook)).some(({ bytes: { length } }) =>
    way.kind === 'hmac' ? length === DIGEST_BYTES[way.algorithm] : length >= MIN_PUBLIC_SIGNATURE_BYTES,
  );

/** Whether the webhook has a signature that another secret or key could have made just now. */
export function looksSigned({ ways }: Verifier, webhook: Webhook, nowMs: number): boolean {
  return ways.filter(isSignature).some((way) => {
    if (way.isOutdated === true || !appliesTo(way, webhook)) return false;
    const signatures = signaturesOf(way, webhook);
    return (
      signatures.length > 0 && signatures.every((one) => isWellFormed(one, webhook)) && isRecent(way, webhook, nowMs)
    );
  });
}

/** The proof of the first signature, if all are right. */
function* allSigned(signatures: readonly Signature[], check: Check, bytes: Buffer): Steps<Signed | null> {
  let first: Signed | null = null;
  for (const signature of signatures) {
    const proof = yield* signedBy(signature, check, bytes);
    if (proof === null) return null;
    first ??= proof;
  }
  return first;
}

/** Which secret made one of the signatures in the field, for one of the addresses that the sender may have used. */
function* signedBy(way: Signature, { verifier, webhook, attempts }: Check, bytes: Buffer): Steps<Signed | null> {
  const { secrets, publicKeys, signsChallenges = false } = verifier;
  const isLarge = webhook.unpacked.length > STEP_BYTES;
  const given = signaturesIn(way, signatureField(way, webhook)).filter(
    (one) => way.kind === 'public-key' || one.bytes.length === DIGEST_BYTES[way.algorithm],
  );
  if (given.length === 0) return null;
  if (isLarge && hasSlot(way.signs, 'form')) yield* signedForm(way, webhook.body);
  if (isLarge) yield;
  const piecesWith = piecesFor(way, webhook, bytes);
  if (piecesWith === null) return null;

  for (const [nthUrl, url] of (hasSlot(way.signs, 'url') ? urlsOf(way, webhook) : ['']).entries()) {
    if (nthUrl > 0 && attempts.areUsedUp) break;
    if (way.kind === 'public-key') {
      const text = concatenated(piecesWith(url, ''));
      for (const [nth, signature] of given.entries()) {
        if (nth > 0 && attempts.areUsedUp) break;
        for (const [secret, key] of publicKeys.entries()) {
          if (isLarge) yield;
          if (attempts.isSignedBy(key, way, text, signature.bytes)) return { secret };
        }
      }
      continue;
    }
    for (const [secret, line] of secrets.entries()) {
      if (isLarge) yield;
      const pieces = piecesWith(url, line);
      const expected = signsChallenges && isChallenge(pieces) ? null : attempts.digestOf(way, line, pieces);
      const position = given.findIndex((one) => expected !== null && timingSafeEqual(one.bytes, expected));
      if (position === -1) continue;
      const separator = given[1]?.before;
      return separator === undefined ? { secret } : { secret, several: { isFirst: position === 0, separator } };
    }
  }
  return null;
}

/** `before` is the text between it and the part before it. */
type Given = { readonly bytes: Buffer; readonly before: string };

const patterns = new Map<string, RegExp>();

function signaturesIn({ prefix, encoding, in: at }: Signature, written: string): Given[] {
  const pattern =
    patterns.get(prefix) ??
    new RegExp(`(?<=(^|[,;\\s]{1,3})${prefix.replaceAll(/[^\w=]/g, String.raw`\$&`)})[^,;\\s]+`, 'g');
  patterns.set(prefix, pattern);
  const field = at.place === 'query' && encoding === 'base64' ? written.replaceAll(' ', '+') : written;
  const given: Given[] = [];
  // Not with `matchAll`, which copies the expression for each webhook.
  pattern.lastIndex = 0;
  for (let found = pattern.exec(field); found !== null && given.length < MAX_SIGNATURES; found = pattern.exec(field))
    given.push({ bytes: Buffer.from(found[0], encoding), before: found[1] ?? '' });
  return given;
}

/** Senders sign with or without the port, and some escape the query anew. The likeliest come first. */
function urlsOf({ url, bodyHashIn }: Signature, webhook: Webhook): string[] {
  const { query, path = '' } = webhook;
  const [given = ''] = url?.split('?', 1) ?? [];
  const hasOtherPath = !given.endsWith(path);
  const addresses = url === undefined ? webhook.urls() : [hasOtherPath ? given.replace(/\/$/, '') + path : given];
  const bare = addresses.map((address) => address.replace(/^(https?:\/\/[^/]*?):\d+(?=\/|$)/, '$1'));
  const usual = bare.map((one) => one.replace(/^https?:\/\/[^/]*/, one.startsWith('https') ? '$&:443' : '$&:80'));
  const withPorts = [...addresses, ...bare, ...usual];
  const queries =
    query === ''
      ? ['']
      : [query, new URL(`http://host?${query}`).search.slice(1), stringify(parse(query, '&', '=', { maxKeys: 0 }))];
  const urls = queries.flatMap((one) => withPorts.map((address) => (one === '' ? address : `${address}?${one}`)));
  // A proxy can also change the query. That cannot be accepted if the event or its hash is there.
  const hasHash = bodyHashIn !== undefined && parameterOf(webhook, bodyHashIn) !== undefined;
  const needsQuery = hasHash || (webhook.unpacked.length === 0 && query !== '');
  return [...new Set(url === undefined || needsQuery || hasOtherPath ? urls : [url, ...urls])];
}

/** Unix time in seconds or milliseconds, or ISO 8601. NaN for other texts. */
export function timeMs(text = ''): number {
  if (!/^\d+$/.test(text)) return Date.parse(text);
  return Number(text) * (text.length > 11 ? 1 : 1_000);
}
