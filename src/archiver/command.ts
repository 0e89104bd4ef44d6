// Process entry of `npm run archive`.
// oxlint-disable-next-line import/no-unassigned-import -- it works on the imports below
import '../lib/compile-cache.mjs';

const { explain } = await import('../lib/object-store/errors.ts');
const { env, readFile } = await import('../app/environment.ts');
const { runArchiveCommand } = await import('./archive-command.ts');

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
