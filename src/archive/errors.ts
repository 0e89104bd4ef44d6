// What the archive says about files that it cannot use.
import { ArchiveError } from '../files/errors.ts';

export const damaged = (name: string, cause?: unknown): ArchiveError =>
  new ArchiveError('damaged', `${name} in the archive is damaged`, { cause, file: name });

export const lostFileText = (name: string): string =>
  `A file of the archive is damaged or missing, and its items get 503: copy ${name} back from your backup, or run "archive repair --accept-loss". "archive verify" names all such files.`;
