// Counts the 5xx that nginx sends by itself, and reports afterwards, in the metric of the instance's own responses.
import type { IncomingMessage } from 'node:http';
import type { FastifyInstance } from 'fastify';
import type { CommonMetrics } from '../../../lib/observability/common-metrics.ts';
import { labelsOf, PROXY_ERRORS, UNKNOWN_ROUTE } from '../../server/request-log.ts';
import { routedUrl } from '../../server/request/sub-path.ts';

export const FAILURE_REPORT = '/problem/failed-request?';

type Route = { readonly url: string; readonly methods: readonly string[]; readonly isProbe: boolean };

/** The request that a report is about. A busy nginx reports one in sixteen. */
export function reportedIn({ headers }: IncomingMessage) {
  const [method = '', url = ''] = String(headers['x-refused-request']).split(/ +/);
  return { method, url, count: headers['x-refused-count'] === '16' ? 16 : 1 };
}

/** Call it before any route is registered. The returned function counts a report. */
export function countProxyFailures(app: FastifyInstance, metrics: CommonMetrics): (report: IncomingMessage) => void {
  const routes: Route[] = [];
  app.addHook('onRoute', ({ method, url, config }) => {
    const methods = [method].flat();
    // That route only responds with 405.
    if (!methods.includes('TRACE')) routes.push({ url, methods, isProbe: config?.isProbe === true });
  });
  return (report) => {
    const query = new URLSearchParams(report.url?.slice(FAILURE_REPORT.length));
    const [status, seconds] = [Number(query.get('status')), Number(query.get('seconds'))];
    if (![500, ...PROXY_ERRORS].includes(status) || !Number.isFinite(seconds)) return;
    const { method, url, count } = reportedIn(report);
    const route = routeOf(routes, method, routedUrl({ method, url, headers: {} }));
    if (route?.isProbe === true) return;
    const labels = labelsOf(method, route?.url ?? UNKNOWN_ROUTE, status);
    for (let i = 0; i < count; i++) metrics.httpRequestDuration.observe(labels, seconds);
  };
}

const segmentsOf = (url: string): string[] => (url.split('?', 1)[0] ?? '').split('/').filter(Boolean);

/** Fastify's router finds the handler of a URL, but does not name its route. Like it, this prefers a route without parameters. */
function routeOf(routes: readonly Route[], method: string, url: string): Route | undefined {
  const sent = segmentsOf(url);
  const fitting = routes.filter((route) => {
    const segments = segmentsOf(route.url);
    const fits = (segment: string, i: number): boolean => segment.startsWith(':') || segment === sent[i];
    return route.methods.includes(method) && segments.length === sent.length && segments.every(fits);
  });
  return fitting.find((route) => !route.url.includes(':')) ?? fitting[0];
}
