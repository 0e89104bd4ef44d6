// The small application for health checks and metrics. The keeper, the archiver and the push workers load no other.
import fastify, { type FastifyInstance } from 'fastify';
import { problemPages } from '../pages/problem-pages.ts';
import { prepare, serverOptions } from '../../server/base-app.ts';
import { type HealthRouteDeps, healthRoutes, metricsRoute } from './ops-routes.ts';

export async function buildHealthApp(
  deps: HealthRouteDeps,
  addRoutes: (app: FastifyInstance) => void = () => {},
): Promise<FastifyInstance> {
  const app = fastify(serverOptions(deps));
  const addAllowedMethods = await prepare(app, deps, { tracer: null });
  problemPages(app);
  healthRoutes(app, { ...deps, showsReasons: () => true });
  metricsRoute(app, deps);
  addRoutes(app);
  addAllowedMethods();
  return app;
}
