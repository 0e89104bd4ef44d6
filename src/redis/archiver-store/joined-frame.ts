// Joins Zstandard frames into one, see RFC 8878. Node decompresses only one frame in a call, and a call costs more than
// decompressing a real event does.

const MAGIC = 0xfd2fb528;
const DESCRIPTOR_AT = 4;
const SINGLE_SEGMENT = 0x20;
/** The bytes of the content's size, by the first two bits of the descriptor. */
const SIZE_BYTES = [1, 2, 4, 8];
/** A single segment with four bytes for the size, and neither a checksum nor a dictionary. */
const JOINED_DESCRIPTOR = 0x80 | SINGLE_SEGMENT;
const JOINED_HEADER_BYTES = 9;

const BLOCK_HEADER_BYTES = 3;
const LAST_BLOCK = 1;
const COMPRESSED_BLOCK = 2 << 1;
const BLOCK_FLAGS = 7;

/** A compressed block with one match of three bytes at this offset, after raw literals. Each of its tables has one code. */
function blockWithMatch(offset: number, literals: readonly number[] = []): number[] {
  const value = offset + 3;
  const body = [literals.length << 3, ...literals, 1, 0x54, literals.length, Math.floor(Math.log2(value)), 0, value];
  return [(body.length << 3) | COMPRESSED_BLOCK, 0, 0, ...body];
}

/** The first byte after each content. UTF-8 never has it. */
export const END_MARK = 0xff;
/** Of all that a block leaves behind, the first block of a frame uses only the last three offsets. This makes them 1, 4 and 8 again. */
const RESET = Buffer.from([...blockWithMatch(8, [END_MARK]), ...blockWithMatch(4), ...blockWithMatch(1)]);
/** The bytes that `RESET` adds after each content. */
export const GAP_BYTES = 10;
const END = Buffer.from([LAST_BLOCK, 0, 0]);

/** The block of a frame that has a single compressed one, and neither a checksum nor a dictionary. Otherwise null. */
export function onlyBlockOf(frame: Buffer): Buffer | null {
  const descriptor = frame[DESCRIPTOR_AT] ?? 0;
  const at = DESCRIPTOR_AT + 1 + (SIZE_BYTES[descriptor >> 6] as number);
  const start = at + BLOCK_HEADER_BYTES;
  if (start > frame.length || frame.readUInt32LE(0) !== MAGIC || (descriptor & 0x3f) !== SINGLE_SEGMENT) return null;
  const header = frame.readUIntLE(at, BLOCK_HEADER_BYTES);
  const end = start + (header >> 3);
  return (header & BLOCK_FLAGS) === (COMPRESSED_BLOCK | LAST_BLOCK) && end <= frame.length
    ? frame.subarray(at, end)
    : null;
}

/** A frame with the contents of these results of `onlyBlockOf`, and a gap after each. `size` includes the gaps. */
export function joinedFrame(blocks: readonly Buffer[], size: number): Buffer {
  const blockBytes = blocks.reduce((sum, { length }) => sum + length + RESET.length, 0);
  const frame = Buffer.allocUnsafe(JOINED_HEADER_BYTES + blockBytes + END.length);
  let at = frame.writeUInt32LE(size, frame.writeUInt8(JOINED_DESCRIPTOR, frame.writeUInt32LE(MAGIC)));
  for (const block of blocks) {
    frame.set(block, at);
    frame[at] = (block[0] as number) & ~LAST_BLOCK;
    frame.set(RESET, at + block.length);
    at += block.length + RESET.length;
  }
  frame.set(END, at);
  return frame;
}
