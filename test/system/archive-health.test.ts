// An instance knows when the archive does not work, and an archiver that stops leaves nothing behind in silence.
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { FolderStore } from '../../src/lib/object-store/folder-store.ts';
import { verifyArchive } from '../../src/features/archive/format/verify.ts';
import { ArchiveHealth } from '../../src/features/archive/redis/archive-health.ts';
import {
  listAll,
  newArchiveStorage,
  openArchiver,
  openStoreAt,
  pathsIn,
  patiently,
  webhooks,
} from '../support/archive.ts';
import { command, onlyShard, redisAtMaster, saved } from '../support/open-store.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

const redis = await redisAtMaster();
const MINUTE_MS = 60_000;

class SmallDisk extends FolderStore {
  isFull = false;

  override async diskSpace() {
    return { freeBytes: this.isFull ? 0 : 2_000_000, totalBytes: 2_000_000 };
  }
}

async function opened() {
  const files = new SmallDisk(temporaryFolder('archive'));
  const storage = newArchiveStorage(files);
  const store = await openStoreAt(storage);
  const jobs = await openArchiver(storage);
  const positions = await saved(store, ...webhooks(0, 12));
  const health = new ArchiveHealth(onlyShard(redis, storage.keyspace), files);
  const problemsAt = async (nowMs: number) => health.check(nowMs).then(() => health.problems);
  return { ...jobs, files, store, positions, problemsAt };
}

test('without a step of an archiver for a minute, an instance says that none works, also if none has ever begun', async () => {
  const { journal, problemsAt } = await opened();
  const silent = [expect.stringContaining('No archiver is working')];
  expect([await problemsAt(0), await problemsAt(MINUTE_MS)]).toEqual([[], silent]);
  await journal();
  expect([await problemsAt(2 * MINUTE_MS), await problemsAt(3 * MINUTE_MS)]).toEqual([[], silent]);
});

test('an instance shows what the archiver reports, until that is mended', async () => {
  const { archiver, files, problemsAt } = await opened();
  files.isFull = true;
  await patiently(() => archiver.report(Date.now() + MINUTE_MS));
  expect(await problemsAt(0)).toEqual([
    expect.stringContaining('The disk of the archive is full'),
    expect.stringContaining('The archive lacks items'),
  ]);

  files.isFull = false;
  await patiently(() => archiver.report(archiver.completeAtMs));
  expect(await problemsAt(1)).toEqual([]);
});

test('an instance names a file that it has missed, without any archiver, until the file is back', async () => {
  const { files, store, trimAll } = await opened();
  await trimAll();
  const [path = ''] = pathsIn(files, 'items');
  const bytes = readFileSync(path);
  rmSync(path);
  await expect(listAll(store)).rejects.toThrow('cannot read the archive');
  const naming = expect.stringContaining(path.slice(files.location.length + 1));
  await expect.poll(() => store.archiveProblems()).toContainEqual(naming);

  writeFileSync(path, bytes);
  await expect.poll(() => store.archiveProblems()).not.toContainEqual(naming);
});

test('a stop writes as many journal files as a burst needs, and an interrupted one knows since when items are missing', async () => {
  const { archiver, files, store, positions } = await opened();
  // Over two files of 32 MB.
  for (let n = 0; n < 70; n++) await saved(store, command(`${n}`.padEnd(1_000_000, 'x')));
  await patiently(() => archiver.journal.write());
  await archiver.finishJournal(AbortSignal.abort());
  expect(archiver.lacksSinceMs).toBeLessThanOrEqual(positions.findLast(({ partition }) => partition === 2)!.ms);

  await patiently(() => archiver.finishJournal(new AbortController().signal));
  expect(archiver.lacksSinceMs).toBeNull();
  expect(await verifyArchive(files, () => {})).toMatchObject({ problems: [], journaledItems: 82 });
});
