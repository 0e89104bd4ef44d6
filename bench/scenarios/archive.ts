// Real events flow through a Redis of 64 MB into the archive. Compared with a service that keeps all of them in Redis.
import { execFile } from 'node:child_process';
import { globSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { segmentIn } from '../../src/features/archive/format/names.ts';
import { event, SOURCES } from '../../stack/events.ts';
import type { Part } from '../../stack/part.ts';
import { pour } from '../../stack/pour.ts';
import { ROOT } from '../../stack/root.ts';
import type { Stack, StackOptions } from '../../stack/stack.ts';
import { startOurs } from '../candidate.ts';
import { cpuSeconds } from '../cpu.ts';
import { memoryWithoutLogs } from '../redis-memory.ts';
import { compared, type Figure } from '../report.ts';
import type { Scenario } from '../scenario.ts';
import { searchFigures } from '../search.ts';
import { pidsOf, type Workshop } from '../workshop.ts';

const SIZES = [20_000, 200_000];
/** Until then, V8 compiles. */
const WARM_UP_ITEMS = 5_000;
/** All of them have left a Redis of 64 MB. Each subscription reads them once; the first one only warms up. */
const REPLAYED_ITEMS = 10_000;
const REPLAYS = ['first', 'second', 'third', 'fourth'];

export const archive: Scenario = {
  name: 'archive',
  title: 'Memory, disk and CPU time of 200,000 real events in the archive',
  async run({ workshop, items: most, say }) {
    const sizes = SIZES.filter((size, i) => i === 0 || size <= most);
    const plain = await start(workshop, 'plain', { redisArgs: ['--maxmemory', '1gb'] });
    const small = await start(workshop, 'small', { redisArgs: ['--maxmemory', '64mb'], archivers: 1 });
    for (const stack of [plain, small]) await send(stack, 0, WARM_UP_ITEMS);
    const save = await cpuTimes(plain, SIZES[0]! - WARM_UP_ITEMS, () => send(plain, WARM_UP_ITEMS, SIZES[0]!));

    const figures: Figure[] = [];
    for (const [i, size] of sizes.entries()) {
      const half = size / 2;
      await send(small, sizes[i - 1] ?? WARM_UP_ITEMS, half);
      const halfBytes = await memoryOfOldItems(small);
      const times = await cpuTimes(small, half, () => send(small, half, size));
      const bytes = await memoryOfOldItems(small);
      say(`${size.toLocaleString('en')} items are saved`);
      const archiving = times.archiver + Math.max(0, times.redis - save.redis);
      const own: Figure[] = [
        // The first item of each of the 49,152 hashes of the index also pays for the hash.
        { what: 'bytes of memory for each old item', value: bytes / size },
        { what: 'the same for the second half of them', value: (bytes - halfBytes) / half },
        compared('CPU µs of archiving, with its part in Redis', [archiving], 'a save', [save.all]),
        { what: 'most MB of the instance', value: peakMegabytes(small.instances[0]!) },
        { what: 'most MB of the archiver', value: peakMegabytes(small.archivers[0]!) },
        ...(await diskFigures(small, size)),
        ...(await searchFigures(small, size)),
      ];
      figures.push(...own.map((figure) => ({ ...figure, what: `${size.toLocaleString('en')} items: ${figure.what}` })));
    }
    const replayed = await replayFigure(small, plain);
    await Promise.all([small.stop(), plain.stop()]);
    return [...figures, replayed, await smallIndexFigure(workshop)];
  },
};

/** A Redis of 64 MB never holds the millions of items for which the default index has room. */
async function smallIndexFigure(workshop: Workshop): Promise<Figure> {
  const options = { redisArgs: ['--maxmemory', '64mb'], archivers: 1, env: { INDEX_BUCKETS: '256' } };
  const stack = await start(workshop, 'small-index', options);
  const size = SIZES[0]!;
  await send(stack, 0, size);
  const what = `${size.toLocaleString('en')} items: bytes of memory for each old item, with INDEX_BUCKETS=256`;
  return { what, value: (await memoryOfOldItems(stack)) / size };
}

function start(workshop: Workshop, name: string, options: Omit<StackOptions, 'dir'>): Promise<Stack> {
  const { dir } = workshop;
  const env = { SOURCES_FILE: join(dir, 'sources.json'), SUBSCRIPTIONS_FILE: join(dir, 'subscriptions.json') };
  const subscriptions = Object.fromEntries(REPLAYS.map((one) => [one, { from: 'beginning' }]));
  writeFileSync(env.SOURCES_FILE, JSON.stringify({ sources: SOURCES }));
  writeFileSync(env.SUBSCRIPTIONS_FILE, JSON.stringify({ subscriptions }));
  // The CPU time of a process that has ended is not counted, so rewrites of the append-only file would count only in part.
  const redisArgs = ['--auto-aof-rewrite-percentage', '0', ...(options.redisArgs ?? [])];
  return startOurs(workshop, { ...options, env: { ...env, ...options.env }, redisArgs }, name);
}

/** In microseconds for each item. `all` also has the instance. */
async function cpuTimes({ instances, archivers, redis }: Stack, items: number, work: () => Promise<void>) {
  const meters = [instances, archivers, redis.nodes].map((parts) => {
    const seconds = (): number => pidsOf(parts).reduce((sum, pid) => sum + cpuSeconds(pid), 0);
    const before = seconds();
    return () => ((seconds() - before) * 1e6) / items;
  });
  await work();
  const [instance = 0, archiver = 0, nodes = 0] = meters.map((read) => read());
  return { archiver, redis: nodes, all: instance + archiver + nodes };
}

/** Sends the events from `first` to before `end`. */
async function send({ instances: [instance] }: Stack, first: number, end: number): Promise<void> {
  const { ids, statuses } = await pour(instance!.url, { first, count: end - first });
  if (ids.includes(undefined)) throw new Error(`Some events were rejected: ${JSON.stringify(statuses)}`);
}

const memoryOfOldItems = async ({ redis }: Stack): Promise<number> => memoryWithoutLogs(await redis.masterNode());

function peakMegabytes(part: Part): number {
  const status = readFileSync(`/proc/${part.pid}/status`, 'utf8');
  return Number(/^VmHWM:\s*(\d+)/m.exec(status)?.[1]) / 1_000;
}

/** After a sweep, which deletes the journal files whose items are in segments. The archiver does that every hour. */
async function diskFigures({ archivers: [archiver] }: Stack, items: number): Promise<Figure[]> {
  const { settings: env } = archiver!;
  await promisify(execFile)(process.execPath, ['src/archiver/command.ts', 'sweep'], { cwd: ROOT, env });
  const cwd = env['ARCHIVE_URL']!;
  const files = globSync('**/*.zst', { cwd }).map((name) => ({ name, size: statSync(join(cwd, name)).size }));
  const bytes = files.reduce((sum, { size }) => sum + size, 0);
  const bodies = Array.from({ length: 2_000 }, (_, n) => Buffer.byteLength(event(n).body));
  const bodyBytes = bodies.reduce((sum, length) => sum + length) / bodies.length;
  const segments = files.flatMap((file) => segmentIn(file) ?? []);
  const sumOf = (name: 'size' | 'items'): number => segments.reduce((sum, one) => sum + one[name], 0);
  return [
    compared('bytes on disk for each old item', [sumOf('size') / sumOf('items')], 'its body', [bodyBytes]),
    compared('the same for all items, with the journal of the newest', [bytes / items], 'its body', [bodyBytes]),
  ];
}

async function replayFigure(archived: Stack, plain: Stack): Promise<Figure> {
  const [fromArchive, fromRedis]: [number[], number[]] = [[], []];
  for (const name of REPLAYS) {
    fromArchive.push((await cpuTimes(archived, REPLAYED_ITEMS, () => replay(archived, name))).all);
    fromRedis.push((await cpuTimes(plain, REPLAYED_ITEMS, () => replay(plain, name))).all);
  }
  return compared('CPU µs to replay an item from the archive', fromArchive.slice(1), 'from Redis', fromRedis.slice(1));
}

async function replay({ instances: [instance] }: Stack, name: string): Promise<void> {
  let done: string[] = [];
  for (let count = 0; count < REPLAYED_ITEMS; count += done.length) {
    const response = await fetch(`${instance!.url}/v1/subscriptions/${name}/pull`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ max: 100, done, waitSeconds: 1 }),
    });
    if (!response.ok) throw new Error(`A pull returned ${response.status}: ${await response.text()}`);
    const { deliveries } = (await response.json()) as { readonly deliveries: readonly { receipt: string }[] };
    done = deliveries.map(({ receipt }) => receipt);
  }
}
