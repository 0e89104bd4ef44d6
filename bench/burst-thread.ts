// The thread of `offerAside`. It reports when it begins, and then what it has sent.
import { parentPort, workerData } from 'node:worker_threads';
import { type Aside, offer, webhooksTo } from './burst.ts';

const { host, port, source, perSecond, durationMs } = workerData as Aside;
const next = webhooksTo(host, source);
parentPort?.postMessage('begins', []);
parentPort?.postMessage(await offer(port, next, perSecond, durationMs), []);
