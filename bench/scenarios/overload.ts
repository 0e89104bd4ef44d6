// A loud source sends a short burst. Then it offers more than the machine can save, while a quiet one posts twice a second.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { startSmallStack } from '../../stack/small-stack.ts';
import { type Stack, startStack } from '../../stack/stack.ts';
import { waitFor } from '../../stack/wait.ts';
import { capacityOf, isAcknowledged, offer, offerAside, send, type Sent, webhooksTo } from '../burst.ts';
import { cpuSeconds } from '../cpu.ts';
import { familyMegabytes } from '../footprint.ts';
import type { Figure } from '../report.ts';
import type { Scenario, ScenarioContext } from '../scenario.ts';
import { SECRET } from '../webhook-sender.ts';
import { pidsOf } from '../workshop.ts';
import { hasArchived } from './whole.ts';

const SENDERS = 256;
const WARM_UP_MS = 5_000;
/** Two rounds of the archiver. */
const CAPACITY_MS = 20_000;
const BURST_MS = 40_000;
/** GitHub's timeout. */
const SHORT_BURST = { webhooks: 1_800, giveUpMs: 10_000 };
const FACTORS = [1, 2, 4];
const QUIET_PER_SECOND = 2;
const NORMAL_MS = 250;
const DEPLOYMENTS = ['Sentinel', 'small'] as const;

type Name = (typeof DEPLOYMENTS)[number];
const partOf = (name: Name, load: number | 'burst'): string => `${name.toLowerCase()}-${load}`;
const partsOf = (name: Name): string[] => ['burst' as const, ...FACTORS].map((load) => partOf(name, load));

export const overload: Scenario = {
  name: 'overload',
  title: 'One source sends a short burst, and then 1, 2 and 4 times the capacity, beside a quiet one',
  parts: DEPLOYMENTS.flatMap(partsOf),
  async run(context) {
    const figures: Figure[] = [];
    for (const name of DEPLOYMENTS)
      if (partsOf(name).some(context.wants)) figures.push(...(await measure(name, context)));
    return figures;
  },
};

async function measure(name: Name, { workshop, wants, say }: ScenarioContext): Promise<Figure[]> {
  const file = join(workshop.dir, 'sources.json');
  const source = { verify: { scheme: 'github', secretFile: 'sender.secret' } };
  writeFileSync(join(workshop.dir, 'sender.secret'), SECRET);
  writeFileSync(file, JSON.stringify({ sources: { loud: source, quiet: source } }));
  let archiverUrl = '';
  const options = {
    dir: join(workshop.dir, name),
    env: { SOURCES_FILE: file, HOLD_URL: join(workshop.dir, `${name}-holding`) },
    onArchivers: ([archiver]: readonly { url: string }[]) => (archiverUrl = archiver?.url ?? ''),
  };
  await using stack = await (name === 'small'
    ? startSmallStack(options)
    : startStack({ ...options, instances: 2, archivers: 1 }));
  const { host, port: portText } = new URL(stack.url);
  const port = Number(portText);
  const loud = webhooksTo(host, 'loud');
  const [pid = 0] = pidsOf(stack.parts.filter((part) => /^(?:service|instance)/.test(part.name)));
  const burstIfWanted = async (when: string): Promise<Figure[]> =>
    wants(partOf(name, 'burst')) ? shortBurst(`${name}, ${when}`, port, loud) : [];

  const figures = await burstIfWanted('just started');
  say(`${name}: the capacity`);
  await capacityOf(port, loud, SENDERS, WARM_UP_MS);
  const cpuAtCapacity = startCpuCount(stack);
  const capacity = await capacityOf(port, loud, SENDERS, CAPACITY_MS);
  figures.push({ what: `${name}: capacity, webhooks per second`, value: capacity }, ...cpuAtCapacity());
  figures.push(...(await burstIfWanted('warm')));
  for (const factor of FACTORS.filter((one) => wants(partOf(name, one)))) {
    const idleMs = performance.now();
    await waitFor(() => hasArchived(archiverUrl, performance.now() - idleMs), {
      timeoutMs: 300_000,
      everyMs: 500,
      what: 'the archiver did not catch up',
    });
    say(`${name}: ${factor} times the capacity`);
    const quiet = await offerAside({ host, port, source: 'quiet', perSecond: QUIET_PER_SECOND, durationMs: BURST_MS });
    const endMs = performance.now() + BURST_MS;
    const cpuInBurst = startCpuCount(stack);
    const [ofLoud, ofQuiet] = await Promise.all([offer(port, loud, factor * capacity, BURST_MS), quiet.sent]);
    const seconds = (performance.now() - endMs + BURST_MS) / 1_000;
    const cpu = cpuInBurst();
    const isNormal = (sent: Sent): boolean => isAcknowledged(sent) && sent.tookMs < NORMAL_MS;
    await waitFor(async () => isNormal(await send(port, loud())), { timeoutMs: 60_000, what: 'it did not recover' });
    const acknowledged = ofLoud.filter(isAcknowledged).length;
    const refused = ofLoud.filter(({ status }) => status === 503);
    figures.push(
      { what: `${name}, ${factor} ×: offered per second`, value: (1_000 * ofLoud.length) / BURST_MS },
      { what: '… acknowledged, % of the capacity', value: (100 * acknowledged) / seconds / capacity },
      { what: '… neither 2xx nor 503, % of all', value: 100 - (100 * (acknowledged + refused.length)) / ofLoud.length },
      { what: '… p99 of a 503, ms', value: p99Of(refused) },
      { what: '… lost by the quiet source', value: ofQuiet.length - ofQuiet.filter(isAcknowledged).length },
      { what: '… p99 of the quiet source, ms', value: p99Of(ofQuiet) },
      { what: '… seconds until it is normal again', value: (performance.now() - endMs) / 1_000 },
      { what: '… memory of an instance at the end, MB', value: familyMegabytes(pid) },
      ...cpu,
    );
  }
  return figures;
}

const secondsOf = (pids: number[]): number => pids.reduce((sum, pid) => sum + cpuSeconds(pid), 0);

/** The load and nginx need more of the cores as the offer grows, and the service has only the rest. */
function startCpuCount({ nginx, instances }: Pick<Stack, 'nginx' | 'instances'>): () => Figure[] {
  const read = (): Record<string, number> => {
    const { user, system } = process.cpuUsage();
    return { load: (user + system) / 1e6, nginx: secondsOf(pidsOf([nginx])), instances: secondsOf(pidsOf(instances)) };
  };
  const [before, startedMs] = [read(), performance.now()];
  return () =>
    Object.entries(read()).map(([role, seconds]) => ({
      what: `… CPU, % of a core: ${role}`,
      value: (100_000 * (seconds - (before[role] ?? 0))) / (performance.now() - startedMs),
    }));
}

async function shortBurst(name: string, port: number, next: () => Buffer): Promise<Figure[]> {
  const { webhooks, giveUpMs } = SHORT_BURST;
  const all = await Promise.all(Array.from({ length: webhooks }, next).map((one) => send(port, one, giveUpMs)));
  return [
    { what: `${name}: lost of ${webhooks} at once`, value: webhooks - all.filter(isAcknowledged).length },
    { what: '… the slowest response, ms', value: Math.max(...all.map(({ tookMs }) => tookMs)) },
  ];
}

const p99Of = (all: readonly Sent[]): number =>
  all.map(({ tookMs }) => tookMs).toSorted((a, b) => a - b)[Math.floor(0.99 * all.length)] ?? 0;
