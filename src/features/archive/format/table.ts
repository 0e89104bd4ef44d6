// The table at the end of each file, which says where its parts are.
import type { Forgotten } from './forgotten.ts';

/** A test reads the archive of every release with it. */
export const FORMAT = 1;

/** Length, size and checksum of the table, 4 bytes each, little-endian. */
export const FOOTER_BYTES = 12;
/** No frame has more, compressed or not. It limits the memory of a reader, whatever a file claims. */
export const MAX_FRAME_BYTES = 128 * 1024 * 1024;

/** A zstd frame in a file. `length` and the CRC-32 are of the stored bytes, `size` is their length after decompression. */
export type Frame = { readonly at: number; readonly length: number; readonly size: number; readonly crc: number };
/** Whole lines. `last` is the item id of the last one. */
export type Block = Frame & { readonly last: string };

/** Where the pages of the search filter are. `version` is that of its terms. */
export type Filter = {
  readonly version: number;
  readonly at: number;
  readonly pages: number;
};

export type Table<About = unknown> = {
  readonly format: number;
  /** What the file holds; it depends on the kind of file. */
  readonly about: About;
  readonly blocks: readonly Block[];
  /** Readers ignore sections that they do not know, so that more can be added within a format. */
  readonly sections: { readonly keys: Frame; readonly [name: string]: Frame };
  readonly filter?: Filter;
};

/** `expired`: the items up to this id have a key, but no line, unless a catch-up has added it since the last sweep. */
export type AboutSegment = {
  readonly partition: number;
  readonly after: string;
  readonly last: string;
  readonly expired: string;
  /** Only if the file leaves out forgotten items. The mark can lie behind its range. */
  readonly forgotten?: Forgotten;
};
