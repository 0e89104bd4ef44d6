// All Redis nodes lose their disks at the worst moment, just before the next journal file. How much does a rebuild lack?
import { readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { SOURCES } from '../../stack/events.ts';
import { pour } from '../../stack/pour.ts';
import type { Stack } from '../../stack/stack.ts';
import { waitFor } from '../../stack/wait.ts';
import { startOurs } from '../candidate.ts';
import { cpuSeconds } from '../cpu.ts';
import { compared, type Figure } from '../report.ts';
import type { Scenario } from '../scenario.ts';
import { pidsOf } from '../workshop.ts';

/** Too few for a segment, so only the journal has them. */
const WARM_UP_EVENTS = 3_000;
const EARLIER_EVENTS = 13_000;
/** A larger burst between two journal files would go straight into segments. */
const EVENTS_PER_FILE = 2_500;
const PAUSE_MS = 20;
/** The archiver writes a journal file every ten seconds. */
const KILL_AFTER_FILE_MS = 9_500;

type Acknowledged = { readonly id: string; readonly atMs: number };

export const rebuild: Scenario = {
  name: 'rebuild',
  title: 'What is missing after Redis is rebuilt from the archive',
  async run({ workshop }) {
    const env = { SOURCES_FILE: join(workshop.dir, 'sources.json') };
    writeFileSync(env.SOURCES_FILE, JSON.stringify({ sources: SOURCES }));
    const dir = join(workshop.dir, 'ours');
    const lost = await startOurs(workshop, { env, archivers: 1 });
    await sendAndJournal(lost, 0, WARM_UP_EVENTS);
    const journalCost = await sendAndJournal(lost, WARM_UP_EVENTS, EARLIER_EVENTS);

    const acknowledged: Acknowledged[] = [];
    const sending = sendUntilKilled(lost, acknowledged);
    await untilNextFileIsNear(join(dir, 'archive/journal'));
    const killedAtMs = performance.now();
    await Promise.all(lost.parts.map((part) => part.kill()));
    await sending;
    await lost.stop();
    rmSync(join(dir, 'redis'), { recursive: true });

    const { url } = await startOurs(workshop, { env, archivers: 1 });
    const missing: Acknowledged[] = [];
    for (const one of acknowledged) if ((await statusOf(`${url}/v1/items/${one.id}`)) !== 200) missing.push(one);
    const { saved } = (await (await fetch(`${url}/v1/stats`)).json()) as { readonly saved: number };
    return [
      {
        what: 'seconds from the first missing event to the loss',
        value: (killedAtMs - (missing[0]?.atMs ?? killedAtMs)) / 1_000,
      },
      { what: 'missing events', value: missing.length },
      { what: 'events after the rebuild', value: saved },
      journalCost,
    ];
  },
};

/** Sends the events from `first` to before `end`, and waits until the journal has them. */
async function sendAndJournal(
  { url, archivers, instances, redis }: Stack,
  first: number,
  end: number,
): Promise<Figure> {
  const meters = [archivers, [...instances, ...redis.nodes]].map((parts) => {
    const seconds = (): number => pidsOf(parts).reduce((sum, pid) => sum + cpuSeconds(pid), 0);
    const before = seconds();
    return () => ((seconds() - before) * 1e6) / (end - first);
  });
  for (let next = first; next < end; next += EVENTS_PER_FILE) {
    const sent = Math.min(end, next + EVENTS_PER_FILE);
    await pour(url, { first: next, count: sent - next });
    const hasAll = async (): Promise<boolean> =>
      (await (await fetch(`${archivers[0]!.url}/metrics`)).text()).includes(`archive_journaled_items_total ${sent}\n`);
    await waitFor(hasAll, { what: 'the journal lacks events', everyMs: 1_000 });
  }
  const [journal = 0, save = 0] = meters.map((read) => read());
  return compared('CPU µs of the archiver for the journal', [journal], 'a save', [save]);
}

/** A sweep writes a file out of turn, and the wait then starts again. */
async function untilNextFileIsNear(journal: string): Promise<void> {
  const newest = (): string | undefined => readdirSync(journal).toSorted().at(-1);
  for (;;) {
    const before = newest();
    await waitFor(async () => newest() !== before, { what: 'the journal does not grow', everyMs: 10 });
    const written = newest();
    await sleep(KILL_AFTER_FILE_MS);
    if (newest() === written) return;
  }
}

async function sendUntilKilled({ url }: Stack, acknowledged: Acknowledged[]): Promise<void> {
  for (let first = EARLIER_EVENTS; ; first++) {
    const poured = await pour(url, { first, count: 1, connections: 1 }).catch(() => null);
    if (poured === null) return;
    const [id] = poured.ids;
    if (id !== undefined) acknowledged.push({ id, atMs: performance.now() });
    await sleep(PAUSE_MS);
  }
}

async function statusOf(url: string): Promise<number> {
  const response = await fetch(url);
  await response.arrayBuffer();
  return response.status;
}
