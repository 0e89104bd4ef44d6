// Faults of what runs only under a high load: segment threads, and a backlog that several instances serve.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ArchiverPart } from '../../stack/archiver.ts';
import type { Part } from '../../stack/part.ts';
import { waitFor } from '../../stack/wait.ts';
import { ArchiveReader } from '../check/read-archive.ts';
import { freezeAt, metricOf, segmentsMore } from '../faults/archive.ts';
import type { Chaos } from '../faults/chaos.ts';
import { PUSHED } from '../journal/delivery-journal.ts';
import { askService } from '../load/ask-service.ts';
import { THREAD_FAULTS } from '../system/archiver/signals.ts';
import { isEarlier } from '../system/earlier-release.ts';
import { fact, failover, type Scenario } from './scenario.ts';

const THREADS_SEALED = 'segments of threads that Redis accepted';
const THREADS_FAILED = 'a thread that died, and one that hung';
const BUILT_IN_STOP = 'a thread that built a segment during the stop';
const STOP_FINISHED = 'a stop that finished its journal';
const SPREAD = 'a backlog that each instance served a share of';
const REPEATED = 'an item that was pushed again';
const EARLIER_SEALED = 'segments of the archiver of the previous release';
const BACKLOG_ITEMS = { ofArchive: 100, ofPush: 1_000 };
/** So the backlog lasts for seconds, and a worker always has open requests. */
const RESPONSE_MS = 400;
const SCALED = { scales: true, trims: true } as const;

export const SCALING: readonly Scenario[] = [
  {
    name: 'seal-thread-faults',
    what: 'three archivers seal on threads; one thread dies and one hangs, then the master and an archiver kill -9',
    ...SCALED,
    mustSee: [fact(THREADS_SEALED), fact(THREADS_FAILED), failover],
    async run(chaos) {
      await writeOnThreads(chaos, chaos.stack.archivers);
      for (const fault of THREAD_FAULTS) await failThread(chaos, fault);
      chaos.fact(THREADS_FAILED);
      const master = await chaos.master();
      const killed = await freezeAt(chaos, 'segment-written');
      await chaos.kill(master, killed);
      await chaos.failedOver(master);
      // The threads have connections of their own, which must find the new master.
      await threadsSealedMore(
        chaos,
        chaos.stack.archivers.filter((one) => one !== killed),
      );
    },
  },
  {
    name: 'seal-stop',
    what: 'the only archiver stopped while it has threads and a backlog',
    ...SCALED,
    mustSee: [fact(THREADS_SEALED), fact(BUILT_IN_STOP), fact(STOP_FINISHED)],
    async run(chaos) {
      const [archiver, ...others] = chaos.stack.archivers as [ArchiverPart, ...ArchiverPart[]];
      await Promise.all(others.map((one) => one.stop()));
      await writeOnThreads(chaos, [archiver]);
      await stopUnderBacklog(chaos, archiver);
    },
  },
  {
    name: 'push-spread',
    what: 'an instance and a push worker kill -9 while four instances serve the backlog of one push',
    ...SCALED,
    mustSee: [fact(SPREAD), fact(REPEATED)],
    run: killUnderBacklog,
  },
  {
    name: 'beside-previous-release',
    what: 'sealing threads and the same backlog, while two instances, two push workers and an archiver are of the previous release',
    ...SCALED,
    mixesReleases: true,
    mustSee: [fact(THREADS_SEALED), fact(EARLIER_SEALED), fact(SPREAD), fact(REPEATED)],
    async run(chaos) {
      const earlier = chaos.stack.archivers.find(isEarlier) as ArchiverPart;
      await writeOnThreads(
        chaos,
        chaos.stack.archivers.filter((one) => one !== earlier),
      );
      await Promise.all([segmentsMore(earlier, 'sealed', 3), killUnderBacklog(chaos)]);
      chaos.fact(EARLIER_SEALED);
    },
  },
];

const until = <T>(condition: () => T | Promise<T>, what: string) =>
  waitFor(condition, { timeoutMs: 60_000, everyMs: 200, what });

/** Returns a function that reads what this part has logged since now. */
function followLog({ logPath }: Part): () => string {
  const from = readFileSync(logPath).length;
  return () => readFileSync(logPath).toString('utf8', from);
}

/** A slow disk makes segments wait as a high load does, so the archivers start their threads by themselves. */
async function writeOnThreads(chaos: Chaos, archivers: readonly ArchiverPart[]): Promise<void> {
  const { signals } = chaos.archive;
  chaos.fault('slow the disk of the archive down');
  signals.isSlow = true;
  for (const one of archivers)
    await until(async () => (await metricOf(one, 'archive_seal_threads')) > 1, `${one.name} started too few threads`);
  signals.isSlow = false;
  await Promise.all(archivers.map((one) => threadsSealedMore(chaos, [one])));
  chaos.fact(THREADS_SEALED);
}

/** Waits until one of these has logged a segment that its own thread has built. */
async function threadsSealedMore(chaos: Chaos, archivers: readonly ArchiverPart[]): Promise<void> {
  const logs = archivers.map((one) => [one, followLog(one)] as const);
  const hasSealed = ([{ pid }, readLog]: (typeof logs)[number]): boolean => {
    const built = new Set(chaos.archive.signals.workOf('segments', pid));
    const sealed = readLog().matchAll(/"file":"([^"]+)".*"sealed a segment"/g);
    return sealed.some(([, name = '']) => built.has(name));
  };
  const [{ name }] = await until(() => logs.find(hasSealed), 'Redis accepted no segment of a thread');
  chaos.say(`a thread of ${name} has sealed a segment`);
}

async function failThread(chaos: Chaos, fault: (typeof THREAD_FAULTS)[number]): Promise<void> {
  const { signals } = chaos.archive;
  const logs = new Map(chaos.stack.archivers.map((one) => [one, followLog(one)]));
  signals.arm(fault);
  const pid = await until(() => signals.takeFrozen(), 'no thread had work');
  const archiver = chaos.stack.archivers.find((one) => one.pid === pid) as ArchiverPart;
  chaos.fault(`${fault} in ${archiver.name}`);
  const goesOn = (): boolean => /a sealing thread has failed[^]*sealed a segment/.test(logs.get(archiver)?.() ?? '');
  await until(goesOn, `${archiver.name} did not go on without its thread`).catch(({ message }: Error) =>
    chaos.wrongs.push(message),
  );
}

/** The final check cannot judge the stop, because the next archiver adds what this one has left out. */
async function stopUnderBacklog(chaos: Chaos, archiver: ArchiverPart): Promise<void> {
  const { signals, path } = chaos.archive;
  const files = new ArchiveReader(path);
  const lackingOf = (ids: readonly string[]): string[] => {
    const archived = new Set(files.read().flatMap(({ entries }) => entries.map(({ id }) => id)));
    return ids.filter((id) => !archived.has(id));
  };
  signals.isSlow = true;
  const backlog = await until(async () => {
    const lacking = lackingOf(await chaos.orders.rush(2 * BACKLOG_ITEMS.ofArchive));
    return lacking.length >= BACKLOG_ITEMS.ofArchive && lacking;
  }, 'the archive had no backlog');
  const [{ pid }, readLog] = [archiver, followLog(archiver)];
  const built = signals.workOf('segments', pid).length;
  chaos.fault(`stop ${archiver.name}, which lacks at least ${backlog.length} items`);
  const stopping = archiver.stop();
  signals.isSlow = false;
  await stopping;
  if (signals.workOf('segments', pid).length > built) chaos.fact(BUILT_IN_STOP);
  // It may run out of time on a busy machine, if it says so.
  if (readLog().includes('the archive may lack')) return;
  chaos.fact(STOP_FINISHED);
  const { length } = lackingOf(backlog);
  if (length > 0) chaos.wrongs.push(`the stop left ${length} items out of the archive, and did not log that`);
}

async function killUnderBacklog(chaos: Chaos): Promise<void> {
  const { endpoint, stack } = chaos;
  const tell = (action: string) =>
    until(() => askService(stack.url, `subscriptions/${PUSHED}/${action}`, {}), `the push did not ${action}`);
  const serving = () => chaos.instances.filter(({ pid }) => chaos.archive.signals.workOf('shares', pid).length > 0);
  await tell('pause');
  endpoint.responseMs = RESPONSE_MS;
  const backlog = await chaos.orders.rush(BACKLOG_ITEMS.ofPush);
  chaos.archive.signals.reset();
  await tell('resume');
  await until(() => serving().length >= 4, 'fewer than four instances served a share');
  const worker = await pushingWorker(chaos);
  const left = backlog.filter((id) => !endpoint.items.has(id)).length;
  chaos.say(`${serving().length} instances have served shares, and ${left} items of the backlog are left`);
  if (left > 0) chaos.fact(SPREAD);
  const pushes = (id: string): number => endpoint.items.get(id)?.deliveries.length ?? 0;
  const unrepeated = backlog.filter((id) => pushes(id) < 2);
  await chaos.kill(chaos.dice.pick(serving()), worker);
  endpoint.responseMs = 0;
  await until(() => unrepeated.some((id) => pushes(id) > 1), 'nothing was pushed again');
  chaos.fact(REPEATED);
}

/** One that has just delivered an item, because the others may have got none of the `concurrency`. */
async function pushingWorker({ dir, stack }: Chaos): Promise<Part> {
  const { ports } = JSON.parse(readFileSync(join(dir, 'ports.json'), 'utf8')) as { ports: Record<string, number> };
  const series = `push_attempts_total{subscription="${PUSHED}",outcome="delivered"}`;
  const read = () =>
    Promise.all(stack.push.map(({ name }) => metricOf({ url: `http://127.0.0.1:${ports[name]}` }, series)));
  const before = await read();
  return until(async () => stack.push[(await read()).findIndex((n, i) => n > (before[i] || 0))], 'no worker pushed');
}
