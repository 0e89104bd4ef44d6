// What the scaling benchmark is asked, and what it finds.
import type { Workshop } from '../workshop.ts';
import type { CpuQuotas } from './cpu-quotas.ts';
import type { Size } from './deployment.ts';
import type { Trend } from './level.ts';

export const LOADS = ['items', 'webhooks', 'pushes'] as const;
export type LoadName = (typeof LOADS)[number];

export type ScalingOptions = {
  readonly loads: readonly LoadName[];
  /** Each of these numbers runs beside one instance. */
  readonly instances: readonly number[];
  readonly archivers: number;
  readonly shards: number;
  /** Whether they run beside as many instances without an archive instead, whose Redis has room for the whole load. */
  readonly isBesideBurst: boolean;
  /** Of each lasting rate. */
  readonly minutes: number;
};

/** Deployments of these sizes run at the same time, so that a slow minute of the machine slows them alike. */
export type Comparison = {
  readonly workshop: Workshop;
  readonly quotas: CpuQuotas;
  readonly sizes: readonly Size[];
  readonly shareOfCore: number;
  readonly durationMs: number;
  readonly say: (line: string) => void;
};

export type Rate = {
  readonly perSecond: number;
  readonly trend: Trend;
  /** Further figures, by their name in the table. */
  readonly details: Readonly<Record<string, number>>;
};

export const cpuDetails = (cpuSeconds: Readonly<Record<string, number>>, items: number): Record<string, number> =>
  Object.fromEntries(
    Object.entries(cpuSeconds)
      .filter(([, seconds]) => seconds > 0)
      .map(([role, seconds]) => [`CPU for an item, µs: ${role}`, (seconds / items) * 1e6]),
  );
