// What recent files say about the next ones, so that the archiver can plan a round without reading any item.

/** Of a typical webhook. */
const FIRST_ITEM_BYTES = 8_192;
/** So many items outweigh what was measured before. */
const ITEMS_FOR_AVERAGE = 100;
/** A smaller file spends most of its time waiting for Redis. */
const MIN_BYTES_FOR_SPEED = 256 * 1024;

/** `buildMs` is without the time to store the file. */
type Measured = { readonly items: number; readonly lineBytes: number; readonly buildMs: number };

/** Sizes are before compression. */
export class Estimates {
  itemBytes = FIRST_ITEM_BYTES;
  /** How fast one thread has built the last file. */
  bytesPerMs = Infinity;

  measured({ items, lineBytes, buildMs }: Measured): void {
    if (lineBytes > 0) this.itemBytes += Math.min(1, items / ITEMS_FOR_AVERAGE) * (lineBytes / items - this.itemBytes);
    if (lineBytes >= MIN_BYTES_FOR_SPEED) this.bytesPerMs = lineBytes / buildMs;
  }
}
