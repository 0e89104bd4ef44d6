// Process entry of `npm run check-files`.
import { FileError } from '../access/json-file.ts';
import { runCheckCommand } from './check-command.ts';

try {
  const { text, exitCode } = runCheckCommand(process.argv.slice(2), Date.now(), {
    cwd: process.cwd(),
    env: process.env,
  });
  (exitCode === 2 ? console.error : console.log)(text);
  process.exitCode = exitCode;
} catch (error) {
  if (!(error instanceof FileError) && !(error instanceof Error && 'syscall' in error)) throw error;
  console.error(error.message);
  process.exitCode = 2;
}
