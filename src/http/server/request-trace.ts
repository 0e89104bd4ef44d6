// Starts and ends the traces of requests.
import type { FastifyInstance, FastifyRequest } from 'fastify';
import type { SaveTrace } from '../../model/save.ts';
import type { RequestSpan, SpanTracer } from '../../lib/observability/tracing-spans.ts';
import type { Check } from './checks.ts';

declare module 'fastify' {
  interface FastifyRequest {
    /** Null without tracing, and for probes and feeds. */
    trace: RequestSpan | null;
  }
}

/** Starts a trace for each request; `recordRequest` ends it. Not for feeds, which last for hours. */
export function traceRequests(app: FastifyInstance, tracer: SpanTracer | null): Check | null {
  app.decorateRequest('trace', null);
  if (tracer === null) return null;
  return (request, reply) => {
    const { url: route, config } = request.routeOptions;
    if (config.isProbe !== true && config.isEndless !== true) {
      const { id: requestId, method, headers, protocol: scheme } = request;
      const { httpVersion } = request.raw;
      request.trace = tracer.begin({ method, route, scheme, httpVersion, requestId, headers });
      void reply.header('traceparent', request.trace.traceparent);
    }
  };
}

/** The trace for the steps of a save; undefined if the trace is not sampled. */
export function saveTraceOf({ trace }: FastifyRequest): SaveTrace | undefined {
  return trace?.isSampled === true ? trace : undefined;
}

export function endTrace({ trace, saveLog }: FastifyRequest, status: number): void {
  if (trace?.isSampled === true) trace.end(status, saveLog === null ? {} : factsOf(saveLog));
}

/** The fields of the log line without the digest, so that items cannot be recognised in a trace. */
function factsOf(saveLog: NonNullable<FastifyRequest['saveLog']>): Record<string, string | number> {
  const { digest: _digest, ...facts } = { digest: undefined, ...saveLog };
  return Object.fromEntries(Object.entries(facts).map(([name, value]) => [`item.${name}`, value]));
}
