// docs/reference/metrics.md, from the HELP lines of the metrics that each process creates.
import { createArchiverMetrics } from '../../src/archiver/archiver-metrics.ts';
import type { FileStore } from '../../src/lib/object-store/file-store.ts';
import { createKeeperMetrics } from '../../src/keeper/keeper-metrics.ts';
import { createCommonMetrics } from '../../src/lib/observability/common-metrics.ts';
import type { MetricSet } from '../../src/lib/observability/metric-set.ts';
import { createMetrics } from '../../src/lib/observability/metrics.ts';
import { addSpanCounter } from '../../src/lib/observability/tracing-export.ts';
import { addUpkeepMetrics } from '../../src/lib/observability/upkeep-metrics.ts';
import { openHolding } from '../../src/app/open-holding.ts';
import { addSiteGauges } from '../../src/app/open-site.ts';
import { createPushMetrics } from '../../src/push/push-metrics.ts';
import { code, page, table } from './markdown.ts';

type Metric = { readonly name: string; readonly help: string; readonly type: string; readonly labelNames: string[] };

const LABELS = { connections: [], buildInfo: { version: '', node: '' } };
const nothing = (): null => null;

function ofInstance(): MetricSet {
  const metrics = createMetrics({ ...LABELS, unconfirmedReasons: [], lockOutcomes: [], pendingSaves: () => 0 });
  const { set } = metrics;
  addUpkeepMetrics(set, { lastBackup: () => 0 });
  // Without a location, it only adds its metrics.
  openHolding({ metrics } as Parameters<typeof openHolding>[0]);
  addSiteGauges(set, () => 'active', nothing);
  addSpanCounter(set);
  return set;
}

// The types of prom-client lack the names of the labels.
const metricsIn = ({ registry }: MetricSet): Metric[] => registry.getMetricsAsArray() as unknown as Metric[];

const tableOf = (metrics: readonly Metric[]): string =>
  table(
    ['Metric', 'Type', 'Labels', 'Meaning'],
    metrics
      .toSorted((a, b) => (a.name < b.name ? -1 : 1))
      .map(({ name, type, labelNames, help }) => [code(name), type, labelNames.map(code).join(', '), help]),
  );

export function metricsPage(): string {
  const common = metricsIn(createCommonMetrics(LABELS).set);
  const only = (set: MetricSet): string =>
    tableOf(metricsIn(set).filter(({ name }) => !common.some((one) => one.name === name)));
  return page(
    'Metrics',
    '[Your own Prometheus](../monitoring.md#your-own-prometheus) reads all of these at one port. Each series also has the labels `job` and `instance`, and `up` says whether that process has responded.',
    '## Instances',
    'The job `items`. Add up the counters of all instances. For gauges about subscriptions, held webhooks and backups, take the maximum, because each instance reports the whole service. A metric with the label `source` or `subscription` has no series until there is one. Those about sites and traces exist only with their setting.',
    only(ofInstance()),
    '## Push workers',
    'The job `push`.',
    only(createPushMetrics(LABELS).set),
    '## Archiver',
    'The job `archiver`.',
    // Only a scrape would use the files.
    only(createArchiverMetrics(LABELS, {} as FileStore, nothing).set),
    '## Keepers',
    'The job `keeper`. The small deployment and a managed Redis have none.',
    only(createKeeperMetrics(LABELS, new Map()).set),
    '## Every process',
    // These differ between systems and versions of Node.
    tableOf(common.filter(({ name }) => !/^(process|nodejs)_/.test(name))),
    'Each process also has the usual `process_*` and `nodejs_*` metrics of [prom-client](https://github.com/siimon/prom-client#default-metrics), such as `process_resident_memory_bytes` and `nodejs_eventloop_lag_p99_seconds`. In the small deployment, one process has three jobs, so these appear three times.',
    'The delay of the event loop is sampled every 250 ms, from the first scrape on. So a stall can show up to 250 ms too short, and a shorter one can be missed. Its gauges cover the time since the last scrape, and `nodejs_eventloop_lag_max_seconds` at least the last minute.',
    'A series of `http_request_duration_seconds` appears with its first request, and `rate()` misses the requests before its first scrape. So the series that our alerts and [dashboard queries](../monitoring.md#queries-for-a-dashboard) read start at 0: successful single posts and webhooks, the 500 of each route, and the 503 and 507 of items and webhooks. Except for posts, batches and webhooks, those of errors start with only the bucket `+Inf`. So a quantile that includes them takes their first requests for very slow ones.',
  );
}
