// The first Ctrl-C ends a command that only reads.
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { expect, onTestFinished, test, vi } from 'vitest';
import { Interrupted } from '../../../client/cli/command.ts';
import { startInProcess } from '../../support/items-in-process.ts';
import { ScriptedService } from '../../support/scripted-service.ts';

test.for(['post -', 'search -', 'import -', 'import - --dry-run'])(
  'items %s ends while it waits for input',
  async (command) => {
    const { url } = await ScriptedService.start();
    const silent = new Readable({ read: () => void silent.emit('wanted') });
    const stdin = vi.spyOn(process, 'stdin', 'get').mockReturnValue(silent as typeof process.stdin);
    onTestFinished(() => stdin.mockRestore());
    const stop = new AbortController();
    const waiting = once(silent, 'wanted');
    const { ended, written } = startInProcess(url, command.split(' '), stop.signal);
    await waiting;
    stop.abort(new Interrupted('interrupted'));
    expect([await ended, written]).toEqual([130, { stdout: '', stderr: '' }]);
  },
);

test('a dry run does not read the rest of its file', async () => {
  const { url } = await ScriptedService.start();
  const dir = await mkdtemp(join(tmpdir(), 'items-interrupt-'));
  onTestFinished(() => rm(dir, { recursive: true }));
  const path = join(dir, 'orders.ndjson');
  await writeFile(path, '{"order":1}\n{"order":2}\n');
  const signal = AbortSignal.abort(new Interrupted('interrupted'));
  const { ended, written } = startInProcess(url, ['import', path, '--dry-run'], signal);
  expect([await ended, written.stdout]).toEqual([130, '']);
});
