// `./items erase --now`: notes a time, and waits until all locations have reported that they are clean up to it.
import { setTimeout as sleep } from 'node:timers/promises';
import { retryUntil } from '../model/retry.ts';
import { type Config, loadConfig } from '../app/config.ts';
import { CLOCK_MARGIN_MS, type ErasureLocation, type ErasureStatus, readErasureStatus } from '../app/erasure-status.ts';
import { openFiles } from '../app/open-archive-files.ts';
import { withStore } from './installation.ts';
import { type Step, type StepDeps, timeText } from './step.ts';

const POLL_MS = 1_000;
/** Longer than the rewrite of a full node, and than a failover. */
export const STALL_MS = 300_000;
const RETRY_MS = 60_000;

type ReadStatus = (atMs?: number) => Promise<ErasureStatus>;

async function withStatus<T>(
  deployment: string | undefined,
  { env, readFile }: StepDeps,
  use: (read: ReadStatus) => Promise<T>,
): Promise<T> {
  // By its settings alone, the small deployment looks like a managed Redis, whose files are out of reach.
  const config: Config = { ...loadConfig(env, readFile), ...(deployment === 'small' && { isSmall: true }) };
  const holdingLocation = config.HOLD_URL && (await openFiles('HOLD', config.HOLD_URL, config));
  try {
    return await withStore(config, (store) => {
      const read: ReadStatus = (atMs) =>
        readErasureStatus({ store, holdingLocation, site: config.SITE }, { atMs, space: null });
      return use((atMs) =>
        retryUntil(
          performance.now() + RETRY_MS,
          () => read(atMs),
          () => true,
        ),
      );
    });
  } finally {
    holdingLocation?.close();
  }
}

/** `DEPLOYMENT`: prints NAME=value lines, and ends when a rewrite that begins counts for this time. */
export const beginErasure: Step = async ([deployment], deps) => {
  const { at, locations } = await withStatus(deployment, deps, (read) => read());
  const has = (wanted: ErasureLocation['kind']): boolean => locations.some(({ kind }) => kind === wanted);
  deps.say(`atMs=${Date.parse(at)}\nhasNodes=${has('redis-node')}\nhasArchive=${has('archive')}`);
  await sleep(CLOCK_MARGIN_MS);
  return 0;
};

/** `DEPLOYMENT AT_MS [KIND…]`: it does not wait for locations of these kinds. */
export const awaitErasure: Step = ([deployment, atMs, ...unstarted], deps) =>
  withStatus(deployment, deps, (read) => followErasure(() => read(Number(atMs)), unstarted, deps.say));

/** Returns the exit code. */
export async function followErasure(
  read: () => Promise<ErasureStatus>,
  unstarted: readonly string[],
  say: StepDeps['say'],
): Promise<number> {
  // Rejected webhooks need a person while any are kept, and then a rewrite.
  const endsByItself = ({ kind, sources }: ErasureLocation): boolean =>
    !sources?.length && !unstarted.includes(kind === 'rejected-webhooks' ? 'redis-node' : kind);
  for (let said = '', changedMs = performance.now(); ; await sleep(POLL_MS)) {
    const status = await read();
    const pending = status.locations.filter(({ state }) => state === 'pending');
    const awaited = pending.filter(endsByItself).map(titleOf).join(', ');
    if (awaited === '' || (awaited === said && performance.now() - changedMs > STALL_MS)) {
      for (const line of resultOf(status, pending)) say(line);
      return status.isComplete ? 0 : 1;
    }
    if (awaited === said) continue;
    [said, changedMs] = [awaited, performance.now()];
    say(`Waiting for ${awaited}.`);
  }
}

/** The receipt and the manual call the notes digests. */
const titleOf = ({ kind, name }: ErasureLocation): string =>
  [kind.replace('notes', 'digests').replace('redis-', 'Redis ').replace('-', ' '), name].filter(Boolean).join(' ');

function fixFor({ kind, detail, sources = [] }: ErasureLocation): string {
  if (kind === 'redis-node')
    return 'It has not reported a rewrite. If it runs, its log says why, in a line that begins with "rewrite:".';
  if (sources.length === 0) return detail;
  return `${detail} Use "./items accept ${sources[0]?.name}", with or without --discard.`;
}

function resultOf({ at, isComplete, locations }: ErasureStatus, pending: readonly ErasureLocation[]): string[] {
  if (!isComplete) {
    return [
      ...pending.map((location) => `Pending: ${titleOf(location)}. ${fixFor(location)}`),
      'The erasure is not complete. Fix what is pending, and run this again.',
    ];
  }
  const beyond = locations.filter(({ state }) => state !== 'done');
  return [
    ...beyond.map(
      (location) =>
        `${location.state === 'retained' ? 'Retained' : 'Out of reach'}: ${titleOf(location)}. ${location.detail}`,
    ),
    `Complete: what was erased before ${timeText(Date.parse(at))} has left all files that the service can reach. "./items erase --status FILE" renews a receipt.`,
  ];
}
