// The headers in the OpenAPI document.
import { z } from 'zod';

const header = (description: string, pattern?: RegExp) =>
  (pattern === undefined ? z.string() : z.string().regex(pattern)).meta({ description });

/** Response headers. Each operation says which ones are optional. */
export const HEADERS = {
  'X-Request-Id': header(
    'The id that the client sent, or a new one. It is in every log line of the request.',
    /^[A-Za-z0-9._:+/=@-]{1,128}$/,
  ),
  traceparent: header(
    'The trace of the request (W3C Trace Context), if tracing is on. It continues a traceparent that the client sent. Probes and the feed have none.',
    /^00-[0-9a-f]{32}-[0-9a-f]{16}-0[01]$/,
  ),
  Location: header(
    'The path of the item, after the path that a proxy removes, if any.',
    /^(\/[\w.~%-]+)*\/v1\/items\/[0-9-]+$/,
  ),
  ETag: header(
    'The version of the response (RFC 9110, section 8.8.3). It is strong, or weak if a proxy compressed the response. If-None-Match accepts both.',
    /^(W\/)?"[^"]+"$/,
  ),
  'Cache-Control': z
    .enum(['no-cache', 'no-store', 'no-store, no-transform'])
    .meta({ description: 'Revalidate stored responses before use, because items can be erased.' }),
  'Content-Disposition': header('Browsers save the response instead of showing it.', /^attachment$/),
  Link: header('The next page, as rel="next" (RFC 8288).'),
  Allow: header('The supported methods.', /^[A-Z-]+(, [A-Z-]+)*$/),
  'Retry-After': header('Wait this many seconds, then retry the request.', /^[1-9]\d*$/),
  'Accept-Encoding': header('The supported content encodings, if the body had another one.'),
  'WWW-Authenticate': header(
    'The required authentication (RFC 9110, section 11.6.1).',
    /^(Bearer|Basic) realm="items"/,
  ),
  'RateLimit-Policy': header(
    'The limit of each client, if there is one: q requests and items every w seconds (draft-ietf-httpapi-ratelimit-headers-10).',
    /^"default";q=\d+;w=\d+$/,
  ),
  RateLimit: header(
    'The client can send r more requests and items now, and further ones after t seconds.',
    /^"default";r=\d+;t=\d+$/,
  ),
  'Idempotent-Replayed': z
    .literal('true')
    .meta({ description: 'An earlier request with this Idempotency-Key saved the item.' }),
  'Preference-Applied': header('The applied preferences (RFC 7240, section 3).'),
} as const;

export type HeaderName = keyof typeof HEADERS;

/** Each once as a component, so that responses refer to it. */
const ALWAYS = mapHeaders((name) => HEADERS[name].meta({ ...HEADERS[name].meta(), header: { id: name } }));
const SOMETIMES = mapHeaders((name) => HEADERS[name].optional().meta({ header: { id: `${name}-optional` } }));

function mapHeaders(create: (name: HeaderName) => z.ZodType): Readonly<Record<HeaderName, z.ZodType>> {
  const names = Object.keys(HEADERS) as HeaderName[];
  return Object.fromEntries(names.map((name) => [name, create(name)])) as Record<HeaderName, z.ZodType>;
}

/** The headers of a response. Every response has X-Request-Id, and can have a rate limit and a trace. */
export function headersOf(always: readonly HeaderName[], sometimes: readonly HeaderName[] = []) {
  return z.object(
    Object.fromEntries([
      ...(['X-Request-Id', ...always] as const).map((name) => [name, ALWAYS[name]]),
      ...(['RateLimit-Policy', 'RateLimit', 'traceparent', ...sometimes] as const).map((name) => [
        name,
        SOMETIMES[name],
      ]),
    ]),
  );
}

const requestHeader = (id: string, description: string, example?: string, text = z.string()) =>
  text.optional().meta({ param: { id }, description, ...(example !== undefined && { examples: [example] }) });

/** Request headers. All are optional. */
export const REQUEST_HEADERS = {
  'X-Request-Id': requestHeader(
    'X-Request-Id',
    'An id for the request: 1 to 128 of the characters A-Z a-z 0-9 . _ : + / = @ -. The service replaces an invalid one.',
    'f81d4fae-7dec-11d0-a765-00a0c91e6bf6',
  ),
  'Idempotency-Key': requestHeader(
    'Idempotency-Key',
    'A retry with the same key gets the 201 of its item again, and not a 409. 1 to 255 printable ASCII characters, with or without double quotes (draft-ietf-httpapi-idempotency-key-header-07).',
    'order-17',
    z.string().min(1).max(512),
  ),
  'If-None-Match': requestHeader(
    'If-None-Match',
    'ETags of stored responses, or *. If one is current, the response is 304.',
  ),
  'Last-Event-ID': requestHeader(
    'Last-Event-ID',
    'The id of the last received event. It overrides the parameter `after`.',
  ),
} as const;

export const prefer = (...preferences: readonly string[]) =>
  z
    .string()
    .optional()
    .meta({
      description: `Preferences (RFC 7240). ${preferences.join('. ')}.`,
      examples: [preferences.map((text) => text.split(':', 1)[0]).join(', ')],
    });

export const LENIENT = 'handling=lenient: a duplicate gets 200 and the original item';
export const RANDOM_KEY =
  'idempotency-key=random: the Idempotency-Key is new for each item, so the service saves the memory for detecting its reuse';
export const MINIMAL =
  'return=minimal: results have the id instead of the item, and a stream lists only failed, outdated, differing, uncompared and warned lines, and totals. With results=each as well, a stream lists every id';
export const CHANGES =
  'results=changes: as return=minimal, but a batch or stream lists every item that is not unchanged, with its number, and the totals have new, changed, unchanged and outdated';
export const PER_ITEM =
  'status=per-item: you read every result, so the status is 2xx if any item is saved or a duplicate. A stream gets its 200 after 15 seconds at the latest, and white space until its results come';
export const WHILE_SENDING = 'respond=while-sending: a stream gets 200 at once, and its results while you send';
