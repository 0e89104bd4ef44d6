// Parses JSON of many megabytes in steps. The bytes must be valid UTF-8.
import type { Steps } from '../../lib/slices.ts';
import { checkJsonSteps, skipSpace } from '../body/json-check.ts';

const PIECE_BYTES = 262_144;
const QUOTE = '"'.charCodeAt(0);
const BACKSLASH = '\\'.charCodeAt(0);
/** As in `\u0041`. */
const MAX_ESCAPE_BYTES = 6;

/** The same as `JSON.parse`, for JSON that we have written: each level of a large value reads its bytes once more. */
export function* parseInSteps(json: Buffer, pieceBytes = PIECE_BYTES): Steps<unknown> {
  const first = String.fromCharCode(json[skipSpace(json, 0)] ?? 0);
  if (json.length <= pieceBytes || !'[{'.includes(first)) return JSON.parse(json.toString());
  const outline = yield* checkJsonSteps(json, Infinity);
  if (typeof outline === 'number') throw new SyntaxError(`invalid JSON at byte ${outline}`);
  const values: unknown[] = [];
  for (const { start, end } of outline.parts) {
    const part = json.subarray(start, end);
    values.push(yield* part[0] === QUOTE ? charactersOf(part, Infinity, pieceBytes) : parseInSteps(part, pieceBytes));
    yield;
  }
  if (first === '[') return values;
  const names = outline.parts.map(({ nameStart, nameEnd }) => json.toString('utf8', nameStart, nameEnd));
  return Object.fromEntries(names.map((name, index) => [JSON.parse(name) as string, values[index]]));
}

/** The characters of a JSON string. It stops early once they are more than `maxLength`. */
export function* charactersOf(json: Buffer, maxLength = Infinity, pieceBytes = PIECE_BYTES): Steps<string> {
  if (json.length <= pieceBytes) return JSON.parse(json.toString()) as string;
  const last = json.length - 1;
  let text = '';
  for (let start = 1; start < last && text.length <= maxLength; yield) {
    const end = start + pieceBytes >= last ? last : characterStart(json, start, start + pieceBytes);
    text += JSON.parse(`"${json.toString('utf8', start, end)}"`) as string;
    start = end;
  }
  return text;
}

/** The beginning of a character or escape at `near`, or shortly before it. Another one begins at `start`. */
function characterStart(json: Buffer, start: number, near: number): number {
  const backslash = json.subarray(near - MAX_ESCAPE_BYTES, near).lastIndexOf(BACKSLASH);
  if (backslash === -1) {
    let at = near;
    while (((json[at] as number) & 0xc0) === 0x80) at--;
    return at;
  }
  // In a run of backslashes, every second one begins an escape.
  const at = near - MAX_ESCAPE_BYTES + backslash;
  let first = at;
  while (first > start && json[first - 1] === BACKSLASH) first--;
  return at - ((at - first) % 2);
}
