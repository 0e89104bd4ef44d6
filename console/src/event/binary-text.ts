// Binary data as something that people can read.

/** So many fit on a phone. */
const BYTES_PER_LINE = 8;
const CONTROL = /[^\P{Cc}\s\u0080-\u009F]/u;

export function hexLines(bytes: Uint8Array): string {
  const lines = [];
  for (let at = 0; at < bytes.length; at += BYTES_PER_LINE) {
    const some = [...bytes.subarray(at, at + BYTES_PER_LINE)];
    const digits = some.map((byte) => byte.toString(16).padStart(2, '0')).join(' ');
    const letters = some.map((byte) => (byte > 32 && byte < 127 ? String.fromCodePoint(byte) : '.')).join('');
    lines.push(`${digits.padEnd(3 * BYTES_PER_LINE)} ${letters}`);
  }
  return lines.join('\n');
}

function withoutFile(part: string): string {
  const end = part.indexOf('\r\n\r\n');
  return end !== -1 && /filename/i.test(part.slice(0, end)) && CONTROL.test(part.slice(end))
    ? `${part.slice(0, end)}\r\n\r\n(binary data)\r\n`
    : part;
}

/** The text of a multipart form, with a note in place of each binary file. Any other text stays as it is. */
export function withoutFiles(text: string, type: string): string {
  const boundary = /^multipart\/.*\bboundary="?([^";]+)/i.exec(type)?.[1];
  if (boundary === undefined) return text;
  return text.split(`--${boundary}`).map(withoutFile).join(`--${boundary}`);
}
