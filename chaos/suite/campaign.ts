// Runs scenarios one after the other. Starts a new system after a finding.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { renderFindings } from '../check/findings.ts';
import type { Control } from '../controls/controls.ts';
import { type DeliveryJournal, newDeliveryJournal, subscriptionsOf } from '../journal/delivery-journal.ts';
import { Journal } from '../journal/journal.ts';
import type { Scenario } from '../scenarios/scenario.ts';
import { System } from '../system/system.ts';
import { runTrial, type TrialResult } from './trial.ts';

/** How often to repeat a scenario whose fault had no effect, with another seed. */
const RETRIES_OF_VOID = 2;
/** After so many requests, the next trial gets a new system. Reading back takes longer with more items. */
const MAX_ATTEMPTS = { usual: 30_000, trimming: 7_000 };

/** Scenarios share a system if they agree in these. */
const SET_UP = [
  'plan',
  'isSmall',
  'trims',
  'long',
  'scales',
  'mixesReleases',
  'recordsSyncs',
  'holds',
  'shuffles',
  'lacksArchive',
] as const;

/** Consumers would wait in vain for the items that a control has lost. */
const CONTROL_RECOVERY_MS = 15_000;

export type CampaignOptions = {
  readonly seed: number;
  readonly rate: number;
  readonly shards: number;
  readonly instances?: number | undefined;
  readonly control?: Control | undefined;
  readonly say: (line: string) => void;
  readonly signal: AbortSignal;
};

type Current = {
  readonly system: System;
  readonly journal: Journal;
  readonly deliveries: DeliveryJournal;
  readonly dir: string;
  /** The scenario that it was started for. */
  readonly first: Scenario;
};

/** Owns the running system and its data. Findings are kept. */
export class Campaign implements AsyncDisposable {
  readonly results: TrialResult[] = [];
  readonly #options: CampaignOptions;
  #seed: number;
  #current: Current | null = null;

  constructor(options: CampaignOptions) {
    this.#options = options;
    this.#seed = options.seed;
  }

  /** Repeats a scenario until its fault has had an effect, a few times at most. Returns the last result. */
  async run(
    scenario: Scenario,
    isEnough = ({ verdict }: TrialResult): boolean => verdict !== 'void',
  ): Promise<TrialResult> {
    const { say, signal, rate } = this.#options;
    const first = this.#current?.first;
    if (SET_UP.some((field) => first?.[field] !== scenario[field])) await this.stop();
    const patience = this.#options.control === undefined ? {} : { recoveryMs: CONTROL_RECOVERY_MS };
    for (let tries = 0; ; tries++) {
      signal.throwIfAborted();
      const { system, journal, deliveries } = (this.#current ??= await this.#start(scenario));
      const seed = this.#seed++;
      say(`--- ${scenario.name} (seed ${seed}): ${scenario.what}`);
      const result = await runTrial(scenario, { system, journal, deliveries, seed, rate, say, signal, ...patience });
      this.results.push(result);
      say(`--- ${scenario.name}: ${[result.verdict, ...result.why].join('; ')}`);
      // A long run is not repeated, so a person must find out why it was void.
      const isLong = scenario.long !== undefined;
      if (result.verdict !== 'green' && (isLong || result.verdict !== 'void')) await this.#keep(result);
      else if (journal.length > MAX_ATTEMPTS[scenario.trims === true ? 'trimming' : 'usual']) await this.stop();
      if (isLong || isEnough(result) || tries === RETRIES_OF_VOID) return result;
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop();
  }

  async #start(first: Scenario): Promise<Current> {
    const { control, shards, instances, say, signal } = this.#options;
    const { plan, isSmall, trims, long, scales, mixesReleases, recordsSyncs, holds, shuffles, lacksArchive } = first;
    // An archive could bring back what a control loses.
    const usual = control === undefined && lacksArchive !== true ? 'usual' : undefined;
    const archivers = trims === true && long === undefined ? 'trimming' : usual;
    const dir = mkdtempSync(join(tmpdir(), 'items-chaos-'));
    try {
      const system = await System.start({
        dir,
        control,
        shards,
        instances,
        scales,
        mixesReleases,
        recordsSyncs,
        redisBytes: long?.redisBytes,
        plan,
        isSmall,
        archivers,
        holds,
        shuffles,
        say,
        signal,
      });
      return {
        system,
        journal: new Journal(),
        deliveries: {
          ...newDeliveryJournal(subscriptionsOf(shards, trims), system.endpoint.items),
          isPushUnordered: scales === true,
          isAllPushed: long !== undefined,
        },
        dir,
        first,
      };
    } catch (error) {
      rmSync(dir, { recursive: true, force: true });
      throw error;
    }
  }

  /** Stops the system. The next scenario would start a new one. */
  async stop(): Promise<void> {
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
    await this.stop();
  }
}
