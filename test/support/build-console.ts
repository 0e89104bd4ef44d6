// Builds the console once for all tests of a project, so that the browser gets what is in console/src now.
import { execFileSync } from 'node:child_process';
import { ROOT } from '../../stack/root.ts';

export default function setup(): void {
  execFileSync(process.execPath, ['console/build.mjs'], { cwd: ROOT });
}
