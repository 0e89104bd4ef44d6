// Runs scenarios one after the other. Starts a new system after a finding.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { renderFindings } from '../check/findings.ts';
import type { Control } from '../controls/controls.ts';
import { type DeliveryJournal, newDeliveryJournal, subscriptionsOf } from '../journal/delivery-journal.ts';
import { Journal } from '../journal/journal.ts';
import type { Need, Scenario } from '../scenarios/scenario.ts';
import { isInNamespace } from '../system/namespace.ts';
import { System } from '../system/system.ts';
import type { NotRun } from './report.ts';
import { runTrial, type TrialResult } from './trial.ts';

/** How often to repeat a scenario whose fault had no effect, with another seed. */
const RETRIES_OF_VOID = 2;
/** The number of trials on one system. Reading back takes longer with more items. */
const MAX_ATTEMPTS = 300_000;

const NEEDS: Readonly<Record<Need | 'managed', { readonly what: string; isMet(shards: number): boolean }>> = {
  namespace: {
    what: 'needs a network namespace (Linux, iptables, and root or user namespaces)',
    isMet: isInNamespace,
  },
  sentinels: { what: 'needs Sentinels (--shards 1)', isMet: (shards) => shards === 1 },
  managed: { what: 'needs one master (--shards 1)', isMet: (shards) => shards === 1 },
  shards: { what: 'needs a Redis Cluster (--shards 3)', isMet: (shards) => shards >= 3 },
};

export type CampaignOptions = {
  readonly seed: number;
  readonly rate: number;
  readonly shards: number;
  readonly control?: Control | undefined;
  readonly say: (line: string) => void;
  readonly signal: AbortSignal;
};

type Current = {
  readonly system: System;
  readonly journal: Journal;
  readonly deliveries: DeliveryJournal;
  readonly dir: string;
  readonly plan: Scenario['plan'];
};

/** Owns the running system and its data. Findings are kept. */
export class Campaign implements AsyncDisposable {
  readonly results: TrialResult[] = [];
  readonly notRun: NotRun[] = [];
  readonly #options: CampaignOptions;
  #seed: number;
  #current: Current | null = null;

  constructor(options: CampaignOptions) {
    this.#options = options;
    this.#seed = options.seed;
  }

  /**
   * Repeats a scenario until its fault has had an effect, a few times at most. Returns the last result, or null if it
   * cannot run here.
   */
  async run(
    scenario: Scenario,
    isEnough = ({ verdict }: TrialResult): boolean => verdict !== 'void',
  ): Promise<TrialResult | null> {
    const { say, signal, rate, shards } = this.#options;
    const { plan, needs = [] } = scenario;
    const missing = [...needs, ...(plan === undefined ? [] : ['managed' as const])].find(
      (need) => !NEEDS[need].isMet(shards),
    );
    if (missing !== undefined) {
      this.#skip(scenario, NEEDS[missing].what);
      return null;
    }
    if (this.#current?.plan !== plan) await this.#stop();
    for (let tries = 0; ; tries++) {
      signal.throwIfAborted();
      const { system, journal, deliveries } = (this.#current ??= await this.#start(plan));
      const seed = this.#seed++;
      say(`--- ${scenario.name} (seed ${seed}): ${scenario.what}`);
      const result = await runTrial(scenario, { system, journal, deliveries, seed, rate, say });
      this.results.push(result);
      say(`--- ${scenario.name}: ${[result.verdict, ...result.why].join('; ')}`);
      if (result.verdict === 'red' || result.verdict === 'dead') await this.#keep(result);
      else if (journal.length > MAX_ATTEMPTS) await this.#stop();
      if (isEnough(result) || tries === RETRIES_OF_VOID) return result;
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#stop();
  }

  async #start(plan: Scenario['plan']): Promise<Current> {
    const { control, shards, say, signal } = this.#options;
    const dir = mkdtempSync(join(tmpdir(), 'items-chaos-'));
    try {
      const system = await System.start({ dir, control, shards, plan, say, signal });
      return {
        system,
        journal: new Journal(),
        deliveries: newDeliveryJournal(subscriptionsOf(shards), system.receiver.items),
        dir,
        plan,
      };
    } catch (error) {
      rmSync(dir, { recursive: true, force: true });
      throw error;
    }
  }

  async #stop(): Promise<void> {
    const current = this.#current;
    this.#current = null;
    if (current === null) return;
    await current.system[Symbol.asyncDispose]();
    rmSync(current.dir, { recursive: true, force: true, maxRetries: 5 });
  }

  /** Copies the evidence to a permanent directory and stops the system. */
  async #keep({ scenario, seed, findings }: TrialResult): Promise<void> {
    const { control, say } = this.#options;
    // Red controls must fail.
    if (this.#current !== null && control === undefined) {
      const { system, journal } = this.#current;
      const to = mkdtempSync(join(tmpdir(), `items-chaos-found-${scenario.name}-${seed}-`));
      system.keep(to);
      await journal.writeTo(join(to, 'journal.jsonl'));
      say(`Journal, logs and data of ${scenario.name}, seed ${seed}: ${to}`);
    }
    if (findings !== null && !findings.clean) say(renderFindings(findings));
    await this.#stop();
  }

  #skip(scenario: Scenario, why: string): void {
    this.#options.say(`--- ${scenario.name}: not run, ${why}`);
    if (!this.notRun.some((one) => one.scenario === scenario)) this.notRun.push({ scenario, why });
  }
}
