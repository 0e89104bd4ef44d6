// npm run simulate:guards: removes each guard of the archiver in turn, in a copy. See test/simulation/README.md.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { globSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { ROOT } from '../../../stack/root.ts';
import { sceneOf } from '../archive/scenes.ts';
import { copyOfProduct } from '../controls.ts';
import { JOB_FLAGS } from '../simulation.ts';
import REMEMBERED from './catchers.json' with { type: 'json' };
import { addSwitches, guardsIn } from './find.ts';
import { type Catchers, caughtIn, type Job, writeJob } from './job.ts';
import { SURVIVORS } from './survivors.ts';

const HELP = `npm run simulate:guards -- [options]

Each guard is first removed in the seed or test that catchers.json names. If that stays green, a search looks for another.

  --seeds COUNT  the search has so many seeds of the simulation "archive" (400)
  --from N       the first of them (1)
  --tries COUNT  it repeats at most so many runs without one guard (100)
  --only REGEX   only the guards whose names match
  --remember     writes what has caught each guard into catchers.json
  --list         prints the guards, and runs nothing

It exits with code 3 if a seed fails with all guards, or if a removal stays unnoticed. A test counts only for the guards
in survivors.ts.`;

/** Where a search looks for a test. */
const TESTS = [
  'test/unit/{archiver,redis/archiver-store}/*.test.ts',
  'test/integration/archive-writing.test.ts',
  'test/features/{archive-*,forgetting}.test.ts',
  'test/features/versions/archive.test.ts',
  'test/system/{archive-rebuild,archive-setup,index-resize,journal-subscriptions}.test.ts',
];

const [TEXT, FLAG] = [{ type: 'string' }, { type: 'boolean' }] as const;
const options = { seeds: TEXT, from: TEXT, tries: TEXT, only: TEXT, remember: FLAG, list: FLAG, help: FLAG };
const { values } = parseArgs({ options });
const areNumbers = [values.seeds, values.from, values.tries].every((text = '0') => /^\d{1,15}$/.test(text));
const guards = guardsIn(ROOT);
const names = guards.map(({ name }) => name);
const chosen = guards.filter(({ name }) => new RegExp(values.only ?? '').test(name));
const catchers: Catchers = REMEMBERED;
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(130));

if (values.help === true || !areNumbers || chosen.length === 0) {
  console.log(HELP);
  process.exitCode = values.help === true ? 0 : 2;
} else if (values.list === true) {
  for (const { name, line } of chosen) console.log(`${name} (line ${line})`);
} else {
  process.exitCode = (await removeEach(chosen.map(({ name }) => name))) ? 0 : 3;
}

async function removeEach(all: readonly string[]): Promise<boolean> {
  const root = copyOfProduct(['test', 'client', 'ops']);
  process.once('exit', () => rmSync(root, { recursive: true, force: true }));
  addSwitches(root, guards);
  const forTests = all.filter((name) => Object.values(SURVIVORS).flat().includes(name));
  const forSeeds = all.filter((name) => !forTests.includes(name));
  const areSeedsGreen = await trySeeds(root, forSeeds);
  await tryTests(root, forTests);

  const caught = caughtIn(root);
  const missed = all.filter((name) => !(name in caught));
  for (const name of missed) console.log(`MISSED  ${name}`);
  const [bySeeds, byTests] = [forSeeds, forTests].map((some) => some.filter((name) => name in caught).length);
  console.log(
    `${all.length} guards: ${bySeeds} caught by the simulation, ${byTests} by a test, ${missed.length} missed`,
  );
  if (values.remember === true) remember({ ...catchers, ...caught });
  return areSeedsGreen && missed.length === 0;
}

/** Returns whether all its runs are green with all guards. */
async function trySeeds(root: string, wanted: readonly string[]): Promise<boolean> {
  const args = [...JOB_FLAGS, 'test/simulation/guards/seed-trials.ts'];
  const known = new Set(Object.values(catchers).flatMap((run) => run.match(/(?<=^seed )\d+/)?.map(Number) ?? []));
  const all = Array.from({ length: Number(values.seeds ?? 400) }, (_, i) => Number(values.from ?? 1) + i);
  // Scenes come first, because they are short and catch most.
  const seeds = all.toSorted((a, b) => Number(sceneOf(a) === null) - Number(sceneOf(b) === null));
  const isGreen = await runJob(root, args, { wanted, catchers, seeds: [...known] });
  return (await runJob(root, args, { wanted, seeds })) && isGreen;
}

/** The exit code of Vitest says nothing here, see test-trials.ts. */
async function tryTests(root: string, wanted: readonly string[]): Promise<void> {
  const config = 'test/simulation/guards/vitest.config.ts';
  const args = [join(ROOT, 'node_modules/vitest/vitest.mjs'), 'run', '--root', root, '--config', config];
  const known = new Set(wanted.flatMap((name) => catchers[name]?.match(/^test\/\S+/) ?? []));
  if (known.size > 0) await runJob(root, [...args, ...known], { wanted, catchers, seeds: [] });
  await runJob(root, [...args, ...globSync(TESTS, { cwd: root })], { wanted, seeds: [] });
}

/** Starts nothing if all its guards are caught. Returns whether the process has ended well. */
async function runJob(root: string, args: readonly string[], job: Omit<Job, 'names' | 'tries'>): Promise<boolean> {
  writeJob(root, { ...job, names, tries: Number(values.tries ?? 100) });
  const caught = caughtIn(root);
  if (job.wanted.every((name) => name in caught)) return true;
  const child = spawn(process.execPath, args, { cwd: root, stdio: 'inherit' });
  process.once('exit', () => child.kill());
  return ((await once(child, 'exit')) as unknown[])[0] === 0;
}

function remember(all: Catchers): void {
  const ordered = Object.fromEntries(names.map((name) => [name, all[name]]));
  writeFileSync(join(import.meta.dirname, 'catchers.json'), `${JSON.stringify(ordered, null, 2)}\n`);
}
