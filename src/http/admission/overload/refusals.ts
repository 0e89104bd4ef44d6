// Refuses requests, and counts refused webhooks for their source. In a burst, this runs more often than a save.
import type { ServerResponse } from 'node:http';
import { countsOfRefusal, type RefusalReason } from '../../../features/history/refusals.ts';
import { ServiceFailure } from '../../../model/errors.ts';
import { inSpace } from '../../../model/space.ts';
import type { Source } from '../../../features/sources/source.ts';
import type { Metrics } from '../../../lib/observability/metrics.ts';
import type { HistoryAccess } from '../../../features/history/recorder.ts';
import { toProblem } from '../../server/response/error-handler.ts';
import { type Problem, problemBody, PROBLEMS } from '../../server/response/problems.ts';

/** Made once, because an error with its stack costs as much as the rest of a refusal. */
export const TOO_MANY = new ServiceFailure('overloaded', 'too many requests of this sender are waiting');
export const OVERLOADED = toProblem(TOO_MANY);

export type RefusalDeps = { readonly metrics: Metrics; readonly history: HistoryAccess };

export function countRefusal(
  reason: RefusalReason,
  { space, name }: Source,
  { metrics, history }: RefusalDeps,
  count = 1,
): void {
  metrics.sourceRefusals.inc({ source: name, reason }, count);
  history.recorder.count({ kind: 'source', name: inSpace(space, name) }, countsOfRefusal(reason, count));
}

/** Responds past Fastify's hooks, and without a log line, which together cost three times as much. nginx logs the request. */
export function sendRefusal(
  response: ServerResponse,
  { code, message }: Problem,
  { id, route }: { readonly id: string; readonly route: string },
  { metrics }: RefusalDeps,
): void {
  const { method = '', url = '/' } = response.req;
  const { status } = PROBLEMS[code];
  const body = JSON.stringify(problemBody(code, message, url.split('?', 1)[0] ?? '/', id));
  metrics.httpRequestDuration.observe({ method, route, status_code: String(status) }, 0);
  const headers = {
    'content-type': 'application/problem+json',
    'content-length': Buffer.byteLength(body),
    'retry-after': '1',
    'x-request-id': id,
  };
  response.writeHead(status, headers).end(body);
}
