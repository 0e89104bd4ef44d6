// Zstandard frames, see RFC 8878.
import { promisify } from 'node:util';
import zlib from 'node:zlib';

/** The installed package also runs on Node before 22.15, which has no zstd. WebAssembly is slower, and writes the same format. */
const portable = 'zstdCompressSync' in zlib ? null : await (await import('@hpcc-js/wasm-zstd')).Zstd.load();
/** False before Node 20.15. */
export const HAS_CHECKSUM = 'crc32' in zlib;

const SKIPPABLE_MAGIC = 0x184d2a50;
export const SKIPPABLE_HEADER_BYTES = 8;
/** The smallest buffer that Node accepts. */
const MIN_CHUNK_BYTES = 64;
/** Node takes a buffer of this size from its pool. */
const POOLED_BYTES = 4_000;
/** Most results fit into one. */
const chunkBytesFor = (bytes: Buffer): number => Math.max(POOLED_BYTES, bytes.length >> 2);

/** Level 3 takes half as long again for real events, and saves 2 %. */
const LEVEL = 2;

const compressOptionsFor = (bytes: Buffer) => ({
  params: { [zlib.constants.ZSTD_c_checksumFlag]: 1, [zlib.constants.ZSTD_c_compressionLevel]: LEVEL },
  pledgedSrcSize: bytes.length,
  chunkSize: chunkBytesFor(bytes),
});

export function compress(bytes: Buffer): Buffer {
  if (portable !== null) return Buffer.from(portable.compress(bytes, LEVEL));
  return zlib.zstdCompressSync(bytes, compressOptionsFor(bytes));
}

const FAST_LEVEL = 1;
const FAST_PARAMS = portable === null ? { [zlib.constants.ZSTD_c_compressionLevel]: FAST_LEVEL } : {};

const fastOptionsFor = (bytes: Buffer) => ({
  params: FAST_PARAMS,
  pledgedSrcSize: bytes.length,
  chunkSize: chunkBytesFor(bytes),
});
const preparedFrames = new WeakMap<Buffer, Buffer>();

/** For one content on the way of a save. Without a checksum. */
export function compressFast(bytes: Buffer): Buffer {
  if (portable !== null) return Buffer.from(portable.compress(bytes, FAST_LEVEL));
  return preparedFrames.get(bytes) ?? zlib.zstdCompressSync(bytes, fastOptionsFor(bytes));
}

/** Like `compressFast`, which then takes no time for these bytes. It does not hold the event loop. */
export async function prepareFrame(bytes: Buffer): Promise<Buffer> {
  if (portable !== null) return compressFast(bytes);
  const frame = await promisify(zlib.zstdCompress)(bytes, fastOptionsFor(bytes));
  preparedFrames.set(bytes, frame);
  return frame;
}

const optionsFor = (size: number) => ({ maxOutputLength: size + 1, chunkSize: size + MIN_CHUNK_BYTES });

/** Check the frame before, and the size afterwards: Node returns the beginning of a frame that is cut off, without an error. */
export function decompress(frame: Buffer, size: number): Buffer {
  if (portable !== null) return Buffer.from(portable.decompress(frame));
  return zlib.zstdDecompressSync(frame, optionsFor(size));
}

/**
 * Frees a result of `decompress` at once, which then has no bytes. Node's objects keep it until a full collection, and
 * so many of them cause one after the other.
 */
export function release({ buffer, length }: Buffer): void {
  const isItsOwn = buffer.byteLength === length + MIN_CHUNK_BYTES && buffer.byteLength !== Buffer.poolSize;
  if (portable === null && isItsOwn) (buffer as ArrayBuffer).transfer(0);
}

/** From this size on, a frame takes the event loop for about a millisecond. */
const MIN_BYTES_FOR_POOL = 1_048_576;

/** Like `compress`, but many bytes do not hold the event loop. */
export async function compressAside(bytes: Buffer): Promise<Buffer> {
  if (portable !== null || bytes.length < MIN_BYTES_FOR_POOL) return compress(bytes);
  return promisify(zlib.zstdCompress)(bytes, compressOptionsFor(bytes));
}

/** Like `decompress`, but a large frame does not hold the event loop. */
export async function decompressAside(frame: Buffer, size: number): Promise<Buffer> {
  if (portable !== null || size < MIN_BYTES_FOR_POOL) return decompress(frame, size);
  return promisify(zlib.zstdDecompress)(frame, optionsFor(size));
}

export const checksum = (bytes: Buffer): number => zlib.crc32(bytes);

/** The header of a frame with so many bytes, which `zstdcat` and other readers skip. */
export function skippableHeader(length: number): Buffer {
  const header = Buffer.alloc(SKIPPABLE_HEADER_BYTES);
  header.writeUInt32LE(SKIPPABLE_MAGIC, 0);
  header.writeUInt32LE(length, 4);
  return header;
}
