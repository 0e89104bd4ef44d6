// The passwords of a deployment, created by the script of production.
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const SCRIPT = fileURLToPath(new URL('../ops/redis/make-secrets.sh', import.meta.url));

export type Role = 'service' | 'archiver' | 'keeper' | 'replication' | 'sentinel' | 'exporter' | 'operator';
/** A user of the Redis nodes and Sentinels; see ops/redis/users.acl. */
export type Login = { readonly username: Role; readonly password: string };

/** Creates missing passwords. Existing ones stay. */
export function makeSecrets(dir: string): void {
  execFileSync('sh', [SCRIPT, dir], { stdio: ['ignore', 'ignore', 'pipe'] });
}

/** The directory of the passwords for this role. */
export const secretsOf = (dir: string, role: Role): string => join(dir, role);

export function loginAs(dir: string, role: Role): Login {
  return { username: role, password: readFileSync(join(dir, role, 'password'), 'utf8') };
}

/** The login settings for a program of this role. */
export function loginSettings(dir: string, role: Role): Record<string, string> {
  const file = join(dir, role, 'password');
  return {
    REDIS_USERNAME: role,
    REDIS_PASSWORD_FILE: file,
    SENTINEL_USERNAME: role,
    SENTINEL_PASSWORD_FILE: file,
  };
}
