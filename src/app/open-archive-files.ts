// Opens the folders and buckets that the settings name, each with its own credentials.
import { type FileStore, THE_ARCHIVE } from '../lib/object-store/file-store.ts';
import { openFileStore } from '../lib/object-store/open-file-store.ts';
import type { FileLocation } from '../lib/object-store/location.ts';
import { HAS_CHECKSUM } from '../lib/zstd.ts';
import { type Config, ConfigError } from './config.ts';

const NOUNS = { ARCHIVE: THE_ARCHIVE, STANDBY: THE_ARCHIVE, HOLD: 'the storage for held webhooks' } as const;

/** The prefix of a location's settings. */
export type LocationKind = keyof typeof NOUNS;
type BucketSetting = 'REGION' | 'ACCESS_KEY_ID' | 'SECRET_ACCESS_KEY';
type BucketSettings = Pick<Config, `ARCHIVE_${BucketSetting}`> &
  Partial<Pick<Config, `${LocationKind}_${BucketSetting}`>>;

export async function openArchiveFiles(location: FileLocation, settings: BucketSettings): Promise<FileStore> {
  // Otherwise every file would look damaged.
  if (!HAS_CHECKSUM) throw new ConfigError('ARCHIVE_URL needs Node 20.15 or later');
  if ((settings.ARCHIVE_ACCESS_KEY_ID === undefined) !== (settings.ARCHIVE_SECRET_ACCESS_KEY === undefined))
    throw new ConfigError('ARCHIVE_ACCESS_KEY_ID and ARCHIVE_SECRET_ACCESS_KEY belong together: set both or neither');
  return openFiles('ARCHIVE', location, settings);
}

/** A location without a region or credentials of its own uses those of the archive. */
export function openFiles(kind: LocationKind, location: FileLocation, settings: BucketSettings): Promise<FileStore> {
  const region = settings[`${kind}_REGION`] ?? settings.ARCHIVE_REGION;
  const accessKeyId = settings[`${kind}_ACCESS_KEY_ID`] ?? settings.ARCHIVE_ACCESS_KEY_ID;
  const secretAccessKey = settings[`${kind}_SECRET_ACCESS_KEY`] ?? settings.ARCHIVE_SECRET_ACCESS_KEY;
  const hasKey = accessKeyId !== undefined && secretAccessKey !== undefined;
  return openFileStore(
    location,
    { region, credentials: hasKey ? { accessKeyId, secretAccessKey } : undefined },
    NOUNS[kind],
  );
}
