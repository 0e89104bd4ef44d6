// How `npm run demo` finds the example files of a running `npm run up`. It never changes files of your own.
import { execFileSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { ShopFiles } from './files.ts';

export type RunningStack = ShopFiles & {
  readonly pid: number;
  /** Of the process that plays the shop. */
  readonly shopPid?: number;
};

/** In the folder of the data, beside the examples, because the installation can be read-only. */
const pathFor = (url: string, dir: string): string => join(dir, `demo-${new URL(url).port}.json`);

export function announce(url: string, stack: RunningStack): Disposable {
  writeFileSync(pathFor(url, dirname(stack.sources)), JSON.stringify(stack));
  return { [Symbol.dispose]: () => rmSync(pathFor(url, dirname(stack.sources)), { force: true }) };
}

export function runningAt(url: string): RunningStack | null {
  if (!['127.0.0.1', 'localhost'].includes(new URL(url).hostname)) return null;
  // The nginx of each stack has the folder among its arguments.
  const dirs = commandLines().flatMap((line) => /\bnginx -p (.+?)\/nginx\/ -c /.exec(line)?.[1] ?? []);
  const notes = dirs.map((dir) => textOf(pathFor(url, dir))).filter((text) => text !== '');
  return notes.map((text) => JSON.parse(text) as RunningStack).find(({ pid }) => isAlive(pid)) ?? null;
}

/** Small Linux images have no ps, and macOS has no /proc. */
function commandLines(): string[] {
  if (!existsSync('/proc/self')) return execFileSync('ps', ['-xww', '-o', 'args'], { encoding: 'utf8' }).split('\n');
  const pids = readdirSync('/proc').filter((name) => /^\d+$/.test(name));
  return pids.map((pid) => textOf(`/proc/${pid}/cmdline`).replaceAll('\0', ' '));
}

function textOf(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}

export function isAlive(pid: number | undefined): boolean {
  try {
    return pid !== undefined && process.kill(pid, 0);
  } catch {
    return false;
  }
}
