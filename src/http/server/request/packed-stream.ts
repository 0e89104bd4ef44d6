// Unpacks a stream of lines. It can have any length, so its limits grow with what its client has sent.
import { Readable } from 'node:stream';
import { ProblemError } from '../response/problems.ts';
import { unpack } from './content-coding.ts';

/** The longest line always fits. No gzip reaches the factor. */
export const MAX_UNPACKED_BYTES = { always: 67_108_864, perPackedByte: 2_000 };
/** A line takes as long as a kilobyte, however short it is. */
export const MAX_UNPACKED_LINES = { always: 100_000, perPackedByte: 10 };

const LINE_FEED = 0x0a;

/** The stream fails with a `payload-too-large` problem if it grows too much, and otherwise like `unpack`. */
export function unpackedLines(packed: Readable, coding: string): Readable {
  let bytes = 0;
  let lines = 0;
  const check = (piece: Buffer, packedBytes: number): void => {
    bytes += piece.length;
    for (let at = -1; (at = piece.indexOf(LINE_FEED, at + 1)) !== -1;) lines++;
    rejectAbove(MAX_UNPACKED_BYTES, bytes, 'bytes', packedBytes);
    rejectAbove(MAX_UNPACKED_LINES, lines, 'lines', packedBytes);
  };
  return Readable.from(unpack(packed, coding, { check }), { objectMode: false });
}

function rejectAbove(limit: typeof MAX_UNPACKED_BYTES, count: number, unit: string, packedBytes: number): void {
  const { always, perPackedByte } = limit;
  if (count <= always + perPackedByte * packedBytes) return;
  throw new ProblemError(
    'payload-too-large',
    `a compressed stream may unpack to ${always} ${unit}, and ${perPackedByte} more for each of its bytes; later lines were not saved; send them without compression`,
  );
}
