// Opens the archive that the environment names.
import type { FileStore } from '../lib/object-store/file-store.ts';
import { readSettings } from '../app/config.ts';
import { openArchiveFiles } from '../app/open-archive-files.ts';
import { settingsSchema } from '../app/settings.ts';
import type { StepDeps } from './step.ts';

const archiveSettings = settingsSchema.pick({
  ARCHIVE_URL: true,
  ARCHIVE_REGION: true,
  ARCHIVE_ACCESS_KEY_ID: true,
  ARCHIVE_SECRET_ACCESS_KEY: true,
});

export type OpenArchive = Disposable & { readonly files: FileStore; readonly isBucket: boolean };

/** Null without ARCHIVE_URL. */
export async function openArchive({ env, readFile }: StepDeps): Promise<OpenArchive | null> {
  const settings = readSettings(archiveSettings, env, readFile);
  if (settings.ARCHIVE_URL === undefined) return null;
  const files = await openArchiveFiles(settings.ARCHIVE_URL, settings);
  return { files, isBucket: settings.ARCHIVE_URL.kind !== 'folder', [Symbol.dispose]: () => files.close() };
}
