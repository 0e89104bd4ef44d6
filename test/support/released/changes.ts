// What has changed on purpose since the last release: words from the changelog, and the differences that they explain. An
// entry counts only while its words stand above the heading of that release, so delete all entries after a release.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { LAST_RELEASE } from './archive.ts';

/** Each difference as `released-lists`, `released-responses` or `released-clients` reports it. */
const CHANGES: Readonly<Record<string, readonly string[]>> = {
  '`keeper_looks_total`': ['keeper_looks_total'],
  '`api_key_reload_failures_total`': [
    'api_key_reload_failures_total',
    'metric api_key_reload_failures_total: some → none',
  ],
  '`content_lock_release_failures_total`': [
    'content_lock_release_failures_total',
    'metric content_lock_release_failures_total: some → none',
  ],
  'Saves wait for the disks': ['DURABILITY is no longer memory'],
  '`REPLICA_GRACE_MS=30000`': ['REPLICA_GRACE_MS is no longer 30000'],
  '`FORMER_METRICS`': ['FORMER_METRICS is unknown', 'FORMER_METRICS='],
  'The service `grafana` is gone': ['GRAFANA_PORT=3030', 'profiles grafana', 'services grafana'],
  'Compose runs the push workers without a profile': ['profiles push'],
  'hold webhooks on their own disks': ['HOLD_VOLUME='],
  '`postBody`': ['post', 'postBody'],
  '`openProblems`': [
    '',
    '[].kind',
    '[].name',
    '[].text',
    ...['setup', 'source', 'subscription', 'parked'].map((kind) => `[].kind="${kind}"`),
  ].map((field) => `GET /v1/status 200.problems${field}`),
  '`DuplicatesJump`': ['DuplicatesJump ticket', 'items:duplicates:ratio_rate15m'],
  '`?source=`': ['batch with an unknown source/status: 200 → 422'],
  'every item is rejected gets 422': [
    'POST /v1/items/batch 207 application/x-ndjson',
    ...['x-request-id', 'ratelimit-policy', 'ratelimit', 'traceparent', 'application/x-ndjson'].map(
      (part) => `POST /v1/items/batch/import 207 ${part}`,
    ),
  ],
  '`contentOmitted`': ['GET /v1/items/feed header prefer'],
};

const [since = ''] = readFileSync(join(import.meta.dirname, '../../../CHANGELOG.md'), 'utf8').split(
  `\n## ${LAST_RELEASE}\n`,
);
const named = new Set(Object.entries(CHANGES).flatMap(([words, lines]) => (since.includes(words) ? lines : [])));

/** The differences that the changelog does not explain. */
export const unexplained = (differences: readonly string[]): string[] => differences.filter((one) => !named.has(one));
