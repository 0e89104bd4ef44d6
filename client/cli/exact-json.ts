// Reads and writes responses with each content as the service sent it. Parsing would lose digits and repeated fields, and
// `JSON.stringify` fails for thousands of levels.
import { endOfValue } from '../json-parts.ts';

/** The text of a content. Everything else in a response is parsed. */
class JsonText {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

/** Strings in the order of the text, and what `"content":` begins. */
const STRING = /"/g;
const CONTENT = /"content"\s*:\s*/y;

/** Like `JSON.parse`, for responses of the service. */
export function parseExactly(response: string): unknown {
  const contents: JsonText[] = [];
  let outer = '';
  let from = 0;
  STRING.lastIndex = 0;
  for (let match = STRING.exec(response); match !== null; match = STRING.exec(response)) {
    CONTENT.lastIndex = match.index;
    if (CONTENT.test(response)) {
      const end = endOfValue(response, CONTENT.lastIndex);
      outer += `${response.slice(from, CONTENT.lastIndex)}${contents.length}`;
      contents.push(new JsonText(response.slice(CONTENT.lastIndex, end)));
      from = end;
      STRING.lastIndex = end;
    } else {
      STRING.lastIndex = endOfValue(response, match.index);
    }
  }
  const reviver = (name: string, value: unknown): unknown => (name === 'content' ? contents[value as number] : value);
  return JSON.parse(outer + response.slice(from), reviver);
}

/** Like `JSON.stringify`, on one line. */
export function stringifyExactly(value: unknown): string {
  // Line breaks only occur between the values of a JSON text.
  if (value instanceof JsonText) return value.text.replaceAll(/[\r\n]\s*/g, '');
  if (Array.isArray(value)) return `[${value.map(stringifyExactly).join()}]`;
  if (typeof value !== 'object' || value === null) return JSON.stringify(value);
  const fields = Object.entries(value).filter(([, field]) => field !== undefined);
  return `{${fields.map(([name, field]) => `${JSON.stringify(name)}:${stringifyExactly(field)}`).join()}}`;
}
