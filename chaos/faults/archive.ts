// Faults of archivers and of their files, and what the archivers report.
import { existsSync, globSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ArchiverPart } from '../../stack/archiver.ts';
import { waitFor } from '../../stack/wait.ts';
import type { Point } from '../system/archiver/signals.ts';
import type { Chaos } from './chaos.ts';

const TIMEOUT_MS = 60_000;

/** Freezes the next archiver that comes to this point, and returns it. */
export async function freezeAt(chaos: Chaos, point: Point): Promise<ArchiverPart> {
  const { signals } = chaos.archive;
  signals.arm(point);
  const what = `no archiver came to ${point}`;
  const pid = await waitFor(() => signals.takeFrozen(), { timeoutMs: TIMEOUT_MS, what });
  const archiver = chaos.stack.archivers.find((one) => one.pid === pid) as ArchiverPart;
  chaos.fault(`${archiver.name} is frozen at ${point}`);
  return archiver;
}

/** The value of one series, such as `archive_damaged_files`. */
export async function metricOf({ url }: { readonly url: string }, series: string): Promise<number> {
  const response = await fetch(`${url}/metrics`, { signal: AbortSignal.timeout(5_000) });
  const line = (await response.text()).split('\n').find((one) => one.startsWith(`${series} `));
  return Number(line?.slice(series.length));
}

export const segmentsWith = (event: string): string => `archive_segments_total{event="${event}"}`;

/** Waits until this archiver has done something with so many more segments. */
export async function segmentsMore(archiver: ArchiverPart, event: string, count: number): Promise<void> {
  const options = { timeoutMs: TIMEOUT_MS, everyMs: 200, what: `${archiver.name} had too few segments with ${event}` };
  const read = (): Promise<number> => metricOf(archiver, segmentsWith(event));
  const before = await waitFor(read, options);
  await waitFor(async () => (await read()) >= before + count, options);
}

/** Whether an archiver refuses to catch up, because Redis has other items than the archive. Nothing is saved from then on. */
export const hasDiverged = ({ stack }: Chaos): boolean =>
  stack.archivers.some(({ logPath }) => readFileSync(logPath, 'utf8').includes('have different histories'));

/** Waits until any archiver has trimmed some more segments, or until that `isInVain`. */
export async function trimmedMore(chaos: Chaos, count = 3, isInVain = (): boolean => false): Promise<void> {
  const options = { timeoutMs: TIMEOUT_MS, everyMs: 200, what: `fewer than ${count} segments were trimmed` };
  const read = async (): Promise<number> => {
    const counts = await Promise.all(chaos.stack.archivers.map((one) => metricOf(one, segmentsWith('trimmed'))));
    return counts.reduce((sum, one) => sum + one, 0);
  };
  const before = await waitFor(read, options);
  await waitFor(async () => isInVain() || (await read()) >= before + count, options);
}

/** The paths of the segments, the newest first. Call it while the archivers are frozen. */
export function segmentsOf(chaos: Chaos, partition = '*'): string[] {
  const paths = globSync(join(chaos.archive.path, 'items', partition, '*.zst'));
  return paths.toSorted((a, b) => statSync(b).mtimeMs - statSync(a).mtimeMs);
}

const VERSION = /_v(\d+)_[^/]*$/;
const versionOf = (path: string): number => Number(VERSION.exec(path)?.[1]);

export const DAMAGES = ['a wrong bit', 'cut short', 'missing'] as const;

/** Damages a segment. Returns a function that copies it back, as an operator would unless it has been replaced. */
export function damage(chaos: Chaos, path: string, how: (typeof DAMAGES)[number]): () => void {
  const whole = readFileSync(path);
  const at = Math.floor(chaos.dice.between(0, whole.length));
  if (how === 'missing') rmSync(path);
  else if (how === 'cut short') writeFileSync(path, whole.subarray(0, at));
  else writeFileSync(path, whole.with(at, whole.readUInt8(at) ^ 1));
  return () => {
    // Two archivers that write a segment at once leave two files of one version, and neither replaces the other.
    const isReplaced = globSync(path.replace(VERSION, '_v*')).some((other) => versionOf(other) > versionOf(path));
    if (existsSync(path) || !isReplaced) writeFileSync(path, whole);
  };
}
