// The problems of an API client that posts items, from what Redis has kept about it.
import { counted, durationText, problem } from './problems.ts';
import type { Problem } from './report.ts';

/** Stands for the requests whose API key names no client. Real names begin with a letter or digit. */
export const UNKNOWN_CLIENT = '_unknown';

/** The alert ClientRejected has the same three numbers. */
export const RECENT_MINUTES = 5;
const MIN_INVALID = 3;
const MIN_INVALID_SHARE = 0.01;
/** Longer than between two runs of a nightly job. */
export const REJECTED_FOR_MS = 2 * 86_400_000;

/** The alert ClientLosesItems has the same number. */
const MIN_LOST = 5;

/** A whole fleet can be quiet. Each problem is in every status, and in the ledger of notices. */
const MAX_QUIET_PROBLEMS = 200;

/** Since when a client is quiet, and how often it should post. */
type Expected = { readonly sinceMs: number; readonly everyMs: number };

type Rejected = {
  readonly atMs: number;
  readonly status: number;
  readonly reason: string;
  readonly detail: string;
  readonly count: number;
};

type Losses = { readonly differing: number; readonly placeholders: number };

/** `name` includes the space. Times are in ms since 1970. */
export type ClientFacts = {
  readonly name: string;
  readonly lastEventMs: number | null;
  /** Null without `expectEvery`. */
  readonly expected: Expected | null;
  /** Newest first. */
  readonly rejections: readonly Rejected[];
  /** Its items of the last minutes. */
  readonly recent: { readonly all: number; readonly invalid: number };
  readonly losses: { readonly hour: Losses; readonly day: Losses };
};

/** Whether the same request would be rejected again. */
export const isFaultOfClient = ({ status, reason }: Pick<Rejected, 'status' | 'reason'>): boolean =>
  status < 500 && reason !== 'rate-limited' && reason !== 'save-in-progress';

const pathOf = (name: string): string => `/console/clients/${encodeURIComponent(name)}`;

export function problemsOfClient(facts: ClientFacts, nowMs: number): Problem[] {
  const { name, expected } = facts;
  const quiet = expected === null ? [] : quietProblems([{ name, ...expected }], nowMs);
  return [...rejectionProblems(facts, nowMs), ...lossProblems(facts), ...quiet];
}

const isMuch = ({ differing, placeholders }: Losses): boolean => Math.max(differing, placeholders) >= MIN_LOST;

/** As for a source, a notice ends after an hour, and the console still shows in the morning what a nightly job has lost. */
export function lossProblems({ name, losses: { hour, day } }: ClientFacts): Problem[] {
  const isOngoing = isMuch(hour);
  if (!isOngoing && !isMuch(day)) return [];
  const { differing, placeholders } = isOngoing ? hour : day;
  const [what, cure] =
    differing >= placeholders
      ? [
          `${counted(differing, 'item')} with a known "dedupKey" and another content`,
          'These contents were not saved. If they are different items, give each its own "dedupKey". If they are changes of one object, send "versionOf" in its place. Then post them again.',
        ]
      : [
          `${counted(placeholders, 'placeholder')}, such as an empty value, the name of a type or one item many times in a row,`,
          'Its real data is probably not saved. Check how it makes its JSON (in PowerShell, with -Depth), and post the items again.',
        ];
  const summary = `Client ${name} has posted ${what} in the last ${isOngoing ? 'hour' : 'day'}.`;
  return [problem(isOngoing ? 'client-loses-items' : 'client-repeats', name, pathOf(name), summary, cure)];
}

/** Names those that were due first, so that no later one ends the problem of an earlier one. */
export function quietProblems(clients: readonly (Expected & { readonly name: string })[], nowMs: number): Problem[] {
  const dueMs = ({ sinceMs, everyMs }: Expected): number => sinceMs + everyMs;
  const quiet = clients
    .filter((client) => dueMs(client) < nowMs)
    .toSorted((a, b) => dueMs(a) - dueMs(b) || (a.name < b.name ? -1 : 1));
  const unnamed = quiet.length - MAX_QUIET_PROBLEMS;
  return quiet.slice(0, MAX_QUIET_PROBLEMS).map(({ name, sinceMs }, i) => {
    const more = i === 0 && unnamed > 0 ? ` The list omits ${counted(unnamed, 'further quiet client')}.` : '';
    const summary = `Client ${name}: no item has come for ${durationText(nowMs - sinceMs)}.${more}`;
    const cure = 'Check that its program still runs, and has the right URL and API key.';
    return problem('client-quiet', name, pathOf(name), summary, cure);
  });
}

export function rejectionProblems({ name, lastEventMs, rejections, recent }: ClientFacts, nowMs: number): Problem[] {
  const invalid = rejections.filter(isFaultOfClient);
  const [last] = invalid;
  if (last === undefined || nowMs - last.atMs > REJECTED_FOR_MS) return [];
  const found = (summary: string): Problem[] => [
    problem('client-rejected', name, pathOf(name), summary, `The last one got ${last.status}: ${last.detail}.`),
  ];
  const isOngoing = recent.invalid >= Math.max(MIN_INVALID, MIN_INVALID_SHARE * recent.all);
  const period = `in the last ${RECENT_MINUTES} minutes`;
  if (name === UNKNOWN_CLIENT)
    return isOngoing
      ? found(`${counted(recent.invalid, 'post')} without a known API key were rejected ${period}.`)
      : [];
  if (isOngoing) {
    const share = `${recent.invalid.toLocaleString('en')} of its ${counted(recent.all, 'item')}`;
    return found(`Client ${name} keeps being rejected: ${share} ${period}.`);
  }
  const inRow = invalid.filter(({ atMs }) => atMs > (lastEventMs ?? 0)).reduce((sum, { count }) => sum + count, 0);
  return inRow < MIN_INVALID
    ? []
    : found(`Client ${name} keeps being rejected: at least its last ${counted(inRow, 'item')}.`);
}
