// Reads the sources file.
import { dirname, resolve } from 'node:path';
import { FileError, parseFile, type ReadFile } from '../../lib/json-file/json-file.ts';
import { exposedSecretsOf, type Report, withForgeryGuard, withResponseSecrets } from './response-secrets.ts';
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
  const reportFor =
    (name: string): Report =>
    (field, mistake) =>
      void mistakes.push(`sources.${name}.${field}: ${mistake}`);
  const readSecret: ReadFile = (file) => readFile(resolve(dirname(path), file));
  const sources: Source[] = [];
  for (const [name, entry] of Object.entries(given.sources)) {
    if (entry.verify === undefined && needsVerify) mistakes.push(`sources.${name}: ${OPEN}`);
    try {
      sources.push(withResponseSecrets(sourceFrom(name, entry, readSecret), readSecret, reportFor(name)));
    } catch (error) {
      if (!(error instanceof FileError)) throw error;
      reportFor(name)('verify.secretFile', error.message);
    }
  }
  const exposed = exposedSecretsOf(sources);
  const guarded = sources.map((source) => withForgeryGuard(source, exposed, reportFor(source.name)));
  if (mistakes.length > 0) throw new FileError(mistakes.join('\n'));
  return new Map(guarded.map((source) => [source.name, source]));
}

const OPEN = 'needs verify, because there are no API keys; "none" accepts everything';
