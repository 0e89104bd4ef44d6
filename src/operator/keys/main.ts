// Process entry of `npm run key`.
// oxlint-disable-next-line import/no-unassigned-import -- it works on the imports below
import '../../lib/compile-cache.mjs';

const { FileError } = await import('../../lib/json-file/json-file.ts');
const { KEY_HELP, runKeyCommand } = await import('./key-command.ts');
const { KeyUsageError } = await import('./key-errors.ts');

const args = process.argv.slice(2);
try {
  const isHelp = args.length === 0 || args.some((arg) => ['help', '--help', '-h'].includes(arg));
  const shell = { cwd: process.cwd(), env: process.env };
  const { text, notes } = isHelp ? { text: KEY_HELP, notes: [] } : runKeyCommand(args, new Date(), shell);
  console.log(text);
  for (const note of notes) console.error(note);
  process.exitCode = args.length === 0 ? 2 : 0;
} catch (error) {
  if (!(error instanceof FileError) && !(error instanceof KeyUsageError)) throw error;
  console.error(error instanceof KeyUsageError ? `${error.message}\n\n${KEY_HELP}` : error.message);
  process.exitCode = error instanceof KeyUsageError ? 2 : 1;
}
