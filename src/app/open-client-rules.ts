// Loads the rules of clients, from the file beside their API keys.
import { existsSync } from 'node:fs';
import { CLIENTS_FILE, type ClientRules, clientsPathFor, type RulesOfClient } from '../features/auth/client-rules.ts';
import { FileError, type ReadFile } from '../lib/json-file/json-file.ts';
import type { Config } from './config.ts';
import { type FileReporting, openEntries } from './open-file.ts';

/** Watches the file until `stop`. Throws `ConfigError` if it is invalid. */
export async function openClientRules(
  { API_KEYS_FILE }: Config,
  reporting: FileReporting,
): Promise<{ readonly of: RulesOfClient; readonly areAny: () => boolean; readonly stop: () => void }> {
  const path = API_KEYS_FILE === undefined ? undefined : clientsPathFor(API_KEYS_FILE);
  let rulesIn: ((text: string) => ReadonlyMap<string, ClientRules>) | undefined;
  // Without the file, no instance spends time and memory on the libraries for schemas.
  const beforeReload = async (): Promise<void> => {
    rulesIn ??= (await import('../features/auth/client-file.ts')).clientRulesReader();
  };
  if (path !== undefined && existsSync(path)) await beforeReload();
  const read = (file: string, readFile: ReadFile): ReadonlyMap<string, ClientRules> => {
    const text = readFile(file);
    if (rulesIn === undefined) throw new FileError('it was created during the start; start again');
    return rulesIn(text);
  };
  const { entries, stop } = openEntries(CLIENTS_FILE, path, read, () => {}, { ...reporting, beforeReload });
  return { of: (client) => entries().get(client), areAny: () => entries().size > 0, stop };
}
