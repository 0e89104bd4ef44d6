// What a change of a source's `forgetAfter` needs, and what its author is told first.
import { inSpace } from '../../model/space.ts';
import type { Source } from '../sources/source.ts';
import { SetupRefusal } from './refusal.ts';

const DAY_MS = 86_400_000;
/** Senders retry for days, and people replay events for weeks. */
const SAFE_PERIOD_MS = 30 * DAY_MS;

export type ForgetAfterDeps = {
  /** How many events the rule would erase after its day of waiting. `source` has its space. Throws `ServiceFailure`. */
  readonly countDue: (rule: {
    readonly source: string;
    readonly periodMs: number;
  }) => Promise<{ readonly events: number; readonly isComplete: boolean }>;
  /** How long the contents of all items are kept. Null: forever. */
  readonly contentRetentionMs: number | null;
};

const NEEDS_SCOPE =
  'Setting or shortening "forgetAfter" erases events, so this API key also needs the scope items:delete.';

const daysText = (ms: number): string => `${Number((ms / DAY_MS).toFixed(1))} ${ms === DAY_MS ? 'day' : 'days'}`;

function countText({ events, isComplete }: Awaited<ReturnType<ForgetAfterDeps['countDue']>>): string {
  if (events === 0)
    return isComplete ? 'No saved event is that old by then.' : 'The saved events could not be counted now.';
  const count = `${events.toLocaleString('en')} saved ${events === 1 ? 'event' : 'events'}`;
  return `That erases ${isComplete ? '' : 'at least '}${count} at once.`;
}

/** `next` is undefined for a deletion. Its events stay, and so do those in its former space. */
export const formerEventsWarnings = (before: Source | undefined, next?: Source): string[] =>
  typeof before?.forgetAfterMs === 'number' && (next === undefined || next.space !== before.space)
    ? ['"forgetAfter" no longer applies to the events that it has saved until now, so they are not erased.']
    : [];

/** Returns the warnings. Throws `SetupRefusal` and `ServiceFailure`. */
export async function judgeForgetAfter(
  before: Source | undefined,
  next: Source,
  mayErase: boolean,
  { countDue, contentRetentionMs }: ForgetAfterDeps,
): Promise<string[]> {
  const periodMs = next.forgetAfterMs;
  const formerMs = (before?.space === next.space ? before?.forgetAfterMs : null) ?? Infinity;
  if (periodMs === null || periodMs >= formerMs) return formerEventsWarnings(before, next);
  if (!mayErase) throw new SetupRefusal('forbidden', NEEDS_SCOPE);
  const count = await countDue({ source: inSpace(next.space, next.name), periodMs });
  return [
    `In 24 hours, the service begins to erase the events of this source that are older than ${daysText(periodMs)}, also undelivered ones. ${countText(count)} This cannot be undone. Until then, you can remove or raise "forgetAfter".`,
    periodMs < SAFE_PERIOD_MS &&
      `If the sender sends an event again after ${daysText(periodMs)}, it is saved and delivered as a new one. Many senders can replay events for 30 days.`,
    contentRetentionMs !== null &&
      periodMs >= contentRetentionMs &&
      `The service removes all contents after ${daysText(contentRetentionMs)} (CONTENT_RETENTION or FORGET_AFTER). "forgetAfter" has an effect only if it is shorter.`,
    ...formerEventsWarnings(before, next),
  ].filter((text) => text !== false);
}
