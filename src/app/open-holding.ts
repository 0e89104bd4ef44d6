// Opens the holding location, and reports it in the metrics and the log.
import type { FileStore } from '../lib/object-store/file-store.ts';
import { FolderStore } from '../lib/object-store/folder-store.ts';
import { Holding } from '../features/holding/holding.ts';
import { LIMITS } from '../features/holding/holding-location.ts';
import type { Hold, HoldingState, HoldingStore } from '../features/holding/ports.ts';
import { WriteThread } from '../features/holding/write-thread.ts';
import { HELD_WEBHOOKS } from '../http/admission/overload/senders.ts';
import { type LateSaveDeps, saveLater } from '../features/intake/late-save.ts';
import { PART_EVENTS } from '../features/intake/save-each.ts';
import { costOfBytes } from '../features/items/fair-queue.ts';
import type { MetricSet } from '../lib/observability/metric-set.ts';
import { waitAtMost } from '../lib/timeout.ts';
import type { Readiness } from '../lib/observability/readiness.ts';
import type { Logger } from '../lib/observability/logger.ts';
import type { FairScheduler } from '../http/admission/overload/fair-scheduler.ts';

/** A location that hangs delays the start no longer. */
const PREPARE_MS = 2_000;
const HELD_TOO_LONG = 'webhooks were held for longer than FORGET_AFTER, so some of their events may now be saved twice';
const NO_THREAD = 'the thread that writes held webhooks has failed, so holding is slower while this instance is busy';

type Needs = LateSaveDeps & {
  readonly readiness: Readiness;
  readonly logger: Logger;
  readonly scheduler: FairScheduler;
  /** The holding location. */
  readonly files: FileStore | undefined;
  readonly holdingStore: HoldingStore;
  readonly forgetAfterMs?: number | undefined;
};

type SavedHeldListener = (webhooks: number, sinceMs: number) => void;

export type OpenHolding = {
  readonly hold: Hold;
  state(): HoldingState;
  onSavedHeld(listener: SavedHeldListener): void;
  /** Labels a new location before the instance is ready, so that it can hold from its first webhook on. */
  prepare(): Promise<void>;
  close(): void;
};

/** Null without HOLD_URL. */
export function openHolding(needs: Needs): OpenHolding | null {
  const { files, holdingStore: store, readiness, admission, metrics, logger, scheduler } = needs;
  const outcomes = metrics.set.counter(
    'webhook_holds_total',
    'Webhooks that Redis did not confirm in time: held on disk, or failed because that was impossible, too.',
    { outcome: ['held', 'failed'] },
  );
  addHoldingGauges(metrics.set, () => (files === undefined ? null : holding.state));
  if (files === undefined) return null;
  const listeners: SavedHeldListener[] = [];
  const holding = new Holding({
    files,
    writeFile:
      files instanceof FolderStore ? new WriteThread(files, (err) => logger.warn({ err }, NO_THREAD)).write : undefined,
    store,
    canSave: () => readiness.canServe && readiness.report().storeReachable && !readiness.isDraining,
    isPassive: () => readiness.passiveBecause !== null,
    async save(webhook, isWithdrawn) {
      const firstPart = webhook.items.slice(0, PART_EVENTS);
      await scheduler.goOn(
        HELD_WEBHOOKS,
        firstPart.reduce((cost, { item }) => cost + costOfBytes(item.content.text.length), 0),
      );
      return saveLater(webhook, needs, {
        betweenParts: (events) => scheduler.goOn(HELD_WEBHOOKS, events),
        isWithdrawn,
      });
    },
    maxItems: admission.batchWindow,
    partItems: PART_EVENTS,
    limits: LIMITS,
    observer: {
      savedHeld(webhooks, sinceMs) {
        logger.info({ webhooks }, 'held webhooks were saved');
        if (Date.now() - sinceMs > (needs.forgetAfterMs ?? Infinity))
          logger.warn({ since: new Date(sinceMs).toISOString() }, HELD_TOO_LONG);
        for (const listener of listeners) listener(webhooks, sinceMs);
      },
    },
  });
  return {
    async hold(webhook, isNeeded) {
      const isHeld = await holding.hold(webhook, isNeeded);
      if (isHeld || isNeeded()) outcomes.inc({ outcome: isHeld ? 'held' : 'failed' });
      return isHeld;
    },
    state: () => holding.state,
    onSavedHeld: (listener) => void listeners.push(listener),
    prepare: async () => void (await waitAtMost(holding.pair(), PREPARE_MS)),
    close: () => holding.stop(),
  };
}

/** All instances see the same location, so take the maximum over them, not the sum. */
export function addHoldingGauges(set: MetricSet, state: () => HoldingState | null): void {
  const add = (name: string, help: string, valueIn: (state: HoldingState) => number): void =>
    void set.gauge(name, help, {}, (gauge) => {
      const now = state();
      gauge.set(now === null ? 0 : valueIn(now));
    });
  add('holding_in_use', '1 with HOLD_URL.', () => 1);
  add(
    'holding_problems',
    'Problems of the storage for held webhooks. The log says what to do.',
    ({ problems }) => problems.length,
  );
  add('held_webhooks', 'Held webhooks that wait for Redis.', ({ webhooks }) => webhooks);
  add('held_bytes', 'Size of the files with held webhooks.', ({ bytes }) => bytes);
  add('held_oldest_age_seconds', 'How long the oldest held webhook has waited.', ({ sinceMs }) =>
    sinceMs === null ? 0 : Math.max(0, Date.now() - sinceMs) / 1_000,
  );
}
