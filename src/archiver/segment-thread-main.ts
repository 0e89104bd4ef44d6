// The program of a thread in segment-threads.ts. It has its own connections to Redis, and does not open the archive.
import { parentPort, workerData } from 'node:worker_threads';
import { explain } from '../lib/object-store/errors.ts';
import { retryUntil } from '../model/retry.ts';
import type { ArchiverStore } from '../features/archive/redis/store/archiver-store.ts';
import type { ArchiverConfig } from './archiver-config.ts';
import { buildElsewhere } from './build-segment.ts';
import { connectToRedis, UNOBSERVED } from './connect-archiver.ts';
import type { Order, Report } from './segment-threads.ts';

/** Less than the archiver waits for the start, so that its log has the reason. */
const CONNECT_MS = 30_000;

const report = (message: Report): void => parentPort?.postMessage(message, []);
const redis = connectToRedis(workerData as ArchiverConfig, null, UNOBSERVED);

async function connected(): Promise<ArchiverStore> {
  const opened = await redis.store();
  if (opened === null) throw new Error('Redis has no data');
  // It opens the connections to all masters.
  await opened.states({ archive: null, roundOf: () => 0 });
  return opened;
}

const store = await retryUntil(performance.now() + CONNECT_MS, connected, () => true);
parentPort?.on('message', ({ state, maxBytes }: Order) => {
  buildElsewhere(store, state, { maxBytes, onProgress: (items) => report({ kind: 'progress', items }) }).then(
    (built) => report({ kind: 'built', built }),
    (error: Error) => report({ kind: 'failed', reason: explain(error) }),
  );
});
report({ kind: 'ready' });
