// Scans JSON text without parsing it. For a long list, `checkJson` would take two to four times the CPU time.

const codeOf = (char: string): number => char.charCodeAt(0);
export const QUOTE = codeOf('"');
export const OPEN_OBJECT = codeOf('{');
export const OPEN_ARRAY = codeOf('[');
export const CLOSE_OBJECT = codeOf('}');
export const CLOSE_ARRAY = codeOf(']');
const BACKSLASH = codeOf('\\');
const COMMA = codeOf(',');
const COLON = codeOf(':');
const SPACE = codeOf(' ');

// Expressions pass over long runs ten times as fast as loops. Set `lastIndex` before each use.
const SEPARATORS = /[\s,:]*/y;
const WORD = /[^\s,:\]}]*/y;
const BRACKET = /["[\]{}]/g;
const VALUE_START = /[",[{]/g;

const opens = (code: number): boolean => code === OPEN_OBJECT || code === OPEN_ARRAY;
const closes = (code: number): boolean => code === CLOSE_OBJECT || code === CLOSE_ARRAY;
const separates = (code: number): boolean => code <= SPACE || code === COMMA || code === COLON;

function endOf(run: RegExp, text: string, start: number): number {
  run.lastIndex = start;
  run.test(text);
  return run.lastIndex;
}

/** The start of the next string, number, word or bracket; the length of the text if there is none. */
export function nextToken(text: string, from: number): number {
  // In compact JSON, at most a comma or colon stands before the token.
  for (let at = from; at < from + 2; at++) if (at >= text.length || !separates(text.charCodeAt(at))) return at;
  return endOf(SEPARATORS, text, from);
}

/** The end of the string that begins at `start`; the length of the text if it has none. Takes linear time. */
export function endOfString(text: string, start: number): number {
  for (let end = text.indexOf('"', start + 1); end > 0; end = text.indexOf('"', end + 1)) {
    let backslashes = 0;
    while (text.charCodeAt(end - 1 - backslashes) === BACKSLASH) backslashes++;
    if (backslashes % 2 === 0) return end + 1;
  }
  return text.length;
}

/** The end of the value that begins at `start`. */
export function endOfValue(text: string, start: number): number {
  const first = text.charCodeAt(start);
  if (first === QUOTE) return endOfString(text, start);
  return opens(first) ? endOfContainer(text, start) : endOf(WORD, text, start + 1);
}

/** The end of the object or array that begins at `start`. */
function endOfContainer(text: string, start: number): number {
  let depth = 0;
  BRACKET.lastIndex = start;
  while (BRACKET.test(text)) {
    const at = BRACKET.lastIndex - 1;
    const code = text.charCodeAt(at);
    if (code === QUOTE) BRACKET.lastIndex = endOfString(text, at);
    else if (opens(code)) depth++;
    else if (--depth === 0) return at + 1;
  }
  return text.length;
}

/** The characters of the string from `start` to `end`. */
export function stringAt(text: string, start: number, end: number): string {
  const written = text.slice(start + 1, end - 1);
  return written.includes('\\') ? (JSON.parse(text.slice(start, end)) as string) : written;
}

/** A field or element, from `start` to `end`. */
export type Part = { readonly name: string | null; readonly start: number; readonly end: number };

/**
 * Finds the fields or elements of the object or array that begins at `from`, after optional white space. The JSON
 * must be valid.
 */
export function partsOf(text: string, from = 0): Part[] {
  const parts: Part[] = [];
  const opening = nextToken(text, from);
  const isObject = text.charCodeAt(opening) === OPEN_OBJECT;
  let start = nextToken(text, opening + 1);
  while (start < text.length && !closes(text.charCodeAt(start))) {
    let name: string | null = null;
    if (isObject) {
      const afterName = endOfString(text, start);
      name = stringAt(text, start, afterName);
      start = nextToken(text, afterName);
    }
    const end = endOfValue(text, start);
    parts.push({ name, start, end });
    start = nextToken(text, end);
  }
  return parts;
}

/** Whether a valid JSON text has more fields, elements, objects and arrays than this. */
export function hasMoreValues(text: string, maxValues: number): boolean {
  let values = 1;
  VALUE_START.lastIndex = 0;
  while (VALUE_START.test(text)) {
    const at = VALUE_START.lastIndex - 1;
    if (text.charCodeAt(at) === QUOTE) VALUE_START.lastIndex = endOfString(text, at);
    else if (++values > maxValues) return true;
  }
  return false;
}
