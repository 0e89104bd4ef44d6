// Writes a JSON string in its canonical form (RFC 8785, section 3.2.2.2), without decoding it. Python escapes everything beyond
// ASCII, and PHP every slash, so many events need this for most of their strings.

const codeOf = (char: string): number => char.charCodeAt(0);
const BACKSLASH = codeOf('\\');
const SLASH = codeOf('/');
const LOWER_U = codeOf('u');
const UNICODE_ESCAPE_BYTES = String.raw`\u0000`.length;

/** How each ASCII character is written. */
const ASCII = Array.from({ length: 0x80 }, (_, code) => JSON.stringify(String.fromCharCode(code)).slice(1, -1));
const HEX_VALUES = Uint8Array.from({ length: 0x80 }, (_, code) => Number.parseInt(String.fromCharCode(code), 16));

const isHighSurrogate = (unit: number): boolean => (unit & 0xfc00) === 0xd800;
const isLowSurrogate = (unit: number): boolean => (unit & 0xfc00) === 0xdc00;

/** The UTF-16 code unit of the `\u` escape that begins here; -1 if none does. */
function unitAt(json: Buffer, start: number): number {
  if (json[start] !== BACKSLASH || json[start + 1] !== LOWER_U) return -1;
  let unit = 0;
  for (let at = start + 2; at < start + UNICODE_ESCAPE_BYTES; at++)
    unit = (unit << 4) | (HEX_VALUES[json[at] as number] as number);
  return unit;
}

/**
 * Copies the valid string from `start` to `end`, with its quotes. It never gets longer. Returns its end in `into`, or -1 if it has
 * a lone surrogate.
 */
export function writeCanonicalString(json: Buffer, start: number, end: number, into: Buffer, offset: number): number {
  let length = offset;
  for (let at = start; at < end;) {
    const byte = json[at] as number;
    if (byte !== BACKSLASH) {
      into[length++] = byte;
      at++;
      continue;
    }
    let code = unitAt(json, at);
    if (code === -1) {
      const escaped = json[at + 1] as number;
      if (escaped !== SLASH) into[length++] = BACKSLASH;
      into[length++] = escaped;
      at += 2;
      continue;
    }
    at += UNICODE_ESCAPE_BYTES;
    if (isLowSurrogate(code)) return -1;
    if (isHighSurrogate(code)) {
      const low = unitAt(json, at);
      if (!isLowSurrogate(low)) return -1;
      code = 0x10000 + ((code & 0x3ff) << 10) + (low & 0x3ff);
      at += UNICODE_ESCAPE_BYTES;
    }
    length = writeCharacter(code, into, length);
  }
  return length;
}

/** Beyond ASCII in UTF-8, see RFC 3629, section 3. */
function writeCharacter(code: number, into: Buffer, offset: number): number {
  let length = offset;
  if (code < 0x80) {
    const written = ASCII[code] as string;
    for (let i = 0; i < written.length; i++) into[length++] = written.charCodeAt(i);
    return length;
  }
  const further = code < 0x800 ? 1 : code < 0x10000 ? 2 : 3;
  into[length++] = (0xff80 >> further) | (code >> (6 * further));
  for (let i = further - 1; i >= 0; i--) into[length++] = 0x80 | ((code >> (6 * i)) & 0x3f);
  return length;
}
