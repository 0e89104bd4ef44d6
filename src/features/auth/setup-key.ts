// The file with the keys that encrypt the secrets of stored sources and subscriptions.
import { randomBytes } from 'node:crypto';
import { appendFileSync, existsSync, mkdirSync } from 'node:fs';
import { dirname } from 'node:path';
import { FileError, readTextFile } from '../../lib/json-file/json-file.ts';

export const SETUP_KEY_NAME = 'setup.key';

/** All of them decrypt, and the last one encrypts. */
export type SetupKeys = readonly Buffer[];

const KEY_BYTES = 32;
const KEY = /^(?:[\da-f]{64}|[\w+/-]{43}=?)$/i;

/** One key per line, in base64 or hex. Throws `FileError`. */
export function setupKeysIn(text: string): SetupKeys {
  const lines = text.split('\n').flatMap((line) => line.replace(/#.*/, '').trim() || []);
  if (lines.length > 0 && lines.every((line) => KEY.test(line)))
    return lines.map((line) => Buffer.from(line, line.length === 2 * KEY_BYTES ? 'hex' : 'base64'));
  throw new FileError(`it must contain keys of ${KEY_BYTES} random bytes in base64, one per line`);
}

/** Creates the file, or adds a key at its end. Throws `FileError`. */
export function addSetupKey(path: string): void {
  const before = existsSync(path) ? readTextFile(path) : '';
  if (before.trim() !== '') setupKeysIn(before);
  const line = `${/(^|\n)$/.test(before) ? '' : '\n'}${randomBytes(KEY_BYTES).toString('base64')}\n`;
  try {
    mkdirSync(dirname(path), { recursive: true });
    appendFileSync(path, line, { mode: 0o600, flush: true });
  } catch (error) {
    throw new FileError(`it cannot be written: ${(error as NodeJS.ErrnoException).code ?? 'unknown error'}`);
  }
}
