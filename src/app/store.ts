// Opens and closes everything that uses Redis.
import type { RetentionStore } from '../features/erasure/retention/ports.ts';
import type { StoreFacts } from '../features/erasure/status.ts';
import type { RejectedStore } from '../features/rejected/rejected-store.ts';
import type { HistoryStore } from '../features/history/store.ts';
import type { FileStore } from '../lib/object-store/file-store.ts';
import type { HoldingStore } from '../features/holding/ports.ts';
import type { OpenStore } from '../model/ports.ts';
import type { NoticeStore } from '../features/notices/reporter.ts';
import type { EventLog } from '../features/search/event-log.ts';
import type { SetupStore } from '../features/setup/stored-entry.ts';
import type { SiteStore } from '../features/site/site-watch.ts';
import type { StoreReports } from '../features/status/aggregator.ts';
import type { StoreLoad } from '../features/status/load-watch.ts';
import type { Deliveries } from '../features/delivery/deliveries.ts';
import type { SwapToken } from '../features/delivery/token-slots.ts';
import type { AckObserver } from '../redis/confirm/confirmed-script.ts';
import type { ConnectionName } from '../redis/connection/connection-options.ts';
import { readWorkedMs } from '../redis/connection/node-info.ts';
import { openOutageCause } from './open-outage-cause.ts';
import { ChangeCheck } from '../redis/data/change-check.ts';
import { ClockAhead } from '../redis/data/clock-ahead.ts';
import { DataLoss } from '../redis/data/data-loss.ts';
import { type EarlierRelease, findObstacles } from '../redis/data/going-back.ts';
import { type Keyspace, StoredKeyspace } from '../redis/data/keys.ts';
import type { Shards } from '../redis/data/shards.ts';
import { type FindOldLayout, StoredData } from '../redis/data/stored-data.ts';
import { RedisDeliveries } from '../features/delivery/redis/deliveries.ts';
import { ContentExpiry } from '../features/erasure/redis/content-expiry.ts';
import { readErasureFacts } from '../features/erasure/redis/erasure-facts.ts';
import { Forgetting } from '../features/erasure/redis/forgetting.ts';
import { RedisItemErasure } from '../features/erasure/redis/item-erasure.ts';
import { RedisRejectedStore } from '../features/rejected/redis/rejected.ts';
import { openHistory } from '../features/history/redis/open-history.ts';
import { RedisHoldingStore } from '../features/holding/redis/holding-store.ts';
import { RedisNoticeStore } from '../features/notices/redis/notices.ts';
import { ArchiveGuard } from '../features/archive/redis/archive-guard.ts';
import type { ArchiveObserver } from '../features/archive/redis/archived-items.ts';
import { RedisEventLog } from '../features/archive/redis/event-log.ts';
import { openArchive } from '../features/archive/redis/open-archive.ts';
import { confirmedEventLog } from '../features/search/redis/confirmed-log.ts';
import { ConfirmedItems } from '../features/items/redis/read/confirmed-reads.ts';
import { FeedTails } from '../features/items/redis/read/feed-tails.ts';
import { RedisItemFeed } from '../features/items/redis/read/item-feed.ts';
import { readStorage, RedisItemStore } from '../features/items/redis/read/item-store.ts';
import { MasterProofs } from '../features/items/redis/read/master-proofs.ts';
import { withDeliveries } from '../features/erasure/redis/with-deliveries.ts';
import { RedisObjectStore } from '../features/items/redis/read/object-store.ts';
import { RedisRetentionStore } from '../features/erasure/redis/retention-store.ts';
import { openSaveLayers } from './save-layers.ts';
import { RedisAnswerCounter } from '../features/items/redis/save/answer-counter.ts';
import type { LockObserver } from '../features/items/redis/save/content-locks.ts';
import { KeyReservations } from '../features/items/redis/save/key-reservations.ts';
import type { StoreHooks } from '../features/items/redis/save/save-store.ts';
import { siteStoreOf } from '../features/site/redis/site-store.ts';
import { RedisSetupStore } from '../features/setup/redis/setup-store.ts';
import { redisTokenSlots } from '../features/delivery/redis/token-slots.ts';
import { openMasters, type TopologyObserver, type TopologySettings } from './topology/open-masters.ts';
import { openMigration } from './topology/open-migration.ts';

export const CONNECTIONS: readonly ConnectionName[] = [
  'commit',
  'redlock',
  'command',
  'read',
  'feed',
  'watch',
  'sentinel',
];

export type StoreSettings = Omit<TopologySettings, 'keyspace' | 'guardShard'> & {
  /** The layout is for an empty Redis. Data keeps the one that it has. */
  readonly keyspace: Keyspace;
  /** See `StoredData`. */
  readonly fitsBuckets?: boolean | undefined;
  readonly findOldLayout?: FindOldLayout;
  /** How long to retry reads and erasures. */
  readonly deadlineMs: number;
  /** How long contents are kept. Undefined: for ever. */
  readonly contentRetentionMs?: number | undefined;
  /** How long items are known at all. Undefined: for ever. It needs a `contentRetentionMs` that is no longer. */
  readonly forgetAfterMs?: number | undefined;
  /** Where items are that have left Redis. */
  readonly archive?: FileStore | undefined;
  /** While it returns false, the store fails as if Redis were away. It needs `archive`. */
  readonly isSiteActive?: (() => boolean) | undefined;
  /** See `OldDigestSaves`. */
  readonly isWebhookSource?: (source: string) => boolean;
  readonly hasWebhookSources?: () => boolean;
};

export type StoreObservers = TopologyObserver &
  AckObserver &
  ArchiveObserver &
  LockObserver & {
    /** Expired contents cannot be removed, and a retry will not help. */
    expiryFailed(error: Error): void;
    /** See `StoredData`. */
    dataNoticed(level: 'info' | 'warn' | 'error', text: string): void;
  };

export type RedisStore = OpenStore & {
  /** For the migrations, which work on the keys themselves. `followChanges` is `ChangeCheck.follow`. */
  readonly data: { readonly shards: Shards; readonly followChanges: () => () => Promise<boolean> };
  readonly reports: StoreReports;
  readonly load: StoreLoad;
  readonly deliveries: Deliveries;
  readonly history: HistoryStore;
  readonly rejected: RejectedStore;
  readonly eventLog: EventLog;
  readonly holding: HoldingStore;
  readonly site: SiteStore;
  /** The stored sources and subscriptions. */
  readonly storedSetup: SetupStore;
  readonly notices: NoticeStore;
  readonly swapToken: SwapToken;
  readonly retention: RetentionStore;
  readonly lastBackup: () => number;
  /** Throws `ServiceFailure`. */
  readonly erasureFacts: () => Promise<StoreFacts>;
  /** What keeps the archive from working, one sentence each. */
  readonly archiveProblems: () => readonly string[];
  /** A sentence while new items are dated in the future. */
  readonly clockProblems: () => readonly string[];
  /** Why an earlier release must not get this data. */
  readonly obstaclesFor: (release: EarlierRelease) => Promise<string[]>;
};

const timeOfSeconds = (seconds: number): string | null => (seconds === 0 ? null : new Date(1_000 * seconds).toJSON());

/** Opens the connections and returns at once, even if Redis is unreachable. */
export function openStore(settings: StoreSettings, observers: StoreObservers, hooks: StoreHooks = {}): RedisStore {
  const { deadlineMs, contentRetentionMs, forgetAfterMs } = settings;
  const keyspace = new StoredKeyspace(settings.keyspace.prefix);
  const { kind } = settings.access.target;
  const changes = new ChangeCheck();
  const guard = settings.archive && new ArchiveGuard(keyspace, settings.archive, settings.isSiteActive, changes);
  const open = kind === 'migrating' ? openMigration : openMasters;
  const topology = open({ ...settings, keyspace, guardShard: guard?.guardShard }, observers);
  const { shards, checks } = topology;
  const loss = shards.isCluster
    ? null
    : new DataLoss(keyspace, {
        noticed: (text) => observers.dataNoticed('error', text),
        reported: (report) => checks.noteDataLoss(report),
      });
  const data = new StoredData({
    loss,
    shards,
    keyspace,
    whenEmpty: settings.keyspace,
    fitsBuckets: settings.fitsBuckets,
    findOldLayout: settings.findOldLayout,
    kind,
    notice: (level, text) => observers.dataNoticed(level, text),
  });
  const archive = openArchive(shards, settings.archive ?? null, observers);
  const { logs, trimmedKeys, trimmedKeysAt } = archive;
  const clock = new ClockAhead(shards);
  const feed = new RedisItemFeed(new FeedTails(shards, logs), deadlineMs);
  const answerCounter = new RedisAnswerCounter(shards);
  const confirming = { proofs: new MasterProofs(shards), keyspace, deadlineMs };
  const itemStore = new RedisItemStore(shards, logs, deadlineMs, data.hasOldDigests);
  const items = new ConfirmedItems(itemStore, confirming);
  const events = new RedisEventLog({ shards, files: settings.archive ?? null, observer: archive.observer, deadlineMs });
  const erasure = new RedisItemErasure({ shards, observer: observers, deadlineMs, trimmedKeysAt });
  const deliveries = new RedisDeliveries({ shards, observer: observers, items, deadlineMs, log: archive.logReader });
  const prepare = deliveries.prepare.bind(deliveries);
  const { isWebhookSource, hasWebhookSources } = settings;
  const saves = openSaveLayers({
    ...hooks,
    shards,
    data,
    observer: observers,
    prepare,
    archive,
    clock,
    loss,
    hasOldDigests: data.hasOldDigests,
    isWebhookSource,
    hasWebhookSources,
  });
  const history = openHistory(shards, items.unconfirmed, observers);
  const keyReservations = shards.isCluster ? new KeyReservations(shards, observers, archive.isFreeingMemory) : null;
  const expiry =
    contentRetentionMs === undefined
      ? null
      : new ContentExpiry(shards, contentRetentionMs, (error) => observers.expiryFailed(error), trimmedKeys);
  const forgetting = forgetAfterMs === undefined ? null : new Forgetting(shards, forgetAfterMs);
  return {
    checks: archive.watch.addedTo(checks, guard),
    data: { shards, followChanges: () => changes.follow() },
    saves,
    partitions: () => keyspace.partitions,
    reserveKey: keyReservations && ((request) => keyReservations.reserve(request)),
    items,
    objects: new RedisObjectStore(shards, itemStore, confirming),
    deliveries,
    history,
    rejected: new RedisRejectedStore(shards),
    eventLog: confirmedEventLog(events, confirming),
    holding: new RedisHoldingStore(shards),
    site: siteStoreOf(shards, 'service'),
    storedSetup: new RedisSetupStore(shards, observers),
    notices: new RedisNoticeStore(shards),
    swapToken: redisTokenSlots(shards),
    retention: new RedisRetentionStore({
      shards,
      observer: observers,
      deadlineMs,
      trimmedKeys,
      items,
      erasure,
      deliveries,
    }),
    erasure: withDeliveries(erasure, deliveries),
    feed,
    answerCounter,
    reports: {
      shards: () => topology.shardReports(),
      storage: () => readStorage(shards, contentRetentionMs ?? null, forgetAfterMs),
      backup() {
        const { target } = settings.access;
        // The provider makes those of a managed Redis.
        if (data.noted === null || (target.kind === 'standalone' && target.isSmall !== true)) return null;
        return { at: timeOfSeconds(data.noted.backup), drillAt: timeOfSeconds(data.noted.drill) };
      },
      channel: topology.statusChannel,
      outageCause: openOutageCause(settings.access.target, () => topology.shardReports()),
    },
    load: {
      memoryWaits: archive.memoryWaits,
      async workedMs() {
        const { target } = settings.access;
        const waitsForDisk =
          settings.durability !== 'memory' || (target.kind === 'standalone' && target.isSmall === true);
        return new Map(await Promise.all(shards.all.map(({ commands }) => readWorkedMs(commands, waitsForDisk))));
      },
    },
    erasureFacts: () =>
      readErasureFacts({
        shards,
        target: settings.access.target,
        allShardReports: () => topology.allShardReports(),
        hasArchive: settings.archive !== undefined,
      }),
    archiveProblems: () => archive.health?.problems ?? [],
    clockProblems: () => clock.problems,
    lastBackup: () => data.noted?.backup ?? 0,
    obstaclesFor: (release) => findObstacles(shards, release),
    usedFiles: data,
    ping: () =>
      Promise.any(shards.all.map(({ commands }) => commands.ping())).then(
        () => true,
        () => false,
      ),
    async checkDataVersion() {
      // A rejected write is no obstacle to the next one.
      const obstacles = checks.obstacles?.filter((one) => one.kind !== 'write').map(({ text }) => text);
      if (obstacles?.length !== 0) throw new Error(['the setup has obstacles', ...(obstacles ?? [])].join(': '));
      if (keyspace.layout !== null) {
        if (!(await changes.isDue(shards))) return null;
        return (await Promise.all([data.check(), clock.check()]))[0];
      }
      try {
        const mismatch = await data.check();
        if (mismatch !== null) return mismatch;
        await clock.check();
        checks.hasLayout(null);
        expiry?.run(() => deliveries.finishExpired());
        forgetting?.run(({ message }) => observers.dataNoticed('error', `old items cannot be forgotten: ${message}`));
        history.run(expiry !== null);
        archive.watch.run();
        archive.health?.run();
        return null;
      } catch (error) {
        checks.hasLayout(error as Error);
        throw error;
      }
    },
    async close(graceMs) {
      feed.close();
      deliveries.close();
      expiry?.close();
      forgetting?.close();
      history.close();
      archive.watch.close();
      archive.health?.close();
      answerCounter.close();
      await topology.close(graceMs);
    },
  };
}
