// Metrics of certificates, backups and the disk; and all metrics on one page.
import { X509Certificate } from 'node:crypto';
import { rmSync, type StatsFs, writeFileSync } from 'node:fs';
import fs from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import { rootCertificates } from 'node:tls';
import { expect, onTestFinished, test, vi } from 'vitest';
import { MetricSet } from '../../../src/lib/observability/metric-set.ts';
import { addUpkeepMetrics } from '../../../src/lib/observability/upkeep-metrics.ts';
import { readSeries } from '../../support/metrics-text.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';

const folder = temporaryFolder('certificates');

const metricsOf = async (certificates: string | undefined): Promise<Map<string, number>> => {
  const set = new MetricSet();
  addUpkeepMetrics(set, { certificates, lastBackup: () => 17 });
  return readSeries(await set.registry.metrics());
};

test('shows when each certificate expires, and leaves out what is none', async () => {
  const [pem = ''] = rootCertificates;
  writeFileSync(join(folder, 'nginx.crt'), pem);
  writeFileSync(join(folder, 'broken.crt'), 'half a certificate');
  writeFileSync(join(folder, 'nginx.key'), 'a key');
  const series = await metricsOf(folder);
  const expiry = new X509Certificate(pem).validToDate.getTime() / 1_000;
  expect([...series].filter(([name]) => name.startsWith('certificate'))).toEqual([
    ['certificate_expiry_timestamp_seconds{certificate="nginx.crt"}', expiry],
  ]);
});

test('a removed certificate leaves the metrics, so that its alert ends', async () => {
  const [set, certificates] = [new MetricSet(), temporaryFolder('removed')];
  addUpkeepMetrics(set, { certificates, lastBackup: () => 0 });
  writeFileSync(join(certificates, 'old.crt'), rootCertificates[0]!);
  expect(await set.registry.metrics()).toContain('old.crt');
  rmSync(join(certificates, 'old.crt'));
  expect(await set.registry.metrics()).not.toContain('old.crt');
});

test.each([undefined, '/missing'])('has the other metrics with the folder %s', async (certificates) => {
  const series = await metricsOf(certificates);
  expect(series.get('backup_timestamp_seconds')).toBe(17);
  expect(series.get('disk_free_ratio')).toBeGreaterThan(0);
  expect(series.get('disk_free_ratio')).toBeLessThanOrEqual(1);
});

test('the free share of the disk leaves out the blocks for root, as df does', async () => {
  const statfs = vi.spyOn(fs, 'statfs').mockResolvedValue({ blocks: 100, bfree: 40, bavail: 20 } as StatsFs);
  syncBuiltinESMExports();
  onTestFinished(() => {
    statfs.mockRestore();
    syncBuiltinESMExports();
  });
  expect((await metricsOf(undefined)).get('disk_free_ratio')).toBe(0.25);
});
