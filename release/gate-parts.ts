// What must be green before a commit is released. CONTRIBUTING.md says why these.
import { globSync } from 'node:fs';
import { DEFAULT_RATE, nameOfRun } from '../chaos/suite/run-name.ts';
import { ROOT } from '../stack/root.ts';
import { type Part, script, testFiles } from './parts.ts';

export const GATE_SCENARIOS = [
  'instance-kill',
  'lock-stolen',
  'reply-lost',
  'master-kill',
  'master-back-empty',
  'minority',
  'promoted-after-pause',
  'promoted-by-hand',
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
export const GATE_CONTROLS = ['acks-1', 'no-fence-paused', 'no-index', 'archive-no-sync', 'hold-answer-first'];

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

const filesIn = (folders: string): string[] => globSync(`test/{${folders}}/**/*.test.ts`, { cwd: ROOT }).toSorted();

/** The lint, `npm test` and `npm run test:system`. `.ci/run` records the same files, so they need not run twice. */
export const TESTS: readonly Part[] = [
  script('npm run lint'),
  testFiles(['unit', 'integration', 'cluster'], filesIn('unit,integration,cluster')),
  testFiles(['features', 'system', 'system-alone', 'browser'], filesIn('features,system,browser')),
];

export const GATE: readonly Part[] = [
  // New seeds for each commit. First, because they can find a fault that no earlier run has met.
  script('npm run simulate -- --seeds 5000'),
  ...TESTS,
  testFiles(['slow-alone'], ['test/slow/same-traffic.test.ts', 'test/slow/packages.test.ts']),
  script('npm run fuzz'),
  // The controls have fixed seeds, so that they cannot miss by chance.
  script('npm run simulate -- --control only-the-journal-is-a-source --from 1'),
  script('npm run simulate -- --control a-site-needs-no-lease --from 1'),
  script('npm run simulate -- --control a-silent-target-wins --from 1'),
  script('npm run simulate:guards'),
  script('node test/fence-model/main.ts --seeds 5000'),
  chaos('--only', GATE_SCENARIOS),
  chaos('--only', ['master-kill', 'promoted-replica'], 3),
  chaos('--control', GATE_CONTROLS),
  testFiles(['slow'], ['test/slow/migrations-beside.test.ts']),
  testFiles(['slow-alone'], ['test/slow/compose-update.test.ts']),
];
