// What the routes of items need from outside.
import type { Submit } from '../../../model/save.ts';
import type { ItemErasure, ItemFeed, TakeoverHistory, ItemStore, ObjectStore } from '../../../model/ports.ts';
import type { RulesOfClient } from '../../../features/auth/client-rules.ts';
import type { ReadErasureStatus } from '../../../features/erasure/status.ts';
import type { SourceLookup } from '../../../features/sources/source.ts';
import type { SourceRetention } from '../../../features/erasure/retention/ports.ts';
import type { SubscriptionDeps } from '../../../features/delivery/ports.ts';
import type { HistoryAccess } from '../../../features/history/recorder.ts';
import type { Readiness } from '../../../lib/observability/readiness.ts';
import type { AuditLog } from '../../../lib/observability/audit-log.ts';
import type { Logger } from '../../../lib/observability/logger.ts';
import type { Metrics } from '../../../lib/observability/metrics.ts';
import type { IsTrustedProxy } from '../../../lib/trusted-proxy.ts';
import type { SetupAccessDeps } from '../../admission/access/setup-access.ts';
import type { BatchAdmission } from '../../admission/limits/batch-admission.ts';
import type { FairScheduler } from '../../admission/overload/fair-scheduler.ts';
import type { RateLimit } from '../../admission/limits/rate-limit.ts';
import type { ClientRecords } from '../../admission/rejections/client-records.ts';
import type { ENDLESS_TIMES } from '../../server/limits.ts';

export type ItemRouteDeps = SetupAccessDeps & {
  readonly submit: Submit;
  readonly store: ItemStore;
  readonly objects: ObjectStore;
  readonly erasure: ItemErasure;
  readonly erasureStatus: ReadErasureStatus;
  readonly feed: ItemFeed;
  readonly maxFeedConsumers: number;
  /** See `OpenStore`. */
  readonly partitions: () => number;
  /** Of all instances, see `cursorsFor`. */
  readonly cursorSecret: () => Promise<Buffer>;
  /** Only with SITE. */
  readonly takeovers?: TakeoverHistory | undefined;
  readonly saveDeadlineMs: number;
  /** How long streams can go on when the server closes. */
  readonly streamGraceMs: number;
  /** The limit of a content in UTF-8. */
  readonly maxContentBytes: number;
  /** The limit of nested objects and arrays in a posted content. Webhooks have none. */
  readonly maxContentLevels: number;
  /** Shared by all applications with the same save queue. */
  readonly admission: BatchAdmission;
  readonly scheduler: FairScheduler;
  /** Null turns rate limits off. */
  readonly rateLimit: RateLimit | null;
  readonly clientRules: RulesOfClient;
  readonly sources: SourceLookup;
  /** All names that the `source` of an item can have, with their spaces. */
  readonly senders: () => readonly string[];
  readonly retention: SourceRetention;
  /** Null turns subscriptions off. */
  readonly subscriptions: SubscriptionDeps | null;
  readonly clients: ClientRecords;
  readonly history: HistoryAccess;
  /** Tests replace it. */
  readonly times: typeof ENDLESS_TIMES;
  readonly readiness: Readiness;
  /** Null turns the audit log off. */
  readonly auditLog: AuditLog | null;
  readonly logger: Logger;
  readonly metrics: Metrics;
  /** Monotonic. */
  readonly nowMs: () => number;
  readonly isTrustedProxy: IsTrustedProxy;
};
