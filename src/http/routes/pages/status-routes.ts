// GET /status: the overview of the console. GET /status/events: its data, once a second as server-sent events.
import { finished, Readable } from 'node:stream';
import type { FastifyInstance } from 'fastify';
import type { StatusAggregator, Watch } from '../../../features/status/aggregator.ts';
import { checkHost } from '../../admission/access/known-hosts.ts';
import { installChecks } from '../../server/checks.ts';
import { ProblemError } from '../../server/response/problems.ts';
import { EVENT_HEADERS, sendEvents } from '../../server/response/responses.ts';
import type { ENDLESS_TIMES } from '../../server/limits.ts';
import { consolePage } from './console-routes.ts';

/** Viewers of the status page at one instance. Each gets a few kilobytes a second. */
export const MAX_STATUS_VIEWERS = 50;

export type StatusRouteDeps = {
  /** The status page, or null. It shows the names of Redis nodes without authentication. */
  readonly status: StatusAggregator | null;
  /** Further host names for routes that need no API key; `*` for all. */
  readonly allowedHosts: readonly string[];
  /** Tests replace it. */
  readonly times: typeof ENDLESS_TIMES;
};

/** Registers the routes. They are not measured, so that viewing the page does not change its figures. */
export function statusRoutes(
  app: FastifyInstance,
  { status, allowedHosts, times }: StatusRouteDeps,
  mode: 'console' | 'status',
): void {
  if (status === null) return;
  // The page needs no API key.
  installChecks(app, [checkHost(allowedHosts)]);
  const config = { isProbe: true };
  app.get('/status', { config }, consolePage(mode));

  app.get('/status/events', { config }, async (request, reply) => {
    void reply.headers({ ...EVENT_HEADERS, 'x-content-type-options': 'nosniff' });
    // Fastify would never end a HEAD response with an endless stream.
    if (request.method === 'HEAD') return reply.send(Readable.from([]));
    if (status.viewers >= MAX_STATUS_VIEWERS) {
      throw new ProblemError('overloaded', `this instance has its maximum of ${MAX_STATUS_VIEWERS} viewers`);
    }
    const watch = status.watch();
    if (watch === null) throw new ProblemError('draining', 'this instance is shutting down');
    finished(reply.raw, () => watch.close());
    return sendEvents(reply, eventText(watch, times), times.stallMs);
  });
}

/** Creates text on demand. A slow viewer skips snapshots, because each one is complete. */
async function* eventText(watch: Watch, { retryMs, drainRetryMs }: StatusRouteDeps['times']): AsyncGenerator<string> {
  yield `retry: ${retryMs}\n\n`;
  for (let snapshot = await watch.next(); snapshot !== null; snapshot = await watch.next()) {
    yield `data: ${JSON.stringify(snapshot)}\n\n`;
  }
  yield `retry: ${drainRetryMs}\n\n`;
}
