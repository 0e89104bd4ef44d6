// Only a file that does not exist is missing. After any other error it may still be there.
import { execFileSync } from 'node:child_process';
import { closeSync, fstatSync, mkdirSync, openSync, readdirSync, rmSync, statfsSync, statSync } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { gzip } from 'node:zlib';
import { expect, onTestFinished, test, vi } from 'vitest';
import { explain } from '../../../src/lib/object-store/errors.ts';
import { FolderStore } from '../../../src/lib/object-store/folder-store.ts';
import { UNFINISHED } from '../../../src/lib/object-store/folder-store.ts';
import { HUNG_AFTER_MS, MAX_WAITING } from '../../../src/lib/object-store/thread-share.ts';
import { useFakeTime } from '../../support/fake-time.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';

test('a file that cannot be read is unavailable, not missing', async () => {
  const files = new FolderStore(temporaryFolder('archive'));
  mkdirSync(join(files.location, 'unreadable'));
  await expect(files.read('absent', 0, 1)).rejects.toMatchObject({ code: 'missing' });
  await expect(files.read('unreadable', 0, 1)).rejects.toMatchObject({ code: 'unavailable' });
});

const BYTES = Buffer.from('text');

test('a folder that cannot be listed is not empty, and a file that cannot be removed is not gone', async () => {
  const files = new FolderStore(temporaryFolder('archive'));
  await files.write('journal/one', BYTES);
  expect(await Array.fromAsync(files.list('absent'))).toEqual([]);
  await expect(Array.fromAsync(files.list('journal/one'))).rejects.toMatchObject({ code: 'unavailable' });
  await files.remove('absent');
  await expect(files.remove('journal')).rejects.toMatchObject({ code: 'unavailable' });
});

test('a listing from the end asks only for the files that are taken', async () => {
  const files = new FolderStore(temporaryFolder('archive'));
  for (const name of ['b', 'c', 'a']) await files.write(`journal/${name}`, BYTES);
  const listing = files.listBackwards('journal');
  expect((await listing.next()).value).toEqual({ name: 'journal/c', size: 4 });
  await files.remove('journal/b');
  expect(await Array.fromAsync(listing)).toEqual([{ name: 'journal/a', size: 4 }]);
});

test('a listing has the files after a name, and no folders', async () => {
  const files = new FolderStore(temporaryFolder('archive'));
  for (const name of ['d', 'a', 'c/inner', 'b']) await files.write(`journal/${name}`, BYTES);
  expect(await Array.fromAsync(files.list('journal', 'journal/a'))).toEqual([
    { name: 'journal/b', size: 4 },
    { name: 'journal/d', size: 4 },
  ]);
});

test('a write that fails leaves nothing behind', async () => {
  const files = new FolderStore(temporaryFolder('archive'));
  mkdirSync(join(files.location, 'taken'));
  await expect(files.write('taken', BYTES)).rejects.toMatchObject({ code: 'unavailable' });
  expect(readdirSync(join(files.location, UNFINISHED))).toEqual([]);
});

test('a write ends when the file, its name and the names of its new folders are on disk', async () => {
  const files = new FolderStore(temporaryFolder('archive'));
  const inodeOf = (name: string): number => statSync(join(files.location, name)).ino;
  mkdirSync(join(files.location, UNFINISHED));
  await using handle = await open(files.location);
  const synced: number[] = [];
  using sync = vi.spyOn(Object.getPrototypeOf(handle) as FileHandle, 'sync');
  sync.mockImplementation(async function (this: FileHandle) {
    synced.push(fstatSync(this.fd).ino);
  });
  await files.write('items/000/one', BYTES);
  expect(synced).toEqual(['items', '.', 'items/000/one', 'items/000'].map(inodeOf));
});

test('a write and a read close all that they open', async () => {
  const files = new FolderStore(temporaryFolder('archive'));
  await using handle = await open(files.location);
  const handles = Object.getPrototypeOf(handle) as FileHandle;
  using sync = vi.spyOn(handles, 'sync').mockResolvedValue();
  using read = vi.spyOn(handles, 'read');
  await files.write('one', BYTES);
  await files.read('one', 0, 4);
  const used = [...sync.mock.contexts, ...read.mock.contexts] as FileHandle[];
  expect(new Set(used.map(({ fd }) => fd))).toEqual(new Set([-1]));
});

test('the size of the disk is in bytes', async () => {
  const files = new FolderStore(temporaryFolder('archive'));
  const { blocks, bsize } = statfsSync(files.location);
  const { freeBytes = Number.NaN, totalBytes = 0 } = (await files.diskSpace()) ?? {};
  expect([totalBytes / (blocks * bsize), freeBytes % bsize]).toEqual([expect.closeTo(1, 0), 0]);
});

/** Opening a named pipe blocks a thread until it has a writer, as a network volume does while its server is away. */
function hungFolder(reads: number) {
  const files = new FolderStore(temporaryFolder('archive'));
  const pipe = join(files.location, 'pipe');
  execFileSync('mkfifo', [pipe]);
  const ended = Promise.allSettled(Array.from({ length: reads }, () => files.read('pipe', 0, 1)));
  let resumed: Promise<void> | undefined;
  const resume = (): Promise<void> =>
    (resumed ??= Promise.try(async () => {
      const writer = openSync(pipe, 'r+');
      rmSync(pipe);
      await ended;
      closeSync(writer);
    }));
  onTestFinished(resume);
  return { files, resume };
}

test('two folders that hang leave threads for zlib and for another folder, and go on afterwards', async () => {
  const [first, second] = [hungFolder(8), hungFolder(8)];
  const waiting = first.files.write('later', BYTES);
  const other = new FolderStore(temporaryFolder('archive'));
  await other.write('one', await promisify(gzip)(BYTES));
  await Promise.all([first.resume(), second.resume(), waiting]);
  expect(await first.files.read('later', 0, 9)).toEqual(BYTES);
});

test('a folder that hangs takes one thread, however often it was opened', async () => {
  const { files, resume } = hungFolder(1);
  const again = ['', '/', '/.', '//'].map((ending) => new FolderStore(files.location + ending).read('pipe', 0, 1));
  const ended = Promise.allSettled(again);
  await expect(promisify(gzip)(BYTES)).resolves.toBeInstanceOf(Buffer);
  await Promise.all([resume(), ended]);
});

test('errors call a folder by its noun', async () => {
  const files = new FolderStore(temporaryFolder('holding'), 'the holding location');
  await expect(files.read('one', 0, 1)).rejects.toThrow('one is missing in the holding location');
  await files.write('one', BYTES);
  await expect(files.write('one/two', BYTES)).rejects.toThrow('the holding location cannot write one/two');
});

test('when a folder has hung for long, all that waits or comes fails with the reason, and never runs', async () => {
  useFakeTime();
  const { files, resume } = hungFolder(1);
  const tryAll = () =>
    Promise.all(
      [
        files.write('one', BYTES),
        files.read('one', 0, 1),
        Array.fromAsync(files.list('journal')),
        files.remove('one'),
        files.diskSpace(),
      ].map((operation: Promise<unknown>) => operation.then(() => 'done', explain)),
    );
  const waiting = tryAll();
  await vi.advanceTimersByTimeAsync(HUNG_AFTER_MS);
  for (const outcome of [...(await waiting), ...(await tryAll())])
    expect(outcome).toMatch(/has not responded for 30 s$/);
  await resume();
  await expect(files.read('one', 0, 1)).rejects.toMatchObject({ code: 'missing' });
});

test('only so many operations wait for a folder', async () => {
  const { files } = hungFolder(1 + MAX_WAITING);
  await expect(files.read('one', 0, 1).catch(explain)).resolves.toMatch(/operations wait for its volume$/);
});
