// Actions on many events: what is counted and offered, and which requests are made.
import { expect, test, vi } from 'vitest';
import { type EventFilter, type ItemsClient, ProblemError } from '../../../client/index.ts';
import { downloadSteps } from '../../../console/src/bulk/download-file.ts';
import {
  type Change,
  choicesFor,
  chosenAtFirst,
  type Step,
  stepsFor,
  unchangeable,
} from '../../../console/src/bulk/plan.ts';
import {
  collect,
  MAX_SELECTED,
  type SelectedDelivery,
  type SelectedEvent,
} from '../../../console/src/bulk/selection.ts';
import { failureText } from '../../../console/src/events/failure-text.ts';

const { signal } = new AbortController();
const delivery = (subscription: string, status: SelectedDelivery['status'], httpStatus: number | null = null) => ({
  subscription,
  status,
  httpStatus,
});
/** Newest first, so the oldest has the id 1. */
const eventsWith = (...lists: SelectedDelivery[][]): SelectedEvent[] =>
  lists.map((deliveries, n) => ({ id: `${lists.length - n}`, deliveries }));
async function runAll(steps: readonly Step[]): Promise<number> {
  let changed = 0;
  for (const step of steps) changed += await step.run();
  return changed;
}

const rowOf = (id: string) => ({
  id,
  deliveries: [
    { subscription: 'billing', state: 'parked', outcome: null, failure: { status: 422 } },
    { subscription: 'crm', state: 'finished', outcome: 'done' },
    { subscription: 'former', state: 'parked', outcome: null, isRemoved: true },
    { subscription: 'refunds', state: 'finished', outcome: 'filtered' },
  ],
});
const countWith = (events: object, filter: EventFilter = {}) =>
  collect({ events } as ItemsClient, { filter }, signal, () => {});

test('counting follows all pages, also an empty one and past a 429, and names what could not be read', async () => {
  const events = vi
    .fn<(call: object) => Promise<object>>()
    .mockResolvedValueOnce({ events: [rowOf('2')], nextCursor: 'a', unreadable: [] })
    .mockResolvedValueOnce({ events: [], nextCursor: 'b', unreadable: [{}] })
    .mockRejectedValueOnce(new ProblemError(429, new Headers(), {}))
    .mockResolvedValueOnce({ events: [rowOf('1')], nextCursor: null, unreadable: [] });
  const deliveries = [delivery('billing', 'parked', 422), delivery('crm', 'delivered')];
  expect(await countWith(events)).toEqual({
    events: eventsWith(deliveries, deliveries),
    isPartial: true,
    isTooMany: false,
  });
  expect(events).toHaveBeenLastCalledWith(expect.objectContaining({ cursor: 'b' }));
});

test('counting with a subscription in the filter leaves out the others', async () => {
  const events = vi.fn<() => Promise<object>>(async () => ({ events: [rowOf('1')], nextCursor: null, unreadable: [] }));
  expect((await countWith(events, { subscription: 'crm' })).events).toEqual(eventsWith([delivery('crm', 'delivered')]));
});

test('counting ends when there are too many', async () => {
  let next = 0;
  const events = async () => ({
    events: Array.from({ length: MAX_SELECTED / 2 }, () => ({ id: `${next++}`, deliveries: [] })),
    nextCursor: 'more',
    unreadable: [],
  });
  expect((await countWith(events)).isTooMany).toBe(true);
});

const MIXED = eventsWith(
  [delivery('billing', 'parked', 422), delivery('crm', 'failing', 503)],
  [delivery('billing', 'failing'), delivery('crm', 'delivered')],
  [delivery('billing', 'waiting'), delivery('crm', 'queued')],
);

test.each<[Change, EventFilter, string[]]>([
  ['resend', {}, ['billing parked 422', 'billing failing null', 'crm failing 503']],
  ['resend', { state: 'parked' }, ['billing parked 422']],
  ['resend', { state: 'done' }, []],
  ['drop', { state: 'unread' }, ['crm queued null']],
  ['drop', { status: '5xx' }, ['crm failing 503']],
  ['drop', { status: '422' }, ['billing parked 422']],
  ['drop', { status: 'none' }, ['billing failing null']],
  ['drop', { state: 'waiting' }, ['billing failing null', 'crm failing 503', 'billing waiting null']],
])('to %s with the filter %j, these are chosen at first: %j', (change, filter, keys) => {
  expect([...chosenAtFirst(choicesFor(change, MIXED), filter)]).toEqual(keys);
});

test('in one subscription, all pending events are chosen to be dropped, and the others are counted', () => {
  const events = eventsWith(
    ...(['queued', 'failing', 'sending', 'sending'] as const).map((one) => [delivery('crm', one)]),
  );
  expect([...chosenAtFirst(choicesFor('drop', events), {})]).toEqual(['crm failing null', 'crm queued null']);
  expect(unchangeable('drop', events)).toEqual([['sending', 2]]);
});

function requestsFor(change: Change, events: readonly SelectedEvent[], keys?: readonly string[]) {
  const requests: string[] = [];
  const subscription = (name: string) => {
    const results = (action: string, outcome: string) => async (ids: string[]) => {
      requests.push(`${action} ${name} ${ids.join()}`);
      return ids.map((id) => ({ id, outcome: id === '1' ? 'leased' : outcome }));
    };
    const resendUnfinished = async (ids: string[]) => (await results('unfinished', '')(ids)).length;
    return { resend: results('resend', 'resent'), drop: results('drop', 'dropped'), resendUnfinished };
  };
  const chosen = new Set(keys ?? choicesFor(change, events).map(({ key }) => key));
  return { requests, steps: stepsFor({ subscription } as unknown as ItemsClient, change, events, chosen) };
}

test('the requests send the oldest first, and a failed event only if it is still not delivered', async () => {
  const { requests, steps } = requestsFor('resend', MIXED);
  expect(await runAll(steps)).toBe(4);
  expect(requests).toEqual(['resend crm 2', 'unfinished billing 2,3', 'unfinished crm 3']);
});

test('the requests drop the newest first, only what is chosen, and count only what was dropped', async () => {
  const { requests, steps } = requestsFor('drop', MIXED, ['billing parked 422', 'billing waiting null']);
  expect(await runAll(steps)).toBe(1);
  expect(requests).toEqual(['drop billing 3,1']);
});

test('the requests have at most 100 ids', () => {
  const events = eventsWith(...Array.from({ length: 201 }, () => [delivery('billing', 'parked')]));
  expect(requestsFor('drop', events).steps.map(({ size }) => size)).toEqual([100, 100, 1]);
});

const lineOf = (id: string) => `{"id":"${id}","content":{"n":12345678901234567890,"text":"a\\n  b"}}\n`;
/** Item 2 is erased, and the content of item 3 has expired. */
const get = async (id: string) =>
  id === '2' ? null : id === '3' ? { contentExpired: true } : lineOf(id).replace('"text"', '\r\n  "text"');
async function download(count: number, maxFileBytes = Infinity) {
  const saved = new Map<string, Blob>();
  const deps = {
    format: 'ndjson' as const,
    onCut: () => {},
    textClient: { get } as unknown as ItemsClient,
    save: saved.set.bind(saved),
    signal,
    maxFileBytes,
  };
  const written = await runAll(downloadSteps(eventsWith(...Array.from({ length: count }, () => [])), 'events', deps));
  return { written, names: [...saved.keys()], text: await new Blob([...saved.values()]).text() };
}

test('a download has one line for each event that still exists, oldest first, with its numbers and texts unchanged', async () => {
  const text = ['1', '4', '5', '6', '7'].map(lineOf).join('');
  expect(await download(7)).toEqual({ written: 5, names: ['events.ndjson'], text });
});

test('a download is divided into files if it is large, and loses no line', async () => {
  const names = [1, 2, 3].map((n) => `events-part-${n}.ndjson`);
  expect(await download(13, 10)).toEqual({ ...(await download(13)), names });
});

test.each([
  ['waiting', 3, 240_000, false, '3 attempts · retry in 4 min'],
  ['waiting', 3, 240_000, true, '3 attempts · retry after the pause'],
  ['waiting', 0, -5_000, false, 'retry is due'],
  ['leased', 1, 0, true, '1 attempt · retrying now'],
  ['parked', 8, 0, false, '8 attempts · no retry'],
])('a row says what comes next: %s, %i attempts, due in %i ms, paused %s', (state, attempts, dueMs, isPaused, text) => {
  const failure = { status: 500, error: null, at: null, attempts, nextAttemptAt: new Date(dueMs).toISOString() };
  expect(failureText(failure, { state, isPaused, nowMs: 0 })).toBe(text);
});
