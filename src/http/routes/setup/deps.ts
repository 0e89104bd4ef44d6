// What the routes of the stored configuration need from outside.
import type { SubscriptionDeps } from '../../../features/delivery/ports.ts';
import type { SetupAccessDeps } from '../../admission/access/setup-access.ts';
import type { WebhookSaveDeps } from '../webhooks/webhook-save.ts';

export type SetupRouteDeps = SetupAccessDeps &
  WebhookSaveDeps & {
    /** Null turns subscriptions off. */
    readonly subscriptions: SubscriptionDeps | null;
  };
