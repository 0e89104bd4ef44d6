// Changes the files that running instances read.
import { chmodSync, existsSync, mkdirSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { FileError, MAX_FILE_BYTES, readTextFile } from '../../lib/json-file/json-file.ts';
import { EMPTY_KEY_FILE, type KeyFile, parseKeyFile } from '../../features/auth/key-file.ts';
import { withElements } from './list-edit.ts';

/** Readable by all, because instances often run as a different user. The hashes are useless to a thief. */
const MODE_OF_NEW_FILE = 0o644;

/** Atomically. `edit` gets null for a missing file. Concurrent edits do not overwrite each other. Throws `FileError`. */
export function replaceFile<T extends { readonly text: string }>(path: string, edit: (text: string | null) => T): T {
  const next = `${path}.next`;
  try {
    mkdirSync(dirname(path), { recursive: true });
    // Fails if another edit is running.
    writeFileSync(next, '', { flag: 'wx' });
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    throw new FileError(
      code === 'EEXIST'
        ? `another command is changing it; if not, remove ${next}`
        : `it cannot be written: ${code ?? 'unknown error'}`,
    );
  }
  try {
    const edited = edit(existsSync(path) ? readTextFile(path) : null);
    if (edited.text.length > MAX_FILE_BYTES) throw new FileError(`it would be larger than ${MAX_FILE_BYTES} bytes`);
    chmodSync(next, existsSync(path) ? statSync(path).mode & 0o777 : MODE_OF_NEW_FILE);
    writeFileSync(next, edited.text, { flush: true });
    renameSync(next, path);
    return edited;
  } catch (error) {
    rmSync(next, { force: true });
    throw error;
  }
}

/** The same for the file of API keys. A missing one counts as empty. */
export const editKeyFile = <T extends { readonly file: KeyFile }>(path: string, edit: (file: KeyFile) => T): T =>
  replaceFile(path, (before) => {
    const edited = edit(before === null ? EMPTY_KEY_FILE : parseKeyFile(before, Date.now()));
    return { ...edited, text: textFor(before ?? '', edited.file) };
  });

/** Keeps what somebody has added by hand: comments, and the field `$schema`. */
function textFor(before: string, file: KeyFile): string {
  if (!/\/[/*]|"\$schema"/.test(before)) return `${JSON.stringify(file, null, 2)}\n`;
  const text = withElements(before, 'keys', file.keys);
  if (isDeepStrictEqual(parseKeyFile(text, Date.now()), file)) return text;
  throw new FileError('it has the field "keys" twice; remove one');
}
