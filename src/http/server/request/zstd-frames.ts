// Follows the frames of Zstandard data (RFC 8878, section 3.1), because Node's decoder does not notice if one is cut off.

const FRAME_MAGIC = 0xfd2fb528;
/** Without the last four bits, which can be any. */
const SKIPPABLE_MAGIC = 0x184d2a5;
const FIELD_BYTES = { magic: 4, descriptor: 1, block: 3, 'skipped-size': 4 } as const;
const DICTIONARY_ID_BYTES = [0, 1, 2, 4];
const CONTENT_SIZE_BYTES = [0, 2, 4, 8];
const CHECKSUM_BYTES = 4;
/** Such a block has one byte, whatever its size says. */
const RLE_BLOCK = 1;

export class ZstdFrames {
  /** What comes after the bytes that are skipped. */
  #next: keyof typeof FIELD_BYTES | 'end' | 'invalid' = 'magic';
  #skipBytes = 0;
  #field = 0;
  #fieldBytes = 0;
  #hasChecksum = false;
  #isWhole = false;

  /** Whether the data so far ends with the end of a frame. */
  get isWhole(): boolean {
    return this.#isWhole;
  }

  /** Takes the next piece of the data, and calls `frameEnds` with each position in it where a frame ends. */
  add(piece: Uint8Array, frameEnds?: (at: number) => void): void {
    for (let at = 0; at < piece.length && this.#next !== 'invalid';) {
      const skipped = Math.min(this.#skipBytes, piece.length - at);
      this.#skipBytes -= skipped;
      at += skipped;
      if (skipped === 0 && this.#next !== 'end') {
        this.#field = (this.#field | ((piece[at++] as number) << (8 * this.#fieldBytes++))) >>> 0;
        if (this.#fieldBytes === FIELD_BYTES[this.#next]) this.#useField();
      }
      this.#isWhole = this.#next === 'end' && this.#skipBytes === 0;
      if (!this.#isWhole) continue;
      this.#next = 'magic';
      frameEnds?.(at);
    }
  }

  #useField(): void {
    const field = this.#field;
    this.#field = 0;
    this.#fieldBytes = 0;
    if (this.#next === 'magic') {
      this.#next = field === FRAME_MAGIC ? 'descriptor' : field >>> 4 === SKIPPABLE_MAGIC ? 'skipped-size' : 'invalid';
    } else if (this.#next === 'descriptor') {
      const isSingleSegment = (field & 0b10_0000) !== 0;
      const sizeBytes = CONTENT_SIZE_BYTES[field >> 6] as number;
      // A single segment has no byte for its window, and always a size.
      const windowAndSizeBytes = isSingleSegment ? Math.max(1, sizeBytes) : 1 + sizeBytes;
      this.#skipBytes = windowAndSizeBytes + (DICTIONARY_ID_BYTES[field & 0b11] as number);
      this.#hasChecksum = (field & 0b100) !== 0;
      this.#next = 'block';
    } else if (this.#next === 'block') {
      const isLast = (field & 1) === 1;
      const blockBytes = ((field >> 1) & 0b11) === RLE_BLOCK ? 1 : field >> 3;
      this.#skipBytes = blockBytes + (isLast && this.#hasChecksum ? CHECKSUM_BYTES : 0);
      if (isLast) this.#next = 'end';
    } else {
      this.#skipBytes = field;
      this.#next = 'end';
    }
  }
}
