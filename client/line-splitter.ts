// Cuts bytes into lines, however they are divided into chunks.

export type Line = {
  /** Without the line feed. Only the beginning if the line is too long. */
  readonly bytes: Uint8Array;
  readonly isTooLong: boolean;
};

const LINE_FEED = 10;

/** Collects the chunks of one line. Keeps at most `maxBytes` of it. */
export class LineParts {
  readonly #maxBytes: number;
  #parts: Uint8Array[] = [];
  #keptBytes = 0;
  #sizeBytes = 0;

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  get isEmpty(): boolean {
    return this.#sizeBytes === 0;
  }

  add(part: Uint8Array): void {
    this.#sizeBytes += part.length;
    const roomBytes = this.#maxBytes - this.#keptBytes;
    const kept = part.length <= roomBytes ? part : part.subarray(0, roomBytes);
    this.#keptBytes += kept.length;
    if (kept.length > 0) this.#parts.push(kept);
  }

  /** Ends the line. */
  take(): Line {
    const line = { bytes: joined(this.#parts, this.#keptBytes), isTooLong: this.#sizeBytes > this.#maxBytes };
    this.#parts = [];
    this.#keptBytes = 0;
    this.#sizeBytes = 0;
    return line;
  }
}

export class LineSplitter {
  readonly #parts: LineParts;

  constructor(maxBytes: number) {
    this.#parts = new LineParts(maxBytes);
  }

  /** The lines that end in this chunk. They may share its memory. */
  push(chunk: Uint8Array): Line[] {
    const lines: Line[] = [];
    let start = 0;
    for (;;) {
      const end = chunk.indexOf(LINE_FEED, start);
      if (end === -1) break;
      this.#parts.add(chunk.subarray(start, end));
      lines.push(this.#parts.take());
      start = end + 1;
    }
    this.#parts.add(chunk.subarray(start));
    return lines;
  }

  /** The text after the last line feed, or null. */
  end(): Line | null {
    return this.#parts.isEmpty ? null : this.#parts.take();
  }
}

/** One array with all parts; the part itself when it is the only one. */
export function joined(parts: readonly Uint8Array[], totalBytes: number): Uint8Array {
  if (parts.length === 1 && parts[0] !== undefined) return parts[0];
  const whole = new Uint8Array(totalBytes);
  let at = 0;
  for (const part of parts) {
    whole.set(part, at);
    at += part.length;
  }
  return whole;
}
