// The fields that the type and the preview of a row come from. A large content is shortened first, in steps.
import { Body } from '../../model/body/body.ts';
import { JsonValue } from '../../model/body/json-value.ts';
import type { NewItem } from '../../model/content.ts';
import { readJson, type TokenSink } from './json-tokens.ts';
import { NATIVE_STEP_LENGTH, type Work } from './work.ts';

/** Of a content that is read at once. */
const MAX_LENGTH = 32_768;
/** Of the fields that are kept on each level of a larger one. */
const MAX_LEVEL_LENGTH = 16_384;
/** Those that a preview looks at. */
const MAX_LEVELS = 4;
const MAX_FIELDS = 1_000;
/** Enough for what a row shows of a value, also if each character is escaped. */
const MAX_FIELD_LENGTH = 1_024;
const START_OF_STRING = /^"(?:[^"\\]|\\u.{4}|\\.){0,128}/;
const MAX_NUMBER_LENGTH = 1_024;
const LAST_ESCAPED_CHARACTER = /(?:%[c-f][\da-f](?:%[89ab][\da-f]){0,3})?(?:%[\da-f]?)?$/i;

/** Null if it has none, or so many that looking through them would keep saves waiting. */
export function* treeOf(item: NewItem): Work<JsonValue | null> {
  const { kind, text } = item.content;
  const start = Body.ofItem({ ...item, content: { kind, text: text.slice(0, MAX_LENGTH) } });
  const json = text.length <= MAX_LENGTH ? start.json : yield* shortJson(text, kind === 'json');
  const tree = json?.isContainer === true ? json : yield* shortForm(text, start);
  yield;
  const isHuge = tree !== null && !tree.isList && tree.outline.partCount > MAX_FIELDS;
  return isHuge ? null : tree;
}

/** The first fields of each level, the first element of each list, and the beginning of each string. */
function* shortJson(text: string, isValid: boolean): Work<JsonValue | null> {
  let short = '';
  const open: { readonly isList: boolean; readonly level: number; isEmpty: boolean }[] = [];
  const usedLengths: number[] = [];
  let skippedDepth = 0;
  let [nameStart, nameEnd] = [0, 0];
  const cut = (start: number, end: number): string => {
    const written = text.slice(start, end);
    if (text[start] === '"') return `${START_OF_STRING.exec(written)?.[0]}"`;
    return written.length > MAX_NUMBER_LENGTH ? 'null' : written;
  };
  // After a value that is left out, so are all later ones of its list or object.
  const sink: TokenSink = (token, start, end) => {
    if (skippedDepth > 0) {
      skippedDepth += token === 'open' ? 1 : token === 'close' ? -1 : 0;
      return true;
    }
    if (token === 'name') [nameStart, nameEnd] = [start, end];
    else if (token === 'close') short += open.pop()?.isList === true ? ']' : '}';
    else {
      const { isList = true, level = 0, isEmpty = true } = open.at(-1) ?? {};
      const used = usedLengths[level] ?? 0;
      const isKept = isList ? isEmpty && open.length <= 2 * MAX_LEVELS : level <= MAX_LEVELS && used < MAX_LEVEL_LENGTH;
      if (!isKept) {
        skippedDepth = token === 'open' ? 1 : 0;
        return true;
      }
      const added = `${isEmpty ? '' : ','}${isList ? '' : `${cut(nameStart, nameEnd)}:`}${cut(start, end)}`;
      short += added;
      usedLengths[level] = used + added.length;
      const parent = open.at(-1);
      if (parent !== undefined) parent.isEmpty = false;
      const opensList = text[start] === '[';
      if (token === 'open') open.push({ isList: opensList, level: opensList ? level : level + 1, isEmpty: true });
    }
    return false;
  };
  return (yield* readJson(text, sink, isValid)) ? JsonValue.in(Buffer.from(short)) : null;
}

/** The beginning of each of the first fields. `start` is the beginning of the text. */
function* shortForm(text: string, { kind, type, boundary }: Body): Work<JsonValue | null> {
  if (kind !== 'form' && boundary === null) return null;
  const separator = boundary === null ? '&' : `\r\n--${boundary}`;
  const fields: string[] = [];
  let at = 0;
  for (let length = 0; at <= text.length && length < MAX_LENGTH && fields.length < MAX_FIELDS / 2;) {
    const end = yield* indexIn(text, separator, at);
    const field = text.slice(at, Math.min(end, at + separator.length + MAX_FIELD_LENGTH));
    // Half a character would make the whole value Latin-1.
    fields.push(boundary === null && at + field.length < end ? field.replace(LAST_ESCAPED_CHARACTER, '') : field);
    length += field.length + separator.length;
    at = end + separator.length;
  }
  if (boundary !== null && at <= text.length) fields.push('--');
  return Body.ofText(Buffer.from(fields.join(separator)), type).tree;
}

/** The length of the text if it does not have the part. */
function* indexIn(text: string, part: string, from: number): Work<number> {
  for (let at = from; at < text.length; at += NATIVE_STEP_LENGTH) {
    yield;
    const found = text.slice(at, at + NATIVE_STEP_LENGTH + part.length).indexOf(part);
    if (found !== -1) return at + found;
  }
  return text.length;
}
