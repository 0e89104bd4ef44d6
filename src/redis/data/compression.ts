// Contents in the log, compressed or not. Three nodes then receive, keep and write a quarter of a real event.
import type { Content } from '../../model/content.ts';
import { compressFast, decompress, release, skippableHeader } from '../../lib/zstd.ts';

/**
 * A compressed content is this byte, which UTF-8 never has, then its size in four bytes, big-endian, then a zstd frame.
 * log-entries.lua and save-items.lua read the size, to limit their replies.
 */
const MARK = 0xff;
const HEAD_BYTES = 5;
/** Below this, the call costs more than Redis saves. */
const MIN_BYTES = 1_024;

const DIGEST_BYTES = 20;
/** The digest can follow in a frame that zstd skips. */
const HINT_HEAD = skippableHeader(DIGEST_BYTES);
const HINT_BYTES = HINT_HEAD.length + DIGEST_BYTES;

/** It spares the archiver the canonical form. The index must confirm it: a sender can make any frame end like a hint. */
export function digestHintIn(stored: Buffer): string | undefined {
  const at = stored.length - HINT_BYTES;
  const hasHint = stored[0] === MARK && at > 0 && HINT_HEAD.compare(stored, at, at + HINT_HEAD.length) === 0;
  return hasHint ? stored.toString('hex', at + HINT_HEAD.length) : undefined;
}

/** The content as it is stored. */
export function compressed(content: Content, digestHint?: string): string | Buffer {
  if (content.bytes === undefined && content.text.length < MIN_BYTES) return content.text;
  const plain = content.bytes ?? Buffer.from(content.text);
  if (plain.length < MIN_BYTES) return plain;
  const frame = compressFast(plain);
  const frameEnd = HEAD_BYTES + frame.length;
  const length = frameEnd + (digestHint === undefined ? 0 : HINT_BYTES);
  if (length >= plain.length) return plain;
  const stored = Buffer.allocUnsafe(length);
  stored[0] = MARK;
  stored.writeUInt32BE(plain.length, 1);
  frame.copy(stored, HEAD_BYTES);
  if (digestHint !== undefined) stored.write(digestHint, frameEnd + HINT_HEAD.copy(stored, frameEnd), 'hex');
  return stored;
}

/** The bytes of a stored content once it is decompressed. */
export const plainBytes = (stored: Buffer): number => (stored[0] === MARK ? stored.readUInt32BE(1) : stored.length);

/**
 * The text of a stored content in UTF-8. Throws if it is damaged. Frames are never joined for one call, because a damaged one
 * could then copy bytes of another item.
 */
export function decompressed(stored: Buffer): Buffer {
  if (stored[0] !== MARK) return stored;
  const size = stored.readUInt32BE(1);
  // With the hint, because what looks like one can be the end of the frame.
  const plain = decompress(stored.subarray(HEAD_BYTES), size);
  if (plain.length !== size) throw new Error(`a content in the log has ${plain.length} bytes instead of ${size}`);
  return plain;
}

/** The same for a caller that keeps no part of the text. */
export function withDecompressed<T>(stored: Buffer, use: (plain: Buffer) => T): T {
  const plain = decompressed(stored);
  const result = use(plain);
  if (plain !== stored) release(plain);
  return result;
}
