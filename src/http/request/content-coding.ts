// Unpacks compressed request bodies in bounded memory (RFC 9110, section 8.4).
import { finished, type Readable } from 'node:stream';
import zlib from 'node:zlib';
import type { FastifyRequest } from 'fastify';
import { isCharsetLabel } from '../../items/body/media-type.ts';
import { whyNoBrotli } from '../../node-version.ts';
import { ProblemError } from '../response/problems.ts';
import { ZstdFrames } from './zstd-frames.ts';

type Decoder = Readable & NodeJS.WritableStream & { readonly bytesWritten: number };

// Larger chunks than the default of 16 KiB need fewer calls to the thread pool.
const chunkSize = 65_536;
const createGunzip = () => zlib.createGunzip({ chunkSize });
const DECODERS: Readonly<Record<string, (head: Buffer | undefined) => Decoder>> = {
  gzip: createGunzip,
  'x-gzip': createGunzip,
  deflate: (head) => (hasZlibHeader(head) ? zlib.createInflate({ chunkSize }) : zlib.createInflateRaw({ chunkSize })),
  br: () => zlib.createBrotliDecompress({ chunkSize }),
  // Not in Node 20. RFC 9659 allows a window of 8 MB. Node would allocate up to 128 MB.
  ...('createZstdDecompress' in zlib && {
    zstd: () => zlib.createZstdDecompress({ chunkSize, params: { [zlib.constants.ZSTD_d_windowLogMax]: 23 } }),
  }),
};
/** Values without meaning. Some clients send the charset here. */
const NO_CODINGS = ['', 'identity', 'utf-8', 'utf8'];

const isAccepted = (coding: string): boolean =>
  Object.hasOwn(DECODERS, coding) && (coding !== 'br' || whyNoBrotli() === null);

/** The compression of the body, or null. Throws an `unsupported-media-type` problem that lists the supported ones. */
export function contentCodingOf({ headers }: Pick<FastifyRequest, 'headers'>, takesCharsets = false): string | null {
  const given = headers['content-encoding'];
  if (given === undefined) return null;
  const codings = given
    .toLowerCase()
    .split(',')
    .map((coding) => coding.trim())
    .filter((coding) => !NO_CODINGS.includes(coding) && !(takesCharsets && isCharsetLabel(coding)));
  const [coding] = codings;
  if (coding === undefined) return null;
  if (codings.length === 1 && isAccepted(coding)) return coding;
  const accepted = ['gzip', 'deflate', 'br', 'zstd'].filter(isAccepted).join(', ');
  const cause = coding === 'br' && !isAccepted(coding) ? `${whyNoBrotli()}; ` : '';
  throw new ProblemError('unsupported-media-type', `${cause}the content encoding must be one of ${accepted}`, {
    headers: { 'accept-encoding': accepted },
  });
}

/**
 * Unpacks a stream. `head` is its beginning, if known. Throws a `bad-request` problem for invalid data, and the errors
 * of `packed`. Does not destroy `packed`, because the response may still need it.
 */
export async function* unpack(packed: Readable, coding: string, head?: Buffer): AsyncGenerator<Buffer, void> {
  const decoder = (DECODERS[coding] as (typeof DECODERS)[string])(head);
  let arrived = 0;
  const frames = coding === 'zstd' ? new ZstdFrames() : null;
  packed.on('data', (piece: Buffer) => {
    arrived += piece.length;
    frames?.add(piece);
  });
  let cut: Error | null | undefined;
  finished(packed, { writable: false }, (error) => {
    cut = error;
    if (error != null) decoder.destroy(error);
  });
  packed.pipe(decoder);
  try {
    yield* decoder as AsyncIterable<Buffer>;
  } catch (error) {
    if (cut != null) throw cut;
    throw new ProblemError('bad-request', `the body is not valid ${coding}`, {}, { cause: error });
  } finally {
    packed.unpipe(decoder);
  }
  // zlib stops silently after the first of several zstd frames.
  if (decoder.bytesWritten < arrived) {
    throw new ProblemError('bad-request', `the body continues after the end of its ${coding} data`);
  }
  if (frames?.isWhole === false) throw new ProblemError('bad-request', 'the body is not valid zstd: it is cut off');
}

/** Some clients send `deflate` without its zlib header. */
function hasZlibHeader(head: Buffer | undefined): boolean {
  return head === undefined || head.length < 2 || ((head[0] as number) % 16 === 8 && head.readUInt16BE() % 31 === 0);
}
