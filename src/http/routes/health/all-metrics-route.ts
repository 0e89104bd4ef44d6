// GET /metrics/all: the metrics of several processes, for a Prometheus that cannot reach each of them.
import { Resolver } from 'node:dns/promises';
import { isIPv4 } from 'node:net';
import type { FastifyInstance } from 'fastify';
import { checkHost } from '../../admission/access/known-hosts.ts';
import { installChecks } from '../../server/checks.ts';
import { sendMetrics } from './metrics-response.ts';

const LOOKUP_TIMEOUT_MS = 1_000;
/** Including the lookups. Prometheus gives up after 5 s in the manual, and nginx may need 1.5 s to find this instance. */
const TIMEOUT_MS = 3_000;
/** The processes are on one machine. */
const UNCOMPRESSED = { 'accept-encoding': 'identity' };

const UP = '# HELP up 1 if the metrics of this process could be read.\n# TYPE up gauge\nup';

/** `host` is an IP address, or a name that resolves to all containers of a service. */
export type MetricsTarget = { readonly job: string; readonly host: string; readonly port: number };

export function allMetricsRoute(
  app: FastifyInstance,
  { targets, allowedHosts }: { readonly targets: readonly MetricsTarget[]; readonly allowedHosts: readonly string[] },
): void {
  installChecks(app, [checkHost(allowedHosts)]);
  app.get('/metrics/all', { config: { isProbe: true } }, async (_request, reply) => {
    const pages = await Promise.all(targets.map(pagesOf));
    return sendMetrics(reply, merged(pages.flat()));
  });
}

/** A process that does not respond has only `up`, as if Prometheus had asked it directly. */
async function pagesOf({ job, host, port }: MetricsTarget): Promise<string[]> {
  const signal = AbortSignal.timeout(TIMEOUT_MS);
  const resolver = new Resolver({ timeout: LOOKUP_TIMEOUT_MS, tries: 1 });
  signal.addEventListener('abort', () => resolver.cancel());
  const addresses = isIPv4(host) ? [host] : await resolver.resolve4(host).catch(() => []);
  return Promise.all(
    addresses.map(async (address) => {
      const text = await fetch(`http://${address}:${port}/metrics`, { signal, headers: UNCOMPRESSED })
        .then((response) => (response.ok ? response.text() : null))
        .catch(() => null);
      const page = text === null ? `${UP} 0` : `${UP} 1\n${text}`;
      return withLabels(page, `job="${job}",instance="${address}:${port}"`);
    }),
  );
}

const withLabels = (text: string, labels: string): string =>
  text.replace(
    /^(\w+)(\{)?/gm,
    (_, name: string, brace?: string) => `${name}{${labels}${brace === undefined ? '}' : ','}`,
  );

/** The format allows one HELP and one TYPE line for each metric, and all its series must follow them. */
function merged(pages: readonly string[]): string {
  const metrics = new Map<string, string[]>();
  for (const page of pages) {
    for (const block of page.split(/^(?=# HELP )/m)) {
      const lines = block.split('\n').filter((line) => line !== '');
      const name = lines[0]?.split(' ')[2] ?? '';
      const earlier = metrics.get(name);
      metrics.set(name, earlier?.concat(lines.filter((line) => !line.startsWith('#'))) ?? lines);
    }
  }
  return [...metrics.values()].map((lines) => `${lines.join('\n')}\n`).join('');
}
