// What delivery offers to routes.
import type { Deliveries } from './deliveries.ts';
import type { SubscriptionConfig } from './subscription-file.ts';
import type { SwapToken } from './token-slots.ts';

export type SubscriptionDeps = {
  /** The current ones by name. */
  readonly subscriptionConfigs: () => ReadonlyMap<string, SubscriptionConfig>;
  readonly deliveries: Deliveries;
  /** By default in the memory of this instance. */
  readonly swapToken?: SwapToken;
  readonly onBusyPushWorker?: () => void;
  /** Recognises items that the push workers send to this service itself. */
  readonly pushMark: string | null;
};
