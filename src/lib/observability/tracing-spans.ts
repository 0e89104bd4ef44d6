// Creates the spans of requests and saves. Loads OpenTelemetry, so import it only if tracing is on.
import {
  type Attributes,
  type Context,
  defaultTextMapGetter,
  ROOT_CONTEXT,
  type Span,
  SpanKind,
  SpanStatusCode,
  trace,
  TraceFlags,
  type Tracer,
} from '@opentelemetry/api';
import { W3CTraceContextPropagator } from '@opentelemetry/core';

/** Trace fields of a log line, named as in OpenTelemetry. `trace_flags` is `01` if the trace is sampled, else `00`. */
type TraceIds = { readonly trace_id: string; readonly span_id: string; readonly trace_flags: string };

type RequestStart = {
  readonly method: string;
  /** The route template; undefined if no route matches. */
  readonly route: string | undefined;
  readonly scheme: string;
  readonly httpVersion: string;
  readonly requestId: string;
  readonly headers: Readonly<Record<string, string | string[] | undefined>>;
};

/** Methods that OpenTelemetry names; it calls all others "_OTHER". */
const METHODS = new Set(['GET', 'HEAD', 'POST', 'PUT', 'DELETE', 'OPTIONS', 'PATCH', 'CONNECT', 'TRACE']);

const propagator = new W3CTraceContextPropagator();

export type SpanTracer = {
  /** Starts the trace of a request, or continues the one in its headers. */
  begin(start: RequestStart): RequestSpan;
};

export const spanTracer = (tracer: Tracer): SpanTracer => ({
  begin({ method, route, scheme, httpVersion, requestId, headers }) {
    const parent = propagator.extract(ROOT_CONTEXT, headers, defaultTextMapGetter);
    const isKnown = METHODS.has(method);
    const name = [isKnown ? method : 'HTTP', route].filter(Boolean).join(' ');
    const attributes: Attributes = {
      'http.request.method': isKnown ? method : '_OTHER',
      'url.scheme': scheme,
      'network.protocol.version': httpVersion,
      'item.request_id': requestId,
      ...(route !== undefined && { 'http.route': route }),
    };
    return new RequestSpan(tracer, tracer.startSpan(name, { kind: SpanKind.SERVER, attributes }, parent));
  },
});

/** The trace of one request. Each step of its save is a child span; the steps do not overlap. */
export class RequestSpan {
  readonly ids: TraceIds;
  readonly isSampled: boolean;
  readonly #tracer: Tracer;
  readonly #span: Span;
  readonly #context: Context;
  #step: Span | null = null;
  #isOver = false;

  constructor(tracer: Tracer, span: Span) {
    this.#tracer = tracer;
    this.#span = span;
    this.#context = trace.setSpan(ROOT_CONTEXT, span);
    const { traceId, spanId, traceFlags } = span.spanContext();
    this.isSampled = (traceFlags & TraceFlags.SAMPLED) !== 0;
    this.ids = { trace_id: traceId, span_id: spanId, trace_flags: this.isSampled ? '01' : '00' };
  }

  /** The `traceparent` header of the response. */
  get traceparent(): string {
    const { trace_id: traceId, span_id: spanId, trace_flags: flags } = this.ids;
    return `00-${traceId}-${spanId}-${flags}`;
  }

  /** Ends the previous step of the save and starts this one, unless the request has ended. */
  enter(step: string): void {
    this.#step?.end();
    this.#step = this.#isOver ? null : this.#tracer.startSpan(`save.${step}`, {}, this.#context);
  }

  /** Ends the last step of the save. */
  saved(): void {
    this.#step?.end();
    this.#step = null;
  }

  /**
   * Ends the trace. `facts` become attributes. They must not contain anything that a client posted, nor its digest or
   * key.
   */
  end(status: number, facts: Readonly<Record<string, string | number>>): void {
    if (this.#isOver) return;
    this.saved();
    this.#isOver = true;
    this.#span.setAttributes({ 'http.response.status_code': status, ...facts });
    // A 4xx is not a server error.
    if (status >= 500) {
      this.#span.setAttribute('error.type', String(status)).setStatus({ code: SpanStatusCode.ERROR });
    }
    this.#span.end();
  }
}
