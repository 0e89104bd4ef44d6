// Reads files of operators, and validates them with a line for each mistake.
import { readFileSync } from 'node:fs';
import { z } from 'zod';

/** An invalid file. The message lists each mistake with its place, and contains no secrets. */
export class FileError extends Error {
  override readonly name: string = 'FileError';
}

/** Reads a text file. Throws `FileError`. */
export type ReadFile = (path: string) => string;

const MAX_FILE_BYTES = 8_388_608;

/** What to do about a missing file. */
export const noFile = (path: string): string => `there is no file ${path}; create or restore it`;

/** Reads a text file of at most 8 MiB, also as Windows tools write it: with a byte order mark, or in UTF-16. Throws `FileError`. */
export function readTextFile(path: string): string {
  try {
    const bytes = readFileSync(path);
    const isUtf16 = bytes[0] === 0xff && bytes[1] === 0xfe;
    const text = bytes.toString(isUtf16 ? 'utf16le' : 'utf8').replace(/^\uFEFF/, '');
    if (text.length <= MAX_FILE_BYTES) return text;
  } catch (error) {
    const { code = 'unknown error' } = error as NodeJS.ErrnoException;
    throw new FileError(code === 'ENOENT' ? noFile(path) : `it cannot be read: ${code}`);
  }
  throw new FileError(`it is larger than ${MAX_FILE_BYTES} bytes`);
}

/** Parses JSON. Throws `FileError`. */
export function jsonIn(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    // The message of the parser would quote the text.
    throw new FileError('it is not valid JSON');
  }
}

/** Parses and validates a whole file. Throws `FileError`. */
export function parseFile<T extends z.ZodType>(schema: T, text: string): z.output<T> {
  const parsed = schema.safeParse(jsonIn(text));
  if (parsed.success) return parsed.data;
  throw new FileError(parsed.error.issues.map(lineOf).join('\n'));
}

function lineOf(issue: z.core.$ZodIssue): string {
  // zod reports the reason for an invalid name one level deeper.
  const { message } = (issue.code === 'invalid_key' ? issue.issues[0] : undefined) ?? issue;
  return `${issue.path.join('.') || 'the file'}: ${message}`;
}

/** A schema for a string that `read` parses. `read` returns null for an invalid one. */
export const readBy = <T>(read: (text: string) => T | null, expected: string) =>
  z.string().transform((text, context): T => {
    const value = read(text);
    if (value !== null) return value;
    context.issues.push({ code: 'custom', message: `must be ${expected}`, input: '' });
    return z.NEVER;
  });

/** With two secrets, one can be replaced without rejected requests. */
const MAX_SECRETS = 2;

/** The secrets in a file, one per line. Throws `FileError`. */
export function secretsIn(text: string, max = MAX_SECRETS): string[] {
  const secrets = text
    .split('\n')
    .map((line) => line.trim())
    .filter((line) => line !== '');
  if (secrets.length >= 1 && secrets.length <= max) return secrets;
  throw new FileError(`it must contain 1 ${max === 2 ? 'or' : 'to'} ${max} secrets, one per line`);
}
