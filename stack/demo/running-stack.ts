// How `npm run demo` finds the example files of a running `npm run up`. It never changes files of your own.
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { ROOT } from '../root.ts';
import type { ShopFiles } from './files.ts';

export type RunningStack = ShopFiles & {
  readonly pid: number;
  /** Of the process that plays the shop. */
  readonly shopPid?: number;
};

const pathFor = (url: string): string => join(ROOT, '.stack', `up-${new URL(url).port}.json`);

export function announce(url: string, stack: RunningStack): Disposable {
  mkdirSync(dirname(pathFor(url)), { recursive: true });
  writeFileSync(pathFor(url), JSON.stringify(stack));
  return { [Symbol.dispose]: () => rmSync(pathFor(url), { force: true }) };
}

export function runningAt(url: string): RunningStack | null {
  if (!['127.0.0.1', 'localhost'].includes(new URL(url).hostname)) return null;
  try {
    const stack = JSON.parse(readFileSync(pathFor(url), 'utf8')) as RunningStack;
    return isAlive(stack.pid) ? stack : null;
  } catch {
    return null;
  }
}

export function isAlive(pid: number | undefined): boolean {
  try {
    return pid !== undefined && process.kill(pid, 0);
  } catch {
    return false;
  }
}
