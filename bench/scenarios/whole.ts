// What a user gets: posts and webhooks through nginx with every process running, compared with stores that also keep three copies.
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { listSegments } from '../../src/features/archive/format/names.ts';
import { Gatherer } from '../../src/archiver/gatherer.ts';
import { FolderStore } from '../../src/lib/object-store/folder-store.ts';
import { NO_ID } from '../../src/model/log-id.ts';
import { startSmallStack } from '../../stack/small-stack.ts';
import type { Stack } from '../../stack/stack.ts';
import { type Candidate, instanceOf, settingsForEvents, startCandidates, startOurs } from '../candidate.ts';
import { rowsByName } from '../compare.ts';
import type { Work } from '../load-job.ts';
import {
  comparedRows,
  cpuOfAll,
  cpuOfRole,
  type Figure,
  perSecond,
  perSecondOfTurn,
  type Row,
  spread,
} from '../report.ts';
import type { Scenario } from '../scenario.ts';
import { compareSustained } from '../sustained.ts';
import { pidsOf, type Workshop } from '../workshop.ts';

const POST_PEERS = ['postgres-replicated', 'jetstream', 'plain'];
const WEBHOOK_PEERS = ['postgres-replicated', 'jetstream', 'postgres'];
/** The archiver works every ten seconds. */
const TURN_MS = 10_000;
const MAX_ROUNDS = 3;
const ROLES = { api: 'the instance', archiver: 'the archiver', redis: 'Redis and its helpers', nginx: 'nginx' };

type Kind = {
  readonly name: string;
  readonly work: Work;
  readonly peers: readonly string[];
  readonly warmUpRequests: number;
};

/** After 10,000 requests, the compiler still takes a fifth of an instance. Duplicates and small posts share most code with posts. */
const KINDS: readonly Kind[] = [
  { name: 'real posts', work: { kind: 'event' }, peers: POST_PEERS, warmUpRequests: 40_000 },
  { name: 'their duplicates', work: { kind: 'repeated', events: 200 }, peers: POST_PEERS, warmUpRequests: 10_000 },
  {
    name: 'posts of 200 bytes',
    work: { kind: 'save', contentBytes: 200, as: 'object' },
    peers: POST_PEERS,
    warmUpRequests: 10_000,
  },
  { name: 'real webhooks', work: { kind: 'webhook' }, peers: [...WEBHOOK_PEERS, 'small'], warmUpRequests: 40_000 },
];

export const whole: Scenario = {
  name: 'whole',
  title: 'Posts and webhooks through nginx and into the archive, compared with other stores of three copies',
  async run({ workshop, times, say }) {
    const peers = await startCandidates(workshop, [...new Set([...POST_PEERS, ...WEBHOOK_PEERS])], say);
    const stack = await startOurs(workshop, { archivers: 1, env: settingsForEvents(workshop, 'whole') }, 'whole');
    const [ours, ...others] = [wholeOf(stack, workshop), await startSmall(workshop), ...peers];
    const figures: Figure[] = [];
    for (const { name, work, peers: names, warmUpRequests } of KINDS) {
      say(`${name}, with everything running`);
      const candidates = [ours, ...others.filter((other) => names.includes(other.name))];
      const turns = { rounds: Math.min(times.rounds, MAX_ROUNDS), durationMs: TURN_MS, warmUpRequests };
      const rows = await compareSustained({ connections: 32, work }, candidates, turns, workshop.load);
      const row = rowsByName(rows, work.kind === 'repeated' ? /^(201|409)$/ : undefined);
      figures.push(...figuresOf(name, row('whole'), rows.slice(1)));
    }
    return figures;
  },
};

function figuresOf(kind: string, ours: Row, others: readonly Row[]): Figure[] {
  return [
    ...others.map((other) => comparedRows(`${kind} per second`, ours, other, perSecond)),
    { what: '… in a burst of ten seconds', value: spread(ours, perSecondOfTurn).median },
    ...others.map((other) => comparedRows('CPU of one, µs', ours, other, cpuOfAll)),
    ...Object.entries(ROLES).map(([role, name]) => ({
      what: `… only ${name}`,
      value: spread(ours, cpuOfRole(role)).median,
    })),
  ];
}

function wholeOf(stack: Stack, workshop: Workshop): Candidate {
  const { url, archivers, redis, nginx } = stack;
  const api = instanceOf(stack).pids['api'] ?? [];
  return {
    name: 'whole',
    url,
    pids: { api, archiver: pidsOf(archivers), redis: pidsOf(redis.parts), nginx: pidsOf([nginx]) },
    hasCaughtUp: (sinceMs) => hasArchived(archivers[0]?.url ?? '', sinceMs),
    doLateWork: gathering(join(workshop.dir, 'whole/archive'), 'archiver'),
  };
}

async function startSmall(workshop: Workshop): Promise<Candidate> {
  let archiverUrl = '';
  const options = { dir: join(workshop.dir, 'small'), env: settingsForEvents(workshop, 'small') };
  const stack = workshop.use(
    await startSmallStack({ ...options, onArchivers: ([archiver]) => (archiverUrl = archiver?.url ?? '') }),
  );
  const pids = { all: pidsOf(stack.parts) };
  return {
    name: 'small',
    url: stack.url,
    pids,
    hasCaughtUp: (sinceMs) => hasArchived(archiverUrl, sinceMs),
    doLateWork: gathering(join(options.dir, 'archive'), 'all'),
  };
}

/** The archiver gathers search filters once an hour. So its code runs here after each turn, for the segments of that turn. */
function gathering(folder: string, role: string): () => Promise<Record<string, number>> {
  const files = new FolderStore(folder);
  const gatherer = new Gatherer(files);
  return async () => {
    if (!existsSync(join(folder, 'archive.json'))) throw new Error(`${folder} has no archive`);
    const names = existsSync(join(folder, 'items')) ? readdirSync(join(folder, 'items')) : [];
    const partitions = names.map(Number).map((partition) => ({
      partition,
      expired: NO_ID,
      catalog: { allAfter: (id: string) => listSegments(files, partition, id) },
    }));
    const before = process.cpuUsage();
    await gatherer.gather(partitions, () => true);
    const { user, system } = process.cpuUsage(before);
    return { [role]: (user + system) / 1e6 };
  };
}

export async function hasArchived(url: string, sinceMs: number): Promise<boolean> {
  const metrics = await (await fetch(`${url}/metrics`)).text();
  return Number(/^\w*archive_lag_seconds(?:\{.*\})? (\S+)$/m.exec(metrics)?.[1]) * 1_000 < sinceMs;
}
