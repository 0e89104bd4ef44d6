// Makes nginx send requests to another instance while this one is not ready.
import type { FastifyRequest } from 'fastify';
import type { Readiness } from '../../lib/observability/readiness.ts';
import type { IsTrustedProxy } from '../../lib/trusted-proxy.ts';
import type { Check } from './checks.ts';
import { attemptIdOf } from './request/request-headers.ts';
import { ProblemError } from './response/problems.ts';

declare module 'fastify' {
  interface FastifyContextConfig {
    /** Whether the request is a webhook that can be held, so that it needs no Redis. */
    mayBeHeld?: (request: FastifyRequest) => boolean;
    /** The route responds from the memory of the instance. */
    worksWithoutStore?: boolean;
  }
}

function needsStore(request: FastifyRequest): boolean {
  const { scope, mayBeHeld, worksWithoutStore } = request.routeOptions.config;
  return scope !== undefined && worksWithoutStore !== true && mayBeHeld?.(request) !== true;
}

/**
 * nginx tries the next instance if a connection breaks, but not after a 503: an overloaded service would then get every
 * request several times. If no instance is ready, the last attempts get a response. Call it before the checks that respond.
 */
export function leaveToNextInstance({
  readiness,
  isTrustedProxy,
}: {
  readonly readiness: Readiness;
  readonly isTrustedProxy: IsTrustedProxy;
}): Check {
  return (request, reply) => {
    if (readiness.canServe) return;
    // The other instances of this site would do the same.
    if (readiness.passiveBecause) {
      if (needsStore(request)) throw new ProblemError('store-unavailable', readiness.passiveBecause);
      return;
    }
    const { socket, httpVersionMajor, headers } = request.raw;
    // nginx cannot repeat most streams, which use HTTP/2. Their port is closed until the instance is ready.
    const canGoElsewhere = httpVersionMajor === 1 && attemptIdOf(headers) !== undefined;
    if (!canGoElsewhere || !isTrustedProxy(socket.remoteAddress)) return;
    if (headers['x-last-attempt'] === undefined) {
      reply.hijack();
      socket.destroy();
    } else if (readiness.cannotStart && needsStore(request)) {
      throw new ProblemError('store-unavailable', 'no instance is ready; retry the request');
    }
    // Otherwise it is handled like any request, and may wait for Redis until its deadline.
  };
}
