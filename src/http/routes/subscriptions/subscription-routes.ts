// All routes of subscriptions.
import type { FastifyInstance } from 'fastify';
import { SubscriptionWarnings } from '../../../features/delivery/subscription-warnings.ts';
import type { AppDeps } from '../../app-deps.ts';
import { errorRoutes } from '../history/error-routes.ts';
import { sentRequestRoute } from '../history/sent-request-route.ts';
import { timelineRoute } from '../history/timeline-route.ts';
import { withholdingSecrets } from '../withholding.ts';
import { actionRoutes } from './action-routes.ts';
import { contentRoute } from './content-route.ts';
import { historyRoutes } from './item-history.ts';
import { itemPage } from '../pages/item-page.ts';
import { logWarnings } from './log-warnings.ts';
import { pullRoutes } from './pull-routes.ts';
import { stateRoutes } from './state-routes.ts';
import { tokenRoute } from './token-route.ts';

export async function subscriptionRoutes(app: FastifyInstance, deps: AppDeps): Promise<void> {
  if (deps.subscriptions === null) return;
  const all = { ...deps, ...deps.subscriptions, warnings: new SubscriptionWarnings(deps) };
  const stopLogging = logWarnings(all.consumers, all.warnings, deps.logger);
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
  timelineRoute(app, { ...all, evidence: reading.evidence });
  sentRequestRoute(app, reading);
  await app.register(itemPage, reading);
}
