// Runs in the copy with the switches: the seeds and the directed plans of the simulation "archive".
import { ROOT } from '../../../stack/root.ts';
import type { Plan } from '../archive/plan.ts';
import { ARCHIVE } from '../archive/simulation.ts';
import DIRECTED from '../directed.json' with { type: 'json' };
import { RedisServer } from '../redis-server.ts';
import { Trials } from './job.ts';
import { beginRun, isEndless } from './switch.ts';

let uncaught: unknown;
process.on('unhandledRejection', (error) => (uncaught ??= error));
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(130));
using server = await RedisServer.start();

async function play(plan: Plan, removed?: number) {
  uncaught = undefined;
  const fired = beginRun(removed);
  const story = await ARCHIVE.play(plan, server, 'verdict').catch((error: unknown) => void (uncaught ??= error));
  const [violation] = story?.violations ?? [];
  const crash = uncaught instanceof Error ? `process-ends: ${uncaught.message}` : undefined;
  return { fired, failure: violation?.join(': ') ?? crash ?? (isEndless() ? 'a loop does not end' : undefined) };
}

const trials = new Trials(ROOT);
const directed = DIRECTED.filter(({ simulation }) => simulation === ARCHIVE.name);
const runs = [
  ...trials.job.seeds.map((seed) => [`seed ${seed}`, ARCHIVE.planOf(seed)] as const),
  ...directed.map((plan) => [`plan ${plan.found}`, plan as Plan] as const),
];
for (const [run, plan] of runs) {
  const open = trials.openIn(run);
  if (open.length === 0) continue;
  const { fired, failure } = await play(plan);
  if (failure !== undefined) {
    console.log(`With all guards, ${run} fails: ${failure}`);
    process.exitCode = 1;
    continue;
  }
  for (const index of open.filter((one) => fired.has(one))) trials.tried(index, run, (await play(plan, index)).failure);
}
