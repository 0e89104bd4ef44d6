// Searches with gathered filters, with real Redis and an archive.
import { cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { FolderStore } from '../../src/lib/object-store/folder-store.ts';
import { listGathered } from '../../src/features/archive/format/gathered-filter.ts';
import { copyArchive, verifyArchive } from '../../src/features/archive/format/verify.ts';
import { parseItemId } from '../../src/model/log-id.ts';
import { PAGE_TIMES } from '../../src/features/search/event-finder.ts';
import { pathsIn, patiently, webhooks } from '../support/archive.ts';
import { openEvents } from '../support/event-service.ts';
import { command } from '../support/open-store.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

async function gatheredEvents() {
  const events = await openEvents(PAGE_TIMES);
  const { archiver, save, storage } = events;
  const ids: string[] = [];
  for (let round = 0; round < 4; round++) {
    ids.push(...(await save([command(`call (617) 555-014${round}`), ...webhooks(10 * round, 10)])).slice(0, 1));
    await archiver.trimAll();
  }
  const gather = () => patiently(() => archiver.archiver.sweeper.gather(() => true));
  await gather();
  const folder = join(storage.files.location, 'filters');
  return { ...events, ids, gather, paths: () => readdirSync(folder).map((name) => join(folder, name)) };
}

test('a number that no event has opens no segment, and one that an event has opens only its own', async () => {
  const { storage, ids, search } = await gatheredEvents();
  const read = vi.spyOn(storage.files, 'read');
  const opened = () => new Set(read.mock.calls.map(([name]) => name).filter((name) => name.startsWith('items/')));
  expect(await search({ text: '6175550149', match: 'whole' })).toMatchObject({ ids: [], unreadable: [] });
  expect(opened().size).toBe(0);
  expect((await search({ text: '6175550141', match: 'whole' })).ids).toEqual([ids[1]]);
  expect(opened().size).toBe(1);
});

test('damaged and missing filters change no result, and are no damage of the archive', async () => {
  const { storage, archiver, ids, paths, search } = await gatheredEvents();
  const expectAll = async (): Promise<void> => {
    for (const [n, id] of ids.entries())
      expect(await search({ text: `617555014${n}`, match: 'whole' })).toMatchObject({ ids: [id], unreadable: [] });
  };
  await expectAll();
  await archiver.journal();
  for (const path of paths()) writeFileSync(path, readFileSync(path).fill(0));
  await expectAll();
  expect((await verifyArchive(storage.files, () => {})).problems).toEqual([]);
  for (const path of paths()) rmSync(path);
  await expectAll();
});

test('after an erasure and a sweep, no filter has the former segment, also in a copy', async () => {
  const { storage, store, archiver, ids, paths, gather, search } = await gatheredEvents();
  const copy = new FolderStore(temporaryFolder('copy'));
  await archiver.journal();
  cpSync(storage.files.location, copy.location, { recursive: true });
  const segments = () => pathsIn(storage.files, 'items').map((path) => path.slice(storage.files.location.length + 1));
  const isGathered = (name: string): boolean => paths().some((path) => readFileSync(path).includes(name));
  const before = segments();
  await store.erasure.erase(parseItemId(ids[1]!)!);
  await archiver.sweep();
  expect(before.filter((name) => !segments().includes(name)).map(isGathered)).toEqual([false]);
  expect(await gather()).toBe(1);
  expect(segments().every(isGathered)).toBe(true);
  expect((await search({ text: '617 555 0141' })).ids).toEqual([]);
  expect((await search({ text: '617 555 0142' })).ids).toEqual([ids[2]]);
  await copyArchive(storage.files, copy, () => {});
  expect(await listGathered(copy)).toEqual([]);
});
