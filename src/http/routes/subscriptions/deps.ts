// What the routes of subscriptions need from outside.
import type { ObjectStore } from '../../../model/ports.ts';
import type { SourceRetention } from '../../../features/erasure/retention/ports.ts';
import type { Reporter } from '../../../features/notices/reporter.ts';
import type { Readiness } from '../../../lib/observability/readiness.ts';
import type { AuditLog } from '../../../lib/observability/audit-log.ts';
import type { Logger } from '../../../lib/observability/logger.ts';
import type { SetupAccessDeps } from '../../admission/access/setup-access.ts';
import type { ProxyDeps } from '../../admission/access/forwarded.ts';
import type { FairScheduler } from '../../admission/overload/fair-scheduler.ts';
import type { CorsOrigins } from '../../admission/access/cors.ts';
import type { WithholdingDeps } from '../common/withholding.ts';
import type { SearchDeps } from '../events/search-route.ts';

export type SubscriptionRouteDeps = WithholdingDeps &
  SearchDeps &
  SetupAccessDeps &
  ProxyDeps & {
    /** All names that the `source` of an item can have, with their spaces. */
    readonly senders: () => readonly string[];
    readonly objects: Pick<ObjectStore, 'newest'>;
    readonly retention: SourceRetention;
    /** Null turns notices off. */
    readonly notices: Pick<Reporter, 'test' | 'outage' | 'reachedAt'> | null;
    readonly scheduler: FairScheduler;
    /** The limit of a content in UTF-8. */
    readonly maxContentBytes: number;
    readonly corsOrigins: CorsOrigins;
    readonly readiness: Readiness;
    /** Null turns the audit log off. */
    readonly auditLog: AuditLog | null;
    readonly logger: Logger;
  };
