// node test/fence-model/main.ts: the model of the fence, see docs/internals/architecture.md#the-fence.
import { randomInt } from 'node:crypto';
import { parseArgs } from 'node:util';
import { CONTROLS } from './controls.ts';
import { play } from './faults.ts';
import { loadProduct } from './product.ts';
import { playSchedule, SCHEDULES } from './schedules.ts';

const HELP = `node test/fence-model/main.ts [options]

  --seeds COUNT   plays the schedules and so many seeds, and prints their violations (1000)
  --from N        the first of these seeds (by default random, and printed)
  --seed N        plays one, and prints its story
  --control NAME  takes one rule out, and plays its schedule, or its known seed and then others, until one is red. NAME can be all`;

// Most errors are broken connections, whose stacks only cost time.
Error.stackTraceLimit = 0;

const TEXT = { type: 'string' } as const;
const { values } = parseArgs({
  options: { seeds: TEXT, from: TEXT, seed: TEXT, control: TEXT, help: { type: 'boolean' } },
});
const [from, count] = [Number(values.from ?? randomInt(1_000_000_000)), Number(values.seeds ?? 1_000)];
const seeds = Array.from({ length: count }, (_, i) => from + i);
const controls = Object.keys(CONTROLS).filter((name) => [name, 'all'].includes(values.control ?? ''));

function report(isRight: boolean, text: string): void {
  console.log(text);
  if (!isRight) process.exitCode = 1;
}

async function runControl(name: string): Promise<void> {
  const product = await loadProduct(name);
  if (name in SCHEDULES) {
    const { violation } = await playSchedule(product, name);
    return report(
      violation !== null,
      `${name}: ${violation === null ? 'NOT FOUND by its schedule' : `red by its schedule: ${violation}`}`,
    );
  }
  for (const seed of [CONTROLS[name]?.seed ?? from, ...seeds]) {
    const { violation } = await play(product, seed);
    if (violation?.includes('lacks')) return report(true, `${name}: red at seed ${seed}: ${violation}`);
  }
  report(false, `${name}: NOT FOUND in ${count} seeds from ${from}`);
}

if (values.help === true || (values.control !== undefined && controls.length === 0)) {
  report(values.help === true, HELP);
} else if (values.seed !== undefined) {
  const { story, violation } = await play(await loadProduct(values.control), Number(values.seed));
  report(violation === null, [...story, violation ?? 'right'].join('\n'));
} else if (controls.length > 0) {
  for (const name of controls) await runControl(name);
} else {
  const product = await loadProduct();
  for (const name of Object.keys(SCHEDULES)) {
    const { violation, story } = await playSchedule(product, name);
    if (violation !== null) report(false, [...story, `schedule ${name}: ${violation}`].join('\n'));
  }
  let [saves, levels] = [0, 0];
  for (const seed of seeds) {
    const { violation, acknowledged, story } = await play(product, seed);
    saves += acknowledged.length;
    levels += story.filter((line) => line.includes(' opens ')).length;
    if (violation !== null) report(false, `seed ${seed}: ${violation}`);
  }
  console.log(`${count} seeds from ${from}: ${levels} levels, ${saves} saves`);
}
