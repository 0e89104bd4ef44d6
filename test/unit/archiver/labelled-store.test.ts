// The archiver believes a folder only while that has the archive's label.
import { describe, expect, test, vi } from 'vitest';
import { besideLabel } from '../../../src/archiver/labelled-store.ts';
import { writeLabel } from '../../../src/features/archive/format/label.ts';
import { unlessLost } from '../../../src/lib/object-store/errors.ts';
import type { FileStore } from '../../../src/lib/object-store/file-store.ts';
import { MemoryFiles } from '../../support/memory-files.ts';

const [NAME, BYTES] = ['items/new', Buffer.from('an item')];

test('a new file is deleted if the location has no archive', async () => {
  const files = new MemoryFiles();
  await expect(besideLabel(files).write(NAME, BYTES)).rejects.toThrow('no longer has the archive');
  expect(await Array.fromAsync(files.list('items'))).toEqual([]);
});

test('it stays if reading the label fails, because another archiver may have begun to use it', async () => {
  const files = new MemoryFiles();
  await writeLabel(files, 'ours');
  vi.spyOn(files, 'read').mockRejectedValueOnce(new Error('no response'));
  await expect(besideLabel(files).write(NAME, BYTES)).rejects.toThrow('no response');
  expect(await Array.fromAsync(files.list('items'))).toMatchObject([{ name: NAME }]);
});

const CALLS = {
  listing: (files) => Array.fromAsync(files.list('items')),
  'backward listing': (files) => Array.fromAsync(files.listBackwards!('items')),
  removal: (files) => files.remove(NAME),
  'read of a missing file': (files) => unlessLost(files.read(NAME, 0, 1)),
} satisfies Record<string, (files: FileStore) => Promise<unknown>>;

describe.each(Object.entries(CALLS))('a %s', (_, call) => {
  test('fails in a folder until that has the label', async () => {
    const files = new MemoryFiles();
    const labelled = besideLabel(Object.assign(files, { listBackwards: files.list.bind(files) }));
    await expect(call(labelled)).rejects.toThrow('no longer has the archive');
    await writeLabel(files, 'ours');
    await call(labelled);
  });

  test('costs no request for the label of a bucket', async () => {
    const files = new MemoryFiles();
    const read = vi.spyOn(files, 'read');
    await call(besideLabel(Object.assign(files, { isBucket: true, listBackwards: files.list.bind(files) })));
    expect(read.mock.calls.filter(([name]) => name !== NAME)).toEqual([]);
  });
});
