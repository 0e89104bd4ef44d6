// Versions of this product. It imports no package, so it also loads beside the packages of an old release.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

export const isBefore = (version: string, other: string): boolean =>
  version.localeCompare(other, 'en', { numeric: true }) < 0;

/** The version of the installation in this folder. */
export const versionAt = (folder: string): string =>
  (JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8')) as { version: string }).version;
