// Metrics for maintenance: disk space, certificates and backups.
import { X509Certificate } from 'node:crypto';
import { readdir, readFile, statfs } from 'node:fs/promises';
import { join } from 'node:path';
import type { MetricSet } from './metric-set.ts';

type Upkeep = {
  /** A folder with certificates (`*.crt`). */
  readonly certificates?: string | undefined;
  /** A folder on the disk of Redis. */
  readonly disk?: string | undefined;
  /** When the last backup was made, in seconds since 1970; 0 if there was none. */
  readonly lastBackup: () => number;
};

export function addUpkeepMetrics(set: MetricSet, { certificates, disk = '/', lastBackup }: Upkeep): void {
  set.gauge(
    'disk_free_ratio',
    'Free share of the disk of REDIS_DISK_PATH, or else of the one that this process runs on.',
    {},
    async (gauge) => {
      // As `df` calculates it: some blocks are for root only.
      const { bavail, bfree, blocks } = await statfs(disk).catch(() => statfs('/'));
      gauge.set(bavail / (blocks - bfree + bavail));
    },
  );
  set.gauge('backup_timestamp_seconds', 'When the last backup was made; 0 if there was none.', {}, (gauge) =>
    gauge.set(lastBackup()),
  );
  set.gauge(
    'certificate_expiry_timestamp_seconds',
    'When a certificate expires.',
    { certificate: [] },
    async (gauge) => {
      const ends = certificates === undefined ? [] : await expiriesIn(certificates);
      gauge.reset();
      for (const [certificate, end] of ends) gauge.set({ certificate }, end);
    },
  );
}

/** Skips unreadable certificates, because an error would fail the whole scrape. */
async function expiriesIn(folder: string): Promise<[string, number][]> {
  const names = await readdir(folder).catch(() => []);
  const ends = names
    .filter((name) => name.endsWith('.crt'))
    .map(async (name): Promise<[string, number]> => {
      const { validToDate } = new X509Certificate(await readFile(join(folder, name)));
      return [name, validToDate.getTime() / 1_000];
    });
  return (await Promise.allSettled(ends)).flatMap((end) => (end.status === 'fulfilled' ? [end.value] : []));
}
