// What the archive says about files that it cannot use.
import { FileError } from '../../../lib/object-store/errors.ts';

export const damaged = (name: string, cause?: unknown): FileError =>
  new FileError('damaged', `${name} in the archive is damaged`, { cause, file: name });

export const lostFileText = (name: string): string =>
  `A file of the archive is damaged or missing, and its items get 503: copy ${name} back from your backup, or run "archive repair --accept-loss". "archive verify" names all such files.`;
