// Preloaded in each process and thread. A worker thread has its own `node:fs/promises`, so its faults are installed here.
import { isMainThread } from 'node:worker_threads';
import { Signals } from './archiver/signals.ts';
import { watchDisk } from './archiver/watched-disk.ts';

const { CHAOS_HOLDING_SIGNALS: signals } = process.env;
if (!isMainThread && signals !== undefined) watchDisk(new Signals(signals), { skipsSync: false, trustsUploads: false });
