// npm run simulate:guards: removes each guard of the archiver in turn, in a copy. See docs/internals/fault-tests.md.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { ROOT } from '../../../stack/root.ts';
import { copyOfProduct } from '../controls.ts';
import { JOB_FLAGS } from '../simulation.ts';
import { addSwitches, guardsIn } from './find.ts';
import type { Job } from './guard.ts';

const HELP = `npm run simulate:guards -- [options]

  --seeds COUNT  so many seeds of the simulation "archive" (250)
  --from N       the first of them (1)
  --tries COUNT  runs without a guard at most so many of the seeds in which it fires (all)
  --only REGEX   only the guards whose names match
  --list         prints the guards, and runs nothing

It exits with code 3 if a seed fails with all guards, or if none notices a removal that survivors.ts does not explain.`;

const [TEXT, FLAG] = [{ type: 'string' }, { type: 'boolean' }] as const;
const { values } = parseArgs({ options: { seeds: TEXT, from: TEXT, tries: TEXT, only: TEXT, list: FLAG, help: FLAG } });
const areNumbers = [values.seeds, values.from, values.tries].every((text = '0') => /^\d{1,15}$/.test(text));
const guards = guardsIn(ROOT).filter(({ name }) => new RegExp(values.only ?? '').test(name));
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(130));

if (values.help === true || !areNumbers || guards.length === 0) {
  console.log(HELP);
  process.exitCode = values.help === true ? 0 : 2;
} else if (values.list === true) {
  for (const { name, line } of guards) console.log(`${name} (line ${line})`);
} else {
  const root = copyOfProduct();
  process.once('exit', () => rmSync(root, { recursive: true, force: true }));
  addSwitches(root, guards);
  const [from, seeds] = [Number(values.from ?? 1), Number(values.seeds ?? 250)];
  const job: Job = { names: guards.map(({ name }) => name), from, seeds, tries: Number(values.tries ?? seeds) };
  writeFileSync(join(root, 'job.json'), JSON.stringify(job));
  const args = [...JOB_FLAGS, 'test/simulation/guards/trials.ts', 'job.json'];
  const child = spawn(process.execPath, args, { cwd: root, stdio: 'inherit' });
  process.once('exit', () => child.kill());
  process.exitCode = ((await once(child, 'exit')) as [number | null])[0] ?? 1;
}
