// Combines the notes of an item with what the store knows for certain: its states, its counted failures and its repeats.
import type { ItemDelivery, ItemRepeat } from '../delivery/item-delivery.ts';
import {
  type ActionNote,
  type AttemptNote,
  type Change,
  type KeptNotes,
  MAX_AGE_MS,
  type Note,
  type RepeatNote,
} from './store.ts';

type Attempt = Omit<AttemptNote, 'tag' | 'isOfManySpaces'>;
type Repeated = {
  readonly kind: 'repeated';
  readonly atMs: number;
  readonly count: number;
  readonly differs: boolean;
  readonly changes: readonly Change[] | null;
  readonly hasMoreChanges: boolean;
  readonly isOutdated?: true;
};
/** `savedAt` only if the webhook was saved late. */
type Received = { readonly kind: 'received'; readonly atMs: number; readonly savedAt?: string };
export type Entry = Received | Repeated | Attempt | ActionNote;

type Known = {
  readonly createdMs: number;
  /** See `Original`. */
  readonly receivedMs?: number | undefined;
  readonly nowMs: number;
  readonly hasExpired: boolean;
  /** Only those that the reader may see. */
  readonly deliveries: readonly ItemDelivery[];
  readonly repeats: readonly ItemRepeat[];
  /** Null if they cannot be read. */
  readonly kept: KeptNotes | null;
};

const GAPS = {
  unreadable: 'Answers, differences and actions cannot be read at the moment.',
  expired: 'Answers, differences and actions were removed when the content expired.',
  old: `Answers, differences and actions are kept for at most ${MAX_AGE_MS / 86_400_000} days. Older ones are no longer kept.`,
  lost: 'Some attempts, answers, differences or actions may no longer be kept, because the delivery history has a quota.',
  noFailure: 'The attempts before it was parked are no longer kept, for example after a rebuild from the archive.',
  noSuccess: 'The time and answer of a successful attempt are no longer kept, or are not recorded yet.',
} as const;

/** The count of repeats is written a little later, by the clock of Redis. */
const SAME_REPEAT_MS = 60_000;

/** `gap` is a sentence if something may be missing. */
export function timelineOf(known: Known): { entries: Entry[]; gap: string | null } {
  const notes = byTime(known.kept?.notes ?? []);
  const repeatNotes = notes.filter((note) => note.kind === 'repeat');
  const later = byTime([
    ...repeatsIn(known.repeats, repeatNotes),
    ...known.deliveries.flatMap((delivery) => entriesIn(delivery, notes).map(withoutDigest)),
  ]);
  return { entries: [receivedIn(known), ...later], gap: gapIn(known, later) };
}

/** The attempts that the timeline shows of one subscription, oldest first, each with its `requestDigest`. */
export const attemptsOf = (delivery: ItemDelivery, notes: readonly Note[]): Attempt[] =>
  byTime(entriesIn(delivery, byTime(notes))).filter((entry) => entry.kind === 'attempt');

const byTime = <T extends { readonly atMs: number }>(all: readonly T[]): T[] => all.toSorted((a, b) => a.atMs - b.atMs);

/** It is made from a URL or a body that can have a secret. */
function withoutDigest(entry: Attempt | ActionNote): Attempt | ActionNote {
  if (entry.kind === 'action') return entry;
  const { requestDigest: _digest, ...shown } = entry;
  return shown;
}

const receivedIn = ({ createdMs, receivedMs }: Known): Received =>
  receivedMs === undefined
    ? { kind: 'received', atMs: createdMs }
    : { kind: 'received', atMs: receivedMs, savedAt: new Date(createdMs).toISOString() };

function gapIn({ kept, hasExpired, createdMs, nowMs, deliveries }: Known, entries: readonly Entry[]): string | null {
  if (hasExpired) return GAPS.expired;
  if (kept === null) return GAPS.unreadable;
  if (nowMs - createdMs > MAX_AGE_MS) return GAPS.old;
  if (kept.mayLackSome || entries.some((entry) => entry.kind === 'repeated' && entry.changes === null))
    return GAPS.lost;
  const lacksFailure = ({ subscription, state }: ItemDelivery): boolean =>
    state === 'parked' && !entries.some((entry) => 'subscription' in entry && entry.subscription === subscription);
  if (deliveries.some(lacksFailure)) return GAPS.noFailure;
  const lacksSuccess = ({ subscription, outcome }: ItemDelivery): boolean => {
    const own = entries.filter((entry) => 'subscription' in entry && entry.subscription === subscription);
    const sinceResend = own.slice(own.findLastIndex((entry) => entry.kind === 'action') + 1);
    return outcome === 'done' && !sinceResend.some((entry) => entry.kind === 'attempt' && entry.result === 'delivered');
  };
  return deliveries.some(lacksSuccess) ? GAPS.noSuccess : null;
}

/** The notes of one subscription, and the counted attempts for which there is none. */
function entriesIn({ subscription, attempts }: ItemDelivery, notes: readonly Note[]): (Attempt | ActionNote)[] {
  const own = withoutRepetitions(
    notes.filter((note) => note.kind !== 'repeat').filter((note) => note.subscription === subscription),
  );
  const matched = notesFor(attempts, own);
  const bare = attempts.filter((_attempt, i) => matched[i] === undefined);
  return [
    ...own.map((note) => (note.kind === 'attempt' ? withoutTag(note) : note)),
    ...bare.map(({ atMs, attemptNumber, outcome }): Attempt => ({
      kind: 'attempt',
      subscription,
      atMs,
      attempt: attemptNumber,
      result: outcome === 'done' ? 'delivered' : 'failed',
      error: outcome === 'done' ? null : outcome,
      durationMs: null,
      status: null,
      answer: null,
    })),
  ];
}

const withoutTag = ({ tag: _tag, isOfManySpaces: _many, ...attempt }: AttemptNote): Attempt => attempt;

/** For each counted attempt of one subscription, its note. From the end, because old ones of both kinds are forgotten. */
export function notesFor(attempts: ItemDelivery['attempts'], notes: readonly Note[]): (AttemptNote | undefined)[] {
  const unused = notes.filter((note) => note.kind === 'attempt').filter(({ result }) => result !== 'postponed');
  const take = ({ attemptNumber, outcome }: ItemDelivery['attempts'][number]): AttemptNote | undefined => {
    const at = unused.findLastIndex(({ attempt, error }) => attempt === attemptNumber && (error ?? 'done') === outcome);
    return at === -1 ? undefined : unused.splice(at, 1)[0];
  };
  return attempts.toReversed().map(take).toReversed();
}

/** A worker repeats its report if the response is lost. After an action, a new attempt can have the same tag. */
function withoutRepetitions(notes: readonly (AttemptNote | ActionNote)[]): (AttemptNote | ActionNote)[] {
  const unique = new Map<string, AttemptNote | ActionNote>();
  let actions = 0;
  for (const note of notes) {
    if (note.kind === 'action') actions++;
    const key = note.kind === 'action' ? `${actions}` : `${actions} ${note.tag} ${note.result === 'delivered'}`;
    unique.set(key, { ...note, atMs: unique.get(key)?.atMs ?? note.atMs });
  }
  return [...unique.values()];
}

function repeatsIn(repeats: readonly ItemRepeat[], notes: readonly RepeatNote[]): Repeated[] {
  const unused = [...notes];
  const withoutNote = ({ atMs, differing }: ItemRepeat): number => {
    const near = unused.filter((note) => Math.abs(note.atMs - atMs) < SAME_REPEAT_MS).slice(0, differing);
    for (const note of near) unused.splice(unused.indexOf(note), 1);
    return differing - near.length;
  };
  const counted = repeats.flatMap((counter): Repeated[] => {
    const common = { kind: 'repeated', atMs: counter.atMs, hasMoreChanges: false } as const;
    return [
      { ...common, count: counter.count - counter.differing, differs: false, changes: [] },
      { ...common, count: withoutNote(counter), differs: true, changes: null },
    ];
  });
  const noted = notes.map((note): Repeated => ({ ...note, kind: 'repeated', count: 1, differs: true }));
  return [...noted, ...counted.filter(({ count }) => count > 0)];
}
