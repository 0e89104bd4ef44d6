// Packs numbers and texts into one script argument, in the format of struct.unpack in Lua.

const BYTES_PER_UNIT = 3;

/** Appends values to a growing buffer. Throws a RangeError if a number does not fit. */
export class ByteWriter {
  #buffer: Buffer;
  #length = 0;

  /** `expectedBytes` is the initial size of the buffer. */
  constructor(expectedBytes: number) {
    this.#buffer = Buffer.allocUnsafe(expectedBytes);
  }

  /** The written bytes, not a copy. */
  get bytes(): Buffer {
    return this.#buffer.subarray(0, this.#length);
  }

  /** `B` in the format of struct. */
  byte(value: number): void {
    this.#ensureCapacity(1);
    this.#length = this.#buffer.writeUInt8(value, this.#length);
  }

  /** `>I4` */
  number(value: number): void {
    this.#ensureCapacity(4);
    this.#length = this.#buffer.writeUInt32BE(value, this.#length);
  }

  /** `c` and the number of bytes that the hexadecimal text spells. */
  hex(value: string): void {
    if (value === '') return;
    this.#ensureCapacity(value.length / 2);
    this.#length += this.#buffer.write(value, this.#length, 'hex');
  }

  /** `Bc0`: up to 255 bytes in UTF-8. */
  shortText(value: string): void {
    this.#textAfter(1, value);
  }

  /** `>I4c0`: a text of any length. */
  text(value: string): void {
    this.#textAfter(4, value);
  }

  #textAfter(lengthBytes: number, value: string): void {
    this.#ensureCapacity(lengthBytes + value.length * BYTES_PER_UNIT);
    // Most optional texts are empty, and each write is a call into C++.
    const bytes = value === '' ? 0 : this.#buffer.write(value, this.#length + lengthBytes);
    this.#length = this.#buffer.writeUIntBE(bytes, this.#length, lengthBytes) + bytes;
  }

  #ensureCapacity(bytes: number): void {
    const needed = this.#length + bytes;
    if (needed <= this.#buffer.length) return;
    const bigger = Buffer.allocUnsafe(Math.max(needed, this.#buffer.length * 2));
    this.#buffer.copy(bigger, 0, 0, this.#length);
    this.#buffer = bigger;
  }
}
