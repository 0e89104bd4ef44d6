// Reads files of operators, and validates them with a line for each mistake.
import { readFileSync, statSync } from 'node:fs';
import { dirname } from 'node:path';
import { z } from 'zod';
import { decodeText, EncodingError } from './decode-text.ts';
import { type Syntax, syntaxOf, valueOf } from './json-syntax.ts';
import { messageOf } from './schema-messages.ts';
import { secretLinesIn } from './secret-file.ts';

/**
 * An invalid file. The message has a line for each mistake, and contains no secrets. A line that begins with its field path, as in
 * `line 4: …` or `sources.shop.verify: …`, gets its file and line from `locate`.
 */
export class FileError extends Error {
  override readonly name: string = 'FileError';
}

/** The user of this process may not read the file, or open its folder. */
export class AccessDenied extends FileError {
  /** A sentence with the path and the fix. */
  readonly problem: string;

  constructor(path: string) {
    const fix = accessFix(path);
    super(`it cannot be read: EACCES. ${fix}`);
    this.problem = `The service cannot read ${path}, so its changes have no effect. ${fix}`;
  }
}

/** The path itself, or the folder above it that hides it. */
function nearestVisible(path: string): string {
  try {
    statSync(path);
    return path;
  } catch {
    return path === dirname(path) ? path : nearestVisible(dirname(path));
  }
}

/** Containers run as another user than the operator, who must still be able to edit the file. Private keys stay private. */
function accessFix(path: string): string {
  const closed = nearestVisible(path);
  const word = /^[\w./-]+$/.test(closed) ? closed : `'${closed.replaceAll("'", "'\\''")}'`;
  if (closed !== path) return `Run: chmod a+rx ${word}`;
  return path.endsWith('.key') ? `Run: sudo chown ${process.getuid?.()} ${word}` : `Run: chmod 644 ${word}`;
}

/** Reads a text file. Throws `FileError`. */
export type ReadFile = (path: string) => string;

export const MAX_FILE_BYTES = 8_388_608;

/** What to do about a missing file. */
export const noFile = (path: string): string => `there is no file ${path}; create or restore it`;

/** Reads a text file of at most 8 MiB, in UTF-8 or with a byte order mark. Throws `FileError`. */
export function readTextFile(path: string): string {
  try {
    const text = decodeText(readFileSync(path));
    if (text.length <= MAX_FILE_BYTES) return text;
  } catch (error) {
    if (error instanceof EncodingError) throw new FileError(error.message);
    const { code = 'unknown error' } = error as NodeJS.ErrnoException;
    if (code === 'EACCES') throw new AccessDenied(path);
    throw new FileError(code === 'ENOENT' ? noFile(path) : `it cannot be read: ${code}`);
  }
  throw new FileError(`it is larger than ${MAX_FILE_BYTES} bytes`);
}

const syntaxLines = ({ mistakes }: Syntax): string[] => mistakes.map(({ line, message }) => `line ${line}: ${message}`);

/** Parses JSON, which can have comments, and commas before a closing bracket. Throws `FileError`. */
export function jsonIn(text: string): unknown {
  const syntax = syntaxOf(text);
  if (syntax.root === undefined || syntax.mistakes.length > 0) throw new FileError(syntaxLines(syntax).join('\n'));
  return valueOf(syntax.root);
}

/** Parses and validates a whole file. Throws `FileError`. */
export function parseFile<T extends z.ZodType>(schema: T, text: string): z.output<T> {
  const syntax = syntaxOf(text);
  const mistakes = syntaxLines(syntax);
  if (syntax.root === undefined) throw new FileError(mistakes.join('\n'));
  const parsed = schema.safeParse(withoutSchemaLink(valueOf(syntax.root)), { error: messageOf });
  if (parsed.success && mistakes.length === 0) return parsed.data;
  throw new FileError([...mistakes, ...(parsed.error?.issues ?? []).flatMap(linesOf)].join('\n'));
}

/** The field `$schema` is for editors. */
function withoutSchemaLink(given: unknown): unknown {
  if (typeof given !== 'object' || given === null || !('$schema' in given)) return given;
  const { $schema: _, ...rest } = given;
  return rest;
}

function linesOf(issue: z.core.$ZodIssue): string[] {
  // zod reports the reason for an invalid name one level deeper.
  const { message } = (issue.code === 'invalid_key' ? issue.issues[0] : undefined) ?? issue;
  return message.split('\n').map((line) => `${issue.path.join('.') || 'the file'}: ${line}`);
}

/** What people write for a schema that JSON Schema cannot describe, because code reads it. */
export const WRITTEN_FORMS = new WeakMap<object, z.ZodType>();

/** Returns `schema`, and tells editors that `form` is written for it. */
export function writtenAs<T extends z.ZodType>(form: z.ZodType, schema: T): T {
  WRITTEN_FORMS.set(schema, form);
  return schema;
}

/** A schema for a string that `read` parses. `read` returns null for an invalid one. */
export const readBy = <T>(read: (text: string) => T | null, expected: string) =>
  z
    .string()
    .describe(`Must be ${expected}.`)
    .transform((text, context): T => {
      const value = read(text);
      if (value !== null) return value;
      context.issues.push({ code: 'custom', message: `must be ${expected}`, input: '' });
      return z.NEVER;
    });

/** With two secrets, one can be replaced without rejected requests. */
const MAX_SECRETS = 2;

/** The secrets in a file, one per line, without comments. Throws `FileError`. */
export function secretsIn(text: string, max = MAX_SECRETS): string[] {
  const { secrets } = secretLinesIn(text);
  if (secrets.length >= 1 && secrets.length <= max) return [...secrets];
  const hasComments = secrets.length === 0 && text.trim() !== '';
  const hint = hasComments ? ', but has only comments; write \\# for the # at the beginning of a secret' : '';
  throw new FileError(`it must contain 1 ${max === 2 ? 'or' : 'to'} ${max} secrets, one per line${hint}`);
}
