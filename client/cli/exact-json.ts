// Reads and writes responses with each content as the service sent it. Parsing would lose digits and repeated fields, and
// `JSON.stringify` fails for thousands of levels.
import { endOfValue, onOneLine } from '../json-parts.ts';

/** The text of a content. Everything else in a response is parsed. */
class JsonText {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

/** After a backslash, the quote would be a part of a longer name. */
const CONTENT = /(?<!\\)"content"\s*:\s*/g;

/** Like `JSON.parse`, for responses of the service. */
export function parseExactly(response: string): unknown {
  const contents: JsonText[] = [];
  let outer = '';
  let from = 0;
  for (CONTENT.lastIndex = 0; CONTENT.test(response); CONTENT.lastIndex = from) {
    outer += `${response.slice(from, CONTENT.lastIndex)}${contents.length}`;
    from = endOfValue(response, CONTENT.lastIndex);
    contents.push(new JsonText(response.slice(CONTENT.lastIndex, from)));
  }
  const parsed: unknown = JSON.parse(outer + response.slice(from));
  putBack(contents, parsed);
  return parsed;
}

/** Replaces each number of a content with its text. A reviver would make parsing several times as slow. */
function putBack(contents: readonly JsonText[], value: unknown): void {
  if (typeof value !== 'object' || value === null) return;
  for (const part of Object.values(value)) putBack(contents, part);
  if ('content' in value) value.content = contents[value.content as number];
}

/** Like `JSON.stringify`, on one line. */
export function stringifyExactly(value: unknown): string {
  if (value instanceof JsonText) return onOneLine(value.text);
  if (Array.isArray(value)) return `[${value.map(stringifyExactly).join()}]`;
  if (typeof value !== 'object' || value === null) return JSON.stringify(value);
  let fields = '';
  for (const [name, field] of Object.entries(value))
    if (field !== undefined) fields += `${fields && ','}${JSON.stringify(name)}:${stringifyExactly(field)}`;
  return `{${fields}}`;
}
