// An archive of format 1 opens whole. It has expired, erased, trimmed and journaled items, a space, and a binary webhook.
import { cpSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { FolderStore } from '../../src/archive/folder-store.ts';
import { verifyArchive } from '../../src/archive/verify.ts';
import { finalVerdicts, listAll, newArchivePlace, openArchiver, openStoreAt } from '../support/archive.ts';
import { command } from '../support/open-store.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

const RELEASED = join(import.meta.dirname, '../released/archive-format-1');

test('an empty Redis is rebuilt from an archive of format 1', async () => {
  const files = new FolderStore(temporaryFolder('released'));
  cpSync(join(RELEASED, 'archive'), files.place, { recursive: true });
  expect((await verifyArchive(files, () => {})).problems).toEqual([]);
  const place = newArchivePlace(files);
  await (await openArchiver(place, { rebuilds: true })).states();
  const store = await openStoreAt(place);
  const items = [...(await listAll(store)), ...(await listAll(store, 'asc', { space: 'acme' }))];
  expect(JSON.parse(JSON.stringify(items))).toEqual(JSON.parse(readFileSync(join(RELEASED, 'items.json'), 'utf8')));
  expect(await store.items.counts()).toMatchObject({ saved: 14, deleted: 1, stored: 12, expired: 1 });
  expect(await finalVerdicts(store, [command('expired')])).toMatchObject([{ kind: 'duplicate', item: null }]);
});
