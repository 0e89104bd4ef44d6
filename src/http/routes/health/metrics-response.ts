// Sends a page of metrics. Prometheus also scrapes processes directly, so nginx cannot compress it.
import { constants, gzipSync } from 'node:zlib';
import type { FastifyReply } from 'fastify';

const ACCEPTS_GZIP = /(?:^|[ ,])gzip *(?:,|$|; *q=(?:1|0\.0*[1-9]))/i;

export function sendMetrics(reply: FastifyReply, text: string): FastifyReply {
  const vary = [reply.getHeader('vary') ?? [], 'Accept-Encoding'].flat().join(', ');
  void reply.type('text/plain; version=0.0.4; charset=utf-8').header('vary', vary);
  if (!ACCEPTS_GZIP.test(reply.request.headers['accept-encoding'] ?? '')) return reply.send(text);
  // Not in the thread pool, where it would wait behind a slow disk.
  return reply.header('content-encoding', 'gzip').send(gzipSync(text, { level: constants.Z_BEST_SPEED }));
}
