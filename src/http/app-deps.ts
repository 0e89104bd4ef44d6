// What the applications need from outside. Each route takes its part.
import type { EventEmitter } from 'node:events';
import type { KeyCheck } from '../features/auth/keyring.ts';
import type { ReadErasureStatus } from '../features/erasure/status.ts';
import type { KeptQueue } from '../features/rejected/kept-queue.ts';
import type { KeptStore } from '../features/rejected/kept-store.ts';
import type { Recorder } from '../features/history/recorder.ts';
import type { EvidenceStore } from '../features/history/store.ts';
import type { Hold } from '../features/holding/ports.ts';
import type { ItemErasure, ItemFeed, ItemStore } from '../model/ports.ts';
import type { Submit } from '../model/save.ts';
import type { Reporter } from '../features/notices/reporter.ts';
import type { AuditLog } from '../lib/observability/audit-log.ts';
import type { CommonMetrics } from '../lib/observability/common-metrics.ts';
import type { Logger } from '../lib/observability/logger.ts';
import type { Metrics } from '../lib/observability/metrics.ts';
import type { Readiness } from '../lib/observability/readiness.ts';
import type { SpanTracer } from '../lib/observability/tracing-spans.ts';
import type { EventFinder } from '../features/search/event-finder.ts';
import type { SetupEditor } from '../features/setup/editor.ts';
import type { Surroundings } from '../features/setup/entry-rules.ts';
import type { SetupStore } from '../features/setup/stored-entry.ts';
import type { Source } from '../features/sources/source-file.ts';
import type { SourceWatch } from '../features/sources/source-watch.ts';
import type { StatusAggregator } from '../features/status/aggregator.ts';
import type { Problem, Snapshot } from '../features/status/report.ts';
import type { Deliveries } from '../features/delivery/deliveries.ts';
import type { Consumer } from '../features/delivery/subscription-file.ts';
import type { SwapToken } from '../features/delivery/token-slots.ts';
import type { ProxyWatch } from './admission/access/proxy-watch.ts';
import type { ClientRecords } from './routes/clients/client-records.ts';
import type { BatchAdmission } from './routes/items/batch-admission.ts';
import type { ENDLESS_TIMES } from './server/limits.ts';
import type { RateLimit } from './admission/limits/rate-limit.ts';
import type { Floods } from './admission/overload/floods.ts';
import type { Turns } from './admission/overload/turns.ts';
import type { ItemHistory } from './server/request/cursors.ts';

/** For metrics and health checks. */
export type OpsDeps = {
  readonly logger: Logger;
  readonly metrics: CommonMetrics;
  readonly readiness: Readiness;
  readonly isTrustedProxy: (address: string | undefined) => boolean;
};

export type StatusDeps = {
  /** The status page, or null. It shows the names of Redis nodes without authentication. */
  readonly status: StatusAggregator | null;
  /** Further host names for routes that need no API key; `*` for all. */
  readonly allowedHosts: readonly string[];
  /** Tests replace it. */
  readonly times: typeof ENDLESS_TIMES;
};

export type SubscriptionDeps = {
  /** The current ones by name. */
  readonly consumers: () => ReadonlyMap<string, Consumer>;
  readonly deliveries: Deliveries;
  /** By default in the memory of this instance. */
  readonly swapToken?: SwapToken;
  readonly onBusyPushWorker?: () => void;
  /** Recognises items that the push workers send to this service itself. */
  readonly pushMark: string | null;
};

export type SetupDeps = Pick<Surroundings, 'known' | 'inFile'> & {
  readonly editor: SetupEditor;
  readonly store: Pick<SetupStore, 'history'>;
  /** Emits `change` when other entries may be in force. */
  readonly changes: EventEmitter;
  /** Whether the store can have entries at all. */
  readonly isOn: () => boolean;
  readonly whyNoKey: () => string;
  readonly problems: () => readonly string[];
  /** Who can connect. `container`: only its host, whose requests come from a gateway. */
  readonly reach: 'machine' | 'container' | 'network';
};

/** How long the events of sources are kept. */
export type SourceRetention = {
  /** Of all items. Null: forever. */
  readonly contentRetentionMs: number | null;
  /** Null without `forgetAfter`, and while that is suspended or not scheduled yet. */
  readonly nextErasureMs: (source: Source) => number | null;
  readonly problemsOf: (source: Source) => readonly Problem[];
};

export type AppDeps = OpsDeps &
  StatusDeps & {
    readonly metrics: Metrics;
    /** PUBLIC_URL, without a slash at the end. */
    readonly publicUrl: string | null;
    readonly proxyWatch: ProxyWatch;
    readonly submit: Submit;
    /** Null without a holding place. */
    readonly hold: Hold | null;
    readonly store: ItemStore;
    readonly erasure: ItemErasure;
    readonly erasureStatus: ReadErasureStatus;
    readonly feed: ItemFeed;
    readonly events: Pick<EventFinder, keyof EventFinder>;
    readonly maxFeedConsumers: number;
    /** See `OpenStore`. */
    readonly partitions: () => number;
    /** Of all instances, see `cursorsFor`. */
    readonly cursorSecret: () => Promise<Buffer>;
    /** Only with SITE. */
    readonly history?: ItemHistory | undefined;
    readonly saveDeadlineMs: number;
    /** How long streams can go on when the server closes. */
    readonly streamGraceMs: number;
    /** The limit of a content in UTF-8. */
    readonly maxContentBytes: number;
    /** The limit of nested objects and arrays in a posted content. Webhooks have none. */
    readonly maxContentLevels: number;
    /** Shared by all applications with the same save queue. */
    readonly admission: BatchAdmission;
    readonly turns: Turns;
    readonly floods: Floods;
    /** The current webhook sources by name. */
    readonly sources: { get(name: string): Source | undefined };
    /** Null turns subscriptions off. */
    readonly subscriptions: SubscriptionDeps | null;
    readonly setup: SetupDeps;
    readonly sourceWatch: SourceWatch;
    readonly clients: ClientRecords;
    readonly retention: SourceRetention;
    readonly evidence: { readonly recorder: Recorder; readonly store: EvidenceStore };
    /** Rejected webhooks that can be accepted later. */
    readonly kept: { readonly queue: KeptQueue; readonly store: KeptStore };
    /** The figures of the status page. Null while this instance shuts down. */
    readonly snapshot: () => Promise<Snapshot | null>;
    /** Null turns notices off. */
    readonly notices: Pick<Reporter, 'test' | 'outage' | 'reachedAt'> | null;
    /** All names that the `source` of an item can have, with their spaces. */
    readonly senders: () => readonly string[];
    /** Whether this application serves /metrics. Otherwise `buildOpsApp` does, on its own port. */
    readonly servesMetrics: boolean;
    /** Origins that may use the service from a browser; null for none. */
    readonly corsOrigins: '*' | readonly string[] | null;
    /** Null turns authentication off. */
    readonly keys: KeyCheck | null;
    /** While there are no API keys, only webhooks may come through a proxy or tunnel. */
    readonly isLocalWithoutKeys: boolean;
    /** Null turns rate limits off. */
    readonly rateLimit: RateLimit | null;
    /** Null turns the audit log off. */
    readonly auditLog: AuditLog | null;
    /** Null turns tracing off. */
    readonly tracer: SpanTracer | null;
    /** Monotonic. */
    readonly nowMs: () => number;
  };
