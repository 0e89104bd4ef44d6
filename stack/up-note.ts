// What `./items --data DIR` must know of a running `up`. A part of it is a shell script, so the file has lines of NAME=value.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from './root.ts';

const SETTINGS = /^((API_KEYS|SOURCES|SUBSCRIPTIONS|SETUP_KEY)_FILE|PUSH_TARGETS|HOLD_URL|REDIS_KEY_PREFIX)$/;

type Running = {
  readonly url: string;
  readonly statusUrl: string;
  readonly keysFolder: string;
  /** Those of the instances. Secrets among them are left out. */
  readonly settings: Readonly<Record<string, string>>;
};

export function writeUpNote(dir: string, { url, statusUrl, keysFolder, settings }: Running): void {
  const { version } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')) as { version: string };
  const own = { PID: process.pid, VERSION: version, URL: url, STATUS_URL: statusUrl, KEYS_DIR: keysFolder };
  const lines = [...Object.entries(own), ...Object.entries(settings).filter(([name]) => SETTINGS.test(name))];
  writeFileSync(join(dir, 'up.txt'), lines.map(([name, value]) => `${name}=${value}\n`).join(''));
}
