// What needs a person, the most urgent first.
import type { SourceState } from '../../../client/index.ts';
import type { Snapshot } from '../../../src/status/report.ts';
import { counted } from '../format.ts';
import { eventsPath, pathTo } from '../router.ts';
import { quietTrouble, type SourceTrouble, troublesOf } from '../sources/source-texts.ts';
import { type Backlog, isSetUp } from '../subscriptions/backlog.tsx';
import { errorText } from '../ui/answer.tsx';
import { meaningPath } from './meanings.tsx';

export type Problem = { readonly tone: 'bad' | 'warn'; readonly text: string; readonly href: string };

/** Instances that are silent for longer are not in the sums. */
export const SILENT_MS = 3_500;

export function problemsOf(
  snapshot: Snapshot | null,
  backlogs: readonly Backlog[],
  sources: readonly SourceState[] | null,
): Problem[] {
  const all = [
    ...(snapshot === null ? [] : problemsOfService(snapshot)),
    ...backlogs.filter(isSetUp).flatMap(ofSubscription),
    ...(sources?.flatMap(ofSource) ?? (snapshot === null ? [] : ofQuietSources(snapshot))),
  ];
  return all.toSorted((a, b) => a.tone.localeCompare(b.tone));
}

export function problemsOfService({ instances, sets }: Snapshot): Problem[] {
  // By text, because many instances report the same problem.
  const links = new Map<string, string>();
  for (const text of instances.flatMap(({ problems }) => problems)) links.set(text, pathTo('overview', 'instances'));
  for (const { master, nodes } of sets) {
    if (master === null) links.set('Redis has no master. Saves wait for a new one.', meaningPath('redis', 'master'));
    for (const { address, state } of nodes)
      if (state === 'down' || state === 'absent')
        links.set(`The Redis node ${address} is away.`, meaningPath('redis', 'node'));
  }
  for (const { name, silentMs } of instances)
    if (silentMs > SILENT_MS) links.set(`The instance ${name} is silent.`, meaningPath('instances', 'state'));
  return [...links].map(([text, href]) => ({ tone: 'bad', text, href }));
}

function ofSubscription({ name, problem, parked, missed, waiting, lastFailure }: Backlog): Problem[] {
  const href = pathTo('subscriptions', name);
  const problems: Problem[] = [];
  if (problem !== null) problems.push({ tone: 'bad', text: `${name}: ${problem}`, href });
  if (parked > 0) problems.push({ tone: 'bad', text: `${counted(parked, 'event')} parked in ${name}.`, href });
  if (missed)
    problems.push({
      tone: 'warn',
      text: `${name} has missed ${counted(missed, 'event')}, whose contents expired or were lost.`,
      href,
    });
  if (waiting > 0 && lastFailure) {
    problems.push({
      tone: 'warn',
      text: `${counted(waiting, 'event')} waiting in ${name}. Its last error: ${errorText(lastFailure.error)}`,
      href,
    });
  }
  return problems;
}

const atSource = (name: string, { text }: SourceTrouble): Problem => ({
  tone: 'warn',
  text,
  href: pathTo('sources', name),
});

function ofSource(source: SourceState): Problem[] {
  const { name, differingLastDay: count } = source;
  const problems = troublesOf(source).map((one) => atSource(name, one));
  if (!count) return problems;
  const doubt =
    count === 1 ? 'It was not saved, and may be another event' : 'They were not saved, and may be other events';
  const text = `${name} has sent ${counted(count, 'repeat')} with another content in the last day. ${doubt}.`;
  return [...problems, { tone: 'warn', text, href: eventsPath({ source: name, repeat: 'differs' }) }];
}

const ofQuietSources = ({ sources, at }: Snapshot): Problem[] =>
  sources.flatMap(({ name, lastAt = at, expectEveryMs = Infinity }) =>
    at - lastAt > expectEveryMs ? [atSource(name, quietTrouble(name, at - lastAt))] : [],
  );
