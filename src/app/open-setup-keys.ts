// Loads the keys that encrypt the secrets of stored entries.
import { commandName } from '../features/auth/command-name.ts';
import { type SetupKeys, setupKeysIn } from '../features/auth/setup-key.ts';
import { FileError, type ReadFile } from '../lib/json-file/json-file.ts';
import { type FileReporting, openFile } from './open-file.ts';

const CURE = `Restore the encryption key if there was one; otherwise create it with "${commandName('key')} setup", and give its path to the instances and the push workers as SETUP_KEY_FILE.`;

/**
 * Calls `use` with each version of the file until `stop`. The service starts without it, because entries of files need no key.
 * Keys that were read stay in use while the file is missing or invalid.
 */
export function openSetupKeys(path: string | undefined, use: (keys: SetupKeys) => void, reporting: FileReporting) {
  let mistake: string | null = 'SETUP_KEY_FILE is not set';
  const whyNoKey = (): string =>
    `Nothing can be stored without an encryption key for its secrets (${mistake}). ${CURE}`;
  if (path === undefined) return { whyNoKey, stop: (): void => {} };
  const load = (readFile: ReadFile): SetupKeys => {
    try {
      const keys = setupKeysIn(readFile(path));
      mistake = null;
      return keys;
    } catch (error) {
      if (!(error instanceof FileError) || mistake === null) throw error;
      mistake = `SETUP_KEY_FILE: ${error.message}`;
      reporting.logger.info(whyNoKey());
      return [];
    }
  };
  return { whyNoKey, stop: openFile('SETUP_KEY_FILE', load, use, reporting) };
}
