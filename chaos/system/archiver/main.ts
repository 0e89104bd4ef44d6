// The archiver of the archive's scenarios. It does in seconds what takes hours by default, and has faults when it is told to.
import { loadArchiverConfig } from '../../../src/archiver/archiver-config.ts';
import { startArchiver } from '../../../src/archiver/archiver-runtime.ts';
import { LIMITS } from '../../../src/archiver/context.ts';
import { runAsProcess } from '../../../src/app/entry.ts';
import { Signals } from './signals.ts';
import { watchDisk } from './watched-disk.ts';

const limits = {
  ...LIMITS,
  journalMs: 500,
  segmentBytes: 128 * 1024,
  segmentAfterMs: 2_000,
  partitionLeaseMs: 2_000,
  sweepMs: 4_000,
  erasureDelayMs: 500,
  // Memory always counts as short, so every content leaves Redis a few seconds after its save.
  memoryShare: 0,
};

const control = process.env['CHAOS_CONTROL'];
const signals = new Signals(process.env['CHAOS_SIGNALS'] as string);
const probe = (point: string): void => signals.freezeIfArmed(point);
watchDisk(signals, { skipsSync: control === 'archive-no-sync', trustsUploads: control === 'archive-no-read-back' });

await runAsProcess(loadArchiverConfig, (settings, version, logger) => {
  const config = control === 'archive-acks-0' ? { ...settings, ACKS: 0 } : settings;
  return startArchiver(config, version, logger, { limits, probe, rebuilds: true });
});
