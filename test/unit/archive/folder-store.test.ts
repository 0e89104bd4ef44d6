// Only a file that does not exist is missing. After any other error it may still be there.
import { fstatSync, mkdirSync, readdirSync, statfsSync, statSync } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { FolderStore } from '../../../src/archive/folder-store.ts';
import { UNFINISHED } from '../../../src/archive/names.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';

test('a file that cannot be read is unavailable, not missing', async () => {
  const files = new FolderStore(temporaryFolder('archive'));
  mkdirSync(join(files.place, 'unreadable'));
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
  mkdirSync(join(files.place, 'taken'));
  await expect(files.write('taken', BYTES)).rejects.toMatchObject({ code: 'unavailable' });
  expect(readdirSync(join(files.place, UNFINISHED))).toEqual([]);
});

test('a write ends when the file, its name and the names of its new folders are on disk', async () => {
  const files = new FolderStore(temporaryFolder('archive'));
  const inodeOf = (name: string): number => statSync(join(files.place, name)).ino;
  mkdirSync(join(files.place, UNFINISHED));
  await using handle = await open(files.place);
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
  await using handle = await open(files.place);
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
  const { blocks, bsize } = statfsSync(files.place);
  const { freeBytes = Number.NaN, totalBytes = 0 } = (await files.diskSpace()) ?? {};
  expect([totalBytes / (blocks * bsize), freeBytes % bsize]).toEqual([expect.closeTo(1, 0), 0]);
});
