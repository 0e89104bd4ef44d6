// Runs in the copy with the switches. A seed in which a guard never fires cannot notice its removal, so each seed first runs
// with all guards, and then once without each guard that has fired.
import { readFileSync } from 'node:fs';
import { ARCHIVE } from '../archive/simulation.ts';
import { RedisServer } from '../redis-server.ts';
import { FIRED_KEY, type Job, REMOVED_KEY } from './guard.ts';
import { SURVIVORS } from './survivors.ts';

type Tally = { readonly name: string; fired: number; tried: number; isCaught: boolean };

/** A loop without its guard may never wait for virtual time. */
const MAX_FIRINGS = 20_000;
/** Some fire in every seed, and would take most of the time. */
const MAX_TRIES_OF_SURVIVOR = 2;

const { names, from, seeds, tries } = JSON.parse(readFileSync(process.argv[2] ?? '', 'utf8')) as Job;
const tallies = names.map((name): Tally => ({ name, fired: 0, tried: 0, isCaught: false }));
const reasons = new Map(Object.entries(SURVIVORS).flatMap(([reason, some]) => some.map((name) => [name, reason])));
const run = { removed: -1, firings: 0, fired: new Set<number>(), uncaught: null as unknown };

function guard(index: number, value: unknown, fires: boolean): unknown {
  if (Boolean(value) !== fires) return value;
  run.fired.add(index);
  if (index !== run.removed) return value;
  if (++run.firings > MAX_FIRINGS) throw (run.uncaught = new Error('a loop does not end'));
  return !fires;
}

Object.assign(globalThis, { guard });
process.on('unhandledRejection', (error) => (run.uncaught ??= error));
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(130));
using server = await RedisServer.start();

/** Returns the first violation. */
async function play(seed: number, removed = -1): Promise<string | undefined> {
  Object.assign(run, { removed, firings: 0, fired: new Set(), uncaught: null });
  server.presets.set(REMOVED_KEY, String(removed));
  const story = await ARCHIVE.play(ARCHIVE.planOf(seed), server, 'verdict').catch((error: unknown) => {
    run.uncaught ??= error;
  });
  const [first] = story?.violations ?? [];
  return first?.join(': ') ?? (run.uncaught instanceof Error ? `process-ends: ${run.uncaught.message}` : undefined);
}

let hasRedSeed = false;
for (let seed = from; seed < from + seeds && tallies.some(({ isCaught }) => !isCaught); seed++) {
  if (seed > from && (seed - from) % 25 === 0) console.error(`${seed - from} seeds are done`);
  const violation = await play(seed);
  if (violation !== undefined) {
    console.log(`Seed ${seed} fails with all guards: ${violation}`);
    hasRedSeed = true;
    continue;
  }
  const fired = run.fired.union(new Set((await server.client.smembers(FIRED_KEY)).map(Number)));
  for (const [index, tally] of tallies.entries().filter(([i, { isCaught }]) => fired.has(i) && !isCaught)) {
    if (++tally.fired > (reasons.has(tally.name) ? MAX_TRIES_OF_SURVIVOR : tries)) continue;
    tally.tried++;
    const found = await play(seed, index);
    tally.isCaught = found !== undefined;
    if (found !== undefined)
      console.log(`caught  ${tally.name}\n        by seed ${seed}, at try ${tally.tried}. ${found.slice(0, 200)}`);
  }
}

const left = tallies.filter(({ isCaught }) => !isCaught);
for (const { name, fired, tried } of left) {
  const reason = reasons.get(name);
  console.log(
    `${reason === undefined ? 'MISSED' : 'left  '}  ${name}\n        fires in ${fired} seeds, ${tried} tried. ${reason ?? ''}`,
  );
}
const missed = left.filter(({ name }) => !reasons.has(name)).length;
console.log(
  `${names.length} guards, ${seeds} seeds from ${from}: ${names.length - left.length} caught, ${left.length - missed} left with a reason, ${missed} missed`,
);
process.exitCode = hasRedSeed || missed > 0 ? 3 : 0;
