// Runs `npm run up` until the end of a test.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { expect } from 'vitest';
import { Ports } from '../../stack/ports.ts';
import { ROOT } from '../../stack/root.ts';
import { waitFor } from '../../stack/wait.ts';
import { atEnd } from './ending.ts';

/** In the same directory, it gets the same port again. */
export async function startUp(cwd: string, flags: readonly string[] = ['--instances', '1'], settings = {}) {
  const ports = await Ports.reserve(join(cwd, 'ports.json'));
  const port = await ports.get('up');
  const up = spawn(process.execPath, [join(ROOT, 'stack/up.ts'), ...flags, '--port', `${port}`], {
    cwd,
    env: { ...process.env, ...settings },
  });
  const ended = once(up, 'close');
  const stop = atEnd(async () => {
    up.kill();
    await ended;
    await ports[Symbol.asyncDispose]();
  });
  let output = '';
  let hasEnded = false;
  void ended.then(() => (hasEnded = true));
  for (const stream of [up.stdout, up.stderr]) stream.on('data', (text: Buffer) => (output += text.toString()));
  /** Waits for this text, and returns what is new since the last call. */
  const said = async (text: string): Promise<string> => {
    await waitFor(() => output.includes(text) || hasEnded, { what: `it did not say "${text}"` });
    const fresh = output;
    output = '';
    expect(fresh).toContain(text);
    return fresh;
  };
  return { url: `http://127.0.0.1:${port}`, said, stop };
}
