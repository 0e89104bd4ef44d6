// Where `npm run up` holds webhooks while Redis is away.
import { mkdirSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { parseLocation } from '../src/lib/object-store/location.ts';
import { LABEL } from '../src/features/holding/label.ts';

/** HOLD_URL for the instances: that of the user, or a folder in `dir`. They run in another directory, so paths are whole. */
export function holdingLocation(dir: string, given: string | undefined): string {
  if (given !== undefined) {
    const location = parseLocation(given);
    return location?.kind === 'folder' ? resolve(location.path) : given;
  }
  const folder = resolve(dir, 'holding');
  // Only a new folder gets a label: an existing one without it can be a volume that is not mounted.
  if (mkdirSync(folder, { recursive: true }) !== undefined) writeFileSync(join(folder, LABEL), '', { flush: true });
  return folder;
}
