// Lets `npm run up` store sources and subscriptions from its first start.
import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { addSetupKey, SETUP_KEY_NAME } from '../src/features/auth/setup-key.ts';

/**
 * The key is yours, or one that is made beside the data in `dir`. `folder` has your files. In a container, no handler is on a
 * loopback address, but Redis is.
 */
export function setupSettings(
  dir: string,
  folder: string,
  given: Readonly<Record<string, string>>,
  isContainer = false,
) {
  const [made, own] = [resolve(dir, SETUP_KEY_NAME), join(folder, SETUP_KEY_NAME)];
  // The one beside the data comes first, because it has encrypted them.
  const found = given['SETUP_KEY_FILE'] ?? [made, own].find((path) => existsSync(path));
  // A key of its own could not decrypt what the other site has stored.
  if (found === undefined && given['STANDBY_OF'] !== undefined)
    throw new Error(`A standby needs the ${SETUP_KEY_NAME} of the other site: copy it to ${own}. Nothing was started.`);
  if (found === undefined) addSetupKey(made);
  const targets = [...(given['PUSH_TARGETS']?.split(',') ?? []), ...(isContainer ? [] : ['loopback'])];
  return { SETUP_KEY_FILE: resolve(found ?? made), PUSH_TARGETS: targets.join() };
}
