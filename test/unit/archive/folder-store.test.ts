// Only a file that does not exist is missing. After any other error it may still be there.
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { FolderStore } from '../../../src/archive/folder-store.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';

test('a file that cannot be read is unavailable, not missing', async () => {
  const files = new FolderStore(temporaryFolder('archive'));
  mkdirSync(join(files.place, 'unreadable'));
  await expect(files.read('absent', 0, 1)).rejects.toMatchObject({ code: 'missing' });
  await expect(files.read('unreadable', 0, 1)).rejects.toMatchObject({ code: 'unavailable' });
});
