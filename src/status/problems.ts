// What needs a person, from the figures of all instances.
import type { Problem, Snapshot } from './report.ts';

const SOURCE_PROBLEM = /^Source ([^\s:]+): /;

export function problemsIn(figures: Pick<Snapshot, 'at' | 'instances' | 'sources' | 'subscriptions'>): Problem[] {
  const { at, instances, sources, subscriptions } = figures;
  const reported = [...new Set(instances.flatMap(({ problems }) => problems))].map((text): Problem => {
    const name = SOURCE_PROBLEM.exec(text)?.[1] ?? null;
    return { kind: name === null ? 'setup' : 'source', name, text };
  });
  const quiet = sources.flatMap(({ name, lastAt = at, expectEveryMs = Infinity }): Problem[] => {
    const text = `Source ${name}: no webhook has come for ${durationText(at - lastAt)}.`;
    return at - lastAt > expectEveryMs ? [{ kind: 'source', name, text }] : [];
  });
  const stopped = subscriptions.flatMap(({ name, problem }): Problem[] =>
    problem === null ? [] : [{ kind: 'subscription', name, text: `Subscription ${name}: ${problem}` }],
  );
  const parked = subscriptions.flatMap(({ name, parked: count }): Problem[] => {
    const text = `Subscription ${name}: ${count === 1 ? '1 item is' : `${count.toLocaleString('en')} items are`} parked.`;
    return count === 0 ? [] : [{ kind: 'parked', name, text }];
  });
  return [...reported, ...quiet, ...stopped, ...parked];
}

function durationText(ms: number): string {
  const minutes = Math.floor(ms / 60_000);
  if (minutes < 2) return `${Math.floor(ms / 1_000)} s`;
  if (minutes < 120) return `${minutes} min`;
  return minutes < 2_880 ? `${Math.floor(minutes / 60)} h` : `${Math.floor(minutes / 1_440)} days`;
}
