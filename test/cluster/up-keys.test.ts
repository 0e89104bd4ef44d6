// `npm run up` uses the API keys of `npm run key`.
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { Ports } from '../../stack/ports.ts';
import { waitFor } from '../../stack/wait.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

const ROOT = join(import.meta.dirname, '../..');
const statusOf = async (url: string, headers = {}): Promise<number> => (await fetch(url, { headers })).status;

test('a key is required, works until it is revoked, and the status page has its own port', async () => {
  const cwd = temporaryFolder('up');
  const keyCommand = (...args: string[]): string =>
    execFileSync(process.execPath, [join(ROOT, 'src/access/main.ts'), ...args], { cwd, encoding: 'utf8' });
  const [key = ''] = keyCommand('create', '--client', 'acme').split('\n');
  await using ports = await Ports.reserve(join(cwd, 'ports.json'));
  const port = await ports.get('up');
  const up = spawn(process.execPath, [join(ROOT, 'stack/up.ts'), '--instances', '1', '--port', `${port}`], { cwd });
  const ended = once(up, 'exit');
  onTestFinished(async () => {
    up.kill();
    await ended;
  });
  let output = '';
  for (const stream of [up.stdout, up.stderr]) stream.on('data', (text: Buffer) => (output += text.toString()));
  await waitFor(() => output.includes('Ctrl-C') || up.exitCode !== null, { what: 'it did not start' });
  expect(output).toContain('keys/api-keys.json');

  const items = `http://127.0.0.1:${port}/v1/items`;
  const headers = { authorization: `Bearer ${key}` };
  expect(await statusOf(items)).toBe(401);
  await waitFor(async () => (await statusOf(items, headers)) === 200, { what: 'the key was not accepted' });
  expect(await statusOf(/http:\S+\/status$/m.exec(output)?.[0] ?? '')).toBe(200);
  keyCommand('revoke', key.slice(6, 18));
  await waitFor(async () => (await statusOf(items, headers)) === 401, { what: 'the revoked key still works' });
});
