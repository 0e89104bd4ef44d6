// Saved items, their ids and their JSON.
import { formatItemId, type ItemPosition } from './log-id.ts';
import { inSpace, nameIn, spaceOf } from './space.ts';
import { type Content, type ItemDetails, type NewItem, NO_DETAILS } from './content.ts';

/** A saved item. `createdAt` is RFC 3339 in UTC with milliseconds. */
export type Item = NewItem & { readonly id: string; readonly source: string; readonly createdAt: string };

/** The `source` of an item that a client may know of, but not where it came from. Names contain no asterisk. */
const HIDDEN_SOURCE = '*';

/** The item without what others added: its source, headers and original request. */
export const withoutOrigin = ({ original: _original, ...item }: Item): Item => ({
  ...item,
  source: HIDDEN_SOURCE,
  details: item.details.dedupKey === undefined ? NO_DETAILS : { dedupKey: item.details.dedupKey },
});

/** Stands for an item of which a client may know only that it exists. An id would say when it was saved. */
export const hiddenItem = (content: Content = { kind: 'json', text: 'null' }): Item =>
  itemAt({ ms: 0, seq: 0, partition: 0 }, { content, details: NO_DETAILS }, HIDDEN_SOURCE);

/** Whether this client has saved the item, itself or through a source. The events of a source with its name are not its own. */
export const isSavedBy = ({ source, original }: Item, client: string): boolean =>
  original === undefined
    ? source === client
    : original.postedBy !== undefined && inSpace(spaceOf(source), original.postedBy) === client;

/** What is left of an item whose content has expired. */
export type ExpiredItem = Pick<Item, 'id' | 'createdAt'> & { readonly contentExpired: true };

/** Creates an item. Its id contains the time of creation. */
export function itemAt(position: ItemPosition, { content, details, original }: NewItem, source: string): Item {
  const item = { id: formatItemId(position), content, details, source, createdAt: timeText(position.ms) };
  return original === undefined ? item : { ...item, original };
}

/** When an item arrived, in milliseconds since 1970. That is before `createdAt` if it was held or recovered. */
export const arrivalMsOf = ({ original, details, createdAt }: Item): number =>
  original?.receivedMs ?? original?.arrivedMs ?? Date.parse(details.firstSavedAt ?? details.savedAt ?? createdAt);

/** The item at a position whose content has expired. */
export const expiredItemAt = (position: ItemPosition): ExpiredItem => ({
  id: formatItemId(position),
  createdAt: timeText(position.ms),
  contentExpired: true,
});

/** The item as JSON. Its content is as it was sent: fields keep their order, and numbers their digits. */
export function itemJson(item: Item | ExpiredItem): string {
  if ('contentExpired' in item) return JSON.stringify(item);
  return beforeContent(item) + contentJson(item.content) + afterContent(item);
}

/** The same in pieces. A JSON content that came as bytes is neither decoded nor copied for it. */
export function itemPieces(item: Item | ExpiredItem): (string | Buffer)[] {
  if ('contentExpired' in item) return [itemJson(item)];
  const { kind, bytes } = item.content;
  return kind === 'json' && bytes !== undefined ? [beforeContent(item), bytes, afterContent(item)] : [itemJson(item)];
}

const SHORT_PIECE_LENGTH = 1_024;
const JOINED_LENGTH = 16_384;

/** The same text in fewer pieces. To encode or hash a short one, the call takes longer than the work. */
export function fewerPieces(pieces: readonly (string | Buffer)[]): (string | Buffer)[] {
  const fewer: (string | Buffer)[] = [];
  let joined = '';
  for (const piece of pieces) {
    const isShort = typeof piece === 'string' && piece.length <= SHORT_PIECE_LENGTH;
    if (isShort) joined += piece;
    if (isShort && joined.length < JOINED_LENGTH) continue;
    if (joined !== '') fewer.push(joined);
    if (!isShort) fewer.push(piece);
    joined = '';
  }
  if (joined !== '') fewer.push(joined);
  return fewer;
}

/** The pieces in UTF-8. */
export function joinPieces(all: readonly (string | Buffer)[]): Buffer {
  const pieces = fewerPieces(all);
  const bytes = Buffer.allocUnsafe(pieces.reduce((sum, piece) => sum + Buffer.byteLength(piece), 0));
  let at = 0;
  for (const piece of pieces) at += typeof piece === 'string' ? bytes.write(piece, at) : piece.copy(bytes, at);
  return bytes;
}

export const itemBytes = (item: Item): Buffer => joinPieces(itemPieces(item));

const beforeContent = ({ id }: Item): string => `{"id":"${id}","content":`;
function afterContent({ source, original, details, createdAt }: Item): string {
  const postedBy = original?.postedBy === undefined ? '' : `,"postedBy":${JSON.stringify(original.postedBy)}`;
  return `,"source":${JSON.stringify(nameIn(source))}${postedBy}${detailsJson(details)},"createdAt":"${createdAt}"}`;
}

export const contentJson = ({ kind, text }: Content): string => (kind === 'string' ? JSON.stringify(text) : text);

function detailsJson(details: ItemDetails): string {
  const json = details === NO_DETAILS ? '{}' : JSON.stringify(details);
  return json === '{}' ? '' : `,${json.slice(1, -1)}`;
}

/** Adds a field to the JSON of an object. `value` must be JSON. */
export const withField = (json: string, name: string, value: string): string =>
  `${json.slice(0, -1)},"${name}":${value}}`;

const LINE_SEPARATORS = { '\u0085': '\\u0085', '\u2028': '\\u2028', '\u2029': '\\u2029' };

/** JSON without line breaks. CR and LF only occur between its tokens, the other three in strings; many clients split there. */
export function onOneLine(json: string): string {
  if (!/[\r\n\u0085\u2028\u2029]/.test(json)) return json;
  // Not `replaceAll`, which takes more time and memory for each match.
  let line = json.split(/[\r\n]+/).join(' ');
  for (const [character, escape] of Object.entries(LINE_SEPARATORS)) line = line.split(character).join(escape);
  return line;
}

let lastSecond = { startMs: 0, text: '1970-01-01T00:00:00.' };

/** The items of a commit or page are mostly of one second, and `toISOString` is slow. */
export function timeText(ms: number): string {
  const startMs = ms - (ms % 1_000);
  if (startMs !== lastSecond.startMs) lastSecond = { startMs, text: new Date(startMs).toISOString().slice(0, -4) };
  return `${lastSecond.text}${String(ms - startMs).padStart(3, '0')}Z`;
}
