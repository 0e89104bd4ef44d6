// For each red control, the scenario that must fail without the protection, and how.
import type { FindingKind } from '../check/findings.ts';
import type { Control } from '../controls/controls.ts';
import { SCENARIOS } from '../scenarios/all.ts';
import { BROUGHT_BACK, DIVERGED, ONE_POWER_CUT } from '../scenarios/archive-and-redis.ts';
import { BURST, QUIET_FAILED } from '../scenarios/bursts.ts';
import { LOCKS_STOLEN } from '../scenarios/instances.ts';
import type { Scenario } from '../scenarios/scenario.ts';
import type { TrialResult } from './trial.ts';

export type ControlPlan = {
  readonly scenario: Scenario;
  /** The evidence of the failure. Null means that the suite missed it. */
  readonly red: (result: TrialResult) => string | null;
};

const quiet: Scenario = {
  name: 'no-fault',
  what: 'no fault at all',
  mustSee: [],
  run: (chaos) => chaos.rest(3_000),
};

const quietlyShuffled: Scenario = {
  ...quiet,
  needs: ['sentinels'],
  shuffles: true,
  run: (chaos) => chaos.savedMore(200),
};

/** The scenario that must fail. */
export function planOf(control: Control): ControlPlan {
  switch (control) {
    case 'acks-0':
    case 'acks-1':
      return losing('minority');
    case 'acks-0-deliveries':
      return {
        scenario: named('minority'),
        red: (result) => counted(result, 'redelivered', 'finished items came again'),
      };
    case 'acks-1-managed':
      return losing('managed-lagging');
    case 'no-fence-paused':
      return losing('promoted-after-pause');
    case 'no-fence-cut':
      return losing('promoted-after-cut');
    case 'no-fence-replica':
      return losing('promoted-replica');
    case 'no-fence-empty':
      return losing('promoted-empty');
    case 'no-fence-by-hand':
      return losing('promoted-by-hand');
    case 'no-fence-older':
      return losing('master-back-older');
    case 'no-disk':
      return losing('power-cut-everywhere');
    case 'no-index':
      return {
        scenario: quiet,
        red: (result) => counted(result, 'duplicate', 'contents stored or acknowledged twice'),
      };
    case 'no-token':
      // The index alone prevents duplicates. The token check only reports a lost lock.
      return {
        scenario: named('lock-stolen'),
        red: ({ evidence, why }) =>
          evidence.locksLost === 0 && evidence.facts.has(LOCKS_STOLEN)
            ? `stolen locks that no save noticed (${why.join('; ')})`
            : null,
      };
    case 'archive-no-read-back':
      return losing('archive-cut-uploads');
    case 'archive-no-sync':
      return {
        scenario: ONE_POWER_CUT,
        red: (result) => counted(result, 'lost', 'acknowledged contents lost'),
      };
    case 'archive-acks-0':
      return {
        scenario: named('archive-unconfirmed'),
        red: (result) =>
          counted(result, 'stray', 'items archived that the failover removed') ??
          result.why.find((reason) => reason.endsWith(BROUGHT_BACK) || reason === DIVERGED) ??
          null,
      };
    case 'hold-answer-first':
      return { scenario: named('hold-writer-kill'), red: (result) => counted(result, 'lost', 'held webhooks lost') };
    case 'hold-delete-first':
      return { scenario: named('hand-in-kill'), red: (result) => counted(result, 'lost', 'held webhooks lost') };
    case 'no-turns':
      return { scenario: BURST, red: ({ why }) => why.find((reason) => reason.endsWith(QUIET_FAILED)) ?? null };
    case 'versions-not-raised':
      return {
        scenario: quietlyShuffled,
        red: (result) => counted(result, 'steppedBack', 'steps back without a mark'),
      };
    case 'versions-unconfirmed':
      return {
        scenario: quietlyShuffled,
        red: (result) => counted(result, 'suppressed', 'items outdated by no confirmed version'),
      };
    case 'small-no-sync':
      return losing('small-power-cut');
    case 'no-replay':
      return {
        scenario: named('reply-lost'),
        red: (result) => counted(result, 'selfDuplicate', 'saves answered as duplicates of themselves'),
      };
  }
}

function losing(name: string): ControlPlan {
  return { scenario: named(name), red: (result) => counted(result, 'lost', 'acknowledged contents lost') };
}

function counted({ findings }: TrialResult, kind: FindingKind, what: string): string | null {
  const count = findings?.counts[kind] ?? 0;
  return count > 0 ? `${count} ${what}` : null;
}

function named(name: string): Scenario {
  const scenario = SCENARIOS.find((one) => one.name === name);
  if (scenario === undefined) throw new Error(`There is no scenario "${name}".`);
  return scenario;
}
