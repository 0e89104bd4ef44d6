// Runs a step of steps.ts with the settings and the output of this process.
import { explain } from '../lib/object-store/errors.ts';
import type { Environment } from '../app/config.ts';
import { env, readFile } from '../app/environment.ts';
import { runStep } from './steps.ts';

/** Cron discards the ordinary output, and mails the rest. */
const print = (line: string): void => (line.startsWith('Warning: ') ? console.error(line) : console.log(line));

/** Returns the exit code. `settings` replace those of the environment. */
export async function runInProcess(args: readonly string[], settings: Environment = {}, say = print): Promise<number> {
  try {
    return await runStep(args, { env: { ...env, ...settings }, readFile, say });
  } catch (error) {
    console.error(`items: ${explain(error as Error)}`);
    return 1;
  }
}
