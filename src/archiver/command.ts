// Process entry of `npm run archive`.
import { explain } from '../lib/object-store/errors.ts';
import { readProcessConfig } from '../app/entry.ts';
import { runArchiveCommand } from './archive-command.ts';

const { env, readFile } = readProcessConfig((given, read) => ({ env: given, readFile: read }));
try {
  process.exitCode = await runArchiveCommand(process.argv.slice(2), {
    env,
    readFile,
    say: (line) => console.log(line),
  });
} catch (error) {
  console.error(explain(error as Error));
  process.exitCode = 1;
}
