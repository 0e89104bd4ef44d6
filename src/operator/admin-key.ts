// Adds the admin API key that the operator of the standalone image has chosen.
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { editKeyFile } from './keys/replace-file.ts';
import { ALL_SCOPES, hashOfKey, keyIdOf, type KeyRecord } from '../features/auth/key-file.ts';
import { FileError } from '../lib/json-file/json-file.ts';
import type { Step } from './step.ts';

const CLIENT = 'admin';
const MAKE_ONE = 'echo "items_$(openssl rand -hex 6)_$(openssl rand -hex 22 | cut -c 1-43)"';

/** `KEY_FILE`: ADMIN_API_KEY replaces the keys of the client "admin". Each value does so once, so that it can be revoked. */
export const takeAdminKey: Step = async ([path = ''], { env, say }) => {
  const key = env['ADMIN_API_KEY']?.trim() ?? '';
  const id = keyIdOf(key);
  if (id === null) throw new Error(`ADMIN_API_KEY does not have the form of an API key. Make one with: ${MAKE_ONE}`);
  const sha256 = hashOfKey(key).toString('hex');
  const taken = `${path}.admin`;
  if (existsSync(path) && existsSync(taken) && readFileSync(taken, 'utf8') === sha256) return 0;
  const createdAt = new Date().toISOString();
  const record: KeyRecord = { id, client: CLIENT, sha256, scopes: [...ALL_SCOPES], createdAt, expiresAt: null };
  try {
    const { revoked } = editKeyFile(path, ({ keys }) => {
      const others = keys.filter(({ client, space }) => client !== CLIENT || space !== undefined);
      if (others.some((other) => other.id === id)) throw new FileError(`another client has a key with the id ${id}`);
      const former = keys.filter((one) => !others.includes(one) && one.sha256 !== sha256);
      return { file: { version: 1, keys: [...others, record] } as const, revoked: former.map((one) => one.id) };
    });
    say(`ADMIN_API_KEY is the admin API key now.${revoked.length === 0 ? '' : ` Revoked: ${revoked.join(', ')}.`}`);
  } catch (error) {
    throw error instanceof FileError ? new Error(`ADMIN_API_KEY cannot be added to ${path}: ${error.message}`) : error;
  }
  writeFileSync(taken, sha256, { flush: true });
  return 0;
};
