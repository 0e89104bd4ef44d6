// Decompresses a file. It is whole, or there is an error.
import { pipeline, Readable } from 'node:stream';
import zlib from 'node:zlib';
import { ZstdFrames } from '../../src/http/server/request/zstd-frames.ts';
import { UsageError } from './command.ts';

type Bytes = AsyncIterable<Uint8Array>;
type Chunks = AsyncGenerator<Uint8Array, void, undefined>;
type Packing = 'gzip' | 'zstd' | '';

/** Files of `pzstd` begin with a skippable frame. */
export function packingOf(head: Buffer): Packing {
  const magic = head.toString('hex', 0, 4);
  return magic.startsWith('1f8b') ? 'gzip' : /^(?:28b52ffd|5.2a4d18)/.test(magic) ? 'zstd' : '';
}

/** Throws a `UsageError` where the data is damaged or ends too early. */
export async function* unpack(chunks: Bytes, packing: Packing): Chunks {
  if (packing === '') return yield* chunks;
  try {
    if (packing === 'gzip') yield* gunzip(chunks);
    else yield* 'createZstdDecompress' in zlib ? unzstd(chunks) : unzstdWithoutChecksums(chunks);
  } catch (error) {
    // A file that has changed, or a disk that cannot be read.
    if (error instanceof UsageError || (error as NodeJS.ErrnoException).syscall !== undefined) throw error;
    throw new UsageError(`The ${packing} data is damaged or incomplete: ${(error as Error).message}.`);
  }
}

/** Node takes a zero after a member for padding, and ignores all the rest. A crash can leave zeros between two members. */
async function* gunzip(chunks: Bytes): Chunks {
  let readBytes = 0;
  let bytesBeforePadding = 0;
  async function* counted(): Chunks {
    for await (const chunk of chunks) {
      const last = chunk.findLastIndex((byte) => byte !== 0);
      if (last !== -1) bytesBeforePadding = readBytes + last + 1;
      readBytes += chunk.length;
      yield chunk;
    }
  }
  const source = counted();
  // The end of the decoder must not close the source.
  const keptOpen: Bytes = { [Symbol.asyncIterator]: () => ({ next: async () => await source.next() }) };
  const decoder = zlib.createGunzip();
  try {
    yield* pipeline(Readable.from(keptOpen), decoder, () => {}) as Bytes;
    const hasMore = (): boolean => bytesBeforePadding > decoder.bytesWritten;
    for await (const _ of source) if (hasMore()) break;
    if (hasMore()) throw new Error('more data follows after its end');
  } finally {
    // Not awaited, because a pipe can be silent for ever.
    source.return().catch(() => {});
  }
}

/** Node's decoder goes on to the next frame only if a chunk ends with the one before. */
async function* unzstd(chunks: Bytes): Chunks {
  const frames = new ZstdFrames();
  let readBytes = 0;
  async function* split(): Chunks {
    for await (const chunk of chunks) {
      const ends: number[] = [];
      frames.add(chunk, (at) => ends.push(at));
      readBytes += chunk.length;
      yield* [...ends, chunk.length]
        .map((end, i) => chunk.subarray(ends[i - 1], end))
        .filter(({ length }) => length > 0);
    }
  }
  // The largest window, which `zstd --long=31` uses.
  const decoder = zlib.createZstdDecompress({ params: { [zlib.constants.ZSTD_d_windowLogMax]: 31 } });
  yield* pipeline(Readable.from(split()), decoder, () => {}) as Bytes;
  if (!frames.isWhole || decoder.bytesWritten < readBytes) throw new Error('unexpected end of file');
}

/** For Node before 22.15, which has no zstd. */
async function* unzstdWithoutChecksums(chunks: Bytes): Chunks {
  const { Decompress } = await import('fzstd');
  let unpacked: Uint8Array[] = [];
  const decompress = new Decompress((chunk) => unpacked.push(chunk));
  for await (const chunk of chunks) {
    // It keeps all that a piece unpacks to, and four bytes can stand for 128 KiB.
    for (let at = 0; at < chunk.length; at += 512) {
      decompress.push(chunk.subarray(at, at + 512));
      yield* unpacked;
      unpacked = [];
    }
  }
  decompress.push(new Uint8Array(0), true);
  yield* unpacked;
}
