// npm run chaos: tests the whole system under load and faults, and checks that no item is lost or saved twice.
import { missingPrograms } from '../stack/local-launcher.ts';
import { Dice } from './load/dice.ts';
import { SCENARIOS } from './scenarios/all.ts';
import { Campaign } from './suite/campaign.ts';
import { planOf } from './suite/control-plans.ts';
import { CHAOS_HELP, type ChaosFlags, parseChaosFlags } from './suite/flags.ts';
import { renderTable, renderTotals, tableRows } from './suite/report.ts';
import { endWithParent, isInNamespace, rerunInNamespace } from './system/namespace.ts';

const startedAtMs = performance.now();
const stop = new AbortController();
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
      stop.abort();
    });
  }
  try {
    return await (flags.control === null ? runScenarios(flags) : runControl(flags, flags.control));
  } catch (error) {
    // Unexpected, so print the stack and cause.
    if (!stop.signal.aborted) console.error(error);
    return 1;
  }
}

async function runScenarios(flags: ChaosFlags): Promise<number> {
  const { seed, rate, shards, minutes, only } = flags;
  const again = `npm run chaos -- --seed ${seed} --shards ${shards} --rate ${rate}${only === null ? '' : ` --only ${only.join(',')}`}`;
  say(`seed ${seed}; again: ${again}`);
  const chosen = only === null ? SCENARIOS : only.map((name) => SCENARIOS.find((one) => one.name === name)!);
  const endMs = minutes === null ? 0 : startedAtMs + minutes * 60_000;
  const dice = new Dice(seed);
  await using campaign = new Campaign({ seed, rate, shards, say, signal: stop.signal });
  try {
    for (let round = 0; round === 0 || performance.now() < endMs; round++) {
      // The first round has the order of the matrix, the others a random one.
      for (const scenario of round === 0 ? chosen : dice.shuffle(chosen)) {
        if (round > 0 && performance.now() >= endMs) break;
        await campaign.run(scenario);
      }
    }
  } catch (error) {
    // Show the results so far.
    if (!stop.signal.aborted) console.error(error);
    stop.abort();
  }
  const { results, notRun } = campaign;
  console.log(`\n${renderTable(tableRows(results, notRun))}\n\n${renderTotals(results)}\n`);
  const failed = [...Map.groupBy(results, ({ scenario }) => scenario).values()].filter(
    (runs) => !isGood(runs.map(({ verdict }) => verdict)),
  );
  const runs = `${results.length} runs of ${new Set(results.map(({ scenario }) => scenario)).size} scenarios, seed ${seed}`;
  const verdict = failed.length === 0 ? 'nothing lost, nothing doubled' : `${failed.length} scenarios failed`;
  say(`${runs}${stop.signal.aborted ? ', stopped early; until then' : ''}: ${verdict}.`);
  return failed.length === 0 && !stop.signal.aborted ? 0 : 1;
}

/** A void run is acceptable if a later one had an effect. */
function isGood(verdicts: readonly string[]): boolean {
  return verdicts.at(-1) === 'green' && verdicts.every((verdict) => verdict === 'green' || verdict === 'void');
}

async function runControl(
  { seed, rate, shards }: ChaosFlags,
  control: NonNullable<ChaosFlags['control']>,
): Promise<number> {
  const { scenario, red } = planOf(control);
  say(`control ${control}, seed ${seed}: ${scenario.name} must be red`);
  await using campaign = new Campaign({ seed, rate, shards, control, say, signal: stop.signal });
  const result = await campaign.run(scenario, (one) => red(one) !== null);
  if (result === null) return 2;
  const seen = red(result);
  console.log(
    seen === null
      ? `BLIND: with ${control}, ${scenario.name} found nothing.`
      : `RED, as it must be: with ${control}, ${seen}.`,
  );
  return seen === null ? 1 : 0;
}

function list(): void {
  for (const { name, what, needs = [] } of SCENARIOS) {
    const needed = needs.length === 0 ? '' : ` (needs ${needs.join(', ')})`;
    console.log(`${name.padEnd(26)} ${what}${needed}`);
  }
}

function say(line: string): void {
  console.log(`${((performance.now() - startedAtMs) / 1_000).toFixed(1).padStart(7)} s  ${line}`);
}
