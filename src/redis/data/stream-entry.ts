// Reads and writes the fields of log entries, in the order of save-items.lua.
import type { Redis } from 'ioredis';
import { type Content, EncodedContent, type ItemDetails, type NewItem, NO_DETAILS } from '../../model/content.ts';
import { type Item, itemAt } from '../../model/item.ts';
import { NO_ID, positionOf, type StreamPosition } from '../../model/log-id.ts';
import { originalIn } from '../../model/original.ts';
import { yieldIfDue } from '../../lib/slices.ts';
import { decompressed, plainBytes } from './compression.ts';
import { MAX_SINGLE_READS, readMarks } from './kept-counts.ts';
import { countsKey, type Keyspace } from './keys.ts';
import { allPartitions, readEach, type Shards } from './shards.ts';

/**
 * Names and values, in this order: `c` is the content, and `m` is kind, source and request token. `d` are the details, if
 * there are any or if `o` follows. `o` is the original request of a webhook.
 */
export type EntryFields = readonly string[];
/** An entry as Redis has it, so its content may be compressed. */
export type StoredEntry = readonly [id: Buffer, fields: readonly Buffer[]];
/** An entry as text. */
export type StreamEntry = [id: string, fields: EntryFields];
/** The same with fields that may still be bytes, so that a content can go out without being decoded. */
export type RawEntry = readonly [id: string, fields: RawFields];
export type RawFields = readonly (string | Buffer)[];

const plainFields = (stored: StoredEntry[1]): Buffer[] =>
  stored.map((field, i) => (i === 1 ? decompressed(field) : field));

export const textFields = (stored: StoredEntry[1]): EntryFields => plainFields(stored).map((field) => field.toString());
/** Decoding a longer field would keep others waiting, and the caller may not need its text. */
const MAX_DECODED_BYTES = 65_536;
export const lazyFields = (stored: StoredEntry[1]): RawFields =>
  plainFields(stored).map((field) => (field.length > MAX_DECODED_BYTES ? field : field.toString()));
export const textEntry = ([id, fields]: StoredEntry): StreamEntry => [id.toString(), textFields(fields)];
export const rawEntry = ([id, fields]: StoredEntry): RawEntry => [id.toString(), plainFields(fields)];

/** The entries in a reply of log-entries.lua. Small ones are text already, and `read` gets each of the others. */
export function entriesIn<Element, Entry>(
  elements: readonly (Element | Buffer)[],
  read: (element: Element) => Entry,
): (StreamEntry | Entry)[] {
  const entries: (StreamEntry | Entry)[] = [];
  for (const element of elements) {
    if (Buffer.isBuffer(element)) entries.push(...(JSON.parse(element.toString()) as StreamEntry[]));
    else entries.push(read(element));
  }
  return entries;
}

/** Up to `count` entries between the bounds of XRANGE. Throws the errors of ioredis. */
export async function readEntries(
  redis: Redis,
  log: string,
  first: string,
  last: string,
  count: number,
): Promise<StreamEntry[]> {
  return (await redis.xrangeBuffer(log, first, last, 'COUNT', count)).map(textEntry);
}

/** Null if the log does not have it. Throws the errors of ioredis. */
export async function readEntry(redis: Redis, log: string, id: string): Promise<StreamEntry | null> {
  const [entry] = await redis.xrangeBuffer(log, id, id, 'COUNT', 1);
  if (entry === undefined) return null;
  // Compressed, the replies to many reads arrive together.
  const [, content, , , , , , original] = entry[1];
  const pause = plainBytes(content as Buffer) + (original?.length ?? 0) > MAX_DECODED_BYTES ? yieldIfDue() : undefined;
  if (pause !== undefined) await pause;
  return textEntry(entry);
}

/** The kind of a content as one byte. */
export const kindCode = ({ kind }: Content): string => (kind === 'json' ? 'j' : 's');

export function detailsText(details: ItemDetails): string {
  if (details === NO_DETAILS) return '';
  const text = JSON.stringify(details);
  return text === '{}' ? '' : text;
}

export function savedItem(fields: RawFields): NewItem {
  const [, content = '', , meta = '', , details = '{}', , original] = fields;
  const kind = meta.toString().startsWith('j') ? 'json' : 'string';
  const detailsJson = details.toString();
  return {
    content: typeof content === 'string' ? { kind, text: content } : new EncodedContent(kind, content),
    details: detailsJson === '{}' ? NO_DETAILS : (JSON.parse(detailsJson) as ItemDetails),
    ...(original !== undefined && { original: originalIn(original.toString()) }),
  };
}

/** Whether save-items.lua returned these fields because the content has expired. */
export const hasExpired = (fields: RawFields): boolean => fields[3] === 'x  ';

/** The kind has one letter. */
export function sourceIn(fields: RawFields): string {
  const meta = (fields[3] ?? '').toString();
  const end = meta.indexOf(' ', 2);
  return meta.slice(2, end === -1 ? undefined : end);
}

export const tokenIn = (fields: RawFields): string => (fields[3] ?? '').toString().split(' ', 3)[2] ?? '';

export const itemOf = ([id, fields]: RawEntry, partition: number): Item =>
  itemAt(positionOf(id, partition), savedItem(fields), sourceIn(fields));

/** The newest item of a partition whose content has expired, or null; see expire-contents.lua. Throws the errors of ioredis. */
export async function readExpiredOf(
  redis: Redis,
  keyspace: Keyspace,
  partition: number,
): Promise<StreamPosition | null> {
  const id = await redis.hget(countsKey(keyspace, partition), 'expired');
  return id === null ? null : positionOf(id, partition);
}

/** The same of all partitions. */
export async function readExpired(shards: Shards): Promise<(StreamPosition | null)[]> {
  const { keyspace, isCluster } = shards;
  const all = allPartitions(keyspace);
  if (isCluster || all.length <= MAX_SINGLE_READS)
    return readEach(shards, 'pages', all, (redis, partition) => readExpiredOf(redis, keyspace, partition));
  const marks = await readMarks(shards.shardOf(0).pages, keyspace, all);
  return marks.map(([id = NO_ID], partition) => (id === NO_ID ? null : positionOf(id, partition)));
}
