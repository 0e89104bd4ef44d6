// Defines a scenario and its limits.
import type { Times } from './compare.ts';
import type { Figure } from './report.ts';
import type { ScalingOptions } from './scaling/rate.ts';
import type { Workshop } from './workshop.ts';

export type ScenarioContext = {
  readonly workshop: Workshop;
  readonly times: Times;
  /** The maximum number of stored items. */
  readonly items: number;
  /** Whether this part of the scenario is to run. */
  readonly wants: (part: string) => boolean;
  /** The rows of `wide` to measure, and the share of their usual sizes. */
  readonly rowPattern: RegExp;
  readonly percent: number;
  /** Throws if one is wrong. Other scenarios ignore them. */
  readonly scalingOptions: () => ScalingOptions;
  readonly say: (line: string) => void;
};

export type Scenario = {
  readonly name: string;
  readonly title: string;
  /** What `--parts` can choose. */
  readonly parts?: readonly string[];
  readonly run: (context: ScenarioContext) => Promise<readonly Figure[]>;
};
