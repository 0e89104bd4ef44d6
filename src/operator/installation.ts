// Reads the sources and subscriptions of an installation: those of its files, and those configured in the console or API.
import { existsSync } from 'node:fs';
import { setupKeysIn } from '../features/auth/setup-key.ts';
import { checkFiles, type CheckResult } from './check/check-files.ts';
import { FileError, readTextFile } from '../lib/json-file/json-file.ts';
import type { Config } from '../app/config.ts';
import { openArchiveFiles } from '../app/open-archive-files.ts';
import { openCommandStore, readLayout } from '../app/open-command-store.ts';
import { storeSettings } from '../app/store-settings.ts';
import type { RedisStore } from '../app/store.ts';
import { type OpenEntry, openEntry } from '../features/setup/open-entry.ts';
import { type SetupSnapshot, storedEntryIn } from '../features/setup/stored-entry.ts';

export type Records = SetupSnapshot['records'];

/** Throws if Redis does not answer within a minute. */
export async function withStore<T>(config: Config, use: (store: RedisStore) => Promise<T>): Promise<T> {
  const archive = config.ARCHIVE_URL && (await openArchiveFiles(config.ARCHIVE_URL, config));
  const store = openCommandStore({ ...storeSettings(config), archive });
  try {
    await readLayout(store);
    return await use(store);
  } finally {
    await store.close(0);
    archive?.close();
  }
}

export const readRecords = async ({ storedSetup }: RedisStore): Promise<Records> =>
  (await storedSetup.read(null))?.records ?? {};

export function openRecords(records: Records, keyFile: string | undefined): OpenEntry[] {
  const keys = keyFile === undefined ? [] : setupKeysIn(readTextFile(keyFile));
  return Object.values(records).flatMap((text) => {
    const record = storedEntryIn(text);
    return record === null || record.action === 'deleted' ? [] : [openEntry(record, keys)];
  });
}

/** The entries of a file. None if it is missing or invalid, which `checkOwnFiles` reports. */
export function entriesIn<T>(path: string | undefined, read: (path: string) => ReadonlyMap<string, T>): Map<string, T> {
  try {
    return new Map(path !== undefined && existsSync(path) ? read(path) : []);
  } catch (error) {
    if (error instanceof FileError) return new Map();
    throw error;
  }
}

export const checkOwnFiles = ({
  API_KEYS_FILE,
  SOURCES_FILE,
  SUBSCRIPTIONS_FILE,
  SETUP_KEY_FILE,
}: Config): CheckResult =>
  checkFiles(
    { keys: API_KEYS_FILE ?? '', sources: SOURCES_FILE ?? '', subscriptions: SUBSCRIPTIONS_FILE ?? '' },
    Date.now(),
    undefined,
    SETUP_KEY_FILE ?? '',
  );
