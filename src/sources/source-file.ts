// Reads the sources file.
import { dirname, resolve } from 'node:path';
import { FileError, parseFile, type ReadFile } from '../access/json-file.ts';
import { sourceFile } from './source-schema.ts';
import { type Source, sourceFrom } from './source.ts';

export type { Source } from './source.ts';

/**
 * Returns the sources by name. Paths of secrets are relative to the file. With `needsVerify`, every source must have
 * `verify`. Throws `FileError` with a line for each mistake.
 */
export function readSources(path: string, needsVerify: boolean, readFile: ReadFile): ReadonlyMap<string, Source> {
  const given = parseFile(sourceFile, readFile(path));
  const mistakes: string[] = [];
  const sources = new Map<string, Source>();
  for (const [name, entry] of Object.entries(given.sources)) {
    if (entry.verify === undefined && needsVerify) mistakes.push(`sources.${name}: ${OPEN}`);
    try {
      sources.set(
        name,
        sourceFrom(name, entry, (file) => readFile(resolve(dirname(path), file))),
      );
    } catch (error) {
      if (!(error instanceof FileError)) throw error;
      mistakes.push(`sources.${name}.verify.secretFile: ${error.message}`);
    }
  }
  if (mistakes.length > 0) throw new FileError(mistakes.join('\n'));
  return sources;
}

const OPEN = 'needs verify, because there are no API keys; "none" accepts everything';
