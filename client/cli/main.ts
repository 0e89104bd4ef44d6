#!/usr/bin/env node
// The items command as a process: its streams, signals and exit code.
import { EXIT, Interrupted } from './command.ts';
import { httpFetch } from './http-fetch.ts';
import { runItems } from './run-items.ts';

process.stdout.on('error', (error: NodeJS.ErrnoException) => {
  // The reader closed the pipe, like `head`.
  process.exit(error.code === 'EPIPE' ? EXIT.ok : EXIT.failed);
});
// Continue without anybody reading the messages.
process.stderr.on('error', () => {});
const stop = new AbortController();
for (const signal of ['SIGINT', 'SIGTERM'] as const) {
  process.on(signal, () => {
    if (stop.signal.aborted) process.exit(EXIT.interrupted);
    stop.abort(new Interrupted('interrupted'));
  });
}
process.exitCode = await runItems(process.argv.slice(2), { env: process.env, signal: stop.signal, fetch: httpFetch });
// Waiting input and idle connections must not keep the process alive.
process.stdin.destroy();
if (stop.signal.aborted) process.exit();
