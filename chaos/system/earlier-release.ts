// Runs some processes with the code of the previous release, as during an update. They use the packages of this checkout.
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import type { Launcher } from '../../stack/launcher.ts';
import { LocalLauncher } from '../../stack/local-launcher.ts';
import { ROOT } from '../../stack/root.ts';

const { previousRelease } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')) as { previousRelease: string };
const EARLIER_PARTS: ReadonlySet<string> = new Set(['instance-2', 'instance-4', 'push-2', 'push-4', 'archiver-3']);

export const isEarlier = ({ name }: { readonly name: string }): boolean => EARLIER_PARTS.has(name);

/** The commit of a release, or null if this checkout has no history that far back. */
export function commitOf(version: string): string | null {
  const changelog = readFileSync(join(ROOT, 'CHANGELOG.md'), 'utf8');
  const name = changelog.split(`\n## ${version}\n\nCommit `)[1]?.slice(0, 7) ?? `v${version}`;
  return spawnSync('git', ['cat-file', '-e', `${name}^{commit}`], { cwd: ROOT }).status === 0 ? name : null;
}

export const hasEarlierRelease = (): boolean => commitOf(previousRelease) !== null;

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
  const checkout = unpackRelease(commitOf(previousRelease) as string, dir);
  const launcher = new LocalLauncher(join(dir, 'logs'));
  return { start: (command) => launcher.start(isEarlier(command) ? { ...command, dir: checkout } : command) };
}
