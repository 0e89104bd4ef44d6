// `npm run archive`: what an operator does with the archive by hand. Archivers may run meanwhile.
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { FileError, VanishedFile } from '../lib/object-store/errors.ts';
import type { FileStore } from '../lib/object-store/file-store.ts';
import { readRightId } from '../features/archive/format/label.ts';
import { type FileLocation, parseLocation, LOCATION_FORMS } from '../lib/object-store/location.ts';
import { copyArchive, type Progress, verifyArchive } from '../features/archive/format/verify.ts';
import { retryDelayMs, retryUntil } from '../model/retry.ts';
import { ConfigError, type Environment, readSettings } from '../app/config.ts';
import { openArchiveFiles } from '../app/open-archive-files.ts';
import { settingsSchema } from '../app/settings.ts';
import { Interrupted } from '../features/archive/redis/store/archiver-store.ts';
import { isRefusal, reasonOf } from '../redis/connection/faults.ts';
import { lostVersionsNote } from '../redis/data/data-loss.ts';
import { compactItems, MAX_BUCKETS } from '../model/index-size.ts';
import { loadArchiverConfig } from './archiver-config.ts';
import { Archiver } from './archiver.ts';
import { connectToRedis, type RedisConnection, UNOBSERVED } from './connect-archiver.ts';
import { type Context, counted, LIMITS, type Limits } from './context.ts';
import { HAND_OVER_MS } from './site/hand-over.ts';
import { repair } from './repair.ts';

export const ARCHIVE_HELP = `archive COMMAND, with the settings of the archiver in the environment

  verify      reads every file, and looks for missing items. Needs only ARCHIVE_URL
  copy TO     copies the archive to a folder or bucket. A second run copies only what has changed. Needs only ARCHIVE_URL
  rebuild     fills an empty or older Redis from the archive
  sweep       removes erased items and expired contents from the files now
  gather      gathers the search filters of all files now. The archiver does that every hour
  repair      writes damaged and missing files again, where Redis or any other file has their items
  take-over   at a standby: says what a takeover would miss. With --yes, makes this site the active one
  recover [FROM]  after a takeover: brings what the old site has saved and erased last. Needs the settings of an instance

  --data DIR     take the settings of "up --keep DIR"
  --buckets N    for rebuild: give the index N buckets, up to 65536. The service may run: saves wait, and webhooks are held
  --accept-loss  for rebuild, repair, take-over and recover: give up the items whose only copy is lost
  --own-data     for take-over: a site that has stepped down goes on with its own data

docs/backup.md and docs/second-site.md say when to use which.`;

export type CommandDeps = {
  readonly env: Environment;
  readonly readFile: (path: string) => string;
  readonly say: (line: string) => void;
  /** How long to wait for an old site that is silent. Only tests set it. */
  readonly handOverMs?: number;
  /** The simulation sets these three. */
  readonly openFiles?: typeof openArchiveFiles;
  readonly connect?: (...args: Parameters<typeof connectToRedis>) => Pick<RedisConnection, 'store' | 'close'>;
  readonly limits?: Limits;
};

/** Longer than a failover. */
const PATIENCE_MS = 30_000;
const PROGRESS_INTERVAL_MS = 2_000;

const filesSchema = settingsSchema.pick({
  ARCHIVE_URL: true,
  ARCHIVE_REGION: true,
  ARCHIVE_ACCESS_KEY_ID: true,
  ARCHIVE_SECRET_ACCESS_KEY: true,
});

/** The numbers of arguments that each command takes. */
const ARGUMENTS: Readonly<Record<string, readonly number[]>> = {
  ...Object.fromEntries(['verify', 'rebuild', 'sweep', 'gather', 'repair', 'take-over'].map((name) => [name, [0]])),
  copy: [1],
  recover: [0, 1],
};
const TEXT = { type: 'string' } as const;
const FLAG = { type: 'boolean' } as const;

const ignore = (): void => {};

/** Returns the exit code. */
export async function runArchiveCommand(args: readonly string[], given: CommandDeps): Promise<number> {
  const options = { data: TEXT, buckets: TEXT, 'accept-loss': FLAG, 'own-data': FLAG, yes: FLAG, help: FLAG } as const;
  const { values, positionals } = parseArgs({ args: [...args], options, allowPositionals: true });
  const [command = '', location] = positionals;
  const isKnown = Object.hasOwn(ARGUMENTS, command) && ARGUMENTS[command]?.includes(positionals.length - 1) === true;
  if (values.help === true || !isKnown) {
    given.say(ARCHIVE_HELP);
    return values.help === true ? 0 : 2;
  }
  const buckets = bucketsIn(values.buckets, command);
  const deps =
    values.data === undefined
      ? given
      : withSettingsOfUp(values.data, command === 'recover' ? 'instance' : 'archiver', given);
  const settings = readSettings(filesSchema, deps.env, deps.readFile);
  if (settings.ARCHIVE_URL === undefined)
    throw new ConfigError(
      'ARCHIVE_URL is unset: name a folder or a bucket. If you use "up --keep DIR", add --data DIR',
    );
  await using undo = new AsyncDisposableStack();
  const { openFiles = openArchiveFiles } = deps;
  const files = undo.adopt(await openFiles(settings.ARCHIVE_URL, settings), (opened) => opened.close());
  if (command === 'verify') return await verify(files, deps);
  if (command === 'copy') {
    const target = undo.adopt(await openFiles(locationIn(location ?? ''), settings), (opened) => opened.close());
    const { copied } = await copyArchive(files, target, showProgress(deps));
    deps.say(`Copied ${counted(copied, 'file')}. ${target.location} has the whole archive.`);
    return 0;
  }

  const acceptsLoss = values['accept-loss'] === true;
  if (command === 'take-over' || command === 'recover') {
    // They need most of an instance, which the other commands do not load.
    const { runRecover, runTakeOver } = await import('./site/site-commands.ts');
    const opened = { config: loadArchiverConfig(deps.env, deps.readFile), own: files, undo };
    const { say, handOverMs = HAND_OVER_MS } = deps;
    if (command === 'recover')
      return await runRecover(opened, location === undefined ? undefined : locationIn(location), {
        say,
        handOverMs,
        acceptsLoss,
      });
    const flags = { acceptsLoss, isConfirmed: values.yes === true, keepsData: values['own-data'] === true };
    const steps = stepsInRedis(files, { ...deps, acceptsLoss }, undo);
    return await runTakeOver(opened, { ...steps, ...flags, say, handOverMs, onProgress: showProgress(deps) });
  }
  const context = await openContext(files, deps, undo);
  const archiver = new Archiver(context, {
    rebuilds: command === 'rebuild',
    acceptsLoss: acceptsLoss && command === 'rebuild',
    buckets,
  });
  const run = { rebuild, sweep, gather, repair }[command as 'rebuild' | 'sweep' | 'gather' | 'repair'];
  return await patiently(() => run(archiver, context, { ...deps, acceptsLoss, buckets }));
}

function bucketsIn(text: string | undefined, command: string): number | undefined {
  if (text === undefined) return undefined;
  if (command !== 'rebuild') throw new ConfigError('--buckets is only for rebuild');
  if (/^[1-9]\d*$/.test(text) && Number(text) <= MAX_BUCKETS) return Number(text);
  throw new ConfigError(`--buckets must be a whole number from 1 to ${MAX_BUCKETS}`);
}

function locationIn(text: string): FileLocation {
  const location = parseLocation(text);
  if (location === null) throw new ConfigError(`The location must be ${LOCATION_FORMS}`);
  return location;
}

/** For a takeover. They connect when they are first needed, because an empty Redis has its layout from the copy. */
export function stepsInRedis(files: FileStore, options: Options, undo: AsyncDisposableStack) {
  let opening: Promise<Context> | undefined;
  const open = (): Promise<Context> => (opening ??= openContext(files, options, undo));
  return {
    async look() {
      const { store } = await open();
      return patiently(() => store.states({ archive: null, roundOf: () => 0 }));
    },
    async noteLostVersions() {
      const { store } = await open();
      return patiently(async () => {
        const [first] = await store.states({ archive: null, roundOf: () => 0 });
        if (first?.partition !== 0) throw new Interrupted('partition 0 is not available');
        return store.step(first, 'addToMeta', { meta: lostVersionsNote() });
      });
    },
    async rebuild() {
      const context = { ...(await open()), isOfSite: true };
      const archiver = new Archiver(context, { rebuilds: true, acceptsLoss: options.acceptsLoss });
      await patiently(() => rebuild(archiver, context, options));
      // A recovery reads from it where the copy has ended.
      await patiently(() => archiver.journal.write());
    },
  };
}

function withSettingsOfUp(dir: string, role: 'archiver' | 'instance', deps: CommandDeps): CommandDeps {
  try {
    const saved = JSON.parse(deps.readFile(join(dir, `${role}.json`))) as Environment;
    return { ...deps, env: { ...deps.env, ...saved } };
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
    throw new ConfigError(`the service has never run in ${dir}: correct --data, or first start it with that directory`);
  }
}

/** Steps report a failover or a stall as `Interrupted`, but plain reads throw the errors of ioredis. */
const isPassingFault = (error: Error): boolean =>
  !(error instanceof FileError) && !isRefusal(error) && reasonOf(error) !== 'other';

/** Repeats work that a failover or another archiver has interrupted. */
async function patiently<T>(work: () => Promise<T>): Promise<T> {
  for (let deadlineMs = Infinity; ; await sleep(retryDelayMs())) {
    const startedMs = performance.now();
    try {
      return await work();
    } catch (error) {
      const nowMs = performance.now();
      // A rebuild can take hours. An attempt that ran for a while has made progress, so the deadline starts again.
      if (deadlineMs === Infinity || nowMs - startedMs > PATIENCE_MS / 2) deadlineMs = nowMs + PATIENCE_MS;
      const isOvertaken = error instanceof Interrupted || error instanceof VanishedFile;
      if (!isOvertaken && !isPassingFault(error as Error)) throw error;
      if (nowMs < deadlineMs) continue;
      if (isOvertaken) throw error;
      const advice = `Redis has been unavailable for ${PATIENCE_MS / 1_000} s. Run the command again when it works`;
      throw new Error(advice, { cause: error });
    }
  }
}

async function openContext(
  files: FileStore,
  { env, readFile, say, connect = connectToRedis, limits = LIMITS }: CommandDeps,
  undo: AsyncDisposableStack,
): Promise<Context> {
  const redis = connect(loadArchiverConfig(env, readFile), files, UNOBSERVED);
  undo.defer(() => redis.close());
  const store = await retryUntil(
    performance.now() + PATIENCE_MS,
    () => redis.store(),
    () => true,
  );
  if (store === null) throw new Error(`Neither Redis nor ${files.location} has any data.`);
  const observer = {
    journaled: ignore,
    sealed: ignore,
    sealedInVain: ignore,
    trimmed: ignore,
    rewritten: ({ name }: { readonly name: string }) => say(`Wrote ${name}`),
    caughtUp: (items: number) => say(`Redis got ${items} items from the archive.`),
    noticed: (_level: string, text: string) => say(text),
  };
  return { files, store, limits, observer };
}

const megabytes = (bytes: number): string => `${(bytes / 1_000_000).toFixed(1)} MB`;

function showProgress({ say }: CommandDeps): (progress: Progress) => void {
  let shownMs = Number.NEGATIVE_INFINITY;
  return ({ files, allFiles, bytes }) => {
    if (performance.now() - shownMs < PROGRESS_INTERVAL_MS && files < allFiles) return;
    shownMs = performance.now();
    say(`${files} of ${allFiles} files, ${megabytes(bytes)}`);
  };
}

async function verify(files: FileStore, deps: CommandDeps): Promise<number> {
  const { problems, sealedItems, journaledItems } = await verifyArchive(files, showProgress(deps));
  for (const problem of problems) deps.say(problem);
  const totals = `Segments have ${counted(sealedItems, 'item')}, and the journal has ${journaledItems}.`;
  deps.say(
    problems.length === 0
      ? `The archive is whole. ${totals}`
      : `The archive has ${counted(problems.length, 'problem')}. ${totals}`,
  );
  return problems.length === 0 ? 0 : 1;
}

type Options = CommandDeps & { readonly acceptsLoss: boolean; readonly buckets?: number | undefined };

async function rebuild(archiver: Archiver, { files, store }: Context, { say, buckets }: Options): Promise<number> {
  const { reconciler, journal } = archiver;
  if ((await readRightId(files)) === null) throw new Error(`${files.location} has no archive.`);
  const states = await reconciler.allStates();
  const items = states.reduce((sum, { saved, deleted, forgotten }) => sum + saved - deleted - forgotten.items, 0);
  say(`Redis has all that the archive has: ${counted(items, 'item')}.`);
  if (buckets === undefined) return 0;
  const { keyspace } = store;
  if (keyspace.buckets !== buckets) throw new Error(`A later command has given the index ${keyspace.buckets} buckets.`);
  // Later rebuilds, restores and takeovers take the number from the journal.
  await journal.write();
  const capacity = compactItems(keyspace.partitions * buckets).toLocaleString('en');
  say(`The index has ${counted(buckets, 'bucket')} in each partition, and stays compact up to ${capacity} items.`);
  return 0;
}

async function sweep({ sweeper, damage, reconciler }: Archiver, { files }: Context, { say }: Options): Promise<number> {
  await sweeper.sweep();
  if (damage.lost.size + damage.cold.size > 0) return 1;
  if ((await reconciler.allStates()).some(({ lateUploads }) => lateUploads.tickets.length > 0)) {
    say('The files are swept, but an upload from before an erasure can still arrive.');
    say('Receipts stay pending until the archiver has looked for it, usually within six minutes.');
    return 0;
  }
  const copies = (await files.formerCopies?.()) ?? null;
  if (copies === null) say('No file has an erased item or an expired content.');
  else say(`No current file has an erased item or an expired content, but ${copies.text}`);
  return copies?.isCertain === true ? 1 : 0;
}

async function gather({ sweeper }: Archiver, _context: Context, { say }: Options): Promise<number> {
  say('Reading the files that no gathered filter has yet. An interrupted run goes on where it was.');
  say(`Gathered the filters of ${counted(await sweeper.gather(() => true), 'file')}.`);
  return 0;
}
