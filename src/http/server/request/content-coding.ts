// Unpacks compressed request bodies in bounded memory (RFC 9110, section 8.4).
import { finished, type Readable, Transform } from 'node:stream';
import zlib from 'node:zlib';
import type { FastifyRequest } from 'fastify';
import { isCharsetLabel } from '../../../model/body/media-type.ts';
import { whyNoBrotli } from '../../../lib/node-version.ts';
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

/** Each frame is a call of the thread pool, also an empty one. A stream of lines needs an API key, and can have any number. */
export const MAX_ZSTD_FRAMES = 256;

type UnpackOptions = {
  /** The whole body, unless it is a stream of any length. */
  readonly whole?: Buffer;
  /** Gets each piece before the caller, with the size of the packed data so far. It can throw a problem. */
  readonly check?: (piece: Buffer, packedBytes: number) => void;
};

/**
 * Unpacks a stream. Throws a `bad-request` problem for invalid data, and the errors of `packed`. Does not destroy `packed`,
 * because the response may still need it.
 */
export async function* unpack(
  packed: Readable,
  coding: string,
  { whole, check }: UnpackOptions = {},
): AsyncGenerator<Buffer, void> {
  const decoder = (DECODERS[coding] as (typeof DECODERS)[string])(whole);
  let arrived = 0;
  packed.on('data', (piece: Buffer) => (arrived += piece.length));
  let cut: Error | null | undefined;
  finished(packed, { writable: false }, (error) => {
    cut = error;
    if (error != null) decoder.destroy(error);
  });
  const frames = coding === 'zstd' ? new ZstdFrames() : null;
  const splitter = frames && splitAtFrames(frames, whole === undefined ? Infinity : MAX_ZSTD_FRAMES);
  splitter?.on('error', (error) => decoder.destroy(error)).pipe(decoder);
  packed.pipe(splitter ?? decoder);
  try {
    for await (const piece of decoder as AsyncIterable<Buffer>) {
      check?.(piece, decoder.bytesWritten);
      yield piece;
    }
  } catch (error) {
    if (cut != null) throw cut;
    if (error instanceof ProblemError) throw error;
    throw new ProblemError('bad-request', `the body is not valid ${coding}`, {}, { cause: error });
  } finally {
    packed.unpipe(splitter ?? decoder);
  }
  // zlib stops silently at what follows its data.
  if (decoder.bytesWritten < arrived) {
    throw new ProblemError('bad-request', `the body continues after the end of its ${coding} data`);
  }
  if (frames?.isWhole === false) throw new ProblemError('bad-request', 'the body is not valid zstd: it is cut off');
}

/** Node's decoder ends after a frame if more follows in the same piece, and otherwise goes on with the next frame. */
function splitAtFrames(frames: ZstdFrames, maxFrames: number): Transform {
  let count = 0;
  return new Transform({
    // Pieces must not be joined again.
    readableObjectMode: true,
    readableHighWaterMark: 1,
    transform(piece: Buffer, _encoding, done) {
      let start = 0;
      frames.add(piece, (end) => {
        if (++count <= maxFrames) this.push(piece.subarray(start, (start = end)));
      });
      if (count > maxFrames)
        return done(new ProblemError('payload-too-large', `the body must have at most ${maxFrames} zstd frames`));
      return done(null, start < piece.length ? piece.subarray(start) : undefined);
    },
  });
}

/** Some clients send `deflate` without its zlib header. */
function hasZlibHeader(head: Buffer | undefined): boolean {
  return head === undefined || head.length < 2 || ((head[0] as number) % 16 === 8 && head.readUInt16BE() % 31 === 0);
}
