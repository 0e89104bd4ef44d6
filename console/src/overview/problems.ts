// Which of the service's problems the console shows, the most urgent first. The service writes their texts.
import type { OpenProblem } from '../../../client/index.ts';
import type { Snapshot } from '../../../src/features/status/report.ts';

/** Instances that are silent for longer are not in the sums. */
export const SILENT_MS = 3_500;

export type WithProblems = { readonly problems: readonly OpenProblem[] };

const isOfSubscription = ({ kind }: OpenProblem): boolean => /^(subscription|items)-/.test(kind);
/** Only the instances know that a source loses events. */
const isOfSource = ({ kind }: OpenProblem): boolean =>
  kind === 'webhooks-kept' || (kind.startsWith('source-') && kind !== 'source-loses-events');

/** Only operators get the status, which has the problems of all clients. */
export const ofClients = (snapshot: Snapshot | null, clients: readonly WithProblems[] = []): OpenProblem[] =>
  snapshot === null ? problemsIn(clients) : [];

/** These get a banner on the page of their source. Its other problems have cards there. */
export const isLossOfSource = ({ kind }: Pick<OpenProblem, 'kind'>): boolean =>
  /^source-(erasure-|overloaded|too-large|refusals)/.test(kind);

export const isTroubleOfHandler = ({ kind }: Pick<OpenProblem, 'kind'>): boolean =>
  kind === 'subscription-near-timeout' || kind === 'subscription-failure-rate';

const WARNINGS: ReadonlySet<string> = new Set([
  'at-limit',
  'source-rejections',
  'source-refusals',
  'source-repeats',
  'source-quiet',
  'client-quiet',
  'client-repeats',
  'source-erasure-announced',
  'unknown-source',
  'webhooks-kept',
  'subscription-paused',
  'subscription-near-timeout',
  'subscription-failure-rate',
  'items-failing',
]);
export const toneOf = ({ kind }: OpenProblem): 'bad' | 'warn' => (WARNINGS.has(kind) ? 'warn' : 'bad');

/** An outage of Redis and held webhooks have a banner of their own. */
const listedIn = (snapshot: Snapshot | null): readonly OpenProblem[] =>
  snapshot?.openProblems.filter(({ kind }) => kind !== 'webhooks-held' && kind !== 'redis-away') ?? [];

export const problemsOfService = (snapshot: Snapshot | null): OpenProblem[] =>
  listedIn(snapshot).filter((one) => !isOfSubscription(one) && !isOfSource(one));

type Named = { readonly name: string };

/** The status has the problems of all spaces, and the lists have only the space of the API key. */
export function problemsElsewhere(
  snapshot: Snapshot | null,
  subscriptions: readonly Named[] | null,
  sources: readonly Named[] | null,
): OpenProblem[] {
  return listedIn(snapshot).filter((one) => {
    if (!isOfSubscription(one) && !isOfSource(one)) return false;
    return !(isOfSource(one) ? sources : subscriptions)?.some(({ name }) => name === one.name);
  });
}

/** What follows when a subscription is stopped. */
const EFFECTS: ReadonlySet<string> = new Set(['items-failing', 'subscription-behind']);

/** Any stranger can cause rejections, so no number of them may hide a handler that fails. */
function rankOf(problem: OpenProblem): number {
  const { kind } = problem;
  if (kind === 'source-rejections') return 5;
  if (kind === 'unknown-source') return 4;
  if (toneOf(problem) === 'bad') return kind.startsWith('subscription-') ? 0 : kind.startsWith('items-') ? 1 : 2;
  return kind === 'items-failing' ? 1 : 3;
}

export function problemsIn(states: readonly WithProblems[]): OpenProblem[] {
  const all = states.flatMap(({ problems }) => problems);
  const stopped = new Set(all.filter(({ kind }) => kind === 'subscription-stopped').map(({ name }) => name));
  return all
    .filter(({ kind, name }) => !EFFECTS.has(kind) || !stopped.has(name))
    .toSorted((a, b) => rankOf(a) - rankOf(b) || toneOf(a).localeCompare(toneOf(b)));
}

/** The states of subscriptions and sources are newer than the status, and also come with keys that may not see that. */
export function problemsOf(
  snapshot: Snapshot | null,
  subscriptions: readonly (Named & WithProblems)[] | null,
  sources: readonly (Named & WithProblems)[] | null,
  clients?: readonly WithProblems[],
): OpenProblem[] {
  const ofService = problemsOfService(snapshot);
  // These concern all events.
  const first = new Set(ofService.filter((one) => toneOf(one) === 'bad' && !one.kind.startsWith('client-')));
  return problemsIn([
    { problems: [...ofService, ...ofClients(snapshot, clients)] },
    ...(sources ?? []),
    ...(subscriptions ?? []),
    { problems: problemsElsewhere(snapshot, subscriptions, sources) },
  ]).toSorted((a, b) => Number(first.has(b)) - Number(first.has(a)));
}
