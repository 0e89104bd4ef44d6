// The metrics that only the archiver has.
import type { FileStore } from '../lib/object-store/file-store.ts';
import { type CommonLabels, createCommonMetrics } from '../lib/observability/common-metrics.ts';
import { type Archiver, JOBS } from './archiver.ts';

export type ArchiverMetrics = ReturnType<typeof createArchiverMetrics>;

/** `archiver` returns null until Redis has responded. `copiedAtMs` returns null unless the archive is a standby's copy. */
export function createArchiverMetrics(
  labels: CommonLabels,
  files: FileStore,
  archiver: () => Archiver | null,
  copiedAtMs: () => number | null = () => null,
) {
  const common = createCommonMetrics(labels);
  const { set } = common;
  const startedAtMs = Date.now();
  const gauge = (name: string, help: string, measure: () => number): void =>
    void set.gauge(name, help, {}, (one) => one.set(measure()));
  const secondsSince = (ms = startedAtMs): number => (Date.now() - ms) / 1_000;
  const sumOf = (field: 'archived' | 'erasures'): number =>
    archiver()?.states.reduce((sum, state) => sum + state[field], 0) ?? 0;

  gauge(
    'archive_lag_seconds',
    'Time since the archive last had all items. A lost Redis would cost those of this time.',
    () => secondsSince(copiedAtMs() ?? archiver()?.completeAtMs),
  );
  gauge(
    'archive_sweep_age_seconds',
    'Time since the last complete sweep began. Items erased since may still be in files.',
    () => secondsSince(copiedAtMs() ?? archiver()?.sweptAtMs),
  );
  gauge(
    'archive_damaged_files',
    'Damaged or missing segments with the only copy of items.',
    () => archiver()?.damage.lost.size ?? 0,
  );
  gauge('archive_trim_blocked', '1 while Redis is short of memory, and nothing may be trimmed.', () =>
    archiver()?.trimmer.obstacle ? 1 : 0,
  );
  gauge(
    'archive_seal_threads',
    'Threads that build segments. They run only under load.',
    () => archiver()?.segmentWriter.threadCount ?? 0,
  );
  gauge('archive_trimmed_items', 'Items whose content is only in the archive.', () => sumOf('archived'));
  gauge('archive_pending_erasures', 'Erased items whose bytes may still be in a file.', () => sumOf('erasures'));
  set.gauge(
    'archive_disk_free_ratio',
    'Free share of the disk with the archive. Always 1 for a bucket.',
    {},
    async (one) => {
      const space = await files.diskSpace().catch(() => null);
      one.set(space === null ? 1 : space.freeBytes / space.totalBytes);
    },
  );
  return {
    ...common,
    segments: set.counter('archive_segments_total', 'Segments that were written, or whose entries left Redis.', {
      event: ['sealed', 'trimmed', 'erasure', 'expiry', 'damage'],
    }),
    segmentBytes: set.counter('archive_sealed_bytes_total', 'Size of the new segments.'),
    sealedItems: set.counter(
      'archive_sealed_items_total',
      'Items that were read for new segments. In vain if that failed, or another archiver was faster.',
      { outcome: ['kept', 'in_vain'] },
    ),
    journaledItems: set.counter('archive_journaled_items_total', 'Items that were written to the journal.'),
    restoredItems: set.counter(
      'archive_restored_items_total',
      'Items that an empty or older Redis got from the archive.',
    ),
    failures: set.counter('archive_job_failures_total', 'Runs of a job that failed. It is retried.', { task: JOBS }),
  };
}
