// Samples the memory of each process during a long run, and says whether it is level.
import { familyMegabytes } from '../../bench/footprint.ts';
import type { Part } from '../../stack/part.ts';

const TENTHS = Array.from({ length: 10 }, (_, tenth) => tenth);
/** Garbage collections move the memory of a process by about so much. */
const TOLERATED = { share: 0.1, megabytes: 5 };

/** `at` is the fraction of the run that has passed. */
export type MemorySample = { readonly name: string; readonly at: number; readonly megabytes: number };

export const sampleMemory = (parts: readonly Part[], at: number): MemorySample[] =>
  parts.flatMap(({ name, pid }) => (pid === undefined ? [] : [{ name, at, megabytes: familyMegabytes(pid) }]));

/** A table, and a last line that compares the end with the middle, when all processes have been restarted and warmed up. */
export function renderMemory(samples: readonly MemorySample[]): string[] {
  const rows = [...Map.groupBy(samples, ({ name }) => name)].map(([name, own]) => {
    const [middle, end] = [medianOf(own, 5, 7), medianOf(own, 8, 10)];
    const isLevel = end <= middle * (1 + TOLERATED.share) + TOLERATED.megabytes;
    const cells = TENTHS.map((tenth) => medianOf(own, tenth, tenth + 1));
    const text = cells.map((cell) => (Number.isNaN(cell) ? '-' : cell.toFixed(0)).padStart(5)).join('');
    return { name, isLevel, line: `${name.padEnd(12)}${text}   ${middle.toFixed(0)} → ${end.toFixed(0)}` };
  });
  const others = rows.filter(({ isLevel }) => !isLevel).map(({ name }) => name);
  return [
    'Memory in MB: the median in each tenth of the run, then of tenths 6 and 7 → 9 and 10',
    ...rows.map(({ line }) => line),
    others.length === 0 ? 'Memory is level.' : `Memory is NOT level: ${others.join(', ')}.`,
  ];
}

/** NaN without a sample in these tenths, so that such a process does not count as level. */
function medianOf(samples: readonly MemorySample[], fromTenth: number, toTenth: number): number {
  const values = samples.filter(({ at }) => 10 * at >= fromTenth && 10 * at < toTenth).map((one) => one.megabytes);
  return values.toSorted((a, b) => a - b)[Math.floor(values.length / 2)] ?? Number.NaN;
}
