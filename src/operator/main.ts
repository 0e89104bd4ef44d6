// Process entry of the steps of `./items` that need Node.
import { runInProcess } from './run-in-process.ts';

// Only the owner may read a backup. The other steps write to an archive, which others must read.
if (process.argv.some((arg) => /^(begin|finish)-backup$/.test(arg))) process.umask(0o077);
process.exitCode = await runInProcess(process.argv.slice(2));
