// Parses the headers that identify a request.
import { randomUUID } from 'node:crypto';
import type { IncomingHttpHeaders, IncomingMessage } from 'node:http';
import { ProblemError } from '../response/problems.ts';

// Safe to repeat in headers, JSON and log lines.
const REQUEST_ID = /^[A-Za-z0-9._:+/=@-]{1,128}$/;
const ATTEMPT_ID = /^[A-Za-z0-9-]{1,64}$/;
export const MAX_KEY_LENGTH = 255;
const BARE_KEY = /^[\x20\x21\x23-\x2b\x2d-\x5b\x5d-\x7e]+$/;
// A quoted string (RFC 9651, section 3.3.3).
const QUOTED_KEY = /^"((?:[\x20\x21\x23-\x5b\x5d-\x7e]|\\["\\])+)"$/;

const ABSOLUTE_FORM = /^https?:\/\/([^/?#]*)(.*)$/i;

/**
 * The path and query of the request target. Some clients send the whole URL, whose host then replaces the Host header
 * (RFC 9112, section 3.2.2).
 */
export function originForm({ url = '/', headers }: Pick<IncomingMessage, 'url' | 'headers'>): string {
  const [, host, target = ''] = (url.startsWith('/') ? null : ABSOLUTE_FORM.exec(url)) ?? [];
  if (host === undefined) return url;
  headers.host = host;
  return target.startsWith('/') ? target : `/${target}`;
}

/** The X-Request-Id of the client if valid, else a new one. */
export function requestIdOf(headers: IncomingHttpHeaders): string {
  const given = headers['x-request-id'];
  return typeof given === 'string' && REQUEST_ID.test(given) ? given : randomUUID();
}

/** The X-Attempt-Id of the proxy, or undefined. Call it only for a trusted proxy. */
export function attemptIdOf(headers: IncomingHttpHeaders): string | undefined {
  const given = headers['x-attempt-id'];
  return typeof given === 'string' && ATTEMPT_ID.test(given) ? given : undefined;
}

/**
 * The Idempotency-Key without quotes, or undefined. The draft standard quotes it
 * (draft-ietf-httpapi-idempotency-key-header-07), most clients do not. Throws a `bad-request` problem for an invalid
 * key: ignoring it could save an item twice.
 */
export function idempotencyKeyOf(headers: IncomingHttpHeaders): string | undefined {
  const given = headers['idempotency-key'];
  if (given === undefined) return undefined;
  const text = String(given);
  const key = BARE_KEY.test(text) ? text : QUOTED_KEY.exec(text)?.[1]?.replaceAll(/\\(["\\])/g, '$1');
  if (key === undefined || key.length > MAX_KEY_LENGTH) {
    throw new ProblemError(
      'bad-request',
      `Idempotency-Key must be one key of 1 to ${MAX_KEY_LENGTH} printable ASCII characters, in double quotes if one is a comma, quote or backslash`,
    );
  }
  return key;
}
