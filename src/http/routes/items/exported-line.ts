// Writes an item as a line of a complete export. exported-item.ts reads it.
import { isUtf8 } from 'node:buffer';
import type { Original } from '../../../model/content.ts';
import { type Item, onOneLine } from '../../../model/item.ts';
import { requestOf } from '../../../model/original.ts';
import { nameIn, spaceOf } from '../../../model/space.ts';
import { atOnce } from '../../../lib/slices.ts';
import { escapedWith, type Piece, stringPieces } from '../../server/response/long-response.ts';
import { spellingIn } from './exported-item.ts';

/** On one line. */
export function exportedPieces(item: Item): Piece[] {
  const { id, source, content, details, createdAt, original } = item;
  const before = { id, space: spaceOf(source) || null, source: nameIn(source), ...details, createdAt };
  return escapedWith(onOneLine, [
    `${JSON.stringify(before).slice(0, -1)},"content":`,
    ...(content.kind === 'string' ? stringPieces(content.text) : [content.text.trim()]),
    ...(needsContentText(item) ? [',"contentText":', ...stringPieces(content.text)] : []),
    ',"request":',
    ...(original === undefined ? ['null'] : requestPieces(item, original)),
    '}',
  ]);
}

/** Whether an import would find the exact text neither in `content` nor in the body of the request. */
function needsContentText(item: Item): boolean {
  const { content, original } = item;
  if (content.kind === 'string') return false;
  const { body, around } = original ?? {};
  if (original !== undefined && body === undefined && around === undefined) return false;
  // An envelope, or the other lines of a webhook, make the body another JSON.
  if (original === undefined || around?.some((text) => /[[{]/.test(text)) === true)
    return /[\r\n\u0085\u2028\u2029]/.test(content.text) || content.text !== content.text.trim();
  const shown = onOneLine(content.text).trim();
  const sent = requestOf(item).body;
  return (atOnce(spellingIn(isUtf8(sent) ? sent.toString() : undefined, shown)) ?? shown) !== content.text;
}

function requestPieces(item: Item, { firstReceivedMs, receivedMs, postedBy }: Original): Piece[] {
  const { method, path, query, headers, spelling, withheld, proof, isPartial, body } = requestOf(item);
  const receivedAt = new Date(firstReceivedMs ?? receivedMs ?? item.details.savedAt ?? item.createdAt).toISOString();
  const head = { receivedAt, method, path, query, headers, spelling, withheld, proof, postedBy, isPartial };
  const [name, text] = isUtf8(body) ? ['body', body] : ['bodyBase64', body.toString('base64')];
  return [`${JSON.stringify(head).slice(0, -1)},"${name}":`, ...stringPieces(text), '}'];
}
