// The digests of objects and their versions. That of a version has all that Redis must know about it, so a rebuild needs only the
// digests in the archive. redis/data/objects.lua reads the same layout. In bytes:
//
//   object   12 of source and `versionOf` │ 4 of the space │ 4 of the source
//   version  the object, with 4 bytes for the number after its first 2 │ 10 of the content │ the sender's version, if any
import { hash } from 'node:crypto';
import { sortableVersion } from './sender-version.ts';
import { markOf, spaceOf } from './space.ts';

/** In hexadecimal digits. */
const [OWN_DIGITS, OBJECT_DIGITS, NUMBER_AT, NUMBER_END, CONTENT_DIGITS] = [24, 40, 4, 12, 20];
const NUMBERS = 2 ** 32;

let last = { source: '\n', owner: '' };

/** The end of the digests of all objects of this source. */
export function ownerOf(source: string): string {
  // The items of an upload have one source.
  if (last.source !== source)
    last = { source, owner: markOf(`space\n${spaceOf(source)}`) + markOf(`source\n${source}`) };
  return last.owner;
}

export const objectDigest = (source: string, versionOf: string): string =>
  hash('sha256', `object\n${source}\n${versionOf}`).slice(0, OWN_DIGITS) + ownerOf(source);

/** The end of the digest of a version. A content is compared with only one other, so 80 bits are enough. */
export function versionMark(contentHex: string, version: string | number | undefined): string {
  const sortable = version === undefined ? '' : (sortableVersion(String(version), Infinity) ?? '');
  const digits = sortable.replace('n', '1').replace('t', '2');
  return contentHex.slice(0, CONTENT_DIGITS) + (digits.length % 2 === 0 ? digits : `${digits}0`);
}

/** The number is added to the bytes that choose the bucket, so that the versions of an object are spread over the index. */
export function versionDigest(object: string, versionNumber: number, mark: string): string {
  const sum = (Number.parseInt(object.slice(NUMBER_AT, NUMBER_END), 16) + versionNumber) % NUMBERS;
  return object.slice(0, NUMBER_AT) + sum.toString(16).padStart(8, '0') + object.slice(NUMBER_AT) + mark;
}

export const isVersionDigest = (hex: string): boolean => hex.length > OBJECT_DIGITS;

/** The parts of the digest of a version. */
export function versionIn(hex: string): { object: string; versionNumber: number; mark: string } {
  const markAt = OBJECT_DIGITS + NUMBER_END - NUMBER_AT;
  const object = hex.slice(0, NUMBER_AT) + hex.slice(NUMBER_END, markAt);
  const [sum = 0, base = 0] = [hex, object].map((one) => Number.parseInt(one.slice(NUMBER_AT, NUMBER_END), 16));
  return { object, versionNumber: (sum - base + NUMBERS) % NUMBERS, mark: hex.slice(markAt) };
}

/** 20 bytes for an object with a content, for the record of an idempotency key. */
export const keyRecordOf = (object: string, mark: string): string =>
  object.slice(0, OBJECT_DIGITS - CONTENT_DIGITS) + mark.slice(0, CONTENT_DIGITS);

export const sameContent = (mark: string, other: string): boolean =>
  mark.slice(0, CONTENT_DIGITS) === other.slice(0, CONTENT_DIGITS);

/** What save-version.lua decides about a version that is no retry, if `newest` is the mark of its object. */
export function compareMarks(mark: string, newest: string): 'unchanged' | 'outdated' | 'changed' {
  if (sameContent(mark, newest)) return 'unchanged';
  const [named = '', highest = ''] = [mark, newest].map((one) => one.slice(CONTENT_DIGITS));
  return named !== '' && named[0] === highest[0] && named < highest ? 'outdated' : 'changed';
}
