// GET /metrics/all: the metrics of several processes, for a Prometheus that cannot reach each of them.
import { Resolver } from 'node:dns/promises';
import type { FastifyInstance } from 'fastify';
import { installChecks } from '../server/checks.ts';
import { checkHost } from '../access/known-hosts.ts';

/** Prometheus gives up after 10 s. */
const LOOKUP_TIMEOUT_MS = 1_000;
const TIMEOUT_MS = 4_000;

/** `host` resolves to all containers of a service. */
export type MetricsTarget = { readonly job: string; readonly host: string; readonly port: number };

export function allMetricsRoute(
  app: FastifyInstance,
  { targets, allowedHosts }: { readonly targets: readonly MetricsTarget[]; readonly allowedHosts: readonly string[] },
): void {
  installChecks(app, [checkHost(allowedHosts)]);
  app.get('/metrics/all', { config: { isProbe: true } }, async (_request, reply) => {
    const pages = await Promise.all(targets.map(pagesOf));
    return reply.type('text/plain; version=0.0.4; charset=utf-8').send(pages.flat().join(''));
  });
}

/** Skips processes that do not respond. */
async function pagesOf({ job, host, port }: MetricsTarget): Promise<string[]> {
  const resolver = new Resolver({ timeout: LOOKUP_TIMEOUT_MS, tries: 1 });
  const addresses = await resolver.resolve4(host).catch(() => []);
  const pages = addresses.map(async (address) => {
    const response = await fetch(`http://${address}:${port}/metrics`, { signal: AbortSignal.timeout(TIMEOUT_MS) });
    return response.ok ? withLabels(await response.text(), `job="${job}",instance="${address}:${port}"`) : '';
  });
  return (await Promise.allSettled(pages)).flatMap((page) => (page.status === 'fulfilled' ? [page.value] : []));
}

/** Adds labels to each series. Removes HELP and TYPE lines, because several pages would repeat them. */
export const withLabels = (text: string, labels: string): string =>
  text
    .replace(/^#.*\n/gm, '')
    .replace(
      /^(\w+)(\{)?/gm,
      (_, name: string, brace?: string) => `${name}{${labels}${brace === undefined ? '}' : ','}`,
    );
