// Decompresses the contents of one read from the log, many in one call.
import { free } from '../../archive/free.ts';
import { decompress, release } from '../../zstd.ts';
import { frameIn, plainBytes, withDecompressed } from '../data/compression.ts';
import { END_MARK, GAP_BYTES, joinedFrame, onlyBlockOf } from './joined-frame.ts';

/** So much stays in the cache of the CPU until it is used. */
const BYTES_PER_CALL = 256 * 1024;

type Member = { readonly stored: Buffer; readonly block: Buffer; readonly start: number; readonly end: number };

/** Contents that are decompressed together. `plain` is null if that has failed. */
type Group = { readonly members: Member[]; size: number; plain?: Buffer | null | undefined };

export class Unpacker {
  readonly #places = new Map<Buffer, Member & { readonly group: Group }>();

  /** Stored contents, in the order in which they will be used. */
  constructor(contents: readonly Buffer[]) {
    let group: Group = { members: [], size: 0 };
    for (const stored of contents) {
      const frame = frameIn(stored);
      const block = frame && onlyBlockOf(frame);
      if (block === null) continue;
      if (group.size >= BYTES_PER_CALL) group = { members: [], size: 0 };
      const member = { stored, block, start: group.size, end: group.size + plainBytes(stored), group };
      group.members.push(member);
      group.size = member.end + GAP_BYTES;
      this.#places.set(stored, member);
    }
  }

  /** Like `withDecompressed`. */
  with<T>(stored: Buffer, use: (plain: Buffer) => T): T {
    const member = this.#places.get(stored);
    if (member === undefined) return withDecompressed(stored, use);
    const { group, start, end } = member;
    if (group.plain === undefined) group.plain = plainOf(group);
    if (group.plain === null) return withDecompressed(stored, use);
    const result = use(group.plain.subarray(start, end));
    if (member === group.members.at(-1)) {
      release(group.plain);
      group.plain = undefined;
    }
    return result;
  }
}

/** Null if a content is damaged. Each is then decompressed alone, so that only that one fails. */
function plainOf({ members, size }: Group): Buffer | null {
  try {
    const blocks = members.map(({ block }) => block);
    const frame = joinedFrame(blocks, size);
    const plain = decompress(frame, size);
    free(frame);
    const isWhole = plain.length === size && members.every(({ start, end }) => plain.indexOf(END_MARK, start) === end);
    return isWhole ? plain : null;
  } catch {
    return null;
  }
}
