// A real Prometheus with the configuration of docs/monitoring.md, beside Compose without our own monitoring.
import { chmodSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { Ports } from '../../stack/ports.ts';
import { ALERTS } from '../support/alerts.ts';
import { defineStack, needDocker, valuesOf } from '../support/compose.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

needDocker();

const ROOT = join(import.meta.dirname, '../..');
const read = (path: string): string => readFileSync(join(ROOT, path), 'utf8');
const [, CONFIGURATION = ''] =
  /^### Your own Prometheus$[^]*?^```yaml\n([^]*?)^```$/m.exec(read('docs/monitoring.md')) ?? [];
const [IMAGE = ''] = /(?<=image: )prom\/prometheus:\S+/.exec(read('docker-compose.yml')) ?? [];

/** The metrics of the reference, without those that need a setting. */
const metricsWithout = (section: string): string[] =>
  read('docs/reference/metrics.md')
    .split(/^## /m)
    .filter((text) => !text.startsWith(`${section}\n`))
    .flatMap((text) => text.match(/(?<=^\| `)\w+/gm) ?? [])
    .filter((name) => !['site_role', 'standby_lag_seconds', 'trace_spans_total'].includes(name));

const small = await defineStack({ env: { SMALL: '1' } });
const sentinel = await defineStack({ env: { MONITORING: '0' } });

test.each([
  { name: 'the small deployment', stack: small, jobs: ['archiver', 'items', 'push'], lacks: 'Keepers' },
  { name: 'a Sentinel deployment', stack: sentinel, jobs: ['archiver', 'items', 'keeper', 'push'], lacks: 'Nothing' },
])('gets every metric of $name, and its alerts work', { timeout: 1_800_000 }, async ({ stack, jobs, lacks }) => {
  await stack.compose('up', '--build', '--wait');
  const folder = temporaryFolder('prometheus');
  chmodSync(folder, 0o755);
  const target = new URL(stack.statusUrl).host;
  // The default of a minute would only make the test slower.
  const configuration = `global: { evaluation_interval: 5s }\n${CONFIGURATION.replace('127.0.0.1:8082', target)}`;
  writeFileSync(join(folder, 'prometheus.yml'), configuration, { mode: 0o644 });
  await using ports = await Ports.reserve();
  const address = `127.0.0.1:${await ports.get('prometheus')}`;
  const options = ['--detach', '--rm', '--network=host', '--tmpfs=/tmp', '--entrypoint=prometheus'];
  const volumes = [`--volume=${folder}:/own:ro`, `--volume=${ROOT}/ops:/opt/items/ops:ro`];
  const flags = ['--config.file=/own/prometheus.yml', '--storage.tsdb.path=/tmp/data'];
  const container = await stack.docker(
    'run',
    ...options,
    ...volumes,
    IMAGE,
    ...flags,
    `--web.listen-address=${address}`,
  );
  onTestFinished(async () => void (await stack.docker('rm', '--force', container)));
  const url = `http://${address}`;
  const labelsOf = async (query: string, label: string) =>
    (await valuesOf(url, `group by (${label}) (${query})`)).map(({ metric }) => metric[label] ?? '').toSorted();
  const api = async <T>(path: string): Promise<T> =>
    ((await (await fetch(`${url}/api/v1/${path}`)).json()) as { data: T }).data;

  await expect.poll(() => api('targets')).toMatchObject({ activeTargets: [{ health: 'up', lastError: '' }] });
  await expect.poll(() => labelsOf('build_info and on (job, instance) up == 1', 'job')).toEqual(jobs);
  const metadata = await api<Record<string, { help: string; type: string }[]>>('metadata');
  const wanted = metricsWithout(lacks);
  expect(wanted).toContain('push_attempts_total');
  expect(wanted.filter((name) => !metadata[name]?.some(({ help, type }) => help && type !== 'unknown'))).toEqual([]);

  type Rule = { readonly type: string; readonly health: string };
  const rules = async () => (await api<{ groups: { rules: Rule[] }[] }>('rules')).groups.flatMap((one) => one.rules);
  const working = async () => (await rules()).filter(({ type, health }) => type === 'alerting' && health === 'ok');
  await expect.poll(working).toHaveLength(ALERTS.length);

  // Pending counts too, because most wait for minutes. Those about the machine of the test do not count.
  const alerts = () => labelsOf('ALERTS{alertname!~"DiskFills|ArchiveDiskFills|EventLoopLags"}', 'alertname');
  await expect.poll(alerts).toEqual(['BackupOld', 'Watchdog']);
  const nodes = (await stack.compose('ps', '--services', '--status', 'running')).match(/^redis-\d$/gm) ?? [];
  await stack.compose('kill', ...nodes);
  await expect.poll(alerts).toContain('RedisNoMaster');
  await stack.compose('kill', 'nginx');
  await expect.poll(alerts).toContain('NoInstance');
  await stack.compose('kill');
});
