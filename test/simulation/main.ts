// npm run simulate: runs seeded plans, and repeats, shrinks and tells one that fails. See test/simulation/README.md.
import { spawn } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync, rmSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { ARCHIVE, ARCHIVED_VERSIONS } from './archive/simulation.ts';
import { CONTROLS, copyWithout } from './controls.ts';
import { MOVES } from './moves/simulation.ts';
import { RedisServer } from './redis-server.ts';
import { SAVED_VERSIONS, SAVES } from './saves/simulation.ts';
import { shrink } from './shrink.ts';
import { type AnyPlan, JOB_FLAGS, type Simulation } from './simulation.ts';
import { SITES } from './sites/simulation.ts';
import type { Detail, Story } from './story.ts';

const SIMULATIONS: readonly Simulation[] = [ARCHIVE, SAVES, SITES, MOVES, SAVED_VERSIONS, ARCHIVED_VERSIONS];
/** So many seeds of a simulation reach each of its rare paths. */
const LONG_RUN = 1_000;
/** A process takes a second to start. */
const MIN_SEEDS_PER_JOB = 50;
const MAX_CONTROL_SEEDS = 5_000;
/** The exit code after a violation. Node uses 1 for a crash. */
const VIOLATED = 3;

const HELP = `npm run simulate -- [options]

  --seed N       repeats one run exactly and prints its story. A failing plan is shrunk first
  --plan FILE    the same for the plans in a JSON file, without shrinking
  --all          with these two: prints every call
  --seeds COUNT  runs so many seeds on all cores, and prints their violations (100). Without --only, some
                 simulations run a quarter of them
  --from N       the first of these seeds (by default random, and printed)
  --only NAME    one simulation: ${SIMULATIONS.map(({ name }) => name).join(', ')}
  --control NAME takes a protection out of a copy of the product, and runs seeds until one finds that. With --seed
                 or --plan, it runs only that. NAME is all, or one of:
                 ${Object.keys(CONTROLS).join(', ')}

It exits with code ${VIOLATED} after a violation, or if a control is not found.`;

const [TEXT, FLAG] = [{ type: 'string' }, { type: 'boolean' }] as const;
const options = { seed: TEXT, plan: TEXT, seeds: TEXT, from: TEXT, only: TEXT, control: TEXT, all: FLAG, help: FLAG };
// `job` and `until-found` are for the processes that this one starts.
const { values } = parseArgs({ options: { ...options, job: FLAG, 'until-found': FLAG } });
const chosen = SIMULATIONS.filter(({ name }) => name === (values.only ?? name));
const detail: Detail = values.all === true ? 'all' : 'changes';
const controls = Object.keys(CONTROLS).filter((name) => [name, 'all', undefined].includes(values.control));
const isKnown = chosen.length > 0 && controls.length > 0;
const areNumbers = [values.seed, values.seeds, values.from].every((text = '0') => /^\d{1,15}$/.test(text));

/** An error that the product does not catch would end its process. */
let uncaught: unknown;
process.on('unhandledRejection', (error) => (uncaught ??= error));
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(130));

if (values.help === true || !isKnown || !areNumbers) {
  console.log(HELP);
  process.exitCode = values.help === true ? 0 : 2;
} else {
  process.exitCode = (await main()) ? 0 : VIOLATED;
}

async function main(): Promise<boolean> {
  const from = Number(values.from ?? randomInt(1_000_000_000));
  if (values.control !== undefined) {
    const results: boolean[] = [];
    for (const name of controls) results.push(await runControl(name, from));
    return !results.includes(false);
  }
  const count = Number(values.seeds ?? 100);
  const jobs = Math.min(availableParallelism(), Math.floor(count / MIN_SEEDS_PER_JOB));
  const isSingle = values.seed !== undefined || values.plan !== undefined;
  if (!isSingle && values.job !== true && jobs > 1) return runJobs(from, count, jobs);

  using server = await RedisServer.start();
  const results: boolean[] = [];
  if (values.plan !== undefined) {
    const plans = [JSON.parse(readFileSync(values.plan, 'utf8')) as AnyPlan & { simulation: string }].flat();
    for (const plan of plans) {
      const simulation = SIMULATIONS.find(({ name }) => name === plan.simulation);
      if (simulation === undefined) throw new Error(`${values.plan} names no known simulation`);
      results.push(await tell(simulation, plan, server));
    }
  } else {
    for (const simulation of chosen) {
      const seeds = values.only === undefined ? Math.ceil(count * (simulation.share ?? 1)) : count;
      if (values.seed === undefined) results.push(await runSeeds(simulation, from, seeds, server));
      else results.push(await runOne(simulation, Number(values.seed), server));
    }
  }
  return !results.includes(false);
}

async function play(
  simulation: Simulation,
  plan: AnyPlan,
  server: RedisServer,
  shown: Detail = 'none',
): Promise<Story> {
  uncaught = undefined;
  const story = await simulation.play(plan, server, shown).catch((error: unknown) => {
    throw new Error(`${simulation.name} ${plan.seed} could not run`, { cause: error });
  });
  if (uncaught instanceof Error) story.violate('process-ends', uncaught.stack ?? uncaught.message);
  return story;
}

async function tell(simulation: Simulation, plan: AnyPlan, server: RedisServer): Promise<boolean> {
  const { lines, violations, fingerprint } = await play(simulation, plan, server, detail);
  const verdict = [...violations.keys()].join(', ') || 'right';
  console.log(JSON.stringify({ simulation: simulation.name, ...plan }));
  console.log(`${lines.join('\n')}\n${simulation.name} ${plan.seed}, fingerprint ${fingerprint}: ${verdict}`);
  return violations.size === 0;
}

async function runOne(simulation: Simulation, seed: number, server: RedisServer): Promise<boolean> {
  const plan = simulation.planOf(seed);
  const [kind] = (await play(simulation, plan, server)).violations.keys();
  if (kind === undefined) return tell(simulation, plan, server);
  const stillFails = async (smaller: AnyPlan) => (await play(simulation, smaller, server)).violations.has(kind);
  return tell(simulation, await shrink(simulation, plan, stillFails), server);
}

async function runSeeds(simulation: Simulation, from: number, count: number, server: RedisServer): Promise<boolean> {
  const reached = new Map(simulation.rarePaths.map((path) => [path, 0]));
  let [failed, fingerprint] = [0, 0];
  for (let seed = from; seed < from + count; seed++) {
    const story = await play(simulation, simulation.planOf(seed), server);
    for (const [path, times] of reached) reached.set(path, times + (story.counts.get(path) ?? 0));
    for (const [kind, text] of story.violations) console.log(`${simulation.name} ${seed} ${kind}: ${text}`);
    fingerprint = (fingerprint + story.fingerprint) >>> 0;
    failed += Math.min(1, story.violations.size);
    if (failed > 0 && values['until-found'] === true) return false;
  }
  const missed = count < LONG_RUN ? [] : [...reached].filter(([, times]) => times === 0);
  console.log(`${simulation.name} has reached: ${[...reached].map((path) => path.join(' ')).join(', ')}`);
  for (const [path] of missed) console.log(`${simulation.name} has never reached: ${path}`);
  console.log(`${simulation.name}: ${failed} of ${count} seeds from ${from} fail, fingerprint ${fingerprint}`);
  return failed === 0 && missed.length === 0;
}

/** Returns the exit code. */
async function runChild(entry: string, ...args: (string | number)[]): Promise<unknown> {
  const child = spawn(process.execPath, [...JOB_FLAGS, entry, '--job', ...args.map(String)], { stdio: 'inherit' });
  process.once('exit', () => child.kill());
  return ((await once(child, 'exit')) as unknown[])[0];
}

async function runJobs(from: number, count: number, jobs: number): Promise<boolean> {
  const startOf = (job: number): number => from + Math.floor((job * count) / jobs);
  const only = values.only === undefined ? [] : ['--only', values.only];
  const run = (job: number) =>
    runChild(import.meta.filename, '--from', startOf(job), '--seeds', startOf(job + 1) - startOf(job), ...only);
  return (await Promise.all(Array.from({ length: jobs }, (_, job) => run(job)))).every((code) => code === 0);
}

async function runControl(name: string, from: number): Promise<boolean> {
  const control = CONTROLS[name] as (typeof CONTROLS)[string];
  const root = copyWithout(control);
  process.once('exit', () => rmSync(root, { recursive: true, force: true }));
  let runs = ['--until-found', '--from', from, '--seeds', values.seeds ?? MAX_CONTROL_SEEDS];
  if (values.seed !== undefined) runs = ['--seed', values.seed];
  if (values.plan !== undefined) runs = ['--plan', values.plan];
  const code = await runChild(join(root, 'test/simulation/main.ts'), '--only', control.simulation, ...runs);
  const isFound = code === VIOLATED;
  console.log(`The control ${name} is ${isFound ? 'found' : 'NOT found'}.`);
  return isFound;
}
