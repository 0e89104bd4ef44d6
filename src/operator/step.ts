// What all steps have in common.
import { fileURLToPath } from 'node:url';
import type { Environment } from '../app/config.ts';
import { versionAt } from '../lib/version.ts';

export type StepDeps = {
  readonly env: Environment;
  readonly readFile: (path: string) => string;
  readonly say: (line: string) => void;
};

/** Returns the exit code. Throws an error whose message says what to do. */
export type Step = (args: readonly string[], deps: StepDeps) => Promise<number>;

export const ownVersion = (): string => versionAt(fileURLToPath(new URL('../..', import.meta.url)));

/** In the units of REDIS_MAXMEMORY. */
export const sizeText = (bytes: number): string =>
  bytes < 2 ** 20 ? `${Math.ceil(bytes / 2 ** 10)} KiB` : `${Number((bytes / 2 ** 20).toFixed(1))} MiB`;

export const timeText = (ms: number): string => new Date(ms).toISOString().replace(/\.\d+/, '');
