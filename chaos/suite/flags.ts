// The command line of `npm run chaos`.
import { parseArgs } from 'node:util';
import { RESULTS_FILE } from '../../release/results.ts';
import { wholeNumber } from '../../stack/up-flags.ts';
import { CONTROLS, type Control } from '../controls/controls.ts';
import { FORGETTING, INDEX_ONLY } from '../forgetting/names.ts';
import { SCENARIOS } from '../scenarios/all.ts';
import { MIXED, MIXED_MINUTES } from '../scenarios/mixed.ts';
import { NO_RECOVERY, SITE_SCENARIOS } from '../sites/site-scenarios.ts';
import { DEFAULT_RATE } from './run-name.ts';

/** The last two belong to scenarios with a check of their own. */
export type AnyControl = Control | typeof NO_RECOVERY.control | typeof INDEX_ONLY;
export const ALL_CONTROLS: readonly AnyControl[] = [...CONTROLS, NO_RECOVERY.control, INDEX_ONLY];

export const CHAOS_HELP = `npm run chaos -- [options]

Runs the whole system under load, causes faults, and compares the responses with the stored data. What has a verdict
for this commit in ${RESULTS_FILE} does not run again.

  --list           the scenarios
  --only A,B       these scenarios and no others
  --seed N         the seed of all random choices (by default random, and printed)
  --minutes M      repeat the scenarios for M minutes, 1 to 1440 (without it, each runs once); the length
                   of --only ${MIXED} (${MIXED_MINUTES})
  --shards N       Redis masters that share the items, 1 to 8 (1: a Sentinel set; more: a Redis Cluster)
  --instances N    instances, and as many push workers, 3 to 12 (3 instances and one push worker)
  --rate R         requests per second, 10 to 5000 (${DEFAULT_RATE})
  --with-controls  after the scenarios, run the controls: each removes a protection, which the checker must notice
  --control A,B    only these controls: ${ALL_CONTROLS.join(', ')}
  --part K/N       only part K of N, such as 1/2, to run the parts side by side
  --again          also run what has a verdict; a red or dead one still counts
  --help           this text`;

export type ChaosFlags = {
  readonly help: boolean;
  readonly list: boolean;
  readonly only: readonly string[] | null;
  readonly seed: number;
  readonly minutes: number | null;
  readonly shards: number;
  readonly instances: number | undefined;
  readonly rate: number;
  /** With these, no scenarios run. */
  readonly controls: readonly AnyControl[] | null;
  readonly withControls: boolean;
  readonly again: boolean;
  /** Counted from 1. */
  readonly part: { readonly number: number; readonly of: number };
};

/** Throws an error with one sentence for invalid arguments. */
export function parseChaosFlags(args: readonly string[]): ChaosFlags {
  const { values } = parseArgs({
    args: [...args],
    options: {
      help: { type: 'boolean', short: 'h', default: false },
      list: { type: 'boolean', default: false },
      only: { type: 'string' },
      seed: { type: 'string', default: `${Math.floor(Math.random() * 1_000_000)}` },
      minutes: { type: 'string' },
      shards: { type: 'string', default: '1' },
      instances: { type: 'string' },
      rate: { type: 'string', default: `${DEFAULT_RATE}` },
      control: { type: 'string' },
      'with-controls': { type: 'boolean', default: false },
      again: { type: 'boolean', default: false },
      part: { type: 'string', default: '1/1' },
    },
  });
  const only = values.only?.split(',').map((name) => name.trim()) ?? null;
  const names = [...SCENARIOS, ...SITE_SCENARIOS, FORGETTING, { name: MIXED }].map(({ name }) => name);
  const unknown = only?.find((name) => !names.includes(name));
  if (unknown !== undefined) throw new Error(`There is no scenario "${unknown}"; --list shows them.`);
  const isMixed = only?.includes(MIXED) === true;
  if (isMixed && only.length > 1) throw new Error(`The scenario ${MIXED} runs alone.`);
  const minutes = values.minutes ?? (isMixed ? `${MIXED_MINUTES}` : undefined);
  return {
    help: values.help,
    list: values.list,
    only,
    seed: wholeNumber('--seed', values.seed, 0, 2 ** 32 - 1),
    minutes: minutes === undefined ? null : wholeNumber('--minutes', minutes, 1, 1440),
    shards: wholeNumber('--shards', values.shards, 1, 8),
    instances: values.instances === undefined ? undefined : wholeNumber('--instances', values.instances, 3, 12),
    rate: wholeNumber('--rate', values.rate, 10, 5000),
    controls: values.control?.split(',').map(controlNamed) ?? null,
    withControls: values['with-controls'],
    again: values.again || minutes !== undefined,
    part: partIn(values.part),
  };
}

function controlNamed(name: string): AnyControl {
  const control = ALL_CONTROLS.find((one) => one === name.trim());
  if (control === undefined) throw new Error(`--control must be one of ${ALL_CONTROLS.join(', ')}, not "${name}".`);
  return control;
}

function partIn(text: string): ChaosFlags['part'] {
  const [number = 0, of = 0] = /^(\d+)\/(\d+)$/.exec(text)?.slice(1).map(Number) ?? [];
  if (number < 1 || number > of) throw new Error(`--part must be like 1/2 or 2/2, not "${text}".`);
  return { number, of };
}
