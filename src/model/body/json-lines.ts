// Reads a body with one JSON value on each line (NDJSON), as log shippers send it.
import type { Steps } from '../../lib/slices.ts';
import { type Decoded, decodeByType, STEP_BYTES } from './charsets.ts';
import { skipSpace } from './json-check.ts';
import { JsonValue } from './json-value.ts';
import { isJsonLinesType } from './media-type.ts';

/** Items of one webhook. Senders cannot split theirs; the largest known have some thousands. */
export const MAX_WEBHOOK_ITEMS = 10_000;

/** Without its line break. `json` is null for a line that is not JSON. */
export type JsonLine = Decoded & { readonly json: JsonValue | null };

const LINE_FEED = 0x0a;
const RETURN = 0x0d;
/** Unless the type says lines, such a first line begins a document that may be cut off. Its lines mean nothing by themselves. */
const OPENING = /^[[{][ \t]*$/;

/**
 * The lines that are not blank; none if the body is another text. It stops at one more than `MAX_WEBHOOK_ITEMS`, which
 * callers must reject. Many shippers name no fitting type, so then half of the lines must be objects or lists.
 */
export function* jsonLinesIn(body: Decoded, type: string): Steps<JsonLine[]> {
  const lines: JsonLine[] = [];
  const { utf8 } = body;
  const isDeclared = isJsonLinesType(type);
  for (let start = skipSpace(utf8, 0); start < utf8.length && lines.length <= MAX_WEBHOOK_ITEMS;) {
    const found = utf8.indexOf(LINE_FEED, start);
    const end = found === -1 ? utf8.length : found;
    const text = utf8.subarray(start, utf8[end - 1] === RETURN ? end - 1 : end);
    if (!isDeclared && lines.length === 0 && OPENING.test(text.toString('latin1', 0, 80))) return [];
    // A wrong byte in one line must not change the letters, and so the identity, of the others.
    const line = body.hasRawBytes
      ? yield* decodeByType(Buffer.from(text.toString(), 'latin1'), type)
      : { utf8: text, hasRawBytes: false };
    lines.push({ ...line, json: yield* JsonValue.read(line.utf8) });
    if (utf8.length > STEP_BYTES) yield;
    start = skipSpace(utf8, end);
  }
  return isDeclared || 2 * lines.filter(({ json }) => json?.isContainer === true).length >= lines.length ? lines : [];
}
