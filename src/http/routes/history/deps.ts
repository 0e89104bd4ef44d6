// What the routes of sources, traffic and access need from outside.
import type { SourceHealthDeps } from '../../../features/sender-health/source-health.ts';
import type { SubscriptionDeps } from '../../../features/delivery/ports.ts';
import type { Snapshot } from '../../../features/status/report.ts';
import type { Reporter } from '../../../features/notices/reporter.ts';
import type { SetupAccessDeps } from '../../admission/access/setup-access.ts';
import type { ProxyDeps } from '../../admission/access/forwarded.ts';
import type { RejectedRouteDeps } from '../webhooks/rejected-routes.ts';
import type { ClientRouteDeps } from '../clients/client-routes.ts';

export type HistoryRouteDeps = SourceHealthDeps &
  RejectedRouteDeps &
  ClientRouteDeps &
  SetupAccessDeps &
  ProxyDeps & {
    /** Null turns subscriptions off. */
    readonly subscriptions: SubscriptionDeps | null;
    /** All names that the `source` of an item can have, with their spaces. */
    readonly senders: () => readonly string[];
    /** The figures of the status page. Null while this instance shuts down. */
    readonly snapshot: () => Promise<Snapshot | null>;
    /** Null turns notices off. */
    readonly notices: Pick<Reporter, 'test' | 'outage' | 'reachedAt'> | null;
  };
