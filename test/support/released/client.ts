// The package that the last release gave to clients.
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import type * as client from '../../../client/index.ts';
import { FOLDER, LAST_RELEASE } from './archive.ts';

/** Unpacks it into `dir`, and loads it. */
export async function releasedClient(dir: string): Promise<typeof client> {
  execFileSync('tar', ['-xzf', join(FOLDER, LAST_RELEASE, 'client.tgz'), '-C', dir, '--strip-components=1']);
  return (await import(join(dir, 'dist/index.js'))) as typeof client;
}
