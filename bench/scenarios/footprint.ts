// What `npm run up` takes of a server, with npm and the launcher: idle, and the small deployment also under a steady load.
import { randomBytes } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Part } from '../../stack/part.ts';
import { ROOT } from '../../stack/root.ts';
import { waitFor } from '../../stack/wait.ts';
import { settingsForEvents } from '../candidate.ts';
import { familyCpuSeconds, familyMegabytes } from '../footprint.ts';
import { startEndpoint } from '../pushes.ts';
import type { Figure } from '../report.ts';
import type { Scenario, ScenarioContext } from '../scenario.ts';
import { pidsOf, type Workshop } from '../workshop.ts';

/** Until then, Node still compiles, and collects the garbage of its start. */
const SETTLE_MS = 60_000;
/** Long enough for the jobs that run once a minute. */
const IDLE_MS = 120_000;
const RATE = 200;
/** 240 MB of events, which is several trims and rewrites of its Redis. */
const LOAD_MS = 200_000;
const SAMPLE_EVERY_MS = 500;

export const footprint: Scenario = {
  name: 'footprint',
  title: 'Memory and CPU of the idle deployments, and of the small one at 200 real events a second',
  run: async (context) => [...(await measureDefault(context)), ...(await measureSmall(context))],
};

async function measureDefault({ workshop, say }: ScenarioContext): Promise<Figure[]> {
  say('the default deployment, idle');
  await using up = (await startUp(workshop, 'default', [], {})).part;
  return await measureIdle('default', up);
}

async function measureSmall({ workshop, say }: ScenarioContext): Promise<Figure[]> {
  const endpoint = await startEndpoint(workshop);
  writeFileSync(join(workshop.dir, 'push.secret'), randomBytes(32).toString('base64'));
  const push = { url: endpoint.url, secretFile: 'push.secret', allow: ['127.0.0.1'] };
  const file = join(workshop.dir, 'pushed.json');
  writeFileSync(file, JSON.stringify({ subscriptions: { receiver: { from: 'beginning', push } } }));
  const env = { ...settingsForEvents(workshop, 'small'), SUBSCRIPTIONS_FILE: file };
  say('the small deployment, idle with a pushed subscription');
  const { part, url } = await startUp(workshop, 'small', ['--small'], env);
  const idle = await measureIdle('small', part);

  say(`${RATE} events a second`);
  const [pid = 0] = pidsOf([part]);
  const cpuBefore = familyCpuSeconds(pid);
  let peak = 0;
  const sampling = setInterval(() => (peak = Math.max(peak, familyMegabytes(pid))), SAMPLE_EVERY_MS);
  const job = { url, work: { kind: 'webhook' }, connections: 32, perSecond: RATE, seed: 'footprint' } as const;
  const { requests, seconds, statuses } = await workshop.load.run({ ...job, durationMs: LOAD_MS });
  const cpuShare = (familyCpuSeconds(pid) - cpuBefore) / seconds;
  // 200 is the response for a held one.
  const accepted = (statuses['201'] ?? 0) + (statuses['200'] ?? 0);
  await waitFor(() => endpoint.received() >= accepted, { timeoutMs: 300_000, what: 'the events were not pushed' });
  clearInterval(sampling);
  const trimmed = readFileSync(join(workshop.dir, 'small/logs/service.log'), 'utf8').split('trimmed a segment');
  if (trimmed.length === 1) throw new Error('No content has left Redis.');
  return [
    ...idle,
    { what: 'small, under load: events per second', value: accepted / seconds },
    { what: '… that were rejected', value: requests - accepted },
    { what: '… most memory, MB', value: peak },
    { what: '… CPU, % of a core', value: 100 * cpuShare },
  ];
}

async function measureIdle(name: string, up: Part): Promise<Figure[]> {
  const [pid = 0] = pidsOf([up]);
  await sleep(SETTLE_MS);
  const before = familyCpuSeconds(pid);
  await sleep(IDLE_MS);
  return [
    { what: `${name}, idle: CPU, % of a core`, value: (100 * (familyCpuSeconds(pid) - before)) / (IDLE_MS / 1_000) },
    { what: `${name}, idle: memory, MB`, value: familyMegabytes(pid) },
  ];
}

async function startUp(workshop: Workshop, name: string, flags: readonly string[], env: Record<string, string>) {
  const port = await workshop.ports.get(name);
  // npm with its own Node, which can be another one than that of the service.
  const { npm_node_execpath: node, npm_execpath: script } = process.env;
  const npm = node === undefined || script === undefined ? (['npm'] as const) : ([node, script] as const);
  const args = ['run', 'up', '--', ...flags, '--port', `${port}`, '--keep', join(workshop.dir, name)];
  const isUp = async (): Promise<boolean> =>
    readFileSync(join(workshop.dir, 'logs', `${name}.log`), 'utf8').includes('Ctrl-C');
  const part = await workshop.start(name, [...npm, ...args], isUp, { env, dir: ROOT });
  return { part, url: `http://127.0.0.1:${port}` };
}
