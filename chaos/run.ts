// npm run chaos: tests the whole system under load and faults, and checks that no item is lost or saved twice.
import { join } from 'node:path';
import { describeResult, isFailure, type Result, Results, type Run } from '../release/results.ts';
import { missingPrograms } from '../stack/local-launcher.ts';
import { ROOT } from '../stack/root.ts';
import { runForgetTrial } from './forgetting/forget-trial.ts';
import { FORGETTING, INDEX_ONLY } from './forgetting/names.ts';
import { Dice } from './load/dice.ts';
import { SCENARIOS } from './scenarios/all.ts';
import { mixed, MIXED_MINUTES } from './scenarios/mixed.ts';
import type { Scenario } from './scenarios/scenario.ts';
import { NO_RECOVERY, SITE_SCENARIOS, type SiteScenario } from './sites/site-scenarios.ts';
import { runSiteTrial, type SiteResult } from './sites/site-trial.ts';
import { Campaign } from './suite/campaign.ts';
import { planOf } from './suite/control-plans.ts';
import { type AnyControl, CHAOS_HELP, type ChaosFlags, parseChaosFlags } from './suite/flags.ts';
import {
  type ControlResult,
  renderControl,
  renderSenders,
  renderTable,
  renderTotals,
  tableRows,
} from './suite/report.ts';
import { DEFAULT_RATE, nameOfRun } from './suite/run-name.ts';
import { type NotRun, select } from './suite/selection.ts';
import type { TrialResult } from './suite/trial.ts';
import { endWithParent, isInNamespace, rerunInNamespace } from './system/namespace.ts';

/** Of a scenario with a check of its own. */
type OtherResult = Pick<SiteResult, 'name' | 'verdict' | 'summary'>;

// Each scenario starts a dozen programs. With this cache, Node strips the types of a file and compiles it only once.
process.env['NODE_COMPILE_CACHE'] ??= join(ROOT, 'node_modules/.cache/compiled');

const startedAtMs = performance.now();
const stop = new AbortController();
let isInterrupted = false;
const recorded = new Results(ROOT, process.env['REDIS_SERVER']);
process.exitCode = await main();

async function main(): Promise<number> {
  let flags: ChaosFlags;
  try {
    flags = parseChaosFlags(process.argv.slice(2));
  } catch (error) {
    console.error((error as Error).message);
    return 1;
  }
  if (flags.help) console.log(CHAOS_HELP);
  if (flags.list) list();
  if (flags.help || flags.list) return 0;
  const missing = missingPrograms(['redis-server', 'nginx']);
  if (missing.length > 0) {
    console.error(`Not installed: ${missing.join(', ')}; "sh stack/bootstrap.sh" installs it.`);
    return 1;
  }
  if (isInNamespace()) {
    endWithParent();
  } else {
    const code = await rerunInNamespace();
    if (code !== null) return code;
    say('No network namespace here (it needs Linux, iptables, and root or user namespaces): nothing can be cut.');
  }
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
    process.on(signal, () => {
      say(`${signal}: stopping`);
      isInterrupted = true;
      stop.abort();
    });
  }
  return runSuite(flags);
}

async function runSuite(flags: ChaosFlags): Promise<number> {
  const { scenarios, ofSites, forgets, controls, notRun, decided, minutes } = select(flags, recorded);
  const args = process.argv.slice(2).filter((arg) => arg !== '--again');
  say(
    `again: npm run chaos -- ${[...args, ...(args.includes('--seed') ? [] : ['--seed', flags.seed]), '--again'].join(' ')}`,
  );
  say(
    `${scenarios.length + ofSites.length + Number(forgets)} scenarios and ${controls.length} controls take about ${flags.minutes ?? minutes} minutes`,
  );
  if (decided.length > 0 && !flags.again) say(`${decided.length} more have a verdict for this commit, and do not run`);
  await using campaign = new Campaign({ ...flags, say, signal: stop.signal });
  const controlResults: ControlResult[] = [];
  const otherResults: OtherResult[] = [];
  try {
    await runRounds(campaign, scenarios, flags);
    await campaign.stop();
    for (const scenario of ofSites) {
      await record(scenario.name, flags, async () => {
        otherResults.push(...(await runOnSites(scenario, flags)));
        const { verdict, summary } = otherResults.at(-1) as OtherResult;
        return { verdict, detail: summary };
      });
    }
    if (forgets) {
      await record(FORGETTING.name, flags, async () => {
        const result = await runForgetTrial({ ...flags, isControl: false, say, signal: stop.signal });
        otherResults.push(result);
        return { verdict: result.verdict, detail: result.summary };
      });
    }
    for (const control of controls) {
      await record(control, flags, async () => {
        const result = await runControl(flags, control);
        controlResults.push(result);
        return { verdict: result.seen === null ? 'red' : 'green', detail: renderControl(result) };
      });
    }
  } catch (error) {
    // Unexpected, so print the stack and cause, and then the results so far.
    if (!stop.signal.aborted) console.error(error);
    stop.abort();
  }
  return summarize(campaign.results, otherResults, controlResults, { notRun, decided }, flags);
}

/** Writes the verdict into the results file. A run that a person has stopped has none, and one that throws is dead. */
async function record(
  name: string,
  flags: ChaosFlags,
  run: () => Promise<Pick<Run, 'verdict' | 'detail'>>,
): Promise<void> {
  const startMs = performance.now();
  const write = (outcome: Pick<Run, 'verdict' | 'detail'>): void => {
    const seconds = (performance.now() - startMs) / 1_000;
    if (!stop.signal.aborted) recorded.record({ name: nameOfRun(name, flags), seconds, ...outcome });
  };
  await run().then(write, (error: Error) => {
    write({ verdict: 'dead', detail: error.message });
    throw error;
  });
}

async function runRounds(campaign: Campaign, scenarios: readonly Scenario[], flags: ChaosFlags): Promise<void> {
  const run = (scenario: Scenario): Promise<void> =>
    record(scenario.name, flags, async () => {
      const { verdict, seed, why } = await campaign.run(scenario);
      return { verdict, detail: [`seed ${seed}`, ...why].join('; ') };
    });
  for (const scenario of scenarios) await run(scenario);
  const dice = new Dice(flags.seed);
  const hasTime = (): boolean => performance.now() < startedAtMs + (flags.minutes ?? 0) * 60_000;
  const repeated = scenarios.filter(({ long }) => long === undefined);
  while (repeated.length > 0 && hasTime()) {
    for (const scenario of dice.shuffle(repeated)) if (hasTime()) await run(scenario);
  }
}

/** A void run is repeated twice at most. */
async function runOnSites(scenario: SiteScenario, { seed, rate }: ChaosFlags): Promise<SiteResult[]> {
  const results: SiteResult[] = [];
  while (results.length < 3 && results.every(({ verdict }) => verdict === 'void')) {
    stop.signal.throwIfAborted();
    const options = { seed: seed + results.length, rate, recovers: true, say, signal: stop.signal };
    results.push(await runSiteTrial(scenario, options));
  }
  return results;
}

async function runControl({ seed, rate, shards, instances }: ChaosFlags, control: AnyControl): Promise<ControlResult> {
  if (control === NO_RECOVERY.control) {
    const scenario = SITE_SCENARIOS.find(({ name }) => name === NO_RECOVERY.scenario) as SiteScenario;
    const { damage } = await runSiteTrial(scenario, { seed, rate, recovers: false, say, signal: stop.signal });
    const { lost = 0, unerased = 0 } = damage ?? {};
    return { control, seen: lost > 0 ? `${lost} acknowledged items lost, and ${unerased} erased ones kept` : null };
  }
  if (control === INDEX_ONLY) {
    const { summary } = await runForgetTrial({ seed, rate, isControl: true, say, signal: stop.signal });
    return { control, seen: summary.includes('the counts were') ? 'the rebuild changes the counts of items' : null };
  }
  const { scenario, red } = planOf(control);
  say(`control ${control}, seed ${seed}: ${scenario.name} must be red`);
  await using campaign = new Campaign({ seed, rate, shards, instances, control, say, signal: stop.signal });
  return { control, seen: red(await campaign.run(scenario, (one) => red(one) !== null)) };
}

/** Prints the results, and returns the exit code: 2 if nothing could run here. */
function summarize(
  results: readonly TrialResult[],
  others: readonly OtherResult[],
  controls: readonly ControlResult[],
  { notRun, decided }: { readonly notRun: readonly NotRun[]; readonly decided: readonly Result[] },
  { seed }: ChaosFlags,
): number {
  const rows = tableRows(results, notRun);
  if (rows.length > 0) console.log(`\n${renderTable(rows)}\n`);
  const senders = renderSenders(results);
  if (senders.length > 0) console.log(`${senders.join('\n')}\n`);
  if (results.length > 0) console.log(`${renderTotals(results)}\n`);
  for (const { name, verdict, summary } of others) console.log(`${name}: ${verdict}; ${summary}`);
  for (const control of controls) console.log(renderControl(control));
  for (const result of decided) console.log(`Earlier, ${describeResult(result)}`);

  const all = [...results.map(({ scenario: { name }, verdict }) => ({ name, verdict })), ...others];
  const byScenario = [...Map.groupBy(all, ({ name }) => name)];
  const failed = [
    ...byScenario.filter(([, runs]) => !isGood(runs.map(({ verdict }) => verdict))).map(([name]) => name),
    ...controls.filter(({ seen }) => seen === null).map(({ control }) => control),
    ...decided.filter(({ verdict }) => isFailure(verdict)).map(({ name }) => `earlier ${name}`),
  ];
  const minutes = ((performance.now() - startedAtMs) / 60_000).toFixed(1);
  const runs = `${all.length} runs of ${byScenario.length} scenarios and ${controls.length} controls in ${minutes} minutes`;
  const good = all.length === 0 && controls.length > 0 ? 'no control is blind' : 'nothing lost, nothing doubled';
  const verdict = failed.length === 0 ? good : `failed: ${failed.join(', ')}`;
  say(`${runs}, seed ${seed}${stop.signal.aborted ? ', stopped early; until then' : ''}: ${verdict}.`);
  if (failed.length > 0 || stop.signal.aborted) return isInterrupted ? 130 : 1;
  return all.length + controls.length + decided.length === 0 ? 2 : 0;
}

/** A void run is acceptable if a later one had an effect. */
function isGood(verdicts: readonly string[]): boolean {
  return verdicts.at(-1) === 'green' && verdicts.every((verdict) => verdict === 'green' || verdict === 'void');
}

function list(): void {
  for (const { name, what, needs = [] } of [...SCENARIOS, mixed(MIXED_MINUTES, DEFAULT_RATE)]) {
    const needed = needs.length === 0 ? '' : ` (needs ${needs.join(', ')})`;
    console.log(`${name.padEnd(26)} ${what}${needed}`);
  }
  console.log(`${FORGETTING.name.padEnd(26)} ${FORGETTING.what} (needs sentinels)`);
  for (const { name, what } of SITE_SCENARIOS) console.log(`${name.padEnd(26)} ${what} (needs sentinels, Garage)`);
}

function say(line: string): void {
  console.log(`${((performance.now() - startedAtMs) / 1_000).toFixed(1).padStart(7)} s  ${line}`);
}
