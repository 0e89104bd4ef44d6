// What must be green before a commit is released. CONTRIBUTING.md says why these.
import { DEFAULT_RATE, nameOfRun } from '../chaos/suite/run-name.ts';
import { type Part, script, slowTests } from './parts.ts';

export const GATE_SCENARIOS = [
  'instance-kill',
  'lock-stolen',
  'reply-lost',
  'master-kill',
  'master-back-empty',
  'minority',
  'lagging-survivor',
  'power-cut',
  'out-of-memory',
  'push-kill',
  'random-mix',
  'shuffled-versions',
  'archiver-kill',
  'archive-power-cut',
  'archive-rebuild',
  'hold-master-kill',
  'hold-power-cut',
  'hand-in-kill',
  'managed-lagging',
  'small-power-cut',
  'site-kill',
];
export const GATE_CONTROLS = ['acks-1', 'no-index', 'archive-no-sync', 'hold-answer-first'];

const chaos = (flag: '--only' | '--control', names: readonly string[], shards = 1): Part => {
  const nameOf = (name: string): string => nameOfRun(name, { shards, rate: DEFAULT_RATE });
  return {
    title: `chaos ${flag === '--only' ? 'scenarios' : 'controls'} with --shards ${shards}`,
    names: names.map(nameOf),
    command: (missing) => [
      ...`node chaos/run.ts --seed 1 --shards ${shards} ${flag}`.split(' '),
      names.filter((name) => missing.includes(nameOf(name))).join(),
    ],
    records: 'all',
  };
};

export const TESTS: readonly Part[] = [script('npm test'), script('npm run test:system')];

export const GATE: readonly Part[] = [
  ...TESTS,
  slowTests('slow-alone', ['test/slow/packages.test.ts']),
  chaos('--only', GATE_SCENARIOS),
  chaos('--only', ['master-kill'], 3),
  chaos('--control', GATE_CONTROLS),
  slowTests('slow-alone', ['test/slow/compose-update.test.ts']),
];
