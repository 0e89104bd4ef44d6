// All routes of subscriptions.
import type { FastifyInstance } from 'fastify';
import { SubscriptionWarnings } from '../../../features/delivery/subscription-warnings.ts';
import { errorRoutes } from './error-routes.ts';
import { sentRequestRoute } from './sent-request-route.ts';
import { timelineRoute } from './timeline-route.ts';
import { withholdingSecrets } from '../common/withholding.ts';
import { actionRoutes } from './action-routes.ts';
import { contentRoute } from './content-route.ts';
import { historyRoutes } from './item-history.ts';
import { itemPage } from './item-page.ts';
import { logWarnings } from '../../../features/delivery/log-warnings.ts';
import { pullRoutes } from './pull-routes.ts';
import { stateRoutes } from './state-routes.ts';
import { tokenRoute } from './token-route.ts';
import type { SubscriptionRouteDeps } from './deps.ts';

export async function subscriptionRoutes(app: FastifyInstance, deps: SubscriptionRouteDeps): Promise<void> {
  if (deps.subscriptions === null) return;
  const all = { ...deps, ...deps.subscriptions, warnings: new SubscriptionWarnings(deps) };
  const stopLogging = logWarnings(all.subscriptionConfigs, all.warnings, deps.logger);
  app.addHook('onClose', async () => stopLogging());
  // Filters and pushes need the stored items, so the routes that get `all` withhold secrets themselves.
  const reading = { ...all, ...withholdingSecrets(deps) };
  pullRoutes(app, all);
  contentRoute(app, all);
  stateRoutes(app, all);
  tokenRoute(app, all);
  actionRoutes(app, all);
  errorRoutes(app, all);
  historyRoutes(app, reading);
  timelineRoute(app, { ...all, history: reading.history });
  sentRequestRoute(app, reading);
  await app.register(itemPage, reading);
}
