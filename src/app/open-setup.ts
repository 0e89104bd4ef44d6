// Opens the stored sources and subscriptions, and keeps those in force up to date.
import { EventEmitter } from 'node:events';
import type { FileStore } from '../lib/object-store/file-store.ts';
import { listHeld } from '../features/holding/holding-location.ts';
import { SetupCopy } from '../features/holding/setup-copy.ts';
import { ServiceFailure } from '../model/errors.ts';
import { PollLoop } from '../lib/poll-loop.ts';
import { SetupEditor } from '../features/setup/editor.ts';
import type { Surroundings } from '../features/setup/entry-rules.ts';
import type { ForgetAfterDeps } from '../features/setup/forget-after.ts';
import { KnownSetup } from '../features/setup/known-setup.ts';
import type { SourceContents } from '../features/setup/source-effects.ts';
import type { Kind, SetupStore } from '../features/setup/stored-entry.ts';
import type { Source } from '../features/sources/source.ts';
import type { SubscriptionConfig } from '../features/delivery/subscription-file.ts';
import { waitAtMost } from '../lib/timeout.ts';
import type { SetupDeps } from '../features/setup/ports.ts';
import { type Config, isLoopback } from './config.ts';
import type { FileReporting } from './open-file.ts';
import { openSetupKeys } from './open-setup-keys.ts';
import type { BothOrigins } from './both-origins.ts';

/** A change must be in force within two seconds, also in the push workers, which wait at an instance for it. */
const INTERVAL_MS = 1_000;
/** A location that hangs delays the start, or a change, no longer. */
const COPY_WAIT_MS = 2_000;

type Needs = Pick<Surroundings, 'clients' | 'senders' | 'deliveries'> &
  ForgetAfterDeps &
  SourceContents & {
    readonly store: SetupStore;
    readonly sources: BothOrigins<Source>;
    readonly subscriptions: BothOrigins<SubscriptionConfig>;
    /** The holding location. */
    readonly files: FileStore | undefined;
    /** Whether another site is the active one, and writes the copy. */
    readonly isPassive?: () => boolean;
    /** Emits `change` when other entries are in force, also because of a file. */
    readonly changes?: EventEmitter;
  };
type Settings = Pick<Config, 'SETUP_KEY_FILE' | 'PUSH_TARGETS' | 'SAVE_DEADLINE_MS' | 'PUBLISH' | 'HOST'>;

const countHeld = (files: FileStore): Promise<number | null> =>
  listHeld(files).then(
    (held) => held.reduce((sum, { webhooks }) => sum + webhooks, 0),
    () => null,
  );

export async function openSetup(
  config: Settings,
  needs: Needs,
  reporting: FileReporting,
): Promise<SetupDeps & { readonly stop: () => void }> {
  const { store, sources, subscriptions, deliveries, files, changes = new EventEmitter() } = needs;
  changes.setMaxListeners(0);
  const changed = (): void => {
    const { entries } = known;
    sources.useStored(new Map(entries.flatMap(({ source }) => (source ? [[source.name, source]] : []))));
    subscriptions.useStored(
      new Map(entries.flatMap(({ subscription }) => (subscription ? [[subscription.name, subscription]] : []))),
    );
    changes.emit('change');
  };
  const known = new KnownSetup({ store, supportsOrderKeys: deliveries.supportsOrderKeys, changed });
  const keys = openSetupKeys(config.SETUP_KEY_FILE, (next) => known.useKeys(next), reporting);
  const copy = files && new SetupCopy(files);
  const problems = (): string[] => [...known.problems, ...(copy?.problem ? [copy.problem] : [])];

  let isCopyRead = false;
  const syncCopy = async (): Promise<void> => {
    if (copy === undefined) return;
    if (!isCopyRead) {
      const found = await copy.read().catch(() => undefined);
      isCopyRead = found !== undefined;
      if (found) known.useCopy(found);
    }
    if (known.storeStamp) await copy.keep(() => known.snapshot);
  };
  const isOn = (): boolean => config.SETUP_KEY_FILE !== undefined || known.snapshot.stamp !== '';
  if (isOn()) await waitAtMost(syncCopy(), COPY_WAIT_MS);
  // Apart from the reads, so that a location that hangs delays no change.
  const copying =
    copy &&
    new PollLoop(async () => {
      if (needs.isPassive?.() !== true) return syncCopy();
      const found = await copy.read().catch(() => null);
      if (found !== null && needs.isPassive()) known.followCopy(found);
      return undefined;
    }, 5 * INTERVAL_MS);

  const polls = new PollLoop(async () => {
    const before = known.snapshot;
    await known.refresh().catch((error: unknown) => {
      if (!(error instanceof ServiceFailure)) throw error;
    });
    if (known.snapshot !== before) void copying?.now();
    // Without a key, it is only to notice that another instance has one.
    return isOn() ? INTERVAL_MS : 5 * INTERVAL_MS;
  }, INTERVAL_MS);

  const inFile = (kind: Kind) => (kind === 'sources' ? sources : subscriptions).written();
  const editor = new SetupEditor({
    ...needs,
    known,
    inFile,
    sources: sources.entries,
    subscriptionConfigs: subscriptions.entries,
    pushTargets: config.PUSH_TARGETS ?? [],
    heldWebhooks: async () => (files === undefined ? 0 : ((await waitAtMost(countHeld(files), COPY_WAIT_MS)) ?? null)),
    whyNoKey: keys.whyNoKey,
    deadlineMs: config.SAVE_DEADLINE_MS,
    spreadMs: 1.5 * INTERVAL_MS,
    stored: () => waitAtMost(syncCopy(), COPY_WAIT_MS),
  });
  const stop = (): void => {
    polls.close();
    copying?.close();
    keys.stop();
  };
  return {
    known,
    editor,
    store,
    inFile,
    changes,
    problems,
    isOn,
    whyNoKey: keys.whyNoKey,
    reach: reachOf(config),
    stop,
  };
}

function reachOf({ PUBLISH, HOST }: Settings): SetupDeps['reach'] {
  if (!isLoopback(PUBLISH ?? HOST)) return 'network';
  return isLoopback(HOST) ? 'machine' : 'container';
}
