// What `npm run archive` tells an operator, and its exit codes.
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, inject, test } from 'vitest';
import { FolderStore } from '../../src/archive/folder-store.ts';
import { LABEL } from '../../src/archive/names.ts';
import { ARCHIVE_HELP, runArchiveCommand } from '../../src/archiver/archive-command.ts';
import { event } from '../../stack/events.ts';
import { loginAs } from '../../stack/secrets.ts';
import {
  type ArchivePlace,
  listAll,
  newArchivePlace,
  openArchiver,
  openStoreAt,
  pathsIn,
  textOfFiles,
  webhooks,
} from '../support/archive.ts';
import { saved } from '../support/open-store.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

/** The exit code and the last line. */
async function run({ files, keyspace }: ArchivePlace, ...args: string[]): Promise<[number, string | undefined]> {
  const { username, password } = loginAs(inject('secrets'), 'archiver');
  const env = {
    ARCHIVE_URL: files.place,
    REDIS_SENTINELS: inject('sentinels'),
    REDIS_KEY_PREFIX: keyspace.prefix,
    // As `DECIDES_AT_ONCE`, for a busy machine.
    ACKS: '2',
    ACK_TIMEOUT_MS: '5000',
    REDIS_USERNAME: username,
    REDIS_PASSWORD: password,
    SENTINEL_USERNAME: username,
    SENTINEL_PASSWORD: password,
  };
  const lines: string[] = [];
  const code = await runArchiveCommand(args, { env, readFile: () => '', say: (line) => void lines.push(line) });
  return [code, lines.at(-1)];
}

async function filled() {
  const place = newArchivePlace();
  const store = await openStoreAt(place);
  const jobs = await openArchiver(place);
  const positions = await saved(store, ...webhooks(0, 12));
  await jobs.sealAll();
  await jobs.journal();
  return { place, store, positions, ...jobs };
}

test.each([
  [['--help'], 0],
  [[], 2],
  [['copy'], 2],
  [['sweep', 'now'], 2],
  [['verifying'], 2],
])('%j shows the help', async (args, code) => {
  expect(await run(newArchivePlace(), ...args)).toEqual([code, ARCHIVE_HELP]);
});

test('verify fails for a lost file, and repair writes it and the label again', async () => {
  const { place } = await filled();
  const whole = [0, 'The archive is whole. Segments have 12 items, and the journal has 0.'];
  expect(await run(place, 'verify')).toEqual(whole);
  rmSync(pathsIn(place.files, 'items')[0]!);
  expect(await run(place, 'verify')).toEqual([1, expect.stringContaining('The archive has 1 problem.')]);
  rmSync(join(place.files.place, LABEL));
  expect(await run(place, 'repair')).toEqual([0, 'The archive is whole.']);
  expect(await run(place, 'verify')).toEqual(whole);
});

test('the only copy of items is given up only by repair with --accept-loss', async () => {
  const { place, store, positions, trimAll } = await filled();
  await trimAll();
  rmSync(pathsIn(place.files, 'items')[0]!);
  const lost = positions.filter(({ partition }) => partition === 0).length;
  expect(await run(place, 'sweep', '--accept-loss')).toEqual([1, expect.stringContaining('is damaged or missing')]);
  expect(await run(place, 'repair')).toEqual([1, expect.stringContaining('use --accept-loss')]);
  expect(await run(place, 'repair', '--accept-loss')).toEqual([
    0,
    expect.stringContaining(`of ${lost} items are lost`),
  ]);
  expect(await listAll(store)).toHaveLength(12 - lost);
});

test('a copy after a sweep fills an empty Redis, but only with the command rebuild', async () => {
  const { place, store, positions } = await filled();
  await store.erasure.erase(positions[0]!);
  expect(await run(place, 'sweep')).toEqual([0, 'No file has an erased item or an expired content.']);
  const empty = newArchivePlace(new FolderStore(temporaryFolder('copy')));
  expect(await run(place, 'copy', empty.files.place)).toEqual([0, expect.stringContaining('has the whole archive')]);
  expect(await textOfFiles(empty.files)).not.toContain(event(0).key);

  await expect(run(empty, 'repair')).rejects.toThrow('has items that Redis does not know');
  expect(await run(empty, 'rebuild')).toEqual([0, 'Redis has all that the archive has: 11 items.']);
  expect(await listAll(await openStoreAt(empty))).toEqual(await listAll(store));
});

test('a rebuild from a wrong folder begins no archive there', async () => {
  const place = newArchivePlace();
  await openStoreAt(place);
  await expect(run(place, 'rebuild')).rejects.toThrow('has no archive');
});

test('a rebuild gives up the items of a lost file only with --accept-loss', async () => {
  const { place, positions } = await filled();
  rmSync(pathsIn(place.files, 'items')[0]!);
  const left = positions.filter(({ partition }) => partition !== 0).length;
  const empty = newArchivePlace(place.files);
  await expect(run(empty, 'rebuild')).rejects.toThrow('--accept-loss');
  expect(await run(empty, 'rebuild', '--accept-loss')).toEqual([0, expect.stringContaining(`: ${left} items`)]);
});

test('the settings of --data count, not those of the environment', async () => {
  const [ours, other] = [temporaryFolder('archive'), temporaryFolder('other')];
  const lines: string[] = [];
  await runArchiveCommand(['verify', '--data', 'kept'], {
    env: { ARCHIVE_URL: other },
    readFile: (path) => (path === join('kept', 'archiver.json') ? JSON.stringify({ ARCHIVE_URL: ours }) : ''),
    say: (line) => void lines.push(line),
  });
  expect(lines[0]).toBe(`${ours} has no ${LABEL}`);
});
