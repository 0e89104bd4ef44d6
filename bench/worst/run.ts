// npm run bench:worst: what the costliest request of each route costs an instance. Exits with code 1 if one misses a target.
import { parseArgs } from 'node:util';
import { configuration } from './inputs/configuration.ts';
import { deliveries } from './inputs/deliveries.ts';
import { posts } from './inputs/posts.ts';
import { reads } from './inputs/reads.ts';
import { strangers } from './inputs/strangers.ts';
import { webhooks } from './inputs/webhooks.ts';
import { MEMORY_MB, startInstance } from './instance.ts';
import { AT_ONCE, type Cost, measure, TARGETS } from './measure.ts';

const GROUPS = { posts, webhooks, strangers, configuration, deliveries, reads };

const HELP = `npm run bench:worst -- [options]

  --only TEXT      only the inputs whose group or name contains this text; can be repeated
  --list           the names of the inputs
  --no-container   without Docker, and so without the limit of ${MEMORY_MB} MB`;

/** An instance keeps much of the memory that it has used. Above this, the next input gets a new one. */
const MAX_KEPT_MB = 220;

const { values } = parseArgs({
  allowNegative: true,
  options: {
    help: { type: 'boolean', short: 'h', default: false },
    list: { type: 'boolean', default: false },
    only: { type: 'string', multiple: true, default: [''] },
    container: { type: 'boolean', default: true },
  },
});
const inputs = Object.entries(GROUPS)
  .flatMap(([group, all]) => all.map((input) => ({ ...input, name: `${group}: ${input.name}` })))
  .filter(({ name }) => values.only.some((text) => name.includes(text)));

function cellsOf({ mb, stallMs, cpuMs, strangerMsPerMb, peakMb, statuses, misses }: Cost): string[] {
  const counts = [...Map.groupBy(statuses, (status) => status)].map(([status, { length }]) => `${length} × ${status}`);
  const figures = [stallMs, cpuMs, strangerMsPerMb].map((figure) => figure?.toFixed(0) ?? '');
  const peak = peakMb === Infinity ? 'ended' : peakMb.toFixed(0);
  return [mb.toFixed(2), ...figures, peak, counts.join(', '), misses.join('; ')];
}

async function run(): Promise<void> {
  console.log(`| Input | MB | Stall, ms | CPU, ms | Stranger, ms/MB | Peak, MB | ${AT_ONCE} at once | Missed |`);
  console.log('|---|--:|--:|--:|--:|--:|---|---|');
  let missed = 0;
  for (const waiting = [...inputs]; waiting.length > 0;) {
    await using instance = await startInstance(values.container, waiting[0]);
    for (let input; (input = waiting.shift());) {
      const cost = await measure(instance, input);
      console.log(`| ${[input.name, ...cellsOf(cost)].join(' | ')} |`);
      if (cost.misses.length > 0) missed++;
      // Further wrong signatures would get 429.
      if (input.status === 401) break;
      if (input.storage !== waiting[0]?.storage) break;
      if (((await instance.read())?.peakMb ?? Infinity) > MAX_KEPT_MB) break;
    }
  }
  const targets = `a stall of ${TARGETS.stallMs} ms, ${TARGETS.strangerMsPerMb} ms for each MB of a stranger, ${TARGETS.peakMb} MB`;
  console.log(`\n${missed} of ${inputs.length} inputs missed a target (${targets}).`);
  process.exitCode = missed === 0 ? 0 : 1;
}

if (values.help) console.log(HELP);
else if (inputs.length === 0) throw new Error('No input has such a name. --list shows all.');
else if (values.list) for (const { name } of inputs) console.log(name);
else if (process.platform === 'linux') await run();
else throw new Error('Memory is read from /proc: this needs Linux.');
