// Runs the items command in the process of the test. That is quicker than `items-command.ts`, but has no real streams.
import { vi } from 'vitest';
import { runItems } from '../../client/cli/run-items.ts';

/** Starts it. `written` grows while it runs, and `ended` gives the exit code. */
export function startInProcess(url: string, args: readonly string[], signal = new AbortController().signal, env = {}) {
  const written = { stdout: '', stderr: '' };
  const run = async (): Promise<number> => {
    using spies = new DisposableStack();
    for (const name of ['stdout', 'stderr'] as const) {
      const write = (text: unknown): boolean => {
        written[name] += String(text);
        return true;
      };
      spies.use(vi.spyOn(process[name], 'write').mockImplementation(write));
    }
    return await runItems(args, { env: { ITEMS_URL: url, ...env }, signal });
  };
  return { written, ended: run() };
}

export async function itemsInProcess(url: string, ...args: string[]) {
  const { written, ended } = startInProcess(url, args);
  return { code: await ended, ...written };
}
