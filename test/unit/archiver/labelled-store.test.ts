// After each write, the archiver reads the archive's label. These tests show when it then deletes the new file.
import { expect, test, vi } from 'vitest';
import { besideLabel } from '../../../src/archiver/labelled-store.ts';
import { writeLabel } from '../../../src/features/archive/format/label.ts';
import { MemoryFiles } from '../../support/memory-files.ts';

const [NAME, BYTES] = ['items/new', Buffer.from('an item')];

test('it is deleted if the location has no archive', async () => {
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
