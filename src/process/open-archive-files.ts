// Opens a folder or bucket with the settings for the archive.
import type { FileStore } from '../files/file-store.ts';
import type { FileLocation } from '../files/place.ts';
import { openFileStore } from '../archive/place.ts';
import { HAS_CHECKSUM } from '../zstd.ts';
import { type Config, ConfigError } from './config.ts';

type BucketSettings = Pick<Config, 'ARCHIVE_REGION' | 'ARCHIVE_ACCESS_KEY_ID' | 'ARCHIVE_SECRET_ACCESS_KEY'>;

export async function openArchiveFiles(place: FileLocation, settings: BucketSettings): Promise<FileStore> {
  // Otherwise every file would look damaged.
  if (!HAS_CHECKSUM) throw new ConfigError('ARCHIVE_URL needs Node 20.15 or later');
  const {
    ARCHIVE_REGION: region,
    ARCHIVE_ACCESS_KEY_ID: accessKeyId,
    ARCHIVE_SECRET_ACCESS_KEY: secretAccessKey,
  } = settings;
  if (accessKeyId !== undefined && secretAccessKey !== undefined) {
    return openFileStore(place, { region, credentials: { accessKeyId, secretAccessKey } });
  }
  if ((accessKeyId ?? secretAccessKey) === undefined) return openFileStore(place, { region });
  throw new ConfigError('ARCHIVE_ACCESS_KEY_ID and ARCHIVE_SECRET_ACCESS_KEY belong together: set both or neither');
}
