// Random input for an HTTP server: changed requests and random bytes.
import fc from 'fast-check';
import { REFUSED, REFUSED_BY_INSTANCES, TAKEN } from './hostile-requests.ts';

const BODY = '{"items":[{"content":{"a":[1,2.50,"\\u0041",null]}}]}';
const post = (path: string, type: string) =>
  `POST ${path} HTTP/1.1\r\nHost: x\r\nContent-Type: application/${type}\r\nPrefer: handling=lenient\r\nIdempotency-Key: "k"\r\nContent-Length: ${BODY.length}\r\n\r\n${BODY}`;
/** The requests to change. */
export const SEEDS = [
  ...Object.values({ ...REFUSED, ...REFUSED_BY_INSTANCES, ...TAKEN }).filter((raw) => raw.length < 10_000),
  ...[
    'GET /v1/items?limit=10&cursor=YQ&order=asc',
    'GET /v1/items/1-0-0',
    'DELETE /v1/items/1-0-0',
    'GET /problems/bad-request',
    'GET /openapi.json',
    'OPTIONS /v1/items',
    'GET /v1/stats',
    'GET /metrics',
  ].map((line) => `${line} HTTP/1.1\r\nHost: x\r\nIf-None-Match: "a"\r\nAccept: */*\r\n\r\n`),
  post('/v1/items', 'json'),
  post('/v1/items/batch', 'x-ndjson'),
  post('/v1/items/lookup', 'json'),
];
const PARTS = ['\r\n', '%00', '../', '-1', 'chunked', '__proto__', ...'\r\n\0 :\xff%{"\\;,0'.split('')];

const change = fc.record({
  at: fc.nat(),
  length: fc.nat(8),
  part: fc.oneof(fc.constantFrom(...PARTS), fc.string({ maxLength: 9 })),
});
const changed = fc.tuple(fc.constantFrom(...SEEDS), fc.array(change, { maxLength: 4 })).map(([seed, changes]) =>
  changes.reduce((text, { at, length, part }) => {
    const offset = at % (text.length + 1);
    return text.slice(0, offset) + part + text.slice(offset + length);
  }, seed),
);
const random = fc.uint8Array({ maxLength: 300 }).map((bytes) => Buffer.from(bytes).toString('latin1'));
const request = fc.oneof({ weight: 1, arbitrary: random }, { weight: 6, arbitrary: changed });

/** One to three requests for one connection, as latin1. */
export const hostileBytes = fc.array(request, { minLength: 1, maxLength: 3 }).map((parts) => parts.join(''));
