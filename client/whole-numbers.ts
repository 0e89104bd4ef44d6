// Parses JSON without rounding long ids.

/** Every whole number with fewer digits fits into a double. Spelled out, the pattern lets V8 skip most characters. */
const MANY_DIGITS = new RegExp(String.raw`\d`.repeat(16));
/** The quote that begins a string, or a number. */
const TOKEN = /"|-?\d[\d.eE+-]*/g;
const LONG_WHOLE_NUMBER = /^-?[1-9]\d{15,}$/;
const BACKSLASH = 0x5c;

/** Like `JSON.parse`, but a whole number whose digits that would change becomes a string. */
export function parseKeepingDigits(json: string): unknown {
  if (!MANY_DIGITS.test(json)) return JSON.parse(json);
  let [quoted, from] = ['', 0];
  TOKEN.lastIndex = 0;
  for (let match = TOKEN.exec(json); match !== null; match = TOKEN.exec(json)) {
    const [token] = match;
    if (token === '"') TOKEN.lastIndex = endOfString(json, match.index);
    else if (LONG_WHOLE_NUMBER.test(token) && String(Number(token)) !== token) {
      quoted += `${json.slice(from, match.index)}"${token}"`;
      from = TOKEN.lastIndex;
    }
  }
  return JSON.parse(quoted + json.slice(from));
}

/** Not a regular expression, because those fail with millions of escapes. */
export function endOfString(text: string, start: number): number {
  for (let end = text.indexOf('"', start + 1); end > 0; end = text.indexOf('"', end + 1)) {
    let backslashes = 0;
    while (text.charCodeAt(end - 1 - backslashes) === BACKSLASH) backslashes++;
    if (backslashes % 2 === 0) return end + 1;
  }
  return text.length;
}
