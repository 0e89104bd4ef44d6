// A volume that is unmounted leaves an empty folder. What is written there is hidden when the volume returns.
import { mkdirSync, renameSync, rmSync } from 'node:fs';
import { expect, test } from 'vitest';
import type { FileStore } from '../../src/lib/object-store/file-store.ts';
import type { FaultPoint } from '../../src/archiver/context.ts';
import { event } from '../../stack/events.ts';
import { listAll, newArchiveStorage, openArchiver, openStoreAt, textOfFiles, webhooks } from '../support/archive.ts';
import { saved } from '../support/open-store.ts';

/** Returns a function that mounts it again. */
function unmount({ location }: FileStore): () => void {
  renameSync(location, `${location}-volume`);
  mkdirSync(location);
  return () => {
    rmSync(location, { recursive: true });
    renameSync(`${location}-volume`, location);
  };
}

test('no content leaves Redis for the empty folder, even before the journal has noticed it', async () => {
  const storage = newArchiveStorage();
  const store = await openStoreAt(storage);
  const { trimAll } = await openArchiver(storage);
  await saved(store, ...webhooks(0, 10));
  await trimAll();
  await saved(store, ...webhooks(10, 10));

  const mount = unmount(storage.files);
  const failure: unknown = await trimAll().catch((error: unknown) => error);
  // No erasure would reach a content that stays beneath the volume.
  expect(await textOfFiles(storage.files)).toBe('');
  mount();
  expect(await listAll(store)).toHaveLength(20);
  expect(failure).toMatchObject({ message: expect.stringContaining('no longer has the archive') });
  await trimAll();
  expect(await listAll(store)).toHaveLength(20);
});

test('an erasure stays due if the sweep has deleted its files only in the empty folder', async () => {
  const storage = newArchiveStorage();
  const store = await openStoreAt(storage);
  let mount: (() => void) | undefined;
  const probe = (point: FaultPoint): void => {
    if (point === 'before-removal') mount ??= unmount(storage.files);
  };
  const { writeAllSegments, sweep, states } = await openArchiver(storage, { probe });
  const [position] = await saved(store, ...webhooks(0, 10));
  await writeAllSegments();
  await store.erasure.erase(position!);

  await expect(sweep()).rejects.toThrow('no longer has the archive');
  mount?.();
  expect((await states())[position!.partition]?.erasures).toBe(1);
  await sweep();
  expect(await textOfFiles(storage.files)).not.toContain(event(0).key);
});
