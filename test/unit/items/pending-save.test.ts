// Which requests a command speaks for, and what each result means for them.
import { expect, test } from 'vitest';
import { EncodedContent, identityOf, type NewItem } from '../../../src/model/content.ts';
import { PendingSave } from '../../../src/features/items/pending-save.ts';
import type { SaveResult } from '../../../src/model/ports.ts';
import type { SaveRequest } from '../../../src/model/save.ts';

const ITEM: NewItem = { content: { kind: 'string', text: '1' }, details: { dedupKey: 'k' } };
const POSITION = { ms: 1, seq: 0, partition: 0 };
const MAX_BUSY_MS = 2_000;
const KNOWN = {
  kind: 'duplicate',
  position: POSITION,
  item: ITEM,
  source: 'shop',
  token: 'old',
  reused: [],
  unrecorded: [],
} as const;

/** A save of these requests. `answers` are the kinds of their outcomes, or the codes of their errors. */
function saveOf(...requests: Partial<SaveRequest>[]) {
  const answers: unknown[] = [];
  let save: PendingSave | undefined;
  for (const [i, given] of requests.entries()) {
    const identity = identityOf(ITEM, 'shop');
    const usual = {
      identity,
      item: ITEM,
      source: 'shop',
      token: `t${i}`,
      tokenKind: 'random',
      deadlineMs: 12_000,
    } as const;
    const waiter: Parameters<PendingSave['join']>[1] = (result) => {
      answers[i] = result instanceof Error ? (result as Error & { code?: string }).code : result.kind;
    };
    if (save === undefined) save = new PendingSave({ ...usual, ...given }, waiter, () => false);
    else save.join({ ...usual, ...given }, waiter);
  }
  const pending = save as PendingSave;
  const tokens = (): string[] => pending.command().requesters.map(({ token }) => token);
  const commit = (result: SaveResult, atMs = 0) => {
    pending.command();
    return pending.settle(result, atMs, atMs, MAX_BUSY_MS);
  };
  return { pending, answers, tokens, commit };
}

const key = (token: string, item = ITEM) => ({ token, tokenKind: 'key', item }) as const;

test('each idempotency key gets one requester, and all other requests share one', () => {
  expect(saveOf({}, key('a'), {}, key('a'), key('b')).tokens()).toEqual(['t0', 'a', 'b']);
});

test.each<[string, Partial<NewItem>]>([
  ['another text', { content: { kind: 'string', text: '2' } }],
  ['the same text as JSON', { content: { kind: 'json', text: '1' } }],
  ['other headers', { details: { dedupKey: 'k', headers: { 'x-topic': 'paid' } } }],
])('a request with %s gets no requester, because the first content would be saved in its name', (_name, change) => {
  expect(saveOf({}, key('other', { ...ITEM, ...change }), key('equal', { ...ITEM })).tokens()).toEqual(['t0', 'equal']);
});

test('an idempotency key that a full store could not record is not acknowledged', () => {
  const { commit, answers } = saveOf(key('a'), key('b'), {});
  commit({ ...KNOWN, unrecorded: ['a'] });
  expect(answers).toEqual(['storage-full', 'duplicate', 'duplicate']);
});

test('an item whose content has expired is a duplicate', () => {
  const { commit, answers } = saveOf({}, { token: '' });
  commit({ ...KNOWN, item: null, source: '', token: '' });
  expect(answers).toEqual(['duplicate', 'duplicate']);
});

test('an item with the token that an earlier release gave this request is a replay', () => {
  const { commit, answers } = saveOf({ tokenKind: 'batch', formerToken: 'old' }, { tokenKind: 'batch' });
  commit(KNOWN);
  expect(answers).toEqual(['replayed', 'duplicate']);
});

test('a locked item is in progress after the longest wait, counted from the first commit that found it', () => {
  const { commit, answers } = saveOf({});
  const steps = [5_000, 5_000 + MAX_BUSY_MS - 1, 5_000 + MAX_BUSY_MS].map((atMs) => commit({ kind: 'busy' }, atMs));
  expect([steps, answers]).toEqual([['busy', 'busy', null], ['busy']]);
});

test('at the deadline, a request gets the reason of the last commit, although the store was full before', () => {
  const { commit, answers } = saveOf({});
  commit({ kind: 'freeing_memory', nextFreeMemory: async () => null });
  commit({ kind: 'unknown', failure: 'store-unavailable', detail: '' }, 12_000);
  expect(answers).toEqual(['store-unavailable']);
});

test('the trace of each request shows that it joined, and why it waits', () => {
  const steps: string[] = [];
  const trace = { enter: (step: string) => void steps.push(step) };
  const { commit } = saveOf({}, { trace });
  commit({ kind: 'busy' });
  commit({ kind: 'unknown', failure: 'not-replicated', detail: '' });
  expect(steps).toEqual(['join', 'busy', 'retry']);
});

test('of several requests with one token, only the first is told that it saved the item', () => {
  const { commit, answers } = saveOf(key('a'), key('a'), {}, key('a'), key('a'));
  commit({ ...KNOWN, kind: 'saved', token: 'a' });
  expect(answers).toEqual(['saved', 'replayed', 'duplicate', 'replayed', 'replayed']);
});

test('an item that the index names and the log lacks is an error for all its requests', () => {
  const { commit, answers } = saveOf({}, key('a'));
  expect(commit({ kind: 'damaged', position: POSITION })).toBeNull();
  // An error without a code, because a retry does not help.
  expect(answers).toEqual([undefined, undefined]);
});

test('after an unknown result, a store that frees memory until the deadline does not say that nothing was saved', () => {
  const { commit, answers } = saveOf({});
  commit({ kind: 'unknown', failure: 'store-unavailable', detail: '' });
  commit({ kind: 'freeing_memory', nextFreeMemory: async () => null }, 12_000);
  expect(answers).toEqual(['not-replicated']);
});

test.each([
  ['its body', { body: Buffer.alloc(700) }, 701],
  ['its envelope', { around: ['x'.repeat(300), 'x'.repeat(20)] }, 321],
] as const)('the size of a webhook includes %s', (_name, fields, length) => {
  const original = { method: 'POST', query: '', headers: {}, ...fields };
  expect(saveOf({ item: { ...ITEM, original } }).pending.contentLength).toBe(length);
});

test('the size of a content that came as bytes is their number', () => {
  const content = new EncodedContent('string', Buffer.from('日本'));
  expect(saveOf({ item: { ...ITEM, content } }).pending.contentLength).toBe(6);
});

test('a save whose original had no room in the reply goes on at once, for as long as its request waits', () => {
  const { commit, answers } = saveOf({});
  const steps = [0, 2 * MAX_BUSY_MS, 12_000].map((atMs) => commit({ kind: 'postponed' }, atMs));
  expect([steps, answers]).toEqual([['queue', 'queue', null], ['store-unavailable']]);
});

const withList = (unit: string): NewItem => ({
  ...ITEM,
  content: { kind: 'json', text: `[${unit.repeat(1_000)}0]` },
});

test('large contents are compared after the commit, so that its other saves do not wait', async () => {
  const { commit, answers } = saveOf({ item: withList('1.0,') }, { item: withList('') });
  expect(commit({ ...KNOWN, item: withList('1,') })).toBeNull();
  expect([...answers]).toEqual([undefined, 'duplicate']);
  await expect.poll(() => answers).toEqual(['duplicate', 'duplicate']);
});
