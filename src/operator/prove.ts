// Checks what a restore or a drill has started.
import { setTimeout as sleep } from 'node:timers/promises';
import { readLabel } from '../features/archive/format/label.ts';
import { JOURNAL, listOurs, timeOfJournal } from '../features/archive/format/names.ts';
import { runArchiveCommand } from '../archiver/archive-command.ts';
import { loadArchiverConfig } from '../archiver/archiver-config.ts';
import { connectToRedis } from '../archiver/connect-archiver.ts';
import type { FileStore } from '../lib/object-store/file-store.ts';
import { listHeld } from '../features/holding/holding-location.ts';
import { latest, msOf } from '../model/log-id.ts';
import { retryUntil } from '../model/retry.ts';
import { loadConfig } from '../app/config.ts';
import { openFiles } from '../app/open-archive-files.ts';
import { PartitionReader } from '../features/archive/redis/store/partition-reader.ts';
import { fieldOf } from '../features/setup/stored-entry.ts';
import { counted } from '../features/status/problems.ts';
import { openArchive } from './open-archive.ts';
import { type Step, timeText } from './step.ts';

/** An archiver with new items writes a journal file every ten seconds. */
const WATCH_MS = 12_000;
/** A restore stops waiting for held webhooks if none was saved for so long. */
const HELD_STALL_MS = 60_000;
const HELD_POLL_MS = 1_000;
const CONNECT_MS = 60_000;

const ignore = (): void => {};

const newestJournal = async (files: FileStore): Promise<string | undefined> =>
  (await listOurs(files, JOURNAL)).at(-1)?.name;

/** `ID BUCKET`: whether ARCHIVE_URL fits the backup, before anything is restored. BUCKET is empty if the backup has a copy. */
export const checkArchive: Step = async ([id, bucket = ''], deps) => {
  using archive = await openArchive(deps);
  const found = archive && (await readLabel(archive.files));
  if (found !== null && found !== id)
    throw new Error(
      `${archive?.files.location} has the archive of another installation. Correct ARCHIVE_URL, or restore on an empty machine.`,
    );
  if (archive === null || (found === null && bucket !== ''))
    throw new Error(
      `This backup needs its archive${bucket && ` in ${bucket}`}, and ARCHIVE_URL does not name it. Correct ARCHIVE_URL. If the bucket is lost, see "Restore the archive" in docs/backup.md.`,
    );
  if (!archive.isBucket) return 0;
  if (found === null)
    throw new Error(
      'This backup has a copy of the archive, and ARCHIVE_URL names an empty bucket. Restore without ARCHIVE_URL, then see "Copy or move the archive" in docs/backup.md.',
    );
  deps.say('Checking that no other server writes to the bucket.');
  const before = await newestJournal(archive.files);
  await sleep(WATCH_MS);
  if ((await newestJournal(archive.files)) !== before)
    throw new Error(
      `Another server still writes to ${archive.files.location}. Stop it first. To test the backup beside it, add --drill.`,
    );
  return 0;
};

/** Prints the time of the newest journal file, or nothing. */
export const printArchivedUntil: Step = async (_args, deps) => {
  using archive = await openArchive(deps);
  const newest = archive && (await newestJournal(archive.files));
  if (newest) deps.say(timeOfJournal(newest));
  return 0;
};

/**
 * `[--no-verify]`: Redis gets what only the archive has. Without the option, the archive also gets what only Redis has, and then
 * every file is read.
 */
export const catchUpAndVerify: Step = async ([option], deps) => {
  // The lines for each partition and file would hide those that matter.
  const say = (line: string): void => {
    if (
      !/^Wrote |^Redis got 0 |^\d+ of \d+ partitions|^The archive is whole\.$|^Redis has all that|^Redis is older/.test(
        line,
      )
    )
      deps.say(line);
  };
  for (const command of option === '--no-verify' ? ['rebuild'] : ['rebuild', 'repair', 'verify']) {
    if ((await runArchiveCommand([command], { ...deps, say })) !== 0) return 1;
  }
  return 0;
};

/** `[TIME]`: prints a phrase such as `60 items, the newest from 2027-01-31T03:17:00Z`. Items saved after TIME get a second line. */
export const countItems: Step = async ([until], deps) => {
  await using undo = new AsyncDisposableStack();
  const archive = undo.use(await openArchive(deps));
  if (archive === null) throw new Error('ARCHIVE_URL is not set.');
  const quiet = {
    up: ignore,
    down: ignore,
    reconnecting: ignore,
    failed: ignore,
    masterChanged: ignore,
    acknowledged: ignore,
    unconfirmed: ignore,
  };
  const redis = undo.adopt(
    connectToRedis(loadArchiverConfig(deps.env, deps.readFile), archive.files, quiet),
    (opened) => opened.close(),
  );
  const readStates = async () => {
    const store = await redis.store();
    const found = (await store?.states({ archive: null, roundOf: () => 0 })) ?? [];
    if (store !== null && found.length < store.keyspace.partitions)
      throw new Error('Some partitions of Redis do not answer.');
    let later = 0;
    if (store !== null && until !== undefined) {
      for (const state of found) {
        const range = { after: `${Date.parse(until)}-0`, last: state.tail };
        for await (const { items } of new PartitionReader(store.keyspace, state).items(range)) later += items.length;
      }
    }
    return { states: found, later };
  };
  const { states, later } = await retryUntil(performance.now() + CONNECT_MS, readStates, () => true);
  const items = states.reduce((sum, { saved, deleted, forgotten }) => sum + saved - deleted - forgotten.items, -later);
  const newestMs = msOf(latest(...states.filter(({ saved }) => saved > 0).map(({ tail }) => tail)));
  deps.say(items === 0 ? 'no items' : `${counted(items, 'item')}, the newest from ${timeText(newestMs)}`);
  if (later > 0) deps.say(`The service has also saved ${counted(later, 'held or new item')} since the restore began.`);
  return 0;
};

/** Fails unless SETUP_KEY_FILE decrypts all stored secrets. */
export const checkSecrets: Step = async (_args, { env, readFile, say }) => {
  const { openRecords, readRecords, withStore } = await import('./installation.ts');
  const config = loadConfig(env, readFile);
  const entries = openRecords(await withStore(config, readRecords), config.SETUP_KEY_FILE);
  const locked = entries
    .filter(({ problem }) => problem?.code === 'secrets-locked')
    .map(({ record }) => fieldOf(record));
  if (locked.length > 0) {
    say(
      `The encryption key cannot decrypt the secrets of ${locked.join(', ')}. Find the right setup.key, or enter these secrets again.`,
    );
    return 1;
  }
  const sources = entries.filter(({ record }) => record.kind === 'sources').length;
  if (entries.length > 0)
    say(
      `The secrets of ${counted(sources, 'source')} and ${counted(entries.length - sources, 'subscription')} can be decrypted.`,
    );
  return 0;
};

/** Waits until the instances have saved the held webhooks. */
export const awaitHeld: Step = async (_args, { env, readFile, say }) => {
  const config = loadConfig(env, readFile);
  if (config.HOLD_URL === undefined) return 0;
  using undo = new DisposableStack();
  const files = undo.adopt(await openFiles('HOLD', config.HOLD_URL, config), (opened) => opened.close());
  for (let fewest = Infinity, savedMs = performance.now(); ; await sleep(HELD_POLL_MS)) {
    const held = (await listHeld(files)).reduce((sum, { webhooks }) => sum + webhooks, 0);
    if (held === 0) return 0;
    if (held < fewest) {
      [fewest, savedMs] = [held, performance.now()];
      say(`Saving ${counted(held, 'held webhook')}.`);
    } else if (performance.now() - savedMs > HELD_STALL_MS) {
      say(`${counted(held, 'webhook is', 'webhooks are')} still held. "./items status" says why.`);
      return 1;
    }
  }
};
