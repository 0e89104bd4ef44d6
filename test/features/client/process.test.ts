// The items command as a process: signals, and output that nobody takes.
import { once } from 'node:events';
import { open } from 'node:fs/promises';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { spawnForTest } from '../../support/ending.ts';
import { startItems } from '../../support/items-command.ts';
import { ScriptedService } from '../../support/scripted-service.ts';

/** Starts `items tail`, and waits until it prints an item with this content. Nobody reads the rest of its output. */
async function tailing(content: string) {
  const service = await ScriptedService.start();
  const disconnected = Promise.withResolvers<void>();
  service.feed = (_request, response) => {
    response.once('close', () => disconnected.resolve());
    response.writeHead(200, { 'content-type': 'text/event-stream' });
    response.write(`id: c7\nevent: item\ndata: ${JSON.stringify({ content })}\n\n`);
  };
  const running = startItems(service.url, ['tail']);
  const stdout = running.process.stdout!;
  await once(stdout, 'data');
  stdout.pause();
  return { ...running, disconnected: disconnected.promise };
}

test('SIGTERM stops a command in order, like Ctrl-C', async () => {
  const running = await tailing('short');
  running.process.kill('SIGTERM');
  expect(await running.ended).toMatchObject({ code: 130, stderr: 'Go on with: --after c7\n' });
});

test('a second Ctrl-C ends a command that still waits for its reader', async () => {
  const running = await tailing('more than a pipe holds'.padEnd(4_000_000));
  running.process.kill('SIGINT');
  // Two signals that arrive together would count as one.
  await running.disconnected;
  running.process.kill('SIGINT');
  expect(await running.ended).toMatchObject({ code: 130, stderr: '' });
});

test('a command fails if its output cannot be written', async () => {
  const main = fileURLToPath(new URL('../../../client/cli/main.ts', import.meta.url));
  await using readOnly = await open(import.meta.filename, 'r');
  const child = spawnForTest(process.execPath, [main, '--help'], { stdio: ['ignore', readOnly.fd, 'ignore'] });
  expect(await once(child, 'exit')).toEqual([1, null]);
});
