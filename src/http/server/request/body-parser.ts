// Reads, unpacks and decodes request bodies.
import { isUtf8 } from 'node:buffer';
import { Readable } from 'node:stream';
import { MIMEType } from 'node:util';
import { errorCodes, type FastifyInstance, type FastifyRequest } from 'fastify';
import pLimit from 'p-limit';
import type { Check } from '../checks.ts';
import { ProblemError } from '../response/problems.ts';
import { contentCodingOf, unpack } from './content-coding.ts';
import { notUtf8 } from './malformed.ts';

/** Bodies that are decompressed at a time: one for each thread of Node. Each can take twice its size. */
const MAX_UNPACKING = 4;

declare module 'fastify' {
  interface FastifyRequest {
    /** Reserves memory until the response is sent. Throws `overloaded` if there is not enough. */
    holdMemory: ((bytes: number) => void) | null;
  }
}

/** JSON media types as in the WHATWG MIME Sniffing Standard. */
export const JSON_TYPES = /^(?:application\/json|text\/json|[^;]+\+json)(?:;|$)/;

/**
 * Sets the parser for these media types; `*` is all others and a missing type. `parse` gets the unpacked bytes and may
 * throw. Bodies over `bodyLimit` are a 413, packed and unpacked.
 */
export function addBodyParser(
  app: FastifyInstance,
  types: string | string[] | RegExp,
  parse: (bytes: Buffer, request: FastifyRequest, sent: Buffer) => unknown,
  { takesCharsets = false } = {},
): void {
  app.addContentTypeParser(types, { parseAs: 'buffer' }, (request, body: Buffer, done) => {
    const coding = contentCodingOf(request, takesCharsets);
    if (coding !== null) return unpackWhole(body, coding, request).then((bytes) => parse(bytes, request, body));
    done(null, parse(body, request, body));
    return undefined;
  });
}

/**
 * Replaces the default parsers by one that returns JSON as bytes of valid UTF-8, because its exact notation matters. Other media types
 * are a 415. That also stops forms and text/plain, which other websites can send without a CORS preflight.
 */
export function parseJsonBodies(app: FastifyInstance): Check {
  app.decorateRequest('holdMemory', null);
  app.removeAllContentTypeParsers();
  addBodyParser(app, JSON_TYPES, (bytes, request) => {
    rejectOtherCharsets(request);
    // Decoding would replace wrong bytes by U+FFFD and make different items equal.
    if (!isUtf8(bytes)) throw notUtf8(bytes);
    return withoutByteOrderMark(bytes);
  });
  return ({ headers }) => {
    const { 'content-type': type } = headers;
    if (type?.includes(',') === true) headers['content-type'] = withoutRepetition(type);
  };
}

/** The first of several equal media types. `fetch` sends a list if code sets the header in two spellings. */
function withoutRepetition(type: string): string {
  const types = type.split(',').map((part) => part.trim());
  const essences = new Set(types.map((part) => part.split(';', 1)[0]?.toLowerCase()));
  return essences.size === 1 ? (types[0] ?? type) : type;
}

export const withoutByteOrderMark = (bytes: Buffer): Buffer =>
  bytes[0] === 0xef && bytes[1] === 0xbb && bytes[2] === 0xbf ? bytes.subarray(3) : bytes;

/** Names of UTF-8 and ASCII, without punctuation. */
const UTF8_NAMES = new Set(['utf8', 'unicode11utf8', 'ascii', 'usascii', 'ansix341968']);

/** Throws an `unsupported-media-type` problem if the body declares another charset than UTF-8. */
export function rejectOtherCharsets({ headers }: FastifyRequest): void {
  if (isCalledUtf8(headers['content-type'] ?? '')) return;
  throw new ProblemError('unsupported-media-type', 'the charset of the body must be UTF-8');
}

/** Whether the charset is missing, UTF-8 or ASCII. */
export function isCalledUtf8(contentType: string): boolean {
  if (!contentType.includes(';')) return true;
  try {
    const charset = new MIMEType(contentType).params.get('charset') ?? 'utf8';
    return UTF8_NAMES.has(charset.toLowerCase().replaceAll(/[^a-z0-9]/g, ''));
  } catch {
    return false;
  }
}

const limited = pLimit(MAX_UNPACKING);

/** Others get their turn after each, because the frames of zstd are followed on the event loop. */
const PIECE_BYTES = 262_144;

function* piecesOf(body: Buffer): Generator<Buffer, void> {
  for (let at = 0; at < body.length; at += PIECE_BYTES) yield body.subarray(at, at + PIECE_BYTES);
}

function unpackWhole(body: Buffer, coding: string, request: FastifyRequest): Promise<Buffer> {
  return limited(async () => {
    const pieces: Buffer[] = [];
    let bytes = 0;
    for await (const piece of unpack(Readable.from(piecesOf(body)), coding, { whole: body })) {
      bytes += piece.length;
      if (bytes > request.routeOptions.bodyLimit) throw new errorCodes.FST_ERR_CTP_BODY_TOO_LARGE();
      pieces.push(piece);
    }
    request.holdMemory?.(bytes);
    return Buffer.concat(pieces, bytes);
  });
}
