// Held webhooks are written to a real folder from a real thread.
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { FolderStore } from '../../../src/lib/object-store/folder-store.ts';
import { ThreadShare } from '../../../src/lib/object-store/thread-share.ts';
import { LABEL } from '../../../src/features/holding/label.ts';
import { WriteThread } from '../../../src/features/holding/write-thread.ts';
import { LONGEST_MS } from '../../../stack/wait.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';

const BYTES = Buffer.from('webhooks');

function open(program?: URL) {
  const dir = temporaryFolder('held');
  writeFileSync(join(dir, LABEL), '');
  const onFailure = vi.fn<(error: unknown) => void>();
  return { dir, onFailure, thread: new WriteThread(new FolderStore(dir, 'the place'), onFailure, program) };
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

test('a write goes before all but three of those that wait for the folder', async () => {
  const { dir, thread } = open();
  const others = Array.from({ length: 6 }, () =>
    ThreadShare.of(dir).run(async () => existsSync(join(dir, 'held/one'))),
  );
  expect(await thread.write('held/one', BYTES)).toBe(true);
  expect(await Promise.all(others)).toEqual([false, false, false, false, true, true]);
});

test.each(['throw new Error("broken")', 'process.exit(0)'])(
  'files are still written, and the failure is reported once, if the thread does: %s',
  async (program) => {
    const { dir, thread, onFailure } = open(new URL(`data:text/javascript,${program}`));
    expect(await Promise.all([thread.write('held/one', BYTES), thread.write('held/two', BYTES)])).toEqual([true, true]);
    expect(readdirSync(join(dir, 'held'))).toEqual(['one', 'two']);
    expect(onFailure).toHaveBeenCalledOnce();
  },
);
