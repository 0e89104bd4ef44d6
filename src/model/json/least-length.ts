// Tells a long JSON text from a short one by its beginning, so that the comparison costs what the short one suggests.

/** `\u0041` is the longest way to write a character, and the shortest takes at least one byte or UTF-16 unit. */
const MAX_ESCAPE_LENGTH = 6;
/** So much of the long text is read for each byte of the short one. It is enough for a list of long numbers. */
const READ_PER_BYTE = 64;
/** Below this, making both canonical forms costs hardly more. */
const MIN_FACTOR = 8;

const codeOf = (char: string): number => char.charCodeAt(0);
const QUOTE = codeOf('"');
const BACKSLASH = codeOf('\\');
const PUNCTUATION = new Set(Array.from('[]{},:', codeOf));

/** True only if no text of this length can have the same canonical form as this valid JSON. False if that is not obvious. */
export function needsMoreThan(json: Buffer | string, length: number): boolean {
  if (json.length < MIN_FACTOR * length) return false;
  const end = READ_PER_BYTE * length;
  const text = typeof json === 'string' ? json.slice(0, end) : json.toString('latin1', 0, end);
  // White space and the digits of numbers do not count, because a text can have any amount of them.
  let least = 0;
  let isInString = false;
  for (let at = 0; at < text.length && least <= MAX_ESCAPE_LENGTH * length; at++) {
    const code = text.charCodeAt(at);
    if (code === QUOTE) isInString = !isInString;
    else if (code === BACKSLASH) at++;
    least += isInString ? 1 : PUNCTUATION.has(code) ? MAX_ESCAPE_LENGTH : 0;
  }
  return least > MAX_ESCAPE_LENGTH * length;
}
