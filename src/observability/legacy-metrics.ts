// Metrics and label values of earlier releases, which the alerts and dashboards of users may still query.

/** The former name of a counter, and the series that has its value now. */
const NAMES = [
  ['keeper_looks_total', 'keeper_polls_total'],
  // Rises when the file becomes invalid. Prometheus treats its return to 0 as a counter reset.
  ['api_key_reload_failures_total', 'file_invalid{file="API_KEYS_FILE"}'],
] as const;

/** Former label values: a pattern for the start of the metric's name, the current label, and the former label. */
const LABELS = [
  ['item_save(?:s_total|_duration)', 'outcome="busy"', 'outcome="in_progress"'],
  ['item_save(?:s_total|_duration)', 'outcome="key_reused"', 'outcome="rejected"'],
  ['content_lock_acquire', 'outcome="busy"', 'outcome="contended"'],
  ['http_authentications', 'outcome="rejected"', 'outcome="refused"'],
  ['redis_(?:connection_up|reconnects)', 'connection="commit"', 'connection="lock"'],
] as const;

/**
 * Adds copies with the former label values to the text of a registry. Only on request, because a sum counts them twice unless
 * it excludes their label `former="true"`.
 */
export function withLegacyLabels(text: string): string {
  let all = text;
  for (const [metric, now, former] of LABELS) {
    all = all.replaceAll(new RegExp(`(?:^${metric}.*\n)+`, 'gm'), (family) => {
      const copied = family.split('\n').filter((line) => line.includes(now));
      return family + copied.map((line) => `${line.replace(now, former).replace('} ', ',former="true"} ')}\n`).join('');
    });
  }
  return all;
}

/** Adds the counters with former names to the text of a registry. */
export function withLegacyNames(text: string): string {
  let all = text;
  for (const [name, now] of NAMES) {
    const line = text.split('\n').find((one) => one.startsWith(`${now} `));
    if (line !== undefined) all += counter(name, line.slice(now.length + 1));
  }
  // The script that saves an item also releases its lock, so this cannot fail any more.
  return text.includes('\ncontent_lock_lost_total ') ? all + counter('content_lock_release_failures_total', '0') : all;
}

const counter = (name: string, value: string): string =>
  `# HELP ${name} For alerts and dashboards of earlier releases.\n# TYPE ${name} counter\n${name} ${value}\n`;
