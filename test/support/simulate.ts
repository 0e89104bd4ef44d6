// Runs a simulation in a process of its own, because it replaces the clock.
import { execFile } from 'node:child_process';
import { expect } from 'vitest';
import { ROOT } from '../../stack/root.ts';

/** Simulations only compute, so on a busy machine they take longer than any wait. */
export const SIMULATION_TIMEOUT_MS = 900_000;

/** The server of `REDIS_SERVER`, or else the one in the PATH. */
export const simulate = (...args: string[]): Promise<{ code: unknown; output: string }> =>
  new Promise((resolve) => {
    const options = { cwd: ROOT, maxBuffer: 64 * 1024 * 1024 };
    execFile(process.execPath, ['test/simulation/main.ts', ...args], options, (error, stdout, stderr) =>
      resolve({ code: error === null ? 0 : (error.code ?? error.signal), output: stdout + stderr }),
    );
  });

export async function expectFirstSeedsRight(name: string, seeds: string): Promise<void> {
  const { code, output } = await simulate('--only', name, '--from', '1', '--seeds', seeds);
  expect({ code, output }).toEqual({ code: 0, output: expect.stringContaining(`${name}: 0 of ${seeds} seeds`) });
}
