// The command line of `npm run chaos`.
import { parseArgs } from 'node:util';
import { wholeNumber } from '../../stack/up-flags.ts';
import { CONTROLS, type Control } from '../controls/controls.ts';
import { SCENARIOS } from '../scenarios/all.ts';

export const CHAOS_HELP = `npm run chaos -- [options]

Runs the whole system under load, causes faults, and compares the responses with the stored data.

  --list          the scenarios
  --only A,B      these scenarios and no others
  --seed N        the seed of all random choices (by default random, and printed)
  --minutes M     repeat the scenarios for this time, 1 to 1440 (one round)
  --shards N      Redis masters that share the items, 1 to 8 (1: a Sentinel set; more: a Redis Cluster)
  --rate R        requests per second, 10 to 5000 (250)
  --control C     remove a protection, which the checker must notice: ${CONTROLS.join(', ')}
  --help          this text`;

export type ChaosFlags = {
  readonly help: boolean;
  readonly list: boolean;
  readonly only: readonly string[] | null;
  readonly seed: number;
  readonly minutes: number | null;
  readonly shards: number;
  readonly rate: number;
  readonly control: Control | null;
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
      rate: { type: 'string', default: '250' },
      control: { type: 'string' },
      // Of earlier releases, which printed the table and also wrote it to a page.
      write: { type: 'boolean' },
    },
  });
  const only = values.only?.split(',').map((name) => name.trim()) ?? null;
  const names = SCENARIOS.map(({ name }) => name);
  const unknown = only?.find((name) => !names.includes(name));
  if (unknown !== undefined) throw new Error(`There is no scenario "${unknown}"; --list shows them.`);
  const control = CONTROLS.find((name) => name === values.control) ?? null;
  if (values.control !== undefined && control === null) {
    throw new Error(`--control must be one of ${CONTROLS.join(', ')}, not "${values.control}".`);
  }
  return {
    help: values.help,
    list: values.list,
    only,
    seed: wholeNumber('--seed', values.seed, 0, 2 ** 32 - 1),
    minutes: values.minutes === undefined ? null : wholeNumber('--minutes', values.minutes, 1, 1440),
    shards: wholeNumber('--shards', values.shards, 1, 8),
    rate: wholeNumber('--rate', values.rate, 10, 5000),
    control,
  };
}
