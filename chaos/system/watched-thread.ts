// Preloaded in each process and thread. The thread that writes held webhooks has modules of its own, so it needs its own watch.
import { isMainThread } from 'node:worker_threads';
import { Signals } from './archiver/signals.ts';
import { watchDisk } from './archiver/watched-disk.ts';

const { CHAOS_HOLDING_SIGNALS: signals } = process.env;
if (!isMainThread && signals !== undefined) watchDisk(new Signals(signals), { skipsSync: false, trustsUploads: false });
