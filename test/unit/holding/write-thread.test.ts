// Held webhooks are written to a real folder from a real thread.
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, test } from 'vitest';
import { FolderStore } from '../../../src/files/folder-store.ts';
import { ThreadShare } from '../../../src/files/thread-share.ts';
import { LABEL } from '../../../src/holding/label.ts';
import { WriteThread } from '../../../src/holding/write-thread.ts';
import { LONGEST_MS } from '../../../stack/wait.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';

const BYTES = Buffer.from('webhooks');

function open(program?: URL) {
  const dir = temporaryFolder('held');
  writeFileSync(join(dir, LABEL), '');
  return { dir, thread: new WriteThread(new FolderStore(dir, 'the place'), program) };
}

test('a file is written without any iteration of the event loop, which a burst makes long', async () => {
  const { dir, thread } = open();
  const written = thread.write('held/one', BYTES);
  const never = new Int32Array(new SharedArrayBuffer(4));
  const endMs = performance.now() + LONGEST_MS;
  while (!existsSync(join(dir, 'held/one')) && performance.now() < endMs) Atomics.wait(never, 0, 0, 5);
  expect(readFileSync(join(dir, 'held/one'))).toEqual(BYTES);
  expect(await written).toBe(true);
});

test('a write says why it has failed, and leaves nothing in a folder without a label', async () => {
  const { dir, thread } = open();
  mkdirSync(join(dir, 'held/taken/inner'), { recursive: true });
  await expect(thread.write('held/taken', BYTES)).rejects.toThrow(/^the place cannot write held\/taken: E[A-Z]+/);
  rmSync(join(dir, LABEL));
  expect(await thread.write('held/two', BYTES)).toBe(false);
  expect(readdirSync(join(dir, 'held'))).toEqual(['taken']);
});

test('a write goes before other work that waits for the folder', async () => {
  const { dir, thread } = open();
  const share = ThreadShare.of(dir);
  const running = share.run(async () => {});
  const waiting = share.run(async () => existsSync(join(dir, 'held/one')));
  expect(await Promise.all([running, waiting, thread.write('held/one', BYTES)])).toEqual([undefined, true, true]);
});

test('files are still written if no thread can run', async () => {
  const { dir, thread } = open(pathToFileURL(join(temporaryFolder('program'), 'missing.js')));
  expect(await Promise.all([thread.write('held/one', BYTES), thread.write('held/two', BYTES)])).toEqual([true, true]);
  expect(readdirSync(join(dir, 'held'))).toEqual(['one', 'two']);
});
