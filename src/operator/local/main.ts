// Process entry of the steps of `./items --data DIR` and of the standalone image. A command starts it several times, so it
// loads no package until a step needs one.
import { BACKUP_STEPS } from './backup.ts';
import { COMMAND_STEPS } from './commands.ts';
import { CONTAINER_STEPS } from './container.ts';
import type { Local, LocalSteps } from './local.ts';
import { Exit, Misuse } from './output.ts';
import { RESTORE_STEPS } from './restore.ts';

// See local_step in ops/items/local.sh.
const [home = '', data = '', keysDir = '', verb = '', running, container, name = '', ...args] = process.argv.slice(2);
const isContainer = container === 'yes';
const local: Local = { home, data, keysDir, verb, isRunning: running === 'yes', isContainer, env: process.env };
const steps: LocalSteps = { ...COMMAND_STEPS, ...BACKUP_STEPS, ...RESTORE_STEPS, ...(isContainer && CONTAINER_STEPS) };

try {
  const step = steps[name];
  if (step === undefined)
    throw new Error(`There is no step "${name}". These steps are for ./items, see ./items --help.`);
  await step(local, args);
} catch (error) {
  const { message } = error as Error;
  const help = error instanceof Misuse ? ` See "./items ${verb} --help".` : '';
  if (message !== '') console.error(`items: ${message}${help}`);
  process.exitCode = error instanceof Exit ? error.exitCode : 1;
}
