// What people are told about the erasure of a source's events.
import { nameIn } from '../../../model/space.ts';
import { counted, durationText, problem, sourcePath } from '../../status/problems.ts';
import type { Problem, ProblemKind } from '../../status/report.ts';
import type { Count, Plan } from './schedule.ts';

const about = (kind: ProblemKind, source: string, what: string, cure: string): Problem =>
  problem(kind, nameIn(source), sourcePath(nameIn(source)), `Source ${nameIn(source)}: ${what}`, cure);

const timeText = (ms: number): string => `${new Date(ms).toISOString().slice(0, 16).replace('T', ' ')} UTC`;

function countText(count: Count | null): string {
  if (count === null || count.events === 0) return 'all events';
  return `${count.isComplete ? '' : 'at least '}${counted(count.events, 'event')}`;
}

export const erasureAnnounced = ({ source, periodMs, dueMs, announced = null }: Plan): Problem =>
  about(
    'source-erasure-announced',
    source,
    `${countText(announced)} older than ${durationText(periodMs)} will be erased for good from ${timeText(dueMs)} on.`,
    'If you do not want that, remove or raise its "forgetAfter" before then.',
  );

export const erasureUndelivered = ({ source, periodMs }: Plan, subscriptions: readonly string[]): Problem =>
  about(
    'source-erasure-undelivered',
    source,
    `its events are erased after ${durationText(periodMs)}, and some that are due within a day may not be delivered to ${subscriptions.join(', ')}.`,
    'Resume the subscription or retry its parked events, or raise "forgetAfter". Otherwise they count as missed.',
  );

export const erasureLate = (source: string, why: string): Problem =>
  about('source-erasure-late', source, 'its old events are not erased in time.', why);
