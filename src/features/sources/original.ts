// Keeps the request of a webhook as it came, without its credentials.
import { isUtf8 } from 'node:buffer';
import { unescape } from 'node:querystring';
import { STEP_BYTES } from '../../model/body/charsets.ts';
import { charsetOf } from '../../model/body/media-type.ts';
import type { NewItem, Original, Proof } from '../../model/content.ts';
import { isCredentialName, isCredentialParameter, repeatsUrl } from '../../model/credentials.ts';
import { spellingOf } from '../../model/header-case.ts';
import { decoded, encoded, inJsonString } from '../../model/long-text.ts';
import type { Steps } from '../../lib/slices.ts';
import type { Source } from './source.ts';
import { filteredQuery, type Webhook } from './webhook.ts';

/** A push with one of these would be malformed. */
export const OF_CONNECTION: ReadonlySet<string> = new Set([
  'connection',
  'content-length',
  'expect',
  'http2-settings',
  'keep-alive',
  'proxy-connection',
  'te',
  'trailer',
  'transfer-encoding',
  'upgrade',
]);
/** Also those that our proxy adds. */
const NOT_OF_SENDER = new Set([
  ...OF_CONNECTION,
  'x-attempt-id',
  'x-forwarded-by',
  'x-forwarded-for',
  'x-forwarded-proto',
  'x-last-attempt',
]);
/** A shorter secret could be a part of any value. */
export const MIN_SEARCHED_LENGTH = 8;

/** Everything but the body. `proof` is missing if the source asks for none. */
export function requestHeadOf(webhook: Webhook, source: Source, proof: Proof | undefined): Original {
  const withheld = new Set<string>();
  const secret = source.signer?.secrets[proof?.secret ?? 0] ?? '';
  const hasSecret = (value: string): boolean =>
    secret.length >= MIN_SEARCHED_LENGTH &&
    (value.includes(secret) || (value.includes('%') && unescape(value).includes(secret)));
  // Then the content has all of it anyway.
  const isEventInQuery = webhook.unpacked.length === 0 && webhook.body.utf8.length > 0;
  const looksSecret = (place: 'header' | 'query', name: string, value: string): boolean =>
    place === 'header'
      ? isCredentialName(name) || repeatsUrl(name)
      : isCredentialParameter(name, value, webhook.query) && !isEventInQuery;
  const isKept = (place: 'header' | 'query', name: string, value: string): boolean => {
    const at = `${place}:${name}`;
    const isCredential =
      source.secretFields.has(at) ||
      webhook.emptied?.includes(at) === true ||
      hasSecret(value) ||
      (looksSecret(place, name, value) && !source.usedFields.has(at));
    if (isCredential) withheld.add(at);
    return !isCredential;
  };
  const headers: Record<string, string> = {};
  for (const name of Object.keys(webhook.headers)) {
    const value = String(webhook.headers[name]);
    if (!NOT_OF_SENDER.has(name) && isKept('header', name, value)) headers[name] = value;
  }
  const query = webhook.query && filteredQuery(webhook.query, (name, value) => isKept('query', name, value));
  const spelling = spellingOf(webhook.headerNames?.filter((name) => !NOT_OF_SENDER.has(name.toLowerCase())) ?? []);
  const { path = '' } = webhook;
  if (hasSecret(path)) withheld.add('path');
  return {
    method: webhook.method,
    ...(path !== '' && !withheld.has('path') && { path }),
    query,
    headers,
    ...(spelling !== undefined && { spelling }),
    ...(withheld.size > 0 && { withheld: [...withheld] }),
    ...(proof !== undefined && { proof }),
  };
}

/** The item as it would be stored today: earlier releases knew fewer names of credentials. `source` may be gone. */
export function withoutCredentials<Stored extends NewItem>(item: Stored, source: Source | undefined): Stored {
  const { original, details } = item;
  if (original === undefined) return item;
  const found = new Set<string>();
  const isKept = (at: string, looksSecret: boolean): boolean => {
    if (!looksSecret || source?.usedFields.has(at) === true) return true;
    found.add(at);
    return false;
  };
  const headers = Object.entries(original.headers).filter(([name]) =>
    isKept(`header:${name}`, isCredentialName(name) && !Object.hasOwn(details.headers ?? {}, name)),
  );
  const isEventInQuery = original.body?.length === 0 && item.content.text !== '';
  const query =
    original.query === '' || isEventInQuery
      ? original.query
      : filteredQuery(original.query, (name, value) =>
          isKept(`query:${name}`, isCredentialParameter(name, value, original.query)),
        );
  if (found.size === 0) return item;
  const withheld = [...new Set([...(original.withheld ?? []), ...found])];
  return { ...item, original: { ...original, query, headers: Object.fromEntries(headers), withheld } };
}

/** A search for a longer text can take the product of both lengths. */
const SEARCHED_BYTES = 200;
const MAX_CANDIDATES = 8;

/** -1 also if the body has many other texts that begin like the content. */
function indexOfContent(body: Buffer, content: Buffer): number {
  const start = content.subarray(0, SEARCHED_BYTES);
  for (let at = body.indexOf(start), tries = 1; at !== -1; at = body.indexOf(start, at + 1), tries++) {
    if (content.equals(body.subarray(at, at + content.length))) return at;
    if (tries === MAX_CANDIDATES) break;
  }
  return -1;
}

/** Redis closes the connection of a commit with an argument over 16 MiB, see redis.conf. The rest is for the headers. */
export const MAX_STORED_BODY_BYTES = 15_728_640;
/** The size of each byte in a JSON string. */
const ESCAPED_BYTES = Uint8Array.from({ length: 256 }, (_, code) => inJsonString(String.fromCharCode(code)).length);
const MAX_ESCAPED_BYTES = Math.max(...ESCAPED_BYTES);

function* fitsAsText(parts: readonly Buffer[]): Steps<boolean> {
  if (parts.reduce((sum, { length }) => sum + length, 0) * MAX_ESCAPED_BYTES <= MAX_STORED_BODY_BYTES) return true;
  let bytes = 0;
  for (const part of parts)
    for (let at = 0; at < part.length && bytes <= MAX_STORED_BODY_BYTES; at += STEP_BYTES, yield)
      bytes += escapedSizeOf(part.subarray(at, at + STEP_BYTES));
  return bytes <= MAX_STORED_BODY_BYTES;
}

function escapedSizeOf(bytes: Buffer): number {
  let size = 0;
  for (let at = 0; at < bytes.length; at++) size += ESCAPED_BYTES[bytes[at] as number] as number;
  return size;
}

/** Adds only what the content lacks of the body. Null if that is too large to be stored, which no received body is. */
export function* withBody(head: Original, body: Buffer, content: Buffer): Steps<Original | null> {
  if (body === content) return head;
  const at = indexOfContent(body, content);
  if (at !== -1 && isUtf8(body)) {
    if (body.length === content.length) return head;
    const [before, after] = [body.subarray(0, at), body.subarray(at + content.length)];
    if (yield* fitsAsText([before, after])) return { ...head, around: [yield* decoded(before), yield* decoded(after)] };
  }
  return fitsInBase64(body) ? { ...head, body } : null;
}

const fitsInBase64 = ({ length }: Buffer): boolean => (length * 4) / 3 <= MAX_STORED_BODY_BYTES;

/** For a request that was changed after `withBody`. */
export function* fitsStore({ body, around = ['', ''] }: Original): Steps<boolean> {
  if (body !== undefined) return fitsInBase64(body);
  return yield* fitsAsText([yield* encoded(around[0]), yield* encoded(around[1])]);
}

/** The head for a body that was cut from the one that came: that is in UTF-8 and not compressed. */
export function headOfCut(head: Original): Original {
  const { 'content-encoding': _coding, ...headers } = head.headers;
  const type = headers['content-type'];
  if (type === undefined || charsetOf(type) === null) return { ...head, headers };
  return { ...head, headers: { ...headers, 'content-type': type.replace(/(;\s*charset=)[^;]*/i, '$1utf-8') } };
}

/** The head for an element without its envelope. */
export const headOfPartial = ({ method, path, proof }: Original): Original => ({
  method,
  ...(path !== undefined && { path }),
  query: '',
  headers: { 'content-type': 'application/json' },
  isPartial: true,
  ...(proof !== undefined && { proof }),
});
