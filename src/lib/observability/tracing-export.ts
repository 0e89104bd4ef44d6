// Samples spans and sends them to an OTLP collector, with bounded memory. Loaded only if tracing is on.
import { type ExportResult, ExportResultCode } from '@opentelemetry/core';
import { OTLPTraceExporter } from '@opentelemetry/exporter-trace-otlp-proto';
import { detectResources, envDetector, resourceFromAttributes } from '@opentelemetry/resources';
import {
  BatchSpanProcessor,
  ParentBasedSampler,
  type ReadableSpan,
  type Sampler,
  type SpanExporter,
  TraceIdRatioBasedSampler,
  TracerProvider,
} from '@opentelemetry/sdk-trace';
import { waitAtMost } from '../timeout.ts';
import type { Logger } from './logger.ts';
import type { MetricSet } from './metric-set.ts';
import type { Counter } from 'prom-client';
import { type SpanTracer, spanTracer } from './tracing-spans.ts';

type TracingSettings = {
  readonly endpoint: string;
  readonly sampler: string;
  /** The share of traces to keep, from 0 to 1, for ratio samplers. */
  readonly ratio: number;
  readonly serviceName: string;
  readonly version: string;
};

export type OpenTracing = {
  readonly tracer: SpanTracer;
  /** Sends the remaining spans within the limit. Never rejects. */
  close(limitMs: number): Promise<void>;
};

/** Spans beyond this number are dropped. A save has three. */
const MAX_WAITING_SPANS = 8_192;
const BATCH_SPANS = 1_024;
const SEND_EVERY_MS = 1_000;
/** For all attempts to send one batch, whose spans stay in memory meanwhile. */
const SEND_TIMEOUT_MS = 5_000;

export const addSpanCounter = (metrics: MetricSet) =>
  metrics.counter(
    'trace_spans_total',
    'Spans of sampled requests: sent to the collector, or lost because it was unreachable or too slow.',
    { outcome: ['sent', 'lost'] },
  );

/** Connects to the collector only when there are spans to send. If it fails, they are dropped and counted. */
export function openTracing(settings: TracingSettings, metrics: MetricSet, logger: Logger): OpenTracing {
  const exporter = new OTLPTraceExporter({
    url: `${settings.endpoint.replace(/\/+$/, '')}/v1/traces`,
    timeoutMillis: SEND_TIMEOUT_MS,
  });
  const counter = addSpanCounter(metrics);
  const provider = new TracerProvider({
    sampler: samplerOf(settings),
    // Add the attributes of OTEL_RESOURCE_ATTRIBUTES.
    resource: detectResources({ detectors: [envDetector] }).merge(
      resourceFromAttributes({ 'service.name': settings.serviceName, 'service.version': settings.version }),
    ),
    spanProcessors: [new CountedSpans(exporter, counter, logger)],
  });
  return {
    tracer: spanTracer(provider.getTracer('item-integration', settings.version)),
    async close(limitMs) {
      await waitAtMost(
        provider.shutdown().catch(() => {}),
        limitMs,
      );
    },
  };
}

function samplerOf({ sampler, ratio }: TracingSettings): Sampler {
  const share = sampler.endsWith('always_on') ? 1 : sampler.endsWith('always_off') ? 0 : ratio;
  const root = new TraceIdRatioBasedSampler(share);
  return sampler.startsWith('parentbased_') ? new ParentBasedSampler({ root }) : root;
}

/** Counts and logs the result of each batch. */
function reporter(counter: Counter<'outcome'>, logger: Logger) {
  let wasFailing = false;
  return (spans: number, { code, error }: ExportResult): void => {
    const isFailing = code !== ExportResultCode.SUCCESS;
    counter.inc({ outcome: isFailing ? 'lost' : 'sent' }, spans);
    if (isFailing && !wasFailing)
      logger.warn({ reason: reasonOf(error) }, 'the collector rejects traces or is unreachable; they are dropped');
    if (!isFailing && wasFailing) logger.info('the collector accepts traces again');
    wasFailing = isFailing;
  };
}

/** Also counts spans that do not fit into the queue, which OpenTelemetry does not report. */
class CountedSpans extends BatchSpanProcessor {
  readonly #counter: Counter<'outcome'>;
  #waiting = 0;

  constructor(exporter: SpanExporter, counter: Counter<'outcome'>, logger: Logger) {
    const report = reporter(counter, logger);
    super({
      exporter: {
        export: (spans, done) => {
          this.#waiting -= spans.length;
          exporter.export(spans, (result) => {
            report(spans.length, result);
            // OpenTelemetry would pass a failure to a global handler, and it is already reported.
            done({ code: ExportResultCode.SUCCESS });
          });
        },
        shutdown: () => exporter.shutdown(),
      },
      maxQueueSize: MAX_WAITING_SPANS,
      maxExportBatchSize: BATCH_SPANS,
      scheduledDelayMillis: SEND_EVERY_MS,
      exportTimeoutMillis: 2 * SEND_TIMEOUT_MS,
    });
    this.#counter = counter;
  }

  override onEnd(span: ReadableSpan): void {
    if (this.#waiting === MAX_WAITING_SPANS) return this.#counter.inc({ outcome: 'lost' });
    this.#waiting++;
    super.onEnd(span);
  }
}

/** The error code or message, without the response body. */
function reasonOf(error: (Error & { readonly code?: unknown }) | undefined): string {
  const code = error?.code;
  return typeof code === 'string' || typeof code === 'number' ? String(code) : (error?.message ?? 'unknown');
}
