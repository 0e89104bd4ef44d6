// Splits a JSON object into its fields as text, because parsing would change long numbers.
import { endOfString } from './whole-numbers.ts';

export type JsonParts = ReadonlyMap<string, string>;

/** The text of a JSON string; null for anything else. */
export function nameIn(json: string): string | null {
  try {
    const name: unknown = JSON.parse(json);
    return typeof name === 'string' ? name : null;
  } catch {
    return null;
  }
}

/** The text of a valid JSON string. */
export const stringIn = (json: string): string =>
  json.includes('\\') ? (JSON.parse(json) as string) : json.slice(1, -1);

/** The text with 0 for each word, such as NaN, and without commas before a bracket. */
export function withoutSlips(json: string): string {
  const pieces: string[] = [];
  for (let at = 0, end = 0; at < json.length; at = end) {
    const quote = json.indexOf('"', at);
    const start = quote === -1 ? json.length : quote;
    end = endOfString(json, start);
    const between = json.slice(at, start).replaceAll(/[^\s{}[\],:]+/g, '0');
    pieces.push(between.replaceAll(/,\s*(?=[}\]])/g, ''), json.slice(start, end));
  }
  return pieces.join('');
}

const [QUOTE, OPEN_LIST, CLOSE_LIST, OPEN_OBJECT, CLOSE_OBJECT] = [0x22, 0x5b, 0x5d, 0x7b, 0x7d];
const WORD = /[^\s"[\]{},:]*/y;

/** The end of the value that begins at `start`. The JSON must be valid. Iterative, so nesting has no limit. */
export function endOfValue(text: string, start: number): number {
  const first = text[start];
  if (first === '"') return endOfString(text, start);
  if (first !== '{' && first !== '[') return endOf(WORD, text, start);
  return afterDepth(text, start, 0) ?? text.length;
}

/** Where a bracket first brings the depth to `wanted`, counted from `start`. */
function afterDepth(text: string, start: number, wanted: number): number | null {
  // Not a regular expression, which takes longer to report a match than this loop takes to reach it.
  for (let at = start, depth = 0; at < text.length;) {
    const code = text.charCodeAt(at);
    at = code === QUOTE ? endOfString(text, at) : at + 1;
    if ((code === OPEN_OBJECT || code === OPEN_LIST) && ++depth === wanted) return at;
    if ((code === CLOSE_OBJECT || code === CLOSE_LIST) && --depth === wanted) return at;
  }
  return null;
}

/** For a sticky pattern. */
function endOf(pattern: RegExp, text: string, start: number): number {
  pattern.lastIndex = start;
  return pattern.test(text) ? pattern.lastIndex : start;
}

/** Also for text that is no valid JSON. */
export const hasMoreLevelsThan = (text: string, levels: number): boolean =>
  text.length > levels && afterDepth(text, 0, levels + 1) !== null;

const BEFORE_NAME = /[^"}]*/y;
const BEFORE_VALUE = /[\s:]*/y;

/** The fields by name. The text must be a valid JSON object. */
export const partsOf = (text: string): JsonParts => new Map(fieldsOf(text));

/** Also those whose name is repeated. The text must be a valid JSON object. */
export function fieldsOf(text: string): [name: string, value: string][] {
  const fields: [string, string][] = [];
  for (let at = endOf(BEFORE_NAME, text, 0); text[at] === '"'; at = endOf(BEFORE_NAME, text, at)) {
    const name = stringIn(text.slice(at, (at = endOfString(text, at))));
    const start = endOf(BEFORE_VALUE, text, at);
    at = endOfValue(text, start);
    fields.push([name, text.slice(start, at)]);
  }
  return fields;
}

const BEFORE_ELEMENT = /[\s,]*/y;

/** The text must be a valid JSON array. */
export const elementsOf = (text: string): string[] => listAt(text, text.indexOf('[')).elements;

/** The array that begins at `start`. For one that is not valid, it ends at the first character that begins no value. */
export function listAt(text: string, start: number): { readonly elements: string[]; readonly end: number } {
  const elements: string[] = [];
  for (let end = start + 1; ;) {
    const at = endOf(BEFORE_ELEMENT, text, end);
    end = endOfValue(text, at);
    if (end === at) return { elements, end: at + 1 };
    elements.push(text.slice(at, end));
  }
}

/** Valid JSON has line breaks only between values. Few texts have one, and the pattern is slow to find that out. */
export const onOneLine = (json: string): string =>
  json.includes('\n') || json.includes('\r') ? json.replaceAll(/[\r\n]\s*/g, '') : json;

/** The names in a JSON pointer (RFC 6901). */
export const stepsOf = (pointer: string): string[] =>
  pointer
    .split('/')
    .slice(1)
    .map((step) => step.replaceAll('~1', '/').replaceAll('~0', '~'));

/** The value at a JSON pointer (RFC 6901) as text, or null. */
export function partAt(text: string, pointer: string): string | null {
  let value = text;
  for (const step of stepsOf(pointer)) {
    if (!value.trimStart().startsWith('{')) return null;
    const part = partsOf(value).get(step);
    if (part === undefined) return null;
    value = part;
  }
  return value;
}
