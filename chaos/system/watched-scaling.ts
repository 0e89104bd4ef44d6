// Preloaded in a scenario with `scales`, below the code of the service. It records what segment threads build and which
// shares of a backlog an instance serves, and gives a thread its fault in the middle of a segment.
import { subscribe } from 'node:diagnostics_channel';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { parentPort, threadName } from 'node:worker_threads';
import type { Report } from '../../src/archiver/segment-threads.ts';
import { SHARE_HEADER } from '../../src/features/delivery/partition-share.ts';
import { Signals } from './archiver/signals.ts';

const signals = new Signals(process.env['CHAOS_SIGNALS'] as string);

if (threadName === 'seal' && parentPort !== null) {
  const post = parentPort.postMessage.bind(parentPort);
  parentPort.postMessage = (report: Report): void => {
    if (report.kind === 'progress') {
      // In a thread, it ends only the thread.
      if (signals.takeArmed('thread-dies')) process.exit(1);
      if (signals.takeArmed('thread-hangs')) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
    }
    if (report.kind === 'built') signals.recordWork('segments', report.built.segment.name);
    post(report, []);
  };
}

subscribe('http.server.request.start', (message) => {
  const { request, response } = message as { request: IncomingMessage; response: ServerResponse };
  const share = request.headers[SHARE_HEADER];
  if (typeof share !== 'string') return;
  const end = response.end.bind(response) as (...args: unknown[]) => ServerResponse;
  response.end = (...args: unknown[]) => {
    if (String(args[0]).startsWith('{"deliveries":[{')) signals.recordWork('shares', share);
    return end(...args);
  };
});
