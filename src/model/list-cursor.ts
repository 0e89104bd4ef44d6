// Converts list positions to opaque text.
import type { StreamPosition } from './log-id.ts';
import type { ListCursor, ListOrder } from './ports.ts';

// The first character is the version of the format.
const MARK: Readonly<Record<ListOrder, string>> = { asc: 'a', desc: 'd' };
/** The longest cursor with the largest number of partitions. */
export const MAX_CURSOR_LENGTH = 6_000;

/** Encodes a cursor as URL-safe text. Positions are stored as differences to the latest one, which keeps it short. */
export function encodeCursor({ order, positions }: ListCursor): string {
  const latestMs = Math.max(0, ...positions.map((position) => position?.ms ?? 0));
  const fields = positions.map((at) =>
    at === null ? '' : `${(latestMs - at.ms).toString(36)}.${at.seq.toString(36)}`,
  );
  return Buffer.from(`${MARK[order]}${latestMs.toString(36)}~${fields.join('~')}`).toString('base64url');
}

/** Decodes a cursor; null if it was not created by `encodeCursor` for this number of partitions. */
export function decodeCursor(text: string, partitions: number): ListCursor | null {
  const plain = Buffer.from(text, 'base64url').toString('latin1');
  const order = plain[0] === MARK.asc ? 'asc' : plain[0] === MARK.desc ? 'desc' : null;
  if (order === null) return null;
  const [latest = '', ...fields] = plain.slice(1).split('~');
  const latestMs = parseInt(latest, 36);
  if (fields.length !== partitions) return null;
  const positions = fields.map((field) => decodePosition(field, latestMs));
  const cursor = { order, positions } as ListCursor;
  // Each position has exactly one valid text.
  return encodeIsExact(cursor, text) ? cursor : null;
}

function decodePosition(field: string, latestMs: number): StreamPosition | null {
  if (field === '') return null;
  const [behind = '', seq = ''] = field.split('.');
  return { ms: latestMs - parseInt(behind, 36), seq: parseInt(seq, 36) };
}

function encodeIsExact(cursor: ListCursor, text: string): boolean {
  const sane = cursor.positions.every((at) => at === null || (isPositionNumber(at.ms) && isPositionNumber(at.seq)));
  return sane && encodeCursor(cursor) === text;
}

const isPositionNumber = (value: number): boolean => Number.isSafeInteger(value) && value >= 0;
