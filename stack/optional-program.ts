// Finds a program that only some tests need.
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { findProgram } from './engine.ts';
import { ROOT } from './root.ts';

/** The one that stack/bootstrap.sh has installed, or else that of the machine. */
export function optionalProgram(name: string): string | undefined {
  const installed = join(ROOT, 'node_modules/.cache', name, 'bin', name);
  return existsSync(installed) ? installed : findProgram(name);
}
