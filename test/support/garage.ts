// A bucket of Garage for a test.
import { startGarage } from '../../chaos/system/garage.ts';
import type { FileStore } from '../../src/lib/object-store/file-store.ts';
import { parseLocation } from '../../src/lib/object-store/location.ts';
import { openFileStore } from '../../src/features/archive/format/location.ts';
import type { Part } from '../../stack/part.ts';
import { atEnd, opened } from './ending.ts';
import { temporaryFolder } from './temporary-folder.ts';

export { HAS_GARAGE } from '../../chaos/system/garage.ts';

export type Garage = {
  readonly server: Part;
  /** The settings for an archive with this prefix in its bucket. */
  settingsFor(prefix: string): Readonly<Record<string, string>> & { readonly ARCHIVE_URL: string };
  open(prefix: string): Promise<FileStore>;
};

/** Has one empty bucket, and ends with the test or the file. */
export async function openGarage(): Promise<Garage> {
  const dir = temporaryFolder('garage');
  const cleanup = await opened(new AsyncDisposableStack());
  const { server, endpoint, name, region, credentials } = await startGarage(dir, cleanup);
  const urlOf = (prefix: string): string => `${endpoint}/${name}/${prefix}`;
  return {
    server,
    settingsFor: (prefix) => ({
      ARCHIVE_URL: urlOf(prefix),
      ARCHIVE_REGION: region,
      ARCHIVE_ACCESS_KEY_ID: credentials.accessKeyId,
      ARCHIVE_SECRET_ACCESS_KEY: credentials.secretAccessKey,
    }),
    async open(prefix) {
      const files = await openFileStore(parseLocation(urlOf(prefix))!, { region, credentials });
      atEnd(() => files.close());
      return files;
    },
  };
}
