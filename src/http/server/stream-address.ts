// nginx cannot repeat a long stream, and the system resets a connection that arrives just as its port closes. So nginx first asks
// which instance takes the stream, and an instance stops offering itself before it closes the port.
import { isIPv6 } from 'node:net';
import type { FastifyInstance } from 'fastify';
import type { Readiness } from '../../lib/observability/readiness.ts';

/** Call it before the checks are installed: the request has the headers of a client, and must not count as one of its own. */
export function offerStreamAddress(app: FastifyInstance, { readiness }: { readonly readiness: Readiness }): void {
  app.addHook('onRequest', (request, reply, done) => {
    if (request.url !== '/stream-address') return done();
    request.isRecordedByRoute = true;
    const { localAddress = '', localPort } = request.socket;
    const host = localAddress.replace(/^::ffff:/, '');
    const address = `${isIPv6(host) ? `[${host}]` : host}:${localPort}`;
    const { raw } = reply.hijack();
    (readiness.isDraining ? raw.writeHead(503) : raw.writeHead(204, { 'x-stream-address': address })).end();
  });
}
