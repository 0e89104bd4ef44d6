// Where the manual explains a problem. Code names a section as `docs/`, the file and its anchor, and a test follows each.
// The console imports this file, so it imports only types.
import type { ProblemKind } from './report.ts';

/** The path at which the service serves a section. */
export const manualPath = (section: string): string => section.replace(/^docs\/(.+)\.md/, '/manual/$1');

/** Lists every kind, also those that need no more explanation. */
const ALL_KINDS = 'docs/monitoring.md#kinds-of-problems';
const MISSING_PROCESS = 'docs/monitoring.md#a-process-is-missing';
const FORGET_AFTER = 'docs/erasure.md#keep-the-events-of-one-source-for-a-shorter-time';

const SECTIONS: Readonly<Partial<Record<ProblemKind, string>>> = {
  'redis-away': 'docs/runbook.md#something-is-wrong',
  'webhooks-held': 'docs/runbook.md#webhooksheld',
  'redis-node': 'docs/runbook.md#redisnodedown',
  'redis-disk': 'docs/monitoring.md#the-disk-of-redis',
  memory: 'docs/runbook.md#redis-is-full',
  'clock-ahead': 'docs/api.md#after-a-wrong-clock',
  archive: 'docs/runbook.md#archiveunreadable',
  holding: 'docs/runbook.md#webhooks-cannot-be-held-or-saved',
  backup: 'docs/backup.md#back-up',
  expiry: 'docs/monitoring.md#expiry-dates',
  site: 'docs/second-site.md#watch-it',
  'standby-lag': 'docs/second-site.md#watch-it',
  setup: 'docs/runbook.md',
  'proxy-untrusted': 'docs/proxy.md#trust_proxy',
  'instance-silent': MISSING_PROCESS,
  'process-missing': MISSING_PROCESS,
  'at-limit': 'docs/monitoring.md#the-service-is-at-its-limit',
  'source-rejected': 'docs/webhooks.md#rejected-webhooks',
  'source-partly-rejected': 'docs/webhooks.md#rejected-webhooks',
  'source-rejections': 'docs/webhooks.md#rejected-webhooks',
  'source-overloaded': 'docs/scaling.md#after-a-burst',
  'source-too-large': 'docs/webhooks.md#large-webhooks',
  'source-refusals': 'docs/webhooks.md#fill-gaps',
  'client-rejected': 'docs/runbook.md#clientrejected',
  'client-loses-items': 'docs/runbook.md#clientlosesitems',
  'client-repeats': 'docs/runbook.md#clientlosesitems',
  'client-quiet': 'docs/api.md#monitor-your-clients',
  'source-quiet': 'docs/webhooks.md#fill-gaps',
  'source-loses-events': 'docs/webhooks.md#duplicates',
  'source-repeats': 'docs/webhooks.md#duplicates',
  'source-erasure-announced': FORGET_AFTER,
  'source-erasure-undelivered': FORGET_AFTER,
  'source-erasure-late': FORGET_AFTER,
  'unknown-source': 'docs/monitoring.md#webhooks-to-an-unknown-name',
  'webhooks-kept': 'docs/webhooks.md#recover-rejected-webhooks',
  'subscription-stopped': 'docs/push.md#when-the-endpoint-keeps-failing',
  'subscription-behind': 'docs/reference/delivery.md#the-state-of-a-subscription',
  'subscription-paused': 'docs/subscriptions.md#pause-and-resume',
  'subscription-slow': 'docs/push.md#when-the-handler-is-slow',
  'subscription-near-timeout': 'docs/console.md#response-times-and-failure-rate',
  'subscription-failure-rate': 'docs/console.md#response-times-and-failure-rate',
  'items-parked': 'docs/subscriptions.md#items-that-fail',
  'items-failing': 'docs/subscriptions.md#items-that-fail',
  'items-missed': 'docs/subscriptions.md#items-that-expire',
  'items-expiring': 'docs/subscriptions.md#items-that-expire',
};

/** The section that a text names: with an anchor, or as `"Heading" in` its file, or as `DataLost in` the runbook. */
export function sectionIn(text: string): string | null {
  const [, quoted, alert, file, anchor] =
    /(?:(?:"([^"\n]{1,80})"|\b([A-Z][a-z]+[A-Z]\w+)) in )?\b(docs\/[a-z/-]+\.md)(#[\w-]+)?/.exec(text) ?? [];
  const heading = (quoted ?? alert)
    ?.toLowerCase()
    .replaceAll(/[^\w -]/g, '')
    .replaceAll(' ', '-');
  return file === undefined ? null : `${file}${anchor ?? (heading === undefined ? '' : `#${heading}`)}`;
}

/** The most exact section for a problem. A later version can have more kinds. */
export function sectionFor({ kind, text }: { readonly kind: string; readonly text: string }): string {
  const named = sectionIn(text);
  const usual = SECTIONS[kind as ProblemKind] ?? ALL_KINDS;
  return named === null || usual.startsWith(named) ? usual : named;
}
