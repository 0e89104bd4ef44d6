// Chooses the scenarios and controls of a command.
import type { Result, Results } from '../../release/results.ts';
import { IN_CLUSTER } from '../controls/controls.ts';
import { FORGETTING, INDEX_ONLY } from '../forgetting/names.ts';
import { SCENARIOS } from '../scenarios/all.ts';
import { mixed, MIXED_MINUTES } from '../scenarios/mixed.ts';
import type { Need, Scenario } from '../scenarios/scenario.ts';
import { NO_RECOVERY, SITE_SCENARIOS, type SiteScenario } from '../sites/site-scenarios.ts';
import { hasEarlierRelease } from '../system/earlier-release.ts';
import { HAS_GARAGE } from '../system/garage.ts';
import { isInNamespace } from '../system/namespace.ts';
import { canRecordSyncs } from '../system/recorded-syncs.ts';
import { planOf } from './control-plans.ts';
import { ALL_CONTROLS, type AnyControl, type ChaosFlags } from './flags.ts';
import { nameOfRun } from './run-name.ts';

/** The average on two busy cores, with the check. */
const SECONDS_PER_RUN = 45;

type Requirements = Pick<Scenario, 'plan' | 'isSmall' | 'holds' | 'mixesReleases' | 'recordsSyncs' | 'needs'>;
const OF_SITES: Requirements = { holds: 'bucket', needs: ['sentinels'] };

const NEEDS: Readonly<
  Record<
    Need | 'managed' | 'bucket' | 'history' | 'compiler',
    { readonly what: string; isMet(shards: number): boolean }
  >
> = {
  namespace: {
    what: 'needs a network namespace (Linux, iptables, and root or user namespaces)',
    isMet: isInNamespace,
  },
  sentinels: { what: 'needs Sentinels (--shards 1)', isMet: (shards) => shards === 1 },
  managed: { what: 'needs one master (--shards 1)', isMet: (shards) => shards === 1 },
  bucket: { what: 'needs Garage (sh stack/bootstrap.sh --archive)', isMet: () => HAS_GARAGE },
  history: { what: 'needs the git history', isMet: hasEarlierRelease },
  compiler: { what: 'needs Linux and a C compiler', isMet: canRecordSyncs },
  shards: { what: 'needs a Redis Cluster (--shards 3)', isMet: (shards) => shards >= 3 },
};

export type NotRun = { readonly name: string; readonly why: string };

export type Selection = {
  readonly scenarios: readonly Scenario[];
  readonly ofSites: readonly SiteScenario[];
  /** Whether the scenario of FORGET_AFTER runs. */
  readonly forgets: boolean;
  readonly controls: readonly AnyControl[];
  /** Those that cannot run here, in whichever part. */
  readonly notRun: readonly NotRun[];
  /** The verdicts of earlier calls. These do not run again, except with `--again`. */
  readonly decided: readonly Result[];
  /** An estimate for one round. */
  readonly minutes: number;
};

export function select(flags: ChaosFlags, results: Pick<Results, 'of'>): Selection {
  const { only, shards, part } = flags;
  const notRun: NotRun[] = [];
  const canRun = (name: string, scenario: Requirements): boolean => {
    const why = unmetNeed(scenario, shards);
    if (why !== null) notRun.push({ name, why });
    return why === null;
  };
  // In turn, so that each part gets some of every kind, and takes about as long.
  const isInPart = (_: unknown, i: number): boolean => i % part.of === part.number - 1;
  // After the choice of the part, so that a verdict does not move the others into another part.
  const decided: Result[] = [];
  const isOpen = (name: string): boolean => {
    const result = results.of(nameOfRun(name, flags));
    if (result !== null) decided.push(result);
    return result === null || flags.again;
  };

  const wantedOf = <T extends { readonly name: string }>(all: readonly T[]): readonly T[] =>
    flags.controls === null ? (only?.flatMap((name) => all.filter((one) => one.name === name)) ?? all) : [];
  const onRequest = only === null ? [] : [mixed(flags.minutes ?? MIXED_MINUTES, flags.rate)];
  const scenarios = wantedOf([...SCENARIOS, ...onRequest])
    .filter((scenario) => canRun(scenario.name, scenario))
    .filter(isInPart)
    .filter(({ name }) => isOpen(name));
  const ofSites = wantedOf(SITE_SCENARIOS)
    .filter(({ name }) => canRun(name, OF_SITES))
    .filter(isInPart)
    .filter(({ name }) => isOpen(name));
  const forgets = wantedOf([FORGETTING])
    .filter((scenario) => canRun(scenario.name, scenario))
    .filter(isInPart)
    .some(({ name }) => isOpen(name));
  const controls = wantedControls(flags)
    .filter((control) => canRun(control, requirementsOf(control)))
    .filter(isInPart)
    .filter(isOpen);
  const runs = scenarios.length + ofSites.length + Number(forgets) + controls.length;
  return { scenarios, ofSites, forgets, controls, notRun, decided, minutes: Math.ceil((runs * SECONDS_PER_RUN) / 60) };
}

function requirementsOf(control: AnyControl): Requirements {
  if (control === INDEX_ONLY) return FORGETTING;
  return control === NO_RECOVERY.control ? OF_SITES : planOf(control).scenario;
}

function wantedControls({ controls, withControls, shards }: ChaosFlags): readonly AnyControl[] {
  if (controls !== null || !withControls) return controls ?? [];
  return shards === 1 ? ALL_CONTROLS : IN_CLUSTER;
}

function unmetNeed(requirements: Requirements, shards: number): string | null {
  const { plan, isSmall, holds, mixesReleases, recordsSyncs, needs = [] } = requirements;
  const all: (keyof typeof NEEDS)[] = [...needs];
  if (plan !== undefined || isSmall === true) all.push('managed');
  if (holds === 'bucket') all.push('bucket');
  if (mixesReleases === true) all.push('history');
  if (recordsSyncs === true) all.push('compiler');
  return all.map((need) => NEEDS[need]).find((need) => !need.isMet(shards))?.what ?? null;
}
