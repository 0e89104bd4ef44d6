// How the commands for API keys fail.
import { findingText, locate } from '../../lib/json-file/file-findings.ts';
import { FileError, readTextFile } from '../../lib/json-file/json-file.ts';

export class KeyUsageError extends Error {
  override readonly name = 'KeyUsageError';
}

/** Gives each mistake in a `FileError` of `work` this path, and its line if the file can be read. */
export function about<T>(path: string, work: () => T): T {
  try {
    return work();
  } catch (error) {
    throw error instanceof FileError ? new FileError(mistakesIn(path, error)) : error;
  }
}

export function mistakesIn(path: string, { message }: FileError): string {
  const texts = new Map<string, string>();
  try {
    texts.set(path, readTextFile(path));
  } catch {
    // The message says why.
  }
  return locate(message, { path, texts }).map(findingText).join('\n');
}
