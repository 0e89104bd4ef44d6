// What each part of the scenario works with.
import type { Workshop } from '../workshop.ts';
import type { Baseline } from './baseline.ts';
import type { Commands } from './commands.ts';
import type { Sheet } from './sheet.ts';

export type Tools = {
  readonly workshop: Workshop;
  readonly commands: Commands;
  readonly baseline: Baseline;
  readonly sheet: Sheet;
  /** A usual number of items, changed by `--percent`. */
  readonly sized: (count: number) => number;
};

/** Each row is measured at a size, and at ten times that size. */
export const SCALES = [1, 10];
