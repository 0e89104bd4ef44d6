// The metrics of the service. Clients cannot create label values.
import { type CommonLabels, createCommonMetrics, inShard, observeConnections } from './common-metrics.ts';
import type { Logger } from './logger.ts';

const SAVE_OUTCOMES = ['saved', 'replayed', 'duplicate', 'busy', 'key_reused', 'invalid', 'failed'] as const;
export type SaveMetricOutcome = (typeof SAVE_OUTCOMES)[number];
export const SAVE_MODES = ['single', 'batch', 'stream', 'source'] as const;

/** Of webhooks and posts. `invalid`: a wrong signature, API key or body. `failed`: not saved in time; the sender repeats it. */
export const SOURCE_OUTCOMES = ['saved', 'duplicate', 'invalid', 'failed'] as const;

const ERASE_OUTCOMES = ['erased', 'absent', 'failed'] as const;

const AUTHENTICATION_OUTCOMES = ['accepted', 'rejected', 'forbidden'] as const;

const BATCH_SIZES = [1, 2, 4, 8, 16, 32, 64, 128, 256, 500];

export type Metrics = ReturnType<typeof createMetrics>;

/** Label values from other modules. */
export type MetricLabels = CommonLabels & {
  readonly unconfirmedReasons: readonly string[];
  readonly lockOutcomes: readonly string[];
  readonly pendingSaves: () => number;
  /** The shards of a Redis Cluster, and whether each has a master. */
  readonly shards?: () => readonly { readonly name: string; readonly master: string | null }[];
  /** Whether Redis is named by a URL, so that it has no keepers and no backups of ours. */
  readonly usesRedisUrl?: boolean;
  readonly isSmall?: boolean;
  /** Current and possible problems of the Redis setup. */
  readonly checks?: {
    readonly kinds: readonly string[];
    readonly problems: () => readonly { readonly kind: string }[];
  };
};

export function createMetrics(labels: MetricLabels) {
  const common = createCommonMetrics(labels);
  const { set } = common;
  set.gauge('item_saves_pending', 'Saves without an outcome yet.', {}, (gauge) => gauge.set(labels.pendingSaves()));
  const { kinds, problems } = labels.checks ?? { kinds: [], problems: () => [] };
  set.gauge(
    'setup_problems',
    'Problems of the Redis setup, by kind. The log says what to do.',
    { kind: kinds },
    (gauge) => {
      const found = problems();
      for (const kind of kinds) gauge.set({ kind }, found.filter((one) => one.kind === kind).length);
    },
  );
  const usesUrl = set.gauge(
    'redis_url_in_use',
    '1 with a managed Redis and in the small deployment, which have no keepers.',
  );
  usesUrl.set(labels.usesRedisUrl === true ? 1 : 0);
  set.gauge('small_deployment', '1 in the small deployment.').set(labels.isSmall === true ? 1 : 0);
  const { shards = () => [] } = labels;
  set.gauge('redis_shard_has_master', 'Whether a shard of a Redis Cluster has a master.', { shard: [] }, (gauge) => {
    gauge.reset();
    for (const { name, master } of shards()) gauge.set({ shard: name }, master === null ? 0 : 1);
  });
  return {
    ...common,
    instanceInfo: set.gauge('instance_info', 'Always 1. The label has the name of the instance in the status.', {
      name: [],
    }),
    itemSaves: set.counter('item_saves_total', 'Posted items, by outcome.', {
      outcome: SAVE_OUTCOMES,
      mode: SAVE_MODES,
    }),
    itemSaveDuration: set.histogram(
      'item_save_duration_seconds',
      'Time from the save queue to the outcome of an item.',
      { outcome: SAVE_OUTCOMES },
    ),
    itemSavesJoined: set.counter('item_saves_joined_total', 'Saves that joined a running save of the same item.'),
    // Its series come and go with the API keys, see `ClientWatch`.
    clientSaves: set.counter(
      'client_saves_total',
      'Posted items, by API client and outcome. `invalid` ones would be rejected again, and `failed` ones can be retried.',
      { client: [], outcome: [] },
    ),
    clientDiffering: set.counter(
      'client_differing_items_total',
      'Posted items whose content was not saved, because their deduplication key was saved with another one.',
      { client: [] },
    ),
    clientPlaceholders: set.counter(
      'client_placeholder_items_total',
      'Posted items that look like a placeholder for the data of their client, such as `System.Collections.Hashtable`.',
      { client: [] },
    ),
    clientWarned: set.counter(
      'client_warned_items_total',
      'Items that were saved although they violate the JSON Schema of their client, because it only reports.',
      { client: [] },
    ),
    // Their series come and go with the sources in the file, see `openSources`.
    sourceWebhooks: set.counter('source_deliveries_total', 'Webhook deliveries, by source and outcome.', {
      source: [],
      outcome: [],
    }),
    sourceRefusals: set.counter(
      'source_refusals_total',
      'Webhooks that were refused because their source sent too many, by source and reason.',
      { source: [], reason: [] },
    ),
    sourceKeysMissing: set.counter(
      'source_keys_missing_total',
      'Webhook deliveries without their deduplication key, `versionOf` or `version`. They were saved without it.',
      { source: [] },
    ),
    // Their series come and go with the subscriptions in the file, see `openSubscriptions`.
    subscriptionItems: set.gauge(
      'subscription_items',
      'Items that a subscription has not finished, by state. `missed` ones expired or were lost before they were done. `outdated` and `unversioned` count finished ones, if it compares versions.',
      { subscription: [], state: [] },
    ),
    subscriptionStopped: set.gauge(
      'subscription_stopped',
      '1 while a subscription delivers nothing: no push workers run, its endpoint is down, or too many items are unfinished.',
      { subscription: [] },
    ),
    subscriptionBehind: set.gauge(
      'subscription_behind_seconds',
      'Age of the oldest item that is neither done nor parked.',
      { subscription: [] },
    ),
    sourceRepeats: set.counter(
      'source_repeats_total',
      'Webhook deliveries that were duplicates, although their headers or contents say that they are other events.',
      { source: [] },
    ),
    sourceLastWebhook: set.gauge(
      'source_last_delivery_timestamp_seconds',
      'When any instance last accepted a webhook of the source. Before the first one, since when the source is known.',
      { source: [] },
    ),
    sourceExpected: set.gauge('source_expected_interval_seconds', 'How often a source expects a delivery at least.', {
      source: [],
    }),
    itemErasures: set.counter('item_erasures_total', 'Items that were asked to be erased, by outcome.', {
      outcome: ERASE_OUTCOMES,
    }),
    itemFeedConsumers: set.gauge('item_feed_consumers', 'Connected consumers of the feed.'),
    itemFeedEvents: set.counter('item_feed_events_total', 'Items sent to consumers of the feed.'),
    httpAuthentications: set.counter(
      'http_authentications_total',
      'Requests that need an API key: accepted, rejected (401) or forbidden (403).',
      { outcome: AUTHENTICATION_OUTCOMES },
    ),
    apiKeys: set.gauge('api_keys', 'API keys in the file, including expired ones.'),
    fileInvalid: set.gauge(
      'file_invalid',
      '1 while a changed file (API keys, clients, sources, subscriptions) is invalid and its previous version stays in use.',
      { file: ['API_KEYS_FILE', 'SOURCES_FILE', 'SUBSCRIPTIONS_FILE', 'SETUP_KEY_FILE', 'clients.json'] },
    ),
    auditLinesLost: set.counter(
      'audit_lines_lost_total',
      'Lost lines of the audit log, because the disk was too slow.',
    ),
    commitBatchSize: set.histogram('commit_batch_size', 'Items per commit.', {}, BATCH_SIZES),
    commitDuration: set.histogram(
      'commit_duration_seconds',
      'Duration of a commit: locks, script and acknowledgement.',
    ),
    replicationAck: set.histogram('replication_ack_seconds', 'Time until the replicas confirmed a commit.', {
      shard: 'optional',
    }),
    replicationAckFailures: set.counter('replication_ack_failures_total', 'Unconfirmed commits, by reason.', {
      reason: labels.unconfirmedReasons,
      shard: 'optional',
    }),
    contentLockAcquire: set.histogram('content_lock_acquire_seconds', 'Time to acquire the locks of a commit.', {
      outcome: labels.lockOutcomes,
    }),
    archiveReadFailures: set.counter(
      'archive_read_failures_total',
      'Failed reads of the archive. Their requests got 503.',
    ),
    contentLockLost: set.counter('content_lock_lost_total', 'Locks that another instance took over during a save.'),
  };
}

/** What the save queue reports. */
export const observeSaves = (metrics: Metrics) => ({
  joined: () => metrics.itemSavesJoined.inc(),
  committed(batchSize: number, durationMs: number) {
    metrics.commitBatchSize.observe({}, batchSize);
    metrics.commitDuration.observe({}, durationMs / 1_000);
  },
});

/** Readers retry, so only one failure is logged in this time. */
const FAILURE_LOG_MS = 10_000;

function observeArchiveFailures(metrics: Metrics, logger: Logger): (error: Error) => void {
  let loggedMs = Number.NEGATIVE_INFINITY;
  return ({ message, cause }) => {
    metrics.archiveReadFailures.inc();
    if (performance.now() - loggedMs < FAILURE_LOG_MS) return;
    loggedMs = performance.now();
    logger.error({ reason: message, cause: (cause as Error | undefined)?.message }, 'the archive cannot be read');
  };
}

/** What the store reports. */
export const observeStore = (metrics: Metrics, logger: Logger) => ({
  ...observeConnections(metrics, logger),
  acknowledged: (seconds: number, shard?: string) => metrics.replicationAck.observe(inShard(shard), seconds),
  unconfirmed: (reason: string, shard?: string) => metrics.replicationAckFailures.inc({ reason, ...inShard(shard) }),
  lockAttempted: (outcome: string, seconds: number) => metrics.contentLockAcquire.observe({ outcome }, seconds),
  lockLost: () => metrics.contentLockLost.inc(),
  expiryFailed: (error: Error) => logger.error({ reason: error.message }, 'expired contents cannot be removed'),
  archiveFailed: observeArchiveFailures(metrics, logger),
  dataNoticed: (level: 'info' | 'warn' | 'error', text: string) => logger[level](text),
});
