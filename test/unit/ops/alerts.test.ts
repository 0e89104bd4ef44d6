// Alerts: the runbook has them all, and they use metrics that exist.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { createKeeperMetrics } from '../../../src/keeper/keeper-metrics.ts';
import { addUpkeepMetrics } from '../../../src/lib/observability/upkeep-metrics.ts';
import { addHoldingGauges } from '../../../src/app/open-holding.ts';
import { addSiteGauges } from '../../../src/app/open-site.ts';
import { ALERTS } from '../../support/alerts.ts';
import { createMetrics } from '../../../src/lib/observability/metrics.ts';

const read = (path: string): string => readFileSync(join(import.meta.dirname, '../../..', path), 'utf8');

const [, alertsOfRunbook = ''] = read('docs/runbook.md').split(/^## Alerts$/m);
/** The text below each heading. */
const sections = new Map(
  [...alertsOfRunbook.matchAll(/^### (.+)\n([^]*?)(?=^##|(?![^]))/gm)].map(([, heading = '', text = '']) => [
    heading,
    text,
  ]),
);

test('the runbook has a heading for each alert, and for no other', () => {
  expect([...sections.keys()].toSorted()).toEqual(ALERTS.map(({ alert }) => alert).toSorted());
});

test.each(ALERTS)('the runbook_url of $alert leads to its meaning, and to a command or a link', (rule) => {
  const { summary, runbook_url } = rule.annotations;
  expect(runbook_url).toBe(`docs/runbook.md#${rule.alert.toLowerCase()}`);
  const section = sections.get(rule.alert) ?? '';
  for (const text of summary.split(/\{\{.*?\}\}/)) expect(section).toContain(text);
  expect(section.includes('**Act now.**')).toBe(rule.labels.severity === 'page');
  expect(section).toMatch(/^```sh$|\]\(/m);
});

test('the index of the runbook has each alert that needs a person at once, and no other', () => {
  const [index = ''] = alertsOfRunbook.split('\n### ');
  const listed = [...index.matchAll(/\[(\w+)\]\(#/g)].map(([, alert = '']) => alert);
  const urgent = ALERTS.filter(({ labels }) => labels.severity === 'page').map(({ alert }) => alert);
  expect(listed.toSorted()).toEqual(urgent.toSorted());
});

test('the runbook begins with what people see', () => {
  const headings = read('docs/runbook.md').match(/(?<=^## ).+/gm) ?? [];
  expect(headings.slice(0, 3)).toEqual(['Webhooks get 503', 'The disk is full', 'An event is missing']);
});

test('the faults that test the rules use metrics of the service', () => {
  const labels = { connections: [], buildInfo: { version: '1', node: '1' } };
  const metrics = createMetrics({ ...labels, unconfirmedReasons: [], lockOutcomes: [], pendingSaves: () => 0 });
  addUpkeepMetrics(metrics.set, { lastBackup: () => 0 });
  addHoldingGauges(metrics.set, () => null);
  addSiteGauges(
    metrics.set,
    () => 'active',
    () => null,
  );
  const known = [metrics, createKeeperMetrics(labels, new Map())].flatMap(({ registry }) =>
    registry.getMetricsAsArray().flatMap(({ name }) => [name, `${name}_count`, `${name}_bucket`]),
  );
  const used = [...read('test/slow/alert-faults.txt').matchAll(/^(\w+) (?:items|keeper) .* = /gm)].map(
    ([, name]) => name,
  );
  expect(used.length).toBeGreaterThan(50);
  expect([...new Set(used)].filter((name = '') => !known.includes(name))).toEqual(['up']);
});

const needsMore = ({ expr }: (typeof ALERTS)[number]): boolean =>
  expr.includes('items:instances_wanted') ||
  (/job="(redis|sentinel|nginx)"|redis:/.test(expr) && !expr.includes('job="items"'));

test('the manual names each alert that needs more than the metrics of the service, and no other', () => {
  const [, section = ''] = /^#### Alerts that need more$([^]*?)^## /m.exec(read('docs/monitoring.md')) ?? [];
  const named = (section.match(/^\| `[^|]+/gm) ?? []).flatMap((cell) => cell.match(/\w+/g) ?? []);
  expect(new Set(named)).toEqual(new Set(ALERTS.filter(needsMore).map(({ alert }) => alert)));
});

test('Alertmanager names no alert that does not exist', () => {
  const { inhibit_rules } = parse(read('ops/alertmanager/alertmanager.yml')) as {
    inhibit_rules: { source_matchers: string[]; target_matchers: string[] }[];
  };
  const matchers = inhibit_rules.flatMap((rule) => [...rule.source_matchers, ...rule.target_matchers]);
  const patterns = matchers.flatMap((matcher) => /^alertname =~? "?([^"]+)"?$/.exec(matcher)?.[1] ?? []);
  expect(patterns.length).toBeGreaterThan(10);
  const parts = patterns.flatMap((names) => names.split(/\|(?![^(]*\))/));
  expect(parts.filter((part) => !ALERTS.some(({ alert }) => new RegExp(`^(?:${part})$`).test(alert)))).toEqual([]);
});
