// Reads JSON in steps. `JSON.parse` and `checkJson` cannot pause, and take up to a second for a large text.
import { NATIVE_STEP_LENGTH, STEP_LENGTH, type Work } from './work.ts';

/**
 * `start` and `end` are its offset in the text; those of a name or string include the quotes. It returns true if it needs no
 * further token before the end of the innermost open list or object.
 */
export type TokenSink = (token: 'open' | 'close' | 'name' | 'scalar', start: number, end: number) => boolean | void;

// Each has a limit, so that it ends soon.
const SPACES = /[ \t\r\n]{0,4096}/y;
const WORD_PART = /[\w.+-]{0,4096}/y;
const STRING_PART = /(?:[ !#-[\]-\uffff]{1,32}|\\["\\/bfnrt]|\\u[\da-fA-F]{4}){0,128}/y;
const WORD = /^(?:true|false|null|-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?)$/;
const MAX_SHAPE_LENGTH = '-11.11e+11'.length;

function endOf(pattern: RegExp, text: string, start: number): number {
  pattern.lastIndex = start;
  pattern.test(text);
  return pattern.lastIndex;
}

/**
 * Returns whether `JSON.parse` accepts the text. If not, the sink may have got the tokens of its beginning. `isValid`: that is
 * known, so tokens that the sink does not need are left out.
 */
export function* readJson(text: string, sink: TokenSink, isValid = false): Work<boolean> {
  const closers = new Uint8Array(text.length);
  let depth = 0;
  let expected: 'value' | 'name' | ':' | ',' = 'value';
  let mayClose = false;
  let pauseAt = STEP_LENGTH;
  for (let at = 0; at < text.length;) {
    if (at >= pauseAt) {
      yield;
      pauseAt = at + STEP_LENGTH;
    }
    const start = at++;
    const char = text.charAt(start);
    let hasEnough: boolean | void = false;
    if (char <= ' ') {
      at = endOf(SPACES, text, start);
      if (at === start) return false;
    } else if (char === ']' || char === '}') {
      if (!mayClose || closers[--depth] !== char.charCodeAt(0)) return false;
      hasEnough = sink('close', start, at);
      expected = ',';
    } else if (expected === ':' || expected === ',') {
      if (char !== expected || depth === 0) return false;
      expected = char === ',' && closers[depth - 1] === '}'.charCodeAt(0) ? 'name' : 'value';
      mayClose = false;
    } else if (expected === 'value' && (char === '[' || char === '{')) {
      closers[depth++] = (char === '[' ? ']' : '}').charCodeAt(0);
      hasEnough = sink('open', start, at);
      expected = char === '[' ? 'value' : 'name';
      mayClose = true;
    } else {
      const isName: boolean = expected === 'name';
      at = char === '"' ? yield* afterString(text, start) : isName ? -1 : yield* afterWord(text, start);
      if (at === -1) return false;
      hasEnough = sink(isName ? 'name' : 'scalar', start, at);
      expected = isName ? ':' : ',';
      mayClose = !isName;
    }
    if (isValid && hasEnough === true && depth > 0) {
      at = yield* closerAfter(text, at);
      mayClose = true;
    }
  }
  return depth === 0 && expected === ',';
}

/** Where the list or object closes that is open at `start`, in valid JSON. */
function* closerAfter(text: string, start: number): Work<number> {
  const scan = { at: start, depth: 1, isInString: false };
  while (scan.at < text.length && !findCloser(text, scan)) yield;
  return scan.at;
}

/** One step of it. */
function findCloser(text: string, scan: { at: number; depth: number; isInString: boolean }): boolean {
  let { at, depth, isInString } = scan;
  for (const end = Math.min(text.length, at + NATIVE_STEP_LENGTH); at < end; at++) {
    const char = text[at];
    if (char === '"') isInString = !isInString;
    else if (isInString) at += char === '\\' ? 1 : 0;
    else if (char === '[' || char === '{') depth++;
    else if ((char === ']' || char === '}') && --depth === 0) break;
  }
  Object.assign(scan, { at, depth, isInString });
  return depth === 0;
}

/** -1 if it is invalid. */
function* afterString(text: string, start: number): Work<number> {
  for (let at = start + 1; ; yield) {
    const end = endOf(STRING_PART, text, at);
    if (text[end] === '"') return end + 1;
    if (end === at) return -1;
    at = end;
  }
}

/** A number, `true`, `false` or `null`; -1 for other words. */
function* afterWord(text: string, start: number): Work<number> {
  let shape = '';
  for (let at = start; shape.length <= MAX_SHAPE_LENGTH; yield) {
    const end = endOf(WORD_PART, text, at);
    shape += text.slice(at, end);
    if (end - at < STEP_LENGTH) return WORD.test(shape) ? end : -1;
    // Two digits of each run tell whether a number is valid.
    shape = shape.replaceAll(/(\d\d)\d+/g, '$1');
    at = end;
  }
  return -1;
}

/** Like `JSON.parse` for an object whose fields are strings or null. */
export function* stringsIn(text: string): Work<Record<string, string | null>> {
  const starts: number[] = [];
  const isJson = yield* readJson(text, (token, start) => {
    if (token === 'name' || token === 'scalar') starts.push(start);
  });
  if (!isJson) throw new SyntaxError('the text is not JSON');
  const fields = new Map<string, string | null>();
  for (const [name = 0, value = 0] of starts.flatMap((_, i) => (i % 2 === 0 ? [starts.slice(i, i + 2)] : []))) {
    fields.set(yield* stringAt(text, name), text[value] === '"' ? yield* stringAt(text, value) : null);
  }
  return Object.fromEntries(fields);
}

function* stringAt(text: string, start: number): Work<string> {
  const pieces: string[] = [];
  for (let at = start + 1; text[at] !== '"'; yield) {
    const end = endOf(STRING_PART, text, at);
    pieces.push(JSON.parse(`"${text.slice(at, end)}"`) as string);
    at = end;
  }
  return pieces.join('');
}
