// What happens to each request before its body is read.
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';

/** Rejects a request by throwing, or ends it itself. */
export type Check = (request: FastifyRequest, reply: FastifyReply) => void;

/** Applies the checks in this order to all routes of this application or plugin. A setting that is off leaves null. */
export function installChecks(app: FastifyInstance, checks: readonly (Check | null)[]): void {
  const needed = checks.filter((check) => check !== null);
  app.addHook('onRequest', (request, reply, done) => {
    try {
      for (const check of needed) {
        check(request, reply);
        if (reply.sent) return;
      }
    } catch (error) {
      return done(error as Error);
    }
    done();
  });
}
