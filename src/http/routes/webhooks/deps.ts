// What the routes of webhooks need from outside.
import type { KeepDeps } from '../../../features/rejected/keep-rejected.ts';
import type { SubscriptionDeps } from '../../../features/delivery/ports.ts';
import type { SetupDeps } from '../../../features/setup/ports.ts';
import type { KeyCheck } from '../../../features/auth/keyring.ts';
import type { ProxyDeps } from '../../admission/access/forwarded.ts';
import type { Floods } from '../../admission/overload/floods.ts';
import type { CorsOrigins } from '../../admission/access/cors.ts';
import type { WebhookSaveDeps } from './webhook-save.ts';

export type WebhookRouteDeps = WebhookSaveDeps &
  KeepDeps &
  ProxyDeps & {
    readonly floods: Floods;
    /** Null turns subscriptions off. */
    readonly subscriptions: SubscriptionDeps | null;
    readonly setup: SetupDeps;
    /** Null turns authentication off. */
    readonly keys: KeyCheck | null;
    readonly corsOrigins: CorsOrigins;
  };
