// Archives of format 1 open whole. One has expired, erased, trimmed and journaled items, a space, and a binary webhook. The
// other has a segment with several blocks and a search filter, and a subscription.
import { hash } from 'node:crypto';
import { cpSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { openSegment } from '../../src/features/archive/format/file-reader.ts';
import { FolderStore } from '../../src/lib/object-store/folder-store.ts';
import { termOfOrigin } from '../../src/features/search/terms.ts';
import { listSegments } from '../../src/features/archive/format/names.ts';
import { verifyArchive } from '../../src/features/archive/format/verify.ts';
import { finalResults, listAll, newArchiveStorage, openArchiver, openStoreAt } from '../support/archive.ts';
import { idsOf, subscribe } from '../support/delivery-examples.ts';
import { command } from '../support/open-store.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { queryOf } from '../support/query.ts';

const RELEASED = join(import.meta.dirname, '../released/archive-format-1');
const WITH_FILTER = `${RELEASED}-filter`;

async function rebuiltFrom(folder: string) {
  const files = new FolderStore(temporaryFolder('released'));
  cpSync(join(folder, 'archive'), files.location, { recursive: true });
  expect((await verifyArchive(files, () => {})).problems).toEqual([]);
  const storage = newArchiveStorage(files);
  const { sweep, states } = await openArchiver(storage, { rebuilds: true });
  await sweep();
  for (const { archiveMigrated } of await states()) expect(archiveMigrated).toBe('3 1');
  return openStoreAt(storage);
}

test('an empty Redis is rebuilt from an archive of format 1', async () => {
  const store = await rebuiltFrom(RELEASED);
  const items = [...(await listAll(store)), ...(await listAll(store, 'asc', { space: 'acme' }))];
  expect(JSON.parse(JSON.stringify(items))).toEqual(JSON.parse(readFileSync(join(RELEASED, 'items.json'), 'utf8')));
  expect(await store.items.counts()).toMatchObject({ saved: 14, deleted: 1, stored: 12, expired: 1 });
  expect(await finalResults(store, [command('expired')])).toMatchObject([{ kind: 'duplicate', item: null }]);
});

test('its subscription goes on where it was', async () => {
  const store = await rebuiltFrom(WITH_FILTER);
  const sums = JSON.parse(readFileSync(join(WITH_FILTER, 'contents.json'), 'utf8')) as Record<string, string>;
  const items = await listAll(store);
  expect(items.map(({ id, content }) => [id, hash('sha256', content.text)])).toEqual(Object.entries(sums));

  // Three items are done, the fourth is parked, and the fifth waits for a retry.
  const ids = Object.keys(sums);
  const { name, state, take, resend } = await subscribe(store);
  expect(await state()).toMatchObject({ done: 3, parked: 1, waiting: 1, unread: ids.length - 5 });
  await store.deliveries.retryParked(name, 'all');
  await resend(ids[4]);
  expect(idsOf(await take()).toSorted()).toEqual(ids.slice(3).toSorted());
});

test('its search filter lacks the terms of paths, so it rules out other sources, but no text', async () => {
  const files = new FolderStore(join(WITH_FILTER, 'archive'));
  const [segment] = await Array.fromAsync(listSegments(files, 0));
  const reader = await openSegment(files, segment!, 'parts');
  const { blocks } = reader.table;
  const blocksOf = (source: string) =>
    reader.blocksWith(queryOf('987654', 'whole').terms, blocks, [[termOfOrigin('source', source)]]);
  expect(blocks.length).toBeGreaterThan(1);
  expect([await blocksOf('shop'), await blocksOf('another')]).toEqual([blocks, []]);
});
