// Runs one scenario: load, fault, recovery and check.
import { setTimeout as sleep } from 'node:timers/promises';
import { type Verdict, worseOf } from '../../release/results.ts';
import { LONGEST_MS, waitFor } from '../../stack/wait.ts';
import { forgetErased } from '../check/check-archive.ts';
import { check, savedIds } from '../check/checker.ts';
import type { Findings } from '../check/findings.ts';
import { readPages } from '../check/read-api.ts';
import { ArchiveReader } from '../check/read-archive.ts';
import { awaitSweep, readStack } from '../check/read-stack.ts';
import { trimmedMore } from '../faults/archive.ts';
import { Chaos } from '../faults/chaos.ts';
import { type Evidence, Witness } from '../faults/evidence.ts';
import { type DeliveryJournal, delaysOf } from '../journal/delivery-journal.ts';
import type { Journal } from '../journal/journal.ts';
import { writeSources } from '../journal/webhooks.ts';
import { Consumers } from '../load/consumers.ts';
import { Dice } from '../load/dice.ts';
import { drain } from '../load/drain.ts';
import { Eraser } from '../load/eraser.ts';
import { finishPushes } from '../load/finish-pushes.ts';
import { type Load, startLoad } from '../load/load.ts';
import type { LoadStats } from '../load/load-stats.ts';
import { Orders } from '../load/orders.ts';
import { Prices } from '../load/prices.ts';
import { Reader } from '../load/reader.ts';
import { Sender, type SenderStats } from '../load/sender.ts';
import { Versions } from '../load/versions.ts';
import { BeyondRepair, burst, held, missingSigns, outdated, type Scenario, timedPause } from '../scenarios/scenario.ts';
import { epochsOf, shardsOf } from '../system/servers.ts';
import type { System } from '../system/system.ts';

/** For each step of the recovery: every instance and shard saves again, consumers get a further item, the deployment has settled. */
const RECOVERY_MS = 60_000;
/** In a long scenario, frequent lines would hide the faults, and frequent scrapes, reads and pulls would be much of the load. */
const LONG = { sayEveryMs: 60_000, witnessEveryMs: 2_000, readEveryMs: 500, pullEveryMs: 1_000 };
const WARM_UP_SAVES = 100;
const CLIENTS = 32;
/** Real events are most of the bytes. Unless they leave Redis, more of them would not fit the small disks of the nodes. */
const WEBHOOK_EVERY = { usual: 41, trimming: 2 };

export type TrialResult = {
  readonly scenario: Scenario;
  readonly seed: number;
  readonly verdict: Verdict;
  /** The reasons why it is not green, one sentence each. */
  readonly why: readonly string[];
  readonly faults: number;
  readonly load: LoadStats;
  /** Null unless the scenario holds. */
  readonly sender: SenderStats | null;
  readonly evidence: Evidence;
  readonly findings: Findings | null;
  /** How many items of this run had left Redis at its end. */
  readonly trimmed: number;
  /** How many items it has erased. */
  readonly erased: number;
  readonly durationMs: number;
};

export type TrialOptions = {
  readonly system: System;
  /** The journal of all trials on this system, because they share the stored data. */
  readonly journal: Journal;
  readonly deliveries: DeliveryJournal;
  readonly seed: number;
  readonly rate: number;
  /** Replaces `RECOVERY_MS`, where a slow machine must not fail the trial. */
  readonly recoveryMs?: number;
  readonly say: (line: string) => void;
  /** Ends a long scenario early. */
  readonly signal?: AbortSignal;
};

export async function runTrial(scenario: Scenario, options: TrialOptions): Promise<TrialResult> {
  const { system, journal, deliveries, seed, rate, say, signal = new AbortController().signal } = options;
  const { stack } = system;
  const { trims = false, long } = scenario;
  const recoveryMs = options.recoveryMs ?? (long === undefined ? RECOVERY_MS : LONGEST_MS);
  const [startedAtMs, erasedBefore] = [Date.now(), journal.erased.size];
  const why: string[] = [];
  let verdict: Verdict = 'green';
  const worse = (to: Verdict, reason: string): void => {
    why.push(reason);
    verdict = worseOf(verdict, to);
  };
  const shards = shardsOf(stack.redis).length;
  await using witness = await Witness.start({
    instances: stack.instances,
    epochs: () => epochsOf(stack.redis),
    everyMs: long && LONG.witnessEveryMs,
  });
  const urls = [stack.url, ...(scenario.direct === true ? stack.instances.map(({ url }) => url) : [])];
  const webhookEvery = trims ? WEBHOOK_EVERY.trimming : WEBHOOK_EVERY.usual;
  // In a long outage, eight retries of each request would be most of the load.
  const retries = scenario.holds === undefined ? {} : { maxRetries: 1 };
  const load = startLoad({
    urls,
    clients: CLIENTS,
    requestsPerSecond: rate,
    seed,
    journal,
    shards,
    webhookEvery,
    ...retries,
  });
  const orders = new Orders(stack.url, journal, deliveries.orders, seed, rate);
  const consumers = new Consumers(stack.url, deliveries, seed, long && { pauseMs: LONG.pullEveryMs });
  const versions = scenario.shuffles === true ? new Versions(stack.url, journal, seed, rate) : null;
  const prices = scenario.postsVersions === true ? new Prices(stack.url, journal, seed, rate) : null;
  const eraser = trims ? new Eraser(stack.url, journal, seed) : null;
  let reader: Reader | null = null;
  const stopSaying = sayProgress(scenario, load, say);
  const { network, dir, clockDir, endpoint, archive, holding } = system;
  const sender = holding && new Sender(stack.url, journal, seed, rate);
  const dice = new Dice(seed);
  const saved = (shard?: number): number => {
    const stats = load.stats();
    return shard === undefined ? stats.saved : (stats.savedIn[shard] ?? 0);
  };
  const chaos = new Chaos({
    stack,
    network,
    dice,
    witness,
    endpoint,
    archive,
    holding,
    orders,
    journal,
    sender,
    dir,
    clockDir,
    saved,
    say,
    signal,
  });
  let isBeyondRepair = false;
  try {
    await chaos.savedMore(WARM_UP_SAVES, recoveryMs);
    if (trims) {
      await (long?.warmUp ?? trimmedMore)(chaos);
      reader = new Reader(stack.url, journal, seed, long && LONG.readEveryMs);
    }
    await scenario.run(chaos);
  } catch (error) {
    isBeyondRepair = error instanceof BeyondRepair;
    worse(isBeyondRepair ? 'red' : 'void', (error as Error).message);
  }
  try {
    await chaos.recover();
    const healedAtMs = performance.now();
    await Promise.all([
      everybodySaves(stack.instances, witness, recoveryMs),
      ...chaos.shards.map((shard) => chaos.savedMore(1, recoveryMs, shard)),
    ]);
    say(`every instance saves again ${((performance.now() - healedAtMs) / 1_000).toFixed(1)} s after healing`);
    // Items saved during the recovery must survive, too.
    await sleep(1_000);
  } catch (error) {
    worse('dead', (error as Error).message);
  }
  stopSaying();
  await Promise.all([
    load.stop(),
    orders.stop(),
    prices?.stop(),
    eraser?.stop(recoveryMs),
    reader?.stop(),
    sender?.stop(),
    versions?.stop(),
  ]);
  const { erased, erasedHeld, reads } = journal;
  if (holding !== null) await drain(async () => (await holding.files()).length, recoveryMs);
  // The check reports a listing that fails.
  const listed = holding === null ? [] : await readPages(stack.url, 'asc').catch(() => []);
  const files = archive && new ArchiveReader(archive.path);
  await Promise.all([
    consumers.finish(savedIds(forgetErased(journal, erased, erasedHeld), listed), recoveryMs),
    finishPushes(stack.url, deliveries, recoveryMs),
    versions?.finish(recoveryMs),
    ...stack.archivers.map((one) => one.ready(recoveryMs).catch((error: Error) => worse('dead', error.message))),
  ]);
  if (trims && files !== null) await awaitSweep(files, erased, recoveryMs);
  const { median, longest } = delaysOf(deliveries, journal);
  say(
    `delivered ${median.toFixed(0)} ms after the response to the save, at the latest ${(longest / 1_000).toFixed(1)} s`,
  );
  say(`checking ${journal.length} requests`);
  // A wrong view of the master loses no data, but the next fault could.
  await stack.redis.settled(recoveryMs).catch((error: Error) => worse('dead', error.message));
  const stored = isBeyondRepair
    ? null
    : await readStack(stack, files).catch((error: Error) => {
        worse('red', error.message);
        return null;
      });
  const left = holding === null ? undefined : { files: await holding.files(), erased: erasedHeld };
  const findings =
    stored &&
    check({ ...stored, attempts: journal, deliveries, erased, reads, holding: left, versions: versions?.journal });
  // Only now, so that a removed source is away until all held webhooks are saved.
  if (holding !== null) writeSources(dir);
  if (findings !== null && !findings.clean) worse('red', describe(findings));
  if (prices !== null && findings !== null) {
    say(`${findings.totals.versions} versions of objects`);
    if (findings.totals.versions === 0) worse('void', 'not seen: a version of an object');
  }
  const stats = load.stats();
  const noticed = errorsOf(stats) + stats.unknown;
  if (scenario.unnoticed === true && noticed > 0) worse('red', `${noticed} requests failed, and none should have`);
  for (const wrong of [...chaos.endedByThemselves, ...chaos.wrongs]) worse('red', wrong);
  // The permissions of each role must be enough during faults.
  for (const refused of await stack.redis.refused()) worse('red', `refused by ${refused}`);
  if (sender !== null && sender.stats.held > 0) chaos.fact(held.what);
  for (const [name, copy] of versions?.journal.copies ?? []) {
    const marked = copy.deliveries.filter(({ freshness }) => freshness === 'outdated').length;
    say(`${name}: ${copy.written.size} objects, ${copy.deliveries.length} deliveries, ${marked} marked as outdated`);
    if (marked > 0) chaos.fact(outdated.what);
  }
  if (versions?.hasMergedBurst === true) chaos.fact(burst.what);
  if (versions?.hasPaused === true) chaos.fact(timedPause.what);
  const { evidence } = witness;
  for (const sign of missingSigns(scenario, evidence)) worse('void', `not seen: ${sign}`);
  // An id begins with the time of its save.
  const trimmed = stored?.trimmed.filter((id) => Number.parseInt(id, 10) >= startedAtMs).length ?? 0;
  if (trims && trimmed === 0) worse('void', 'not seen: items that left Redis');
  const figures = {
    faults: chaos.faults,
    trimmed,
    erased: erased.size - erasedBefore,
    durationMs: Date.now() - startedAtMs,
  };
  return { scenario, seed, verdict, why, load: stats, sender: sender?.stats ?? null, evidence, findings, ...figures };
}

async function everybodySaves(
  instances: System['stack']['instances'],
  witness: Witness,
  timeoutMs: number,
): Promise<void> {
  const before = new Map(instances.map((instance) => [instance, witness.savedBy(instance)]));
  const haveSaved = (): boolean => instances.every((one) => witness.savedBy(one) > (before.get(one) ?? 0));
  await waitFor(haveSaved, { timeoutMs, what: 'not every instance saved something after healing' });
}

function describe({ counts }: Findings): string {
  const found = Object.entries(counts).filter(([, count]) => count > 0);
  return found.map(([kind, count]) => `${count} × ${kind}`).join(', ');
}

function sayProgress({ name, long }: Scenario, load: Load, say: (line: string) => void): () => void {
  const everyMs = long === undefined ? 1_000 : LONG.sayEveryMs;
  let before = 0;
  const timer = setInterval(() => {
    const stats = load.stats();
    const { saved, unknown, longestGapMs } = stats;
    const gap = (longestGapMs / 1_000).toFixed(1);
    const rate = Math.round((1_000 * (saved - before)) / everyMs);
    say(`  ${name}: ${rate} saves/s, longest gap ${gap} s, ${errorsOf(stats)} × 5xx, ${unknown} unknown`);
    before = saved;
  }, everyMs);
  return () => clearInterval(timer);
}

/** The 5xx responses to clients. */
export function errorsOf({ refused }: Pick<LoadStats, 'refused'>): number {
  const errors = Object.entries(refused).filter(([status]) => Number.parseInt(status, 10) >= 500);
  return errors.reduce((sum, [, count]) => sum + count, 0);
}
