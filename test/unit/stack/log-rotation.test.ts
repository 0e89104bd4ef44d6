// The logs of `npm run up` stay small, and a program runs without one.
import { closeSync, mkdirSync, openSync, readdirSync, readFileSync, writeFileSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { LocalLauncher } from '../../../stack/local-launcher.ts';
import { rotateLog } from '../../../stack/log-rotation.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';

const textsIn = (dir: string): Record<string, string> =>
  Object.fromEntries(readdirSync(dir).map((name) => [name, readFileSync(join(dir, name), 'utf8')]));

test('a full log moves to two older files, while its program goes on writing', async () => {
  const dir = temporaryFolder('logs');
  const log = openSync(join(dir, 'a.log'), 'a');
  for (let line = 1; line <= 7; line++) {
    writeSync(log, `line ${line}\n`);
    await rotateLog(join(dir, 'a.log'), 10);
  }
  closeSync(log);
  expect(textsIn(dir)).toEqual({ 'a.log': 'line 7\n', 'a.log.1': 'line 5\nline 6\n', 'a.log.2': 'line 3\nline 4\n' });
});

test('of a huge log, only the last whole lines are copied', async () => {
  const dir = temporaryFolder('logs');
  writeFileSync(join(dir, 'a.log'), `${'old\n'.repeat(1_000)}line 1\nline 2\nline 3\n`);
  await rotateLog(join(dir, 'a.log'), 10);
  expect(textsIn(dir)).toEqual({ 'a.log': '', 'a.log.1': 'line 2\nline 3\n' });
});

test('a program starts although its log cannot be opened', async () => {
  const dir = temporaryFolder('logs');
  mkdirSync(join(dir, 'a.log'));
  const launcher = new LocalLauncher(dir);
  const { exited } = await launcher.start({ name: 'a', argv: ['sh', '-c', 'echo hello'], env: {}, dir });
  expect(await exited).toEqual({ code: 0, signal: null });
  expect([...launcher.logPaths]).toEqual([join(dir, 'a.log')]);
});
