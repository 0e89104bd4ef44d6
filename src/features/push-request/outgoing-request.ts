// Makes the request for an item, and signs it. `items listen` uses it too, so it imports no package.
import { createHmac } from 'node:crypto';
import type { Freshness } from '../../../client/contract.ts';
import { firstSecretSegment, isCredentialName, isCredentialParameter } from '../../model/credentials.ts';
import { spelled } from '../../model/header-case.ts';
import { IN_BODY } from '../sources/secret-marks.ts';
import { type AuthScheme, fieldOf, isSignature, USUAL_TOLERANCE_MS } from '../sources/signing/auth-scheme.ts';
import { signAnew, type Signer } from '../sources/signing/sign-anew.ts';
import { spellingsOf } from '../sources/webhook.ts';
import { passedHeaders } from './passed-headers.ts';
import type { PulledItem } from './pulled-items.ts';

export type OutgoingRequest = {
  readonly method: string;
  readonly url: URL;
  /** By names in lower case. */
  readonly headers: Readonly<Record<string, string>>;
  /** How a name is written. */
  readonly spell?: (name: string) => string;
  readonly body: Buffer;
};

/** What all requests to an endpoint have in common. */
export type Destination = {
  readonly url: URL;
  /** By default POST, or that of an original request. */
  readonly method?: string | undefined;
  /** Whether `url` is kept as a secret. Any part of it can then be what protects the endpoint. */
  readonly isUrlSecret?: boolean;
  /** Whether the sub-path of an original request is added to `url`. */
  readonly appendPath?: boolean | undefined;
  /** Each signs the request by Standard Webhooks. */
  readonly keys: readonly Buffer[];
  /** By names in lower case. They replace those of the request. */
  readonly headers: Readonly<Record<string, string>>;
  /** Signs an original request in the scheme of its sender; null if there is no secret for it. */
  readonly signerOf: (item: PulledItem) => Signer | null;
};

export type Prepared = OutgoingRequest & {
  /** Why it lacks the signature that a handler for its sender expects; null if it has it, or needs none. */
  readonly unsigned: string | null;
};

const USER_AGENT = { 'user-agent': 'item-integration' };
/** A sender can have its own `webhook-id`. */
const ID_HEADER = 'item-integration-id';
const FRESHNESS_HEADER = 'item-integration-freshness';
const SPACE_HEADER = 'item-integration-space';
const OBJECT_HEADER = 'item-integration-version-of';
const NUMBER_HEADER = 'item-integration-version-number';
/** PHP and other CGI servers read `_` and `.` in a name like `-`. */
const isTrustedHeader = (name: string): boolean =>
  [FRESHNESS_HEADER, SPACE_HEADER, OBJECT_HEADER, NUMBER_HEADER].includes(name.replaceAll(/[_.]/g, '-'));

/** A signed time must still be recent when the request arrives, also by a clock that differs. */
const MAX_SHARED_AGE_MS = USUAL_TOLERANCE_MS - 60_000;

type Headers = Readonly<Record<string, string>>;

/** The key in a secret of Standard Webhooks. */
export const keyIn = (secret: string): Buffer => Buffer.from(secret.replace(/^whsec_/, ''), 'base64');

/** The original request if the pull has asked for it, otherwise the item as JSON. `nowMs` is the time of day. */
export function requestFor(
  item: PulledItem,
  destination: Destination,
  nowMs: number,
  freshness: Freshness | null = null,
): Prepared {
  const { url, method, keys } = destination;
  const added = {
    ...destination.headers,
    ...(freshness && { [FRESHNESS_HEADER]: freshness }),
    ...(item.space && { [SPACE_HEADER]: item.space }),
    ...(item.versionOf !== undefined && {
      // A key can have line breaks, and any other character.
      [OBJECT_HEADER]: encodeURIComponent(item.versionOf),
      [NUMBER_HEADER]: String(item.versionNumber),
    }),
  };
  if (item.original === undefined) {
    const ours = standardHeaders({}, item.id, item.json, keys, nowMs);
    const type = item.json.length > 0 && { 'content-type': 'application/json' };
    const headers = { ...type, ...USER_AGENT, ...ours, ...added };
    return { method: method ?? 'POST', url, headers, body: item.json, unsigned: null };
  }

  const { bodyBase64, ways, ...head } = item.original;
  const body = item.originalBody ?? Buffer.from(bodyBase64, 'base64');
  const request = { ...head, method: method ?? head.method, body };
  const signed = signAnew(request, destination.signerOf(item), { url: addressFor(destination, head.path), nowMs });
  const isNeeded = (name: string): boolean => Object.hasOwn(item.headers ?? {}, name) || isRead(name, ways);
  // A handler trusts the freshness, the space and the version, so they never come from the sender.
  const passed = Object.entries(passedHeaders(signed.headers, isNeeded));
  const ofSender = Object.fromEntries(passed.filter(([name]) => !isTrustedHeader(name)));
  const ours = standardHeaders(ofSender, item.id, signed.body, keys, nowMs);
  const came = (name: string): boolean =>
    name === 'content-length' || Object.hasOwn(ofSender, name) || head.withheld?.includes(`header:${name}`) === true;
  return {
    ...signed,
    url: new URL(signed.url),
    headers: { ...USER_AGENT, ...ofSender, ...ours, [ID_HEADER]: item.id, ...added },
    spell: (name) => (came(name) ? spelled(name, head.spelling) : name),
    unsigned: ways.length === 0 && head.proof === undefined ? null : signed.unsigned,
  };
}

/** The service takes no sub-path that could lead out of the address. */
function addressFor({ url, appendPath }: Destination, path: string | undefined): string {
  if (appendPath !== true || path === undefined) return url.href;
  const below = new URL(url);
  below.pathname = url.pathname.replace(/\/$/, '') + path;
  return below.href;
}

/** Whether a handler needs this header to check one of these ways. */
const isRead = (name: string, ways: readonly AuthScheme[]): boolean =>
  ways
    .flatMap((way) => [fieldOf(way), ...(isSignature(way) ? way.signs : [])])
    .some((at) => at.place === 'header' && spellingsOf(at.name).includes(name));

/**
 * The headers of https://www.standardwebhooks.com. If the sender has them too, our signatures join its own and share its
 * id and time. Its package computes SHA-256 in JavaScript, which takes longer than a whole push.
 */
function standardHeaders(
  ofSender: Headers,
  itemId: string,
  body: Buffer,
  keys: readonly Buffer[],
  nowMs: number,
): Headers {
  const now = String(Math.floor(nowMs / 1_000));
  const { 'webhook-id': id = itemId, 'webhook-timestamp': time = now, 'webhook-signature': signature = '' } = ofSender;
  if (keys.length === 0) return { 'webhook-id': id, 'webhook-timestamp': time };
  const sign = (start: string): string =>
    keys.map((key) => `v1,${createHmac('sha256', key).update(start).update(body).digest('base64')}`).join(' ');

  // Cloudflare Stream and others have their own formats under these names.
  const isStandard = /^\d{1,10}$/.test(time) && /^(?:v\w+,[\w+/=-]+(?: |$))*$/.test(signature);
  if (!isStandard)
    return { 'item-integration-timestamp': now, 'item-integration-signature': sign(`${itemId}.${now}.`) };
  // With an old time, a handler would reject the signature of the sender, and ours with it.
  const isRecent = Math.abs(nowMs - Number(time) * 1_000) <= MAX_SHARED_AGE_MS;
  const [timestamp, others] = isRecent ? [time, signature] : [now, ''];
  const all = `${others} ${sign(`${id}.${timestamp}.`)}`.trimStart();
  return { 'webhook-id': id, 'webhook-timestamp': timestamp, 'webhook-signature': all };
}

const MAX_NAMED = 5;
const MAX_NAME_LENGTH = 50;

/** The credentials of the first request that this one lacks, like `query:code`. The sender chose the names, so they are cut. */
export function lackingIn({ headers, url }: OutgoingRequest, { original }: PulledItem): string[] {
  const isSent = (at: string): boolean =>
    at.startsWith('header:') ? Object.hasOwn(headers, at.slice(7)) : url.searchParams.has(at.slice(6));
  const lacking = (original?.withheld ?? []).filter((at) => at !== IN_BODY && !isSent(at));
  return lacking.slice(0, MAX_NAMED).map((at) => at.slice(0, MAX_NAME_LENGTH).replaceAll(/[^!-~]/g, '?'));
}

/** A shorter value could be a part of any answer. */
export const MIN_SECRET_LENGTH = 8;
/** Of a value whose name says that it is a secret. */
const MIN_NAMED_LENGTH = 4;

/** What an endpoint could repeat of our credentials, the longest first. Error pages often quote the address or a header. */
export function credentialsIn({ url, isUrlSecret, headers }: Destination, secrets: readonly string[]): string[] {
  const values = Object.values(headers).flatMap((value) => [value, value.split(' ').at(-1) ?? '']);
  const written = url.search.split(/[?&]/).map((field) => field.replace(/^[^=]*=(?=[^=])/, '').replace(/=+$/, ''));
  const logins = values.flatMap((value) =>
    /^basic /i.test(value) ? Buffer.from(value.slice(6), 'base64').toString() : [],
  );
  const passwords = [...secrets, ...logins].flatMap((secret) => [secret, secret.slice(secret.indexOf(':') + 1)]);
  const all = [
    ...passwords,
    ...values,
    url.password,
    ...url.searchParams.values(),
    ...written,
    ...secretsInPath(url.pathname),
  ];
  const long = all.filter(({ length }) => length >= MIN_SECRET_LENGTH);
  const named = [...url.searchParams, ...Object.entries(headers)]
    .filter(([name, value]) => value.length >= MIN_NAMED_LENGTH && isCredentialParameter(name, value))
    .map(([, value]) => value.replace(/^\w+ (?=\S)/, ''));
  return [...new Set([...long, ...named, ...(isUrlSecret === true ? partsOf(url) : [])])].toSorted(
    (a, b) => b.length - a.length,
  );
}

export const isUnusualWord = (word: string): boolean => firstSecretSegment([word]) === 0;

/** What a sent request hides. A plain word such as `comments` counts only within its path, because errors have such words. */
function secretsInPath(path: string): string[] {
  const segments = path.split('/');
  const hidden = segments.slice(firstSecretSegment(segments));
  return [...hidden.filter(isUnusualWord), ...hidden.join('/').split(/\/(?=\/|$)/)];
}

/** Such as `hooks`, `v1` and `127`. Withheld by itself, it would garble other text. */
const ORDINARY = /^(?:[a-z]*|.{0,3})$/;

/** Path and query as a whole, and what an error could name alone: a token, a topic, or a subdomain that nobody can guess. */
function partsOf({ hostname, pathname, search, searchParams }: URL): string[] {
  const segments = pathname.split('/').filter((segment) => segment !== '');
  const tokens = [hostname.replace(/\..*/, ''), ...segments, ...searchParams.values()];
  const topic = segments.slice(-1).filter(({ length }) => length >= MIN_SECRET_LENGTH);
  return [...topic, ...[pathname, search, ...tokens].filter((part) => !ORDINARY.test(part))];
}

/** The values in a stored request that look like credentials. An earlier release has stored them, or its source asks for them. */
export function credentialsOf({ original }: PulledItem): string[] {
  const { headers = {}, query = '' } = original ?? {};
  const found = [
    ...Object.entries(headers).filter(([name]) => isCredentialName(name)),
    ...[...new URLSearchParams(query)].filter(([name, value]) => isCredentialParameter(name, value, query)),
  ];
  return found.map(([, value]) => value).filter(({ length }) => length >= MIN_SECRET_LENGTH);
}
