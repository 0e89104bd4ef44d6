// When the events of a source are erased, and when the day of waiting begins again.
import { expect, test } from 'vitest';
import {
  afterRun,
  DAY_MS,
  MAX_GAP_MS,
  NO_SCHEDULE,
  type Plan,
  runsDue,
  type Schedule,
  scheduleFor,
} from '../../../../src/features/erasure/retention/schedule.ts';

const NOW_MS = Date.parse('2030-01-10T09:00:00Z');
const MIDNIGHT_MS = Date.parse('2030-01-11T00:00:00Z');
const rule = (days: number, source = 'health') => ({ source, periodMs: days * DAY_MS });
const scheduleOf = (...plans: Plan[]): Schedule => ({ plans, seenMs: NOW_MS, turn: null });
const IN_FORCE = scheduleOf({ ...rule(30), dueMs: MIDNIGHT_MS });
const COUNT = { events: 3, isComplete: true };

test.each([
  ['is new', rule(30), NO_SCHEDULE, 0],
  ['is shorter', rule(29), IN_FORCE, 0],
  ['is that of another name', rule(30, 'constructor'), IN_FORCE, 0],
  ['is that of another space', rule(30, 'acme/health'), IN_FORCE, 0],
  ['comes back after a restore, or a jump of the clock', rule(30), IN_FORCE, MAX_GAP_MS + 1],
  ['meets a clock that was set back', rule(30), IN_FORCE, -MAX_GAP_MS - 1],
])('a rule waits a day if it %s', (_, wanted, stored, passedMs) => {
  const nowMs = NOW_MS + passedMs;
  expect(scheduleFor([wanted], stored, nowMs)).toEqual({
    plans: [{ ...wanted, dueMs: nowMs + DAY_MS, announced: null }],
    seenMs: nowMs,
    turn: null,
  });
});

test('a rule that stays or becomes longer keeps its time, and a waiting one is counted again', () => {
  expect(scheduleFor([rule(30)], IN_FORCE, NOW_MS + 60_000)).toEqual(IN_FORCE);
  expect(scheduleFor([rule(31)], IN_FORCE, NOW_MS + MAX_GAP_MS).plans).toEqual([{ ...rule(31), dueMs: MIDNIGHT_MS }]);
  const waiting = scheduleOf({ ...rule(30), dueMs: MIDNIGHT_MS, announced: COUNT });
  expect(scheduleFor([rule(31)], waiting, NOW_MS).plans).toEqual([
    { ...rule(31), dueMs: MIDNIGHT_MS, announced: null },
  ]);
});

test('only a rule that is due and counted runs, together with those of the same period', () => {
  const schedule = scheduleOf(
    { ...rule(30, 'a'), dueMs: MIDNIGHT_MS },
    { ...rule(30, 'late'), dueMs: MIDNIGHT_MS - DAY_MS, announced: COUNT },
    { ...rule(90, 'longer'), dueMs: MIDNIGHT_MS },
    { ...rule(30, 'uncounted'), dueMs: MIDNIGHT_MS, announced: null },
    { ...rule(30, 'waiting'), dueMs: MIDNIGHT_MS + 6, announced: COUNT },
  );
  expect(runsDue(schedule, MIDNIGHT_MS + 5)).toEqual([
    { sources: ['a', 'late'], periodMs: 30 * DAY_MS, atMs: MIDNIGHT_MS },
    { sources: ['longer'], periodMs: 90 * DAY_MS, atMs: MIDNIGHT_MS },
  ]);
});

test('a run is followed by one at the next midnight, and does not end a wait that has begun meanwhile', () => {
  const run = { sources: ['health'], periodMs: 30 * DAY_MS, atMs: NOW_MS };
  expect(afterRun(run, { ...rule(30), dueMs: NOW_MS, announced: COUNT })).toEqual(IN_FORCE.plans[0]);
  const waiting = { ...rule(30), dueMs: NOW_MS + DAY_MS, announced: COUNT };
  expect(afterRun(run, waiting)).toBe(waiting);
});
