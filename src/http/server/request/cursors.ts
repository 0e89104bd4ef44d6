// Cursors as text. Clients in a space get encrypted ones, because the positions would reveal when other spaces saved items.
import { createCipheriv, createDecipheriv, createHmac, randomBytes } from 'node:crypto';
import { decodeCursor, encodeCursor } from '../../../model/list-cursor.ts';
import { earliest, idOf, positionOf, type StreamPosition } from '../../../model/log-id.ts';
import type { TakeoverHistory, ListCursor } from '../../../model/ports.ts';
import { ProblemError } from '../response/problems.ts';

export type Cursors = {
  readonly encode: (cursor: ListCursor) => string;
  /** Null if it is not a cursor for this client. */
  readonly decode: (text: string) => ListCursor | null;
};

export const NO_CURSOR = 'is not a cursor of this service';

export const invalidCursor = (parameter: string, detail: string): ProblemError =>
  new ProblemError('validation-failed', 'the cursor cannot be used', { errors: [{ parameter, detail }] });

const ALGORITHM = 'aes-256-gcm';
const IV_BYTES = 12;
const TAG_BYTES = 16;
/** A position is two numbers of 48 bits. The size is fixed, so that the length of a cursor reveals nothing. */
const POSITION_BYTES = 12;
const NUMBER_BYTES = 6;
const NO_POSITION = 2 ** 48 - 1;

/** `secret` returns the same on all instances. It is only called for clients in a space. */
export async function cursorsFor(
  space: string,
  partitions: () => number,
  secret: () => Promise<Buffer>,
): Promise<Cursors> {
  if (space === '') return { encode: encodeCursor, decode: (text) => decodeCursor(text, partitions()) };
  const key = createHmac('sha256', await secret())
    .update(`cursor\n${space}`)
    .digest();
  return {
    encode(cursor) {
      const iv = randomBytes(IV_BYTES);
      const cipher = createCipheriv(ALGORITHM, key, iv);
      const packed = Buffer.concat([iv, cipher.update(pack(cursor)), cipher.final(), cipher.getAuthTag()]);
      return packed.toString('base64url');
    },
    decode(text) {
      const packed = Buffer.from(text, 'base64url');
      if (packed.length !== IV_BYTES + 1 + partitions() * POSITION_BYTES + TAG_BYTES) return null;
      const decipher = createDecipheriv(ALGORITHM, key, packed.subarray(0, IV_BYTES));
      decipher.setAuthTag(packed.subarray(-TAG_BYTES));
      try {
        return unpack(Buffer.concat([decipher.update(packed.subarray(IV_BYTES, -TAG_BYTES)), decipher.final()]));
      } catch {
        return null;
      }
    },
  };
}

const MARKED = /^(.*?)(?:--([0-9a-f]{8}))?$/s;

/**
 * A site that is cut off goes on giving ids. A reader that brings its position from there would pass what this site has
 * saved meanwhile, so it goes back to the cut.
 */
export function acrossTakeovers(cursors: Cursors, takeovers: TakeoverHistory | undefined): Cursors {
  const own = takeovers?.mark;
  if (takeovers === undefined) return cursors;
  return {
    encode: (cursor) => cursors.encode(cursor) + (own === '' ? '' : `--${own}`),
    decode(text) {
      const [, plain = '', mark = ''] = MARKED.exec(text) ?? [];
      const cursor = cursors.decode(plain);
      if (cursor?.order !== 'asc' || mark === own) return cursor;
      const cut = takeovers.sharedWith(mark);
      const positions = cursor.positions.map((at, i) => at && positionOf(earliest(idOf(at), cut(i)), i));
      return { ...cursor, positions };
    },
  };
}

function pack({ order, positions }: ListCursor): Buffer {
  const packed = Buffer.alloc(1 + positions.length * POSITION_BYTES);
  packed.writeUInt8(order === 'asc' ? 1 : 0);
  positions.forEach((position, i) => {
    const at = 1 + i * POSITION_BYTES;
    packed.writeUIntBE(position?.ms ?? NO_POSITION, at, NUMBER_BYTES);
    packed.writeUIntBE(position?.seq ?? 0, at + NUMBER_BYTES, NUMBER_BYTES);
  });
  return packed;
}

function unpack(packed: Buffer): ListCursor {
  const positions: (StreamPosition | null)[] = [];
  for (let at = 1; at < packed.length; at += POSITION_BYTES) {
    const ms = packed.readUIntBE(at, NUMBER_BYTES);
    positions.push(ms === NO_POSITION ? null : { ms, seq: packed.readUIntBE(at + NUMBER_BYTES, NUMBER_BYTES) });
  }
  return { order: packed[0] === 1 ? 'asc' : 'desc', positions };
}
