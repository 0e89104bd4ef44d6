// Runs some processes with the code of an earlier release, as during an update. They use the packages of this checkout.
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import type { Launcher } from '../../stack/launcher.ts';
import { LocalLauncher } from '../../stack/local-launcher.ts';
import { ROOT } from '../../stack/root.ts';

/** Of 1.1.0, which knows neither claims of partitions nor shares of a backlog. */
const COMMIT = '485f9391';
const EARLIER_PARTS: ReadonlySet<string> = new Set(['instance-2', 'instance-4', 'push-2', 'push-4', 'archiver-3']);

export const isEarlier = ({ name }: { readonly name: string }): boolean => EARLIER_PARTS.has(name);

export const hasEarlierRelease = (): boolean =>
  spawnSync('git', ['cat-file', '-e', `${COMMIT}^{commit}`], { cwd: ROOT }).status === 0;

/** Puts the code of a commit into a new folder in `dir`, and returns that folder. */
export function unpackRelease(commit: string, dir: string): string {
  const checkout = join(dir, 'earlier-release');
  mkdirSync(checkout);
  const input = execFileSync('git', ['archive', commit, ':!test'], { cwd: ROOT, maxBuffer: 2 ** 28 });
  execFileSync('tar', ['-xf', '-'], { cwd: checkout, input });
  symlinkSync(join(ROOT, 'node_modules'), join(checkout, 'node_modules'));
  return checkout;
}

export function mixedLauncher(dir: string): Launcher {
  const checkout = unpackRelease(COMMIT, dir);
  const launcher = new LocalLauncher(join(dir, 'logs'));
  return { start: (command) => launcher.start(isEarlier(command) ? { ...command, dir: checkout } : command) };
}
