// Decides which notices are due, from the problems of now and from what was told before. No I/O.
import { hash } from 'node:crypto';
import { counted, durationText, webhooksHeld } from '../status/problems.ts';
import type { Problem, ProblemKind } from '../status/report.ts';
import { NO_PUSH_WORKERS } from '../delivery/subscription-status.ts';
import type { Ending, Gone } from './endings.ts';
import { type Notice, noticeOf } from './notice.ts';

const MINUTE_MS = 60_000;
const DAY_MS = 86_400_000;

/** How long a problem must last. Other kinds are only shown. Restarts and failovers take less than two minutes. */
const TOLD_AFTER_MS: Partial<Record<ProblemKind, number>> = {
  'items-parked': 25_000,
  'items-expiring': 25_000,
  // Events that were saved together expire in several rounds.
  'items-missed': MINUTE_MS,
  'source-rejected': 25_000,
  'source-partly-rejected': 25_000,
  'source-overloaded': 25_000,
  'source-too-large': 25_000,
  'source-quiet': 25_000,
  'source-loses-events': 25_000,
  'source-erasure-announced': 25_000,
  'source-erasure-undelivered': 25_000,
  'source-erasure-late': 2 * MINUTE_MS,
  'client-rejected': 25_000,
  'client-loses-items': 25_000,
  'client-quiet': 25_000,
  'webhooks-held': 25_000,
  'subscription-behind': 25_000,
  'subscription-paused': 25_000,
  'subscription-slow': 25_000,
  'subscription-stopped': 2 * MINUTE_MS,
  setup: 2 * MINUTE_MS,
  'redis-node': 2 * MINUTE_MS,
  'instance-silent': MINUTE_MS,
  'process-missing': MINUTE_MS,
  'redis-disk': 25_000,
  memory: 2 * MINUTE_MS,
  'clock-ahead': 25_000,
  archive: 2 * MINUTE_MS,
  holding: 2 * MINUTE_MS,
  backup: 2 * MINUTE_MS,
  expiry: 25_000,
  site: 2 * MINUTE_MS,
  'standby-lag': 25_000,
  // Whoever has corrected the secret is probably accepting them.
  'webhooks-kept': 10 * MINUTE_MS,
};

/** How long a problem must be gone. It grows each time the problem returns soon, so one that flaps stays open. */
const CALM = { toldMs: MINUTE_MS, untoldMs: 10_000, factor: 4, maxReturns: 4, soonMs: 60 * MINUTE_MS };
/** More of one kind and state in a round become one notice. */
const MAX_OF_KIND = 10;
const MAX_TEXTS = 3;

/** One kind and name. Times are in ms since 1970. */
type Entry = Pick<Problem, 'kind' | 'name' | 'summary' | 'path'> & {
  readonly sinceMs: number;
  /** How many days old it was at its last notice. */
  readonly toldDay?: number | undefined;
  readonly goneMs?: number | undefined;
  /** How many held webhooks have been saved. The name is part of the stored JSON. */
  readonly handedIn?: number | undefined;
};

export type Outgoing = { readonly notice: Notice; readonly dedupKey: string };

/** It is stored as JSON, and changes only if a problem does. */
export type Ledger = {
  readonly open: Readonly<Record<string, Entry>>;
  /** Recently ended problems, and how often each has returned. */
  readonly closed: Readonly<Record<string, { readonly atMs: number; readonly returns: number }>>;
  /** Notices that may not be saved yet. */
  readonly outbox: readonly Outgoing[];
  readonly consoleOrigin: string | null;
  /** The number of the last heartbeat. */
  readonly beat: number;
};

export const EMPTY_LEDGER: Ledger = { open: {}, closed: {}, outbox: [], consoleOrigin: null, beat: 0 };

export type Round = {
  readonly problems: readonly Problem[];
  /** Of the problems that `goneIn` has named, by their key. */
  readonly endings: ReadonlyMap<string, Ending>;
  /** Held webhooks that were saved since the last round. They can have come and gone unseen. */
  readonly savedHeld: { readonly webhooks: number; readonly sinceMs: number } | null;
  /** The subscriptions that get notices. */
  readonly listeners: readonly string[];
  /** They are paused for a while. What begins and ends meanwhile is never reported, and the rest afterwards. */
  readonly isMuted?: boolean;
  readonly nowMs: number;
};

export const keyOf = ({ kind, name }: Pick<Notice, 'kind' | 'name'>): string => `${kind}:${name ?? ''}`;

/** The reported problems that neither this round nor the last one has found. */
export function goneIn({ open }: Ledger, problems: readonly Problem[]): Gone[] {
  const present = new Set(problems.map(keyOf));
  return Object.values(open).flatMap(({ goneMs, ...entry }) =>
    goneMs === undefined || entry.toldDay === undefined || present.has(keyOf(entry)) ? [] : [{ ...entry, goneMs }],
  );
}

export function nextLedger(ledger: Ledger, round: Round): Ledger {
  const { problems, nowMs } = round;
  const present = Map.groupBy(
    problems.filter(({ kind }) => kind in TOLD_AFTER_MS),
    keyOf,
  );
  const open = { ...ledger.open };
  for (const [key, [first]] of present) {
    // A problem from a clock that was ahead would not be due until that time.
    const known = (open[key]?.sinceMs ?? 0) > nowMs + MINUTE_MS ? undefined : open[key];
    if (first !== undefined) open[key] = { ...(known ?? entryOf(first, nowMs)), goneMs: undefined };
  }
  if (round.savedHeld !== null) {
    const { webhooks, sinceMs } = round.savedHeld;
    const held = webhooksHeld(webhooks);
    const known = open[keyOf(held)] ?? entryOf(held, sinceMs);
    open[keyOf(held)] = { ...known, handedIn: (known.handedIn ?? 0) + webhooks };
  }
  const closed = Object.fromEntries(
    Object.entries(ledger.closed).filter(([key, { atMs }]) => key in open || Math.abs(nowMs - atMs) < CALM.soonMs),
  );

  const due: Outgoing[] = [];
  const tell = (entry: Entry, state: Notice['state'], text: string): void => {
    const notice = noticeOf({ ...entry, text }, state, ledger.consoleOrigin);
    due.push({ notice, dedupKey: `${notice.problem}:${state}${state === 'reminder' ? `:${entry.toldDay}` : ''}` });
  };
  for (const [key, entry] of Object.entries(open)) {
    const same = present.get(key);
    const isTold = entry.toldDay !== undefined;
    if (same !== undefined) {
      if (round.isMuted === true) continue;
      const day = Math.floor((nowMs - entry.sinceMs) / DAY_MS);
      // Only time ends it, so a reminder would ask for nothing.
      if (isTold && entry.kind === 'clock-ahead') continue;
      if (isTold ? day <= (entry.toldDay ?? 0) : !isDue(entry, round)) continue;
      const told = (open[key] = { ...entry, summary: same[0]?.summary ?? entry.summary, toldDay: day });
      const texts = same.slice(0, MAX_TEXTS).map(({ text }) => text);
      tell(told, isTold ? 'reminder' : 'open', texts.join(' '));
    } else if (isTold || (entry.handedIn !== undefined && round.isMuted !== true)) {
      const goneMs = Math.min(entry.goneMs ?? nowMs, nowMs);
      const returns = Math.min(CALM.maxReturns, (closed[key]?.returns ?? -1) + 1);
      open[key] = { ...entry, goneMs };
      if (nowMs - goneMs < (isTold ? CALM.toldMs : CALM.untoldMs) * CALM.factor ** returns) continue;
      const ending = endingIn(round, { ...entry, goneMs });
      if (ending === null) continue;
      delete open[key];
      closed[key] = { atMs: nowMs, returns };
      tell(entry, ending.state, ending.text);
    } else {
      delete open[key];
    }
  }
  return { ...ledger, open, closed, outbox: [...ledger.outbox, ...summarised(due, ledger.consoleOrigin)] };
}

const entryOf = ({ kind, name, summary, path }: Problem, sinceMs: number): Entry => ({
  kind,
  name,
  summary,
  path,
  sinceMs,
});

const isDue = (entry: Entry, round: Round): boolean =>
  round.nowMs - entry.sinceMs >= (TOLD_AFTER_MS[entry.kind] ?? Infinity) && !isConsequence(entry, round);

/** One fault is worth one notice. */
function isConsequence({ kind, name }: Entry, { problems, listeners }: Round): boolean {
  const has = (cause: ProblemKind): boolean => problems.some((one) => one.kind === cause && one.name === name);
  if ((kind === 'source-rejected' || kind === 'source-partly-rejected') && has('source-too-large')) return true;
  if (kind === 'source-quiet' || kind === 'source-partly-rejected') return has('source-rejected');
  if (kind === 'process-missing' && name === 'push')
    return problems.some(({ summary }) => summary.includes(NO_PUSH_WORKERS));
  if (kind === 'client-quiet') return has('client-rejected');
  // If a chat rejects every notice, each notice about its delay would cause the next one.
  if (kind === 'subscription-behind')
    return (
      has('subscription-stopped') || has('subscription-slow') || (listeners.includes(name ?? '') && has('items-parked'))
    );
  const isAboutNodes = kind === 'setup' && ['replicas', 'sentinels', 'unreachable'].includes(name ?? '');
  return isAboutNodes && problems.some((one) => one.kind === 'redis-node');
}

function endingIn({ endings, nowMs }: Round, entry: Entry & Gone): Ending {
  const { summary, sinceMs, goneMs, handedIn: savedHeld } = entry;
  if (savedHeld !== undefined) {
    const held = `${counted(savedHeld, 'webhook was', 'webhooks were')} held on disk, because Redis could not save them in time`;
    return {
      state: 'resolved',
      text: `${held}. They are saved now. That is normal for long lists of events. If you did not expect it, read the log of Redis.`,
    };
  }
  const ending = endings.get(keyOf(entry)) ?? null;
  if (ending?.state === 'resolved')
    return { ...ending, text: `${ending.text} The problem lasted ${durationText(Math.max(0, goneMs - sinceMs))}.` };
  if (ending !== null || nowMs - goneMs < DAY_MS) return ending;
  return {
    state: 'closed',
    text: `This was not found for a day, but nothing shows that its cause is gone: ${summary}`,
  };
}

function summarised(due: readonly Outgoing[], consoleOrigin: string | null): Outgoing[] {
  const groups = Map.groupBy(due, ({ notice }) => `${notice.kind} ${notice.state}`);
  return [...groups.values()].flatMap((group) => {
    const [first] = group;
    if (first === undefined || group.length <= MAX_OF_KIND) return group;
    const { kind, state, text } = first.notice;
    const names = group.slice(0, MAX_OF_KIND).map(({ notice }) => notice.name);
    const subject = {
      kind,
      name: null,
      sinceMs: Math.min(...group.map(({ notice }) => Date.parse(notice.since))),
      text: `${group.length} problems of one kind, such as at ${names.join(', ')}. The first one: ${text}`,
      path: '/console/overview',
    };
    const keys = group.map(({ dedupKey }) => dedupKey).toSorted();
    return [{ notice: noticeOf(subject, state, consoleOrigin), dedupKey: `summary:${hash('sha256', keys.join())}` }];
  });
}
