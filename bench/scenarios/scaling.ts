// How the lasting rates of saves and pushes grow with the instances. docs/internals/testing.md#measurements has the method.
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { dirname, join } from 'node:path';
import { ROOT } from '../../stack/root.ts';
import type { Figure } from '../report.ts';
import { chartOf, type Point } from '../scaling/chart.ts';
import { CpuQuotas } from '../scaling/cpu-quotas.ts';
import { lastingPushes } from '../scaling/lasting-pushes.ts';
import { lastingSaves } from '../scaling/lasting-saves.ts';
import type { Comparison, LoadName, Rate } from '../scaling/rate.ts';
import type { Scenario } from '../scenario.ts';
import { Workshop } from '../workshop.ts';

const MEASURE: Record<LoadName, (comparison: Comparison) => Promise<Rate[]>> = {
  items: (comparison) => lastingSaves('event', comparison),
  webhooks: (comparison) => lastingSaves('webhook', comparison),
  pushes: lastingPushes,
};
/** One for the instance, one for its segment thread or push worker, and two for Redis, nginx and the load. */
const CORES_PER_INSTANCE = 4;
const CHART = join(ROOT, '.results/scaling.svg');

export const scaling: Scenario = {
  name: 'scaling',
  title: 'How the lasting rates of saves and pushes grow with the instances',
  async run({ scalingOptions, say }) {
    const { loads, instances: counts, archivers, shards, minutes, isBesideBurst } = scalingOptions();
    const neededCores = CORES_PER_INSTANCE * (1 + Math.max(4, ...counts));
    const shareOfCore = Math.min(1, Math.floor((100 * availableParallelism()) / neededCores) / 100);
    const cores = shareOfCore === 1 ? 'a core' : `a CPU quota of ${shareOfCore} cores`;
    const conditions = `Each instance, push worker and archiver thread has ${cores}.`;
    say(conditions);
    const beside = isBesideBurst ? 'a burst' : '1 instance';
    const figures: Figure[] = [];
    for (const load of loads) {
      for (const instances of counts) {
        const what = `${load} per second, ${instances} instances`;
        say(what);
        await using quotas = new CpuQuotas(shareOfCore);
        await using workshop = await Workshop.open();
        const sizes = [
          { instances, archivers, shards },
          isBesideBurst ? { instances, archivers: 0, shards } : { instances: 1, archivers: 1, shards: 1 },
        ];
        const comparison = { workshop, quotas, sizes, shareOfCore, durationMs: minutes * 60_000, say };
        const [many, reference] = (await MEASURE[load](comparison)) as [Rate, Rate];
        say(`${many.perSecond.toFixed(0)}, and ${reference.perSecond.toFixed(0)} with ${beside}`);
        const isLevel = many.trend.isLevel && (isBesideBurst || reference.trend.isLevel);
        figures.push(
          ...figuresOf(isLevel ? what : `${what}: DOES NOT COUNT, because memory or lag grew`, beside, many, reference),
        );
        if (!isLevel) process.exitCode = 1;
        else if (archivers === 1 && shards === 1 && !isBesideBurst) {
          addToChart({ load, instances, ratio: many.perSecond / reference.perSecond }, conditions);
          say(`${CHART} has this rate`);
        }
      }
    }
    return figures;
  },
};

const detailsOf = ({ details, trend: { first, last, maxLagSeconds } }: Rate): Record<string, number> => ({
  'memory of Redis in the first quarter, MB': first.memoryBytes / 1e6,
  'memory of Redis in the last quarter, MB': last.memoryBytes / 1e6,
  'lowest lag of the archive in the first quarter, s': first.lagSeconds,
  'lowest lag of the archive in the last quarter, s': last.lagSeconds,
  'highest lag of the archive, s': maxLagSeconds,
  ...details,
});

function figuresOf(title: string, beside: string, many: Rate, reference: Rate): Figure[] {
  const figureOf = (what: string, value = 0, other = 0): Figure => ({
    what,
    value,
    beside: { what: beside, value: other, ratio: value / other },
  });
  const [ofMany, ofReference] = [detailsOf(many), detailsOf(reference)];
  const details = Object.keys({ ...ofMany, ...ofReference }).map((name) =>
    figureOf(`… ${name}`, ofMany[name], ofReference[name]),
  );
  return [figureOf(title, many.perSecond, reference.perSecond), ...details];
}

/** It keeps the latest point of each kind, so that a long run can be done in parts. */
function addToChart(point: Point, conditions: string): void {
  const file = CHART.replace(/svg$/, 'json');
  const kept = (existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')) : {}) as Record<string, Point[]>;
  const others = kept[conditions]?.filter(
    ({ load, instances }) => load !== point.load || instances !== point.instances,
  );
  const points = [...(others ?? []), point];
  mkdirSync(dirname(CHART), { recursive: true });
  writeFileSync(file, JSON.stringify({ [conditions]: points }));
  writeFileSync(CHART, chartOf(points, conditions));
}
