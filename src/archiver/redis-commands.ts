// The commands of `npm run archive` that need Redis.
import { setTimeout as sleep } from 'node:timers/promises';
import { FileError, VanishedFile } from '../lib/object-store/errors.ts';
import type { FileStore } from '../lib/object-store/file-store.ts';
import { readRightId } from '../features/archive/format/label.ts';
import { retryDelayMs, retryUntil } from '../model/retry.ts';
import { Interrupted } from '../features/archive/redis/store/archiver-store.ts';
import { isRefusal, reasonOf } from '../redis/connection/faults.ts';
import { lostVersionsNote } from '../redis/data/data-loss.ts';
import { compactItems } from '../model/index-size.ts';
import { loadArchiverConfig } from './archiver-config.ts';
import { Archiver } from './archiver.ts';
import type { Command, CommandDeps } from './command-types.ts';
import { connectToRedis, UNOBSERVED } from './connect-archiver.ts';
import { type Context, counted, LIMITS } from './context.ts';
import { beginCommand, locationIn, showProgress } from './file-commands.ts';
import { HAND_OVER_MS } from './site/hand-over.ts';
import { repair } from './repair.ts';

/** Longer than a failover. */
const PATIENCE_MS = 30_000;

const ignore = (): void => {};

/** Returns the exit code. */
export async function runInRedis(command: Command, given: CommandDeps): Promise<number> {
  await using undo = new AsyncDisposableStack();
  const { deps, files, buckets } = await beginCommand(command, given, undo);
  const { name, location, values } = command;
  const acceptsLoss = values['accept-loss'] === true;
  if (name === 'take-over' || name === 'recover') {
    // They need most of an instance, which the other commands do not load.
    const { runRecover, runTakeOver } = await import('./site/site-commands.ts');
    const opened = { config: loadArchiverConfig(deps.env, deps.readFile), own: files, undo };
    const { say, handOverMs = HAND_OVER_MS } = deps;
    if (name === 'recover')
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
    rebuilds: name === 'rebuild',
    acceptsLoss: acceptsLoss && name === 'rebuild',
    buckets,
  });
  const run = { rebuild, sweep, gather, repair }[name as 'rebuild' | 'sweep' | 'gather' | 'repair'];
  return await patiently(() => run(archiver, context, { ...deps, acceptsLoss, buckets }));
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
