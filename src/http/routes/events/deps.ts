// What the routes of events need from outside.
import type { EventFinder } from '../../../features/search/event-finder.ts';
import type { TakeoverHistory, ItemStore } from '../../../model/ports.ts';
import type { HistoryAccess } from '../../../features/history/recorder.ts';
import type { SourceLookup } from '../../../features/sources/source.ts';
import type { SubscriptionDeps } from '../../../features/delivery/ports.ts';
import type { Reporter } from '../../../features/notices/reporter.ts';
import type { SetupAccessDeps } from '../../admission/access/setup-access.ts';

export type EventRouteDeps = SetupAccessDeps & {
  readonly events: Pick<EventFinder, keyof EventFinder>;
  readonly store: ItemStore;
  readonly history: HistoryAccess;
  readonly sources: SourceLookup;
  /** Null turns subscriptions off. */
  readonly subscriptions: SubscriptionDeps | null;
  /** All names that the `source` of an item can have, with their spaces. */
  readonly senders: () => readonly string[];
  /** Null turns notices off. */
  readonly notices: Pick<Reporter, 'test' | 'outage' | 'reachedAt'> | null;
  /** PUBLIC_URL, without a slash at the end. */
  readonly publicUrl: string | null;
  /** See `OpenStore`. */
  readonly partitions: () => number;
  /** Of all instances, see `cursorsFor`. */
  readonly cursorSecret: () => Promise<Buffer>;
  /** Only with SITE. */
  readonly takeovers?: TakeoverHistory | undefined;
  /** Monotonic. */
  readonly nowMs: () => number;
};
