// npm run bench: compares the service with its peers, and prints a table.
import { execFileSync } from 'node:child_process';
import { cpus } from 'node:os';
import { parseArgs } from 'node:util';
import { engineProgram } from '../stack/engine.ts';
import { wholeNumber } from '../stack/up-flags.ts';
import { tableOf } from './report.ts';
import { type LoadName, LOADS, type ScalingOptions } from './scaling/rate.ts';
import type { Scenario } from './scenario.ts';
import { archive } from './scenarios/archive.ts';
import { disk } from './scenarios/disk.ts';
import { failover } from './scenarios/failover.ts';
import { footprint } from './scenarios/footprint.ts';
import { forget } from './scenarios/forget.ts';
import { overload } from './scenarios/overload.ts';
import { ordinary } from './scenarios/ordinary.ts';
import { ratios, saves } from './scenarios/ratios.ts';
import { rebuild } from './scenarios/rebuild.ts';
import { recovery } from './scenarios/recovery.ts';
import { rewrite } from './scenarios/rewrite.ts';
import { scaling } from './scenarios/scaling.ts';
import { shards } from './scenarios/shards.ts';
import { sizes } from './scenarios/sizes.ts';
import { small } from './scenarios/small.ts';
import { stored } from './scenarios/stored.ts';
import { takeover } from './scenarios/takeover.ts';
import { versions } from './scenarios/versions.ts';
import { whole } from './scenarios/whole.ts';
import { wide } from './scenarios/wide.ts';
import { Workshop } from './workshop.ts';

const SCENARIOS: readonly Scenario[] = [
  ordinary,
  whole,
  scaling,
  ratios,
  saves,
  small,
  disk,
  shards,
  sizes,
  stored,
  archive,
  versions,
  wide,
  rebuild,
  recovery,
  forget,
  rewrite,
  takeover,
  failover,
  overload,
  footprint,
];

const HELP = `npm run bench -- [options]

  --only NAME     one scenario; without it, ordinary, whole, ratios and footprint
  --list          all scenarios, and their parts
  --parts A,B     only these parts of the scenario
  --rounds N      1 to 100 (15)
  --milliseconds  of each sample, 100 to 10000 (300)
  --items N       the most items in "stored", "archive", "versions", "recovery" and "takeover", 10000 to 100000000 (10000000, which takes 7 GB of memory)

For "wide", which takes about 10 minutes:
  --rows PATTERN  only the rows whose name matches this regular expression
  --percent N     of the usual sizes, 1 to 300 (100). With few items, fixed costs decide, and contents stay in Redis

For "scaling", which takes about 75 minutes:
  --loads A,B     (${LOADS.join()})
  --instances A,B the numbers to compare with one instance, 2 to 10 (2,4)
  --minutes N     of each lasting rate, 1 to 15 (10)
  --burst         compare saves with a burst to as many instances instead; up to 5 minutes
  --archivers N   1 to 3 (1)
  --shards N      Redis masters, 1 to 3 (1)`;

const startedAtMs = performance.now();
const { values } = parseArgs({
  options: {
    help: { type: 'boolean', short: 'h', default: false },
    list: { type: 'boolean', default: false },
    only: { type: 'string' },
    parts: { type: 'string' },
    rounds: { type: 'string', default: '15' },
    milliseconds: { type: 'string', default: '300' },
    items: { type: 'string', default: '10000000' },
    rows: { type: 'string', default: '' },
    percent: { type: 'string', default: '100' },
    loads: { type: 'string' },
    instances: { type: 'string', default: '2,4' },
    minutes: { type: 'string' },
    burst: { type: 'boolean', default: false },
    archivers: { type: 'string', default: '1' },
    shards: { type: 'string', default: '1' },
  },
});
if (values.help) console.log(HELP);
else if (values.list)
  for (const { name, title, parts } of SCENARIOS)
    console.log(`${name.padEnd(10)}${title}${parts ? `: ${parts.join()}` : ''}`);
else if (process.platform !== 'linux') throw new Error('CPU times are read from /proc: this needs Linux.');
else if (values.only === undefined) for (const scenario of [ordinary, whole, ratios, footprint]) await run(scenario);
else await run(SCENARIOS.find(({ name }) => name === values.only));

async function run(scenario: Scenario | undefined): Promise<void> {
  if (scenario === undefined) throw new Error(`There is no scenario "${values.only}". --list shows all.`);
  const times = {
    rounds: wholeNumber('--rounds', values.rounds, 1, 100),
    durationMs: wholeNumber('--milliseconds', values.milliseconds, 100, 10_000),
  };
  const items = wholeNumber('--items', values.items, 10_000, 100_000_000);
  const parts = values.parts?.split(',');
  const unknown = parts?.find((part) => !scenario.parts?.includes(part));
  if (unknown !== undefined) throw new Error(`"${scenario.name}" has no part "${unknown}". --list shows all.`);
  const wants = (part: string): boolean => parts?.includes(part) ?? true;
  const [rowPattern, percent] = [new RegExp(values.rows, 'i'), wholeNumber('--percent', values.percent, 1, 300)];
  await using workshop = await Workshop.open();
  const figures = await scenario.run({ workshop, times, items, wants, rowPattern, percent, scalingOptions, say });
  console.log(`\n${tableOf(figures)}\n\n${conditions()}`);
}

function loadOf(name: string, known: readonly LoadName[]): LoadName {
  const load = known.find((one) => one === name);
  if (load === undefined) throw new Error(`--loads takes ${known.join(', ')}, not "${name}".`);
  return load;
}

function scalingOptions(): ScalingOptions {
  const known = LOADS.filter((load) => !values.burst || load !== 'pushes');
  return {
    loads: values.loads?.split(',').map((name) => loadOf(name, known)) ?? known,
    instances: values.instances.split(',').map((count) => wholeNumber('--instances', count, 2, 10)),
    isBesideBurst: values.burst,
    // After that, the burst or the index would fill Redis.
    minutes: values.burst
      ? wholeNumber('--minutes', values.minutes ?? '5', 1, 5)
      : wholeNumber('--minutes', values.minutes ?? '10', 1, 15),
    archivers: wholeNumber('--archivers', values.archivers, 1, 3),
    shards: wholeNumber('--shards', values.shards, 1, 3),
  };
}

function conditions(): string {
  const version = execFileSync(engineProgram() ?? 'redis-server', ['--version'], { encoding: 'utf8' });
  const redis = / v=(\S+)/.exec(version)?.[1];
  return `Measured on ${cpus().length} cores (${cpus()[0]?.model.trim()}) with Node ${process.version} and Redis ${redis}.`;
}

function say(line: string): void {
  const seconds = (performance.now() - startedAtMs) / 1_000;
  console.log(`${seconds.toFixed(0).padStart(5)} s  ${line}`);
}
