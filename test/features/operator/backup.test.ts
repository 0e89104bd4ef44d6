// The steps of a backup that need no Redis, with real folders.
import { mkdirSync, readdirSync, readFileSync, rmSync, statSync, utimesSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { FileWriter, storeSegment } from '../../../src/features/archive/format/file-writer.ts';
import { storeJournal } from '../../../src/features/archive/format/journal-file.ts';
import { writeLabel } from '../../../src/features/archive/format/label.ts';
import { FolderStore } from '../../../src/lib/object-store/folder-store.ts';
import { lineOf, newHeldFile } from '../../../src/features/holding/held-file.ts';
import { NO_ID } from '../../../src/model/log-id.ts';
import { checkBackup, chooseBackup, filesBelow, nameOf } from '../../../src/operator/backup-folder.ts';
import { runStep } from '../../../src/operator/steps.ts';
import { previousRelease } from '../../../src/app/previous-release.ts';
import { lateWebhook } from '../../support/late-webhook.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';

const RANGE = { partition: 0, after: NO_ID, last: '7-0', expired: NO_ID };
const readFile = (path: string): string => readFileSync(path, 'utf8');

/** With one item in one segment, and one held webhook. */
async function installation(id: string, backups = temporaryFolder('backups'), settings = {}) {
  const dir = temporaryFolder('installation');
  const env = { ARCHIVE_URL: join(dir, 'archive'), HOLD_URL: join(dir, 'holding'), SETUP_KEY_FILE: join(dir, 'key') };
  writeFileSync(env.SETUP_KEY_FILE, 'the key');
  const archive = new FolderStore(env.ARCHIVE_URL);
  await writeLabel(archive, id);
  const writer = new FileWriter();
  const item = { partition: 0, id: '7-0', digest: 'ab', source: 'shop', token: 't', details: null, original: null };
  writer.add({ ...item, kind: 'string', content: 'order 4711' });
  const { name: segment } = await storeSegment(archive, writer, RANGE, 0);
  const counts = { deleted: 0, duplicates: 0, replayed: 0, expired: 0 };
  const part = {
    ...RANGE,
    after: '7-0',
    sealed: '7-0',
    round: 1,
    counts,
    meta: { partitions: '1' },
    subscriptions: {},
  };
  await storeJournal(archive, new FileWriter({ hasFilter: false }), { parts: [part] });
  const held = newHeldFile([lineOf(lateWebhook('held'))], 'owner');
  await new FolderStore(env.HOLD_URL).write(held.file.name, held.bytes);

  const said: string[] = [];
  const deps = { env: { ...env, ...settings }, readFile, say: (line: string) => void said.push(line) };
  async function backUp(day: number, keep = '', ...ofUpdate: string[]): Promise<string> {
    const [work, beganAt] = [join(backups, '.unfinished-1'), `2027-01-0${day}T03:17:00Z`];
    rmSync(work, { recursive: true, force: true });
    mkdirSync(work);
    await runStep(['begin-backup', work], deps);
    writeFileSync(join(work, 'redis-all.tar'), 'Redis');
    await runStep(['finish-backup', work, beganAt, 'small', keep, ...ofUpdate], deps);
    return join(backups, nameOf(beganAt));
  }
  return { deps, backups, backUp, segment, held: held.file.name, said, archive: env.ARCHIVE_URL };
}

const damage = (path: string): void => writeFileSync(path, readFileSync(path).fill(0, 20, 30));
const check = (path: string, version = '99.0.0'): Promise<void> => checkBackup(chooseBackup(path), version);

test('a backup has the archive, held webhooks and the encryption key, and shares files with the one before', async () => {
  const { backUp, segment, held } = await installation('ours');
  const [first, second] = [await backUp(1), await backUp(2)];
  expect(filesBelow(second)).toEqual(expect.arrayContaining([`archive/${segment}`, `holding/${held}`, 'setup.key']));
  expect(chooseBackup(second).manifest).toMatchObject({ heldWebhooks: 1, archive: { id: 'ours', bucket: null } });
  expect(statSync(join(second, 'archive', segment)).ino).toBe(statSync(join(first, 'archive', segment)).ino);
  await check(second);
});

test('a backup does not inherit the damage of the one before', async () => {
  const { backUp, segment, said } = await installation('ours');
  damage(join(await backUp(1), 'archive', segment));
  await check(await backUp(2));
  expect(said.join()).toContain('the whole archive is copied again');
});

test('a backup of an archive with a gap fails, and deletes no earlier one', async () => {
  const { backUp, backups, segment, archive } = await installation('ours');
  const first = await backUp(1);
  rmSync(join(archive, segment));
  await expect(backUp(2, '1')).rejects.toThrow('The archive is not whole');
  expect(chooseBackup(backups).path).toBe(first);
  await check(first);
});

test('--keep deletes the oldest backups, but none of another installation, and a restore does not guess between the two', async () => {
  const lost = await installation('lost');
  const ofLost = await lost.backUp(1);
  const { backUp, backups } = await installation('new', lost.backups);
  const made = [await backUp(2, '2'), await backUp(3, '2'), await backUp(4, '2')];
  expect(readdirSync(backups).toSorted()).toEqual([ofLost, ...made.slice(1)].map((path) => basename(path)));
  expect(() => chooseBackup(backups)).toThrow(`Name one: ${ofLost} or ${made[2]}`);
});

test.each([
  ['without an id', { ARCHIVE_URL: undefined }, { ARCHIVE_URL: undefined }],
  ['of the other site', { SITE: 'a' }, { SITE: 'b' }],
])('--keep deletes no backup %s, and says so', async (_name, theirs, ours) => {
  const { backups, backUp, said } = await installation('same', undefined, ours);
  await (await installation('same', backups, theirs)).backUp(1);
  await backUp(2, '1');
  expect(readdirSync(backups)).toHaveLength(2);
  expect(said.at(-1)).toBe('Kept 1 further backup that may be of another installation.');
});

test('an update deletes only its own older backups, and the version before it can restore them', async () => {
  const { backups, backUp, deps } = await installation('ours');
  const others = [await backUp(1), await (await installation('other', backups)).backUp(2, '', '0', previousRelease())];
  const [first, second] = [await backUp(3, '', '0', previousRelease()), await backUp(4, '', '0', previousRelease())];
  async function expectLeft(keep: string, paths: string[]): Promise<void> {
    await runStep(['delete-update-backups', backups, keep], deps);
    expect(readdirSync(backups).toSorted()).toEqual([...others, ...paths].map((path) => basename(path)));
  }
  await expectLeft('3', [first, second]);
  await expectLeft('1', [second]);
  await check(second, previousRelease());
});

test('the archive is not copied if it would fill the disk', async () => {
  const { backUp } = await installation('ours');
  await expect(backUp(1, '', `${2 ** 40}`)).rejects.toThrow(
    /is too full: .* are free, and the copy of the archive needs/,
  );
});

test('a restore takes the newest backup, and never an older one in its place', async () => {
  const { backUp, backups } = await installation('ours');
  expect(() => chooseBackup(backups)).toThrow('has no backup');
  const [, newest] = [await backUp(1), await backUp(2)];
  expect(chooseBackup(backups).path).toBe(newest);
  writeFileSync(join(newest, 'backup.json'), '{}');
  expect(() => chooseBackup(backups)).toThrow('backup.json is damaged');
});

test.each([
  ['redis-all.tar has changed', (path: string) => writeFileSync(join(path, 'redis-all.tar'), 'Red')],
  ['.ndjson.zst is missing', (path: string) => rmSync(join(path, 'holding'), { recursive: true })],
  ['its archive has only 2 of 3 files', (path: string) => rmSync(join(path, 'archive/journal'), { recursive: true })],
  ['.ndjson.zst is damaged', (path: string, segment: string) => damage(join(path, 'archive', segment))],
])('a backup is refused if %s', async (reason, spoil) => {
  const { backUp, segment } = await installation('ours');
  const path = await backUp(1);
  spoil(path, segment);
  await expect(check(path)).rejects.toThrow(reason);
});

test('the encryption key may be kept elsewhere, but an earlier version may not restore', async () => {
  const path = await (await installation('ours')).backUp(1);
  rmSync(join(path, 'setup.key'));
  await check(path);
  await expect(check(path, '0.0.1')).rejects.toThrow('Restore it with that version or a later one');
});

test('a backup finds silent damage at once if a failed drill has backdated the manifest before it', async () => {
  const { backUp, segment, said } = await installation('ours');
  const first = await backUp(1);
  damage(join(first, 'archive', segment));
  utimesSync(join(first, 'archive', segment), 2, 2);
  utimesSync(join(first, 'backup.json'), 1, 1);
  await backUp(2);
  expect(said.join()).toContain('the whole archive is copied again');
});

test.each([2, 20])('of %i segments, a backup reads those that are new, and all once a week', async (count) => {
  const { backUp, archive, segment, said } = await installation('ours');
  const addSegment = async (n: number): Promise<string> =>
    (
      await storeSegment(
        new FolderStore(archive),
        new FileWriter(),
        { ...RANGE, after: `${n}-0`, last: `${n + 1}-0` },
        0,
      )
    ).name;
  for (let n = 1; n < count; n++) await addSegment(6 + n);
  const first = join(await backUp(1), 'archive');
  // Silent damage leaves the time of a file as it was.
  damage(join(first, segment));
  for (const name of filesBelow(first)) utimesSync(join(first, name), 1, 1);
  const fresh = await addSegment(6 + count);

  using reads = vi.spyOn(FolderStore.prototype, 'read');
  async function segmentsReadOn(day: number): Promise<string[]> {
    reads.mockClear();
    const path = await backUp(day);
    utimesSync(join(path, 'archive', fresh), 1, 1);
    return [...new Set(reads.mock.calls.map(([name]) => name).filter((name) => name.startsWith('items/')))];
  }
  expect([await segmentsReadOn(2), await segmentsReadOn(7)]).toEqual([[fresh], []]);
  expect(await segmentsReadOn(8)).toHaveLength(count + 1);
  expect(said.join()).toContain('the whole archive is copied again');
  await check(await backUp(9));
});
