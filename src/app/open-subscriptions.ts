// Loads the subscriptions, and measures their backlog.
import { FileError, type ReadFile } from '../lib/json-file/json-file.ts';
import { watchTrouble } from '../features/history/attempt-trouble.ts';
import type { HistoryStore } from '../features/history/store.ts';
import { ServiceFailure } from '../model/errors.ts';
import type { Metrics } from '../lib/observability/metrics.ts';
import { PollLoop } from '../lib/poll-loop.ts';
import type { PushProgress } from '../features/status/load-watch.ts';
import type { SubscriptionCounts } from '../features/status/report.ts';
import type { Deliveries } from '../features/delivery/deliveries.ts';
import {
  type SubscriptionConfig,
  NO_ORDER_IN_CLUSTER,
  readSubscriptions,
} from '../features/delivery/subscription-file.ts';
import { countsOf, NO_PUSH_WORKERS, pushProgressOf } from '../features/delivery/subscription-status.ts';
import { type BothOrigins, openBothOrigins } from './both-origins.ts';
import type { Config } from './config.ts';
import type { FileReporting } from './open-file.ts';

const INTERVAL_MS = 10_000;
const RETRY_MS = 1_000;
/** Without a measurement for so long, Redis is down. */
const STALE_MS = 1.5 * INTERVAL_MS;
/** A push worker repeats its first report after ten seconds if it came before the instance knew the push. */
const FIRST_REPORT_MS = 15_000;

const OTHER_SPACE =
  'this subscription is not used, because its waiting and parked items belong to another space; choose another name, or delete it with an API key of that space';

/**
 * Watches the subscriptions file, see `openBothOrigins`. Skips subscriptions whose name belongs to another space. Queries the store
 * only while there are subscriptions. `counts` and `pushes` return the last measurement.
 */
export function openSubscriptions(
  { SUBSCRIPTIONS_FILE, CONTENT_RETENTION, FORGET_AFTER }: Config,
  { deliveries, history }: { readonly deliveries: Deliveries; readonly history: Pick<HistoryStore, 'read'> },
  reporting: FileReporting & { readonly metrics: Metrics },
): BothOrigins<SubscriptionConfig> & {
  readonly counts: () => readonly SubscriptionCounts[];
  readonly pushes: () => readonly PushProgress[];
} {
  const { metrics, logger } = reporting;
  const created = new WeakSet<SubscriptionConfig>();
  const refused = new Set<SubscriptionConfig>();
  const troubleOf = watchTrouble(history);
  let counts: readonly SubscriptionCounts[] = [];
  let pushes: readonly PushProgress[] = [];
  let measured = { atMs: Infinity, isAfterOutage: false };
  let pushedSinceMs: ReadonlyMap<string, number> = new Map();
  const isNew = (name: string): boolean => measured.atMs - (pushedSinceMs.get(name) ?? -Infinity) < FIRST_REPORT_MS;
  const isStale = (): boolean => performance.now() - measured.atMs > STALE_MS;

  const read = (path: string, readFile: ReadFile): ReadonlyMap<string, SubscriptionConfig> => {
    const subscriptionConfigs = readSubscriptions(readFile(path));
    const [ordered] = deliveries.supportsOrderKeys
      ? []
      : subscriptionConfigs.values().filter(({ orderKey }) => orderKey);
    if (ordered === undefined) return subscriptionConfigs;
    throw new FileError(`subscriptions.${ordered.name}.orderKey: ${NO_ORDER_IN_CLUSTER}`);
  };
  const changed = (): void => {
    refused.clear();
    void polls.now();
    reporting.changed?.();
  };
  const replaced = (next: ReadonlyMap<string, SubscriptionConfig>): ReadonlyMap<string, SubscriptionConfig> => {
    deliveries.expect([...next.values()]);
    return next;
  };
  const file = openBothOrigins('subscriptions', SUBSCRIPTIONS_FILE, read, replaced, { ...reporting, changed });
  const entries = (): ReadonlyMap<string, SubscriptionConfig> =>
    refused.size === 0
      ? file.entries()
      : new Map([...file.entries()].filter(([, subscription]) => !refused.has(subscription)));

  /** Does not wait for a save or a worker, because `"from": "now"` would skip what other instances save until then. */
  async function create(subscription: SubscriptionConfig): Promise<void> {
    if (created.has(subscription)) return;
    if (await deliveries.create(subscription)) {
      created.add(subscription);
      refused.delete(subscription);
    } else if (!refused.has(subscription)) {
      refused.add(subscription);
      logger.error({ subscription: subscription.name, space: subscription.space }, OTHER_SPACE);
    }
  }

  async function measure(): Promise<void> {
    const states = await Promise.all([...entries().keys()].map((name) => deliveries.state(name)));
    counts = await Promise.all(
      states
        .filter((state) => state !== null)
        .map(async (state) => {
          const subscription = entries().get(state.name);
          const trouble = subscription && (await troubleOf(subscription, state));
          return { ...countsOf(state, subscription, CONTENT_RETENTION ?? FORGET_AFTER), ...trouble };
        }),
    );
    pushes = states.flatMap((state) => (state && pushProgressOf(state, entries().get(state.name))) ?? []);
    measured = { atMs: performance.now(), isAfterOutage: isStale() };
    const pushed = [...entries().values()].filter(({ push }) => push !== undefined);
    pushedSinceMs = new Map(pushed.map(({ name }) => [name, pushedSinceMs.get(name) ?? measured.atMs]));
    metrics.subscriptionItems.reset();
    metrics.subscriptionBehind.reset();
    metrics.subscriptionStopped.reset();
    for (const { name: subscription, behindSeconds, problem, unread, leased, waiting, parked, missed } of counts) {
      const items = { unread, leased, waiting, parked, missed };
      metrics.subscriptionStopped.set({ subscription }, problem === null ? 0 : 1);
      metrics.subscriptionBehind.set({ subscription }, behindSeconds);
      for (const [state, count] of Object.entries(items)) metrics.subscriptionItems.set({ subscription, state }, count);
    }
    for (const known of states) {
      if (known === null || entries().get(known.name)?.outdated === undefined) continue;
      const { skipped, marked, unversioned } = known.versions;
      metrics.subscriptionItems.set({ subscription: known.name, state: 'outdated' }, skipped + marked);
      metrics.subscriptionItems.set({ subscription: known.name, state: 'unversioned' }, unversioned);
    }
  }

  const polls: PollLoop = new PollLoop(async () => {
    try {
      await Promise.all([...file.entries().values()].map(create));
    } catch (error) {
      if (!(error instanceof ServiceFailure)) throw error;
      return RETRY_MS;
    }
    // Without Redis, the last results stay.
    await measure().catch(() => {});
    return INTERVAL_MS;
  }, INTERVAL_MS);
  return {
    ...file,
    entries,
    // Push workers report through Redis, so their silence says nothing during an outage, right after it, or about a new push.
    counts: () =>
      counts.map((one) =>
        one.problem === NO_PUSH_WORKERS && (measured.isAfterOutage || isStale() || isNew(one.name))
          ? { ...one, problem: null }
          : one,
      ),
    pushes: () => (isStale() ? [] : pushes),
    stop() {
      file.stop();
      polls.close();
    },
  };
}
