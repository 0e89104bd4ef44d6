// The process of the small deployment. It records what it syncs, in the archive and the holding location, for a power cut.
import { Signals } from './archiver/signals.ts';
import { watchDisk } from './archiver/watched-disk.ts';

watchDisk(new Signals(process.env['CHAOS_HOLDING_SIGNALS'] as string), { skipsSync: false, trustsUploads: false });
await import('../../src/small/main.ts');
