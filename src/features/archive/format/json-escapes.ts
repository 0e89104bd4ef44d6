// Escapes UTF-8 as `JSON.stringify` would escape its text, without decoding it, and faster.

/** JSON escapes only ASCII. As Latin-1, all other bytes pass unchanged. */
const escaped = (latin1: string): string => JSON.stringify(latin1).slice(1, -1);
const MAX_ESCAPE_BYTES = String.raw`\u0000`.length;
const STEP_BYTES = 4;

/** What stands for each two bytes, as a little-endian number, and its length. That is 0 if it is too long for a number. */
const PAIRS = new Int32Array(65_536);
const PAIR_LENGTHS = new Uint8Array(65_536);

/** At the first use, because most processes never write a line. */
function fillPairs(): void {
  const singles = Array.from({ length: 256 }, (_, byte) => escaped(String.fromCharCode(byte)));
  for (let pair = 0; pair < PAIRS.length; pair++) {
    const text = `${singles[pair & 0xff]}${singles[pair >> 8]}`;
    if (text.length > PAIRS.BYTES_PER_ELEMENT) continue;
    PAIR_LENGTHS[pair] = text.length;
    for (let i = 0; i < text.length; i++) PAIRS[pair] = (PAIRS[pair] as number) | (text.charCodeAt(i) << (8 * i));
  }
}

export const maxEscapedBytes = (content: Buffer): number => MAX_ESCAPE_BYTES * content.length;

const viewOf = (bytes: Buffer): DataView => new DataView(bytes.buffer, bytes.byteOffset, bytes.length);

/** Returns the new end. */
export function escapeInto(target: Buffer, start: number, content: Buffer): number {
  if (PAIR_LENGTHS[0x2020] === 0) fillPairs();
  const inSteps = content.length - (content.length % STEP_BYTES);
  const endOfSteps = escapePairs(viewOf(target), start, viewOf(content), inSteps);
  const [from, end] = endOfSteps === -1 ? [0, start] : [inSteps, endOfSteps];
  return end + target.write(escaped(content.toString('latin1', from)), end, 'latin1');
}

/** Returns the new end, or -1 after a rare control character. Quotes are so frequent that a branch would take most of the time. */
function escapePairs(target: DataView, start: number, content: DataView, bytes: number): number {
  let end = start | 0;
  let hasFailed = 0;
  for (let at = 0; at < bytes; at += STEP_BYTES) {
    const both = content.getInt32(at, true);
    const firstLength = PAIR_LENGTHS[both & 0xffff] as number;
    const secondLength = PAIR_LENGTHS[both >>> 16] as number;
    target.setInt32(end, PAIRS[both & 0xffff] as number, true);
    target.setInt32((end + firstLength) | 0, PAIRS[both >>> 16] as number, true);
    end = (end + firstLength + secondLength) | 0;
    hasFailed |= (firstLength - 1) | (secondLength - 1);
  }
  return hasFailed < 0 ? -1 : end;
}
