// Process entry of `npm run check-files`.
import { lookup } from 'node:dns';
// oxlint-disable-next-line import/no-unassigned-import -- it works on the imports below
import '../../lib/compile-cache.mjs';

const { FileError } = await import('../../lib/json-file/json-file.ts');
const { runWithLookups } = await import('./check-command.ts');

try {
  const shell = { cwd: process.cwd(), env: process.env };
  const { text, exitCode } = await runWithLookups(process.argv.slice(2), Date.now(), shell, lookup);
  (exitCode === 2 ? console.error : console.log)(text);
  process.exitCode = exitCode;
} catch (error) {
  if (!(error instanceof FileError) && !(error instanceof Error && 'syscall' in error)) throw error;
  console.error(error.message);
  process.exitCode = 2;
}
