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

const BRACKET = /["[\]{}]/g;
const WORD = /[^\s"[\]{},:]*/y;

/** The end of the value that begins at `start`. The JSON must be valid. Iterative, so nesting has no limit. */
export function endOfValue(text: string, start: number): number {
  const first = text[start];
  if (first === '"') return endOfString(text, start);
  if (first !== '{' && first !== '[') return endOf(WORD, text, start);
  // Not a regular expression, which takes longer to report a match than this loop takes to reach it.
  for (let at = start, depth = 0; at < text.length;) {
    const char = text[at];
    at = char === '"' ? endOfString(text, at) : at + 1;
    if (char === '{' || char === '[') depth++;
    else if ((char === '}' || char === ']') && --depth === 0) return at;
  }
  return text.length;
}

/** For a sticky pattern. */
function endOf(pattern: RegExp, text: string, start: number): number {
  pattern.lastIndex = start;
  return pattern.test(text) ? pattern.lastIndex : start;
}

/** Also for text that is no valid JSON. */
export function hasMoreLevelsThan(text: string, levels: number): boolean {
  if (text.length <= levels) return false;
  let depth = 0;
  BRACKET.lastIndex = 0;
  for (let match = BRACKET.exec(text); match !== null && depth <= levels; match = BRACKET.exec(text)) {
    if (match[0] === '"') BRACKET.lastIndex = endOfString(text, match.index);
    else depth += match[0] === '{' || match[0] === '[' ? 1 : -1;
  }
  return depth > levels;
}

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

const ELEMENT = /[^\s,]/g;

/** The text must be a valid JSON array. */
export function elementsOf(text: string): string[] {
  const elements: string[] = [];
  ELEMENT.lastIndex = text.indexOf('[') + 1;
  for (let match = ELEMENT.exec(text); match !== null && match[0] !== ']'; match = ELEMENT.exec(text)) {
    ELEMENT.lastIndex = endOfValue(text, match.index);
    elements.push(text.slice(match.index, ELEMENT.lastIndex));
  }
  return elements;
}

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
