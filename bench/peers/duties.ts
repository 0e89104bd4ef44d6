// What the service must do for each webhook besides saving it, in the cheapest way: check its JSON, keep its headers, write a
// log line and count it.
import { isUtf8 } from 'node:buffer';
import type { FastifyInstance, FastifyRequest } from 'fastify';
import { Histogram } from 'prom-client';
import { checkJson } from '../../src/model/body/json-check.ts';
import { createLogger } from '../../src/lib/observability/logger.ts';

/** The request without its body, as the text that is stored. Throws if the body is not JSON. */
export function requestTextOf({ method, headers }: FastifyRequest, body: Buffer): string {
  if (!isUtf8(body) || checkJson(body, 0) === null) throw new Error('the body is not JSON');
  return JSON.stringify({ method, query: '', headers });
}

export function logAndCount(app: FastifyInstance): void {
  const logger = createLogger('info');
  const durations = new Histogram({ name: 'seconds', help: 'Of requests.', labelNames: ['method', 'route', 'status'] });
  app.addHook('onResponse', ({ id, method, url: route }, { statusCode: status, elapsedTime }, done) => {
    durations.observe({ method, route, status }, elapsedTime / 1_000);
    logger.info({ requestId: id, method, route, status, durationMs: elapsedTime }, 'request');
    done();
  });
}
