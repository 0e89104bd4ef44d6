// Process entry of the steps of `./items` that need Node.
import { explain } from '../lib/object-store/errors.ts';
import { readProcessConfig } from '../app/entry.ts';
import { runStep } from './steps.ts';

const { env, readFile } = readProcessConfig((given, read) => ({ env: given, readFile: read }));
// Only the owner may read a backup. The other steps write to an archive, which others must read.
if (process.argv.some((arg) => /^(begin|finish)-backup$/.test(arg))) process.umask(0o077);
// Cron discards the ordinary output, and mails the rest.
const say = (line: string): void => (line.startsWith('Warning: ') ? console.error(line) : console.log(line));
try {
  process.exitCode = await runStep(process.argv.slice(2), { env, readFile, say });
} catch (error) {
  console.error(`items: ${explain(error as Error)}`);
  process.exitCode = 1;
}
