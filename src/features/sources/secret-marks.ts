// Finds a secret in a body however it is escaped, and the marks that stand for it. `items listen` uses it too, so it imports no package.

/** In the `withheld` of a request whose body has marks. */
export const IN_BODY = 'body:secret';

/** `index` is the position of the secret in its file, from 0; -1 if it is no longer there. */
export const markOf = (index: number): string => (index > 0 ? `(withheld ${index + 1})` : '(withheld)');
export const MARKS = /\(withheld(?: (\d{1,4}))?\)/g;

/** One character for each byte, so that all other bytes stay, whatever their charset is. */
export const inBytes = (text: string | Buffer): string => Buffer.from(text).toString('latin1');

/** `probe` is a part of every spelling, and much quicker to look for. `pattern` is for a text of `inBytes`. */
export type Spellings = { readonly probe: string; readonly pattern: RegExp };

const ENTITIES: Readonly<Record<string, string>> = { '&': 'amp', '<': 'lt', '>': 'gt', '"': 'quot', "'": 'apos' };

const hexOf = (code: number, digits: number): string =>
  code
    .toString(16)
    .padStart(digits, '0')
    .replaceAll(/[a-f]/g, (digit) => `[${digit}${digit.toUpperCase()}]`);

/** As it is, and as JSON, a URL, a URL within a form, or XML can write it. */
function patternOf(char: string): string {
  if (/[a-z\d]/i.test(char)) return char;
  const [bytes, code] = [[...Buffer.from(char)], char.codePointAt(0) ?? 0];
  const spellings = [
    bytes.map((byte) => `%(?:25)?${hexOf(byte, 2)}`).join(''),
    Array.from({ length: char.length }, (_, i) => String.raw`\\{1,2}u${hexOf(char.charCodeAt(i), 4)}`).join(''),
    `&(?:#${code}|#x${hexOf(code, 1)}|${ENTITIES[char] ?? `#0${code}`});`,
    (/["/\\]/.test(char) ? String.raw`\\{0,3}` : '') +
      bytes.map((byte) => String.raw`\x${byte.toString(16).padStart(2, '0')}`).join(''),
    ...(char === ' ' ? [String.raw`\+`] : []),
  ];
  return `(?:${spellings.join('|')})`;
}

export const spellingsOfSecret = (secret: string): Spellings => ({
  probe: secret.split(/[^a-z\d]+/i).reduce((longest, run) => (run.length > longest.length ? run : longest)),
  pattern: new RegExp(Array.from(secret, patternOf).join(''), 'g'),
});

/** The body with these secrets in place of its marks. A mark whose secret is missing gets the newest. */
export function withSecrets(body: Buffer, secrets: readonly string[]): Buffer {
  const text = body.toString('latin1');
  const isJson = /^\s*[[{]/.test(text);
  const restored = text.replaceAll(MARKS, (mark, line: string | undefined, at: number) => {
    const secret = secrets[Number(line ?? 1) - 1] ?? secrets.at(-1);
    if (secret === undefined) return mark;
    if (text[at - 1] === '=') return encodeURIComponent(secret);
    return inBytes(isJson ? JSON.stringify(secret).slice(1, -1) : secret);
  });
  return Buffer.from(restored, 'latin1');
}
