// A flood costs bounded work and memory, also while the store does not respond.
import { beforeEach, expect, test, vi } from 'vitest';
import { countAttempts, noteAttempts } from '../../../src/features/history/attempts.ts';
import { Recorder } from '../../../src/features/history/recorder.ts';
import { countSourceTraffic } from '../../../src/features/history/source-traffic.ts';
import type {
  AttemptNote,
  HistoryStore,
  ItemNote,
  Rejection,
  CounterBatch,
} from '../../../src/features/history/store.ts';
import { itemAt } from '../../../src/model/item.ts';
import { useFakeTime } from '../../support/fake-time.ts';
import { NO_HISTORY } from '../../support/no-history.ts';

beforeEach(() => useFakeTime());
const POSITION = { ms: 1, seq: 0, partition: 0 };
const contentOf = (text: string) => ({ content: { kind: 'json', text } as const, details: {} });

test('while writes hang, notes are dropped, successes first', () => {
  const sent: ItemNote[] = [];
  const markLost = vi.fn<HistoryStore['markLost']>();
  const addNotes = (notes: readonly ItemNote[]): Promise<void> => new Promise(() => sent.push(...notes));
  const recorder = new Recorder({ ...NO_HISTORY, addNotes, markLost }, Date.now);
  for (const result of ['delivered', 'failed']) {
    for (let n = 0; n < 20_000; n++) recorder.note(POSITION, { kind: 'attempt', result } as AttemptNote);
    void recorder.writeNotes();
  }
  expect(sent).toHaveLength(10_000);
  expect(markLost).toHaveBeenCalledTimes(15_000);
});

test('of a flood of differing repeats, few are compared', async () => {
  const addNotes = vi.fn<HistoryStore['addNotes']>(async () => {});
  const recorder = new Recorder({ ...NO_HISTORY, addNotes }, Date.now);
  for (let n = 0; n < 1_000; n++) recorder.repeated(itemAt(POSITION, contentOf('[]'), 'shop'), contentOf(`[${n}]`));
  await recorder.flush();
  expect(addNotes.mock.calls.flat(2)).toHaveLength(50);
});

test('of a flood of rejected webhooks, one is described and all are counted', async () => {
  const addCounters = vi.fn<HistoryStore['addCounters']>(async () => {});
  const describe = vi.fn<() => Rejection>(() => ({ detail: 'wrong' }) as Rejection);
  const recorder = new Recorder({ ...NO_HISTORY, addCounters }, Date.now);
  for (let n = 0; n < 1_000; n++) recorder.rejected('shop', 'signature-wrong', describe);
  await recorder.flush();
  expect(describe).toHaveBeenCalledOnce();
  expect(addCounters.mock.calls).toMatchObject([[{ rejections: [{ rejection: { count: 1_000 } }] }]]);
});

test('notes that are written make room for more', async () => {
  const markLost = vi.fn<HistoryStore['markLost']>();
  const recorder = new Recorder({ ...NO_HISTORY, markLost }, Date.now);
  for (let round = 0; round < 3; round++) {
    for (let n = 0; n < 6_000; n++) recorder.note(POSITION, { kind: 'attempt', result: 'failed' } as AttemptNote);
    await recorder.flush();
  }
  expect(markLost).toHaveBeenCalledTimes(0);
});

test('of large repeats, one is compared in a second', async () => {
  const addNotes = vi.fn<HistoryStore['addNotes']>(async () => {});
  const recorder = new Recorder({ ...NO_HISTORY, addNotes }, Date.now);
  const saved = itemAt(POSITION, contentOf(`"${'x'.repeat(1_048_576)}"`), 'shop');
  for (let n = 0; n < 3; n++) recorder.repeated(saved, contentOf(`[${n}]`));
  await recorder.flush();
  expect(addNotes.mock.calls.flat(2)).toHaveLength(1);
});

test('attempts add up for their subscription in its space', async () => {
  const addCounters = vi.fn<HistoryStore['addCounters']>(async () => {});
  const recorder = new Recorder({ ...NO_HISTORY, addCounters }, Date.now);
  const attempt = { position: POSITION, receipt: 'receipt', attemptNumber: 1, error: null, details: undefined };
  const billing = { name: 'billing', space: 'acme' };
  countAttempts(recorder, billing, [{ ...attempt, result: 'parked' }]);
  countAttempts(recorder, billing, [{ ...attempt, result: 'delivered' }]);
  await recorder.flush();
  expect(addCounters.mock.calls).toMatchObject([[{ counts: [{ series: { name: 'acme/billing' }, counts: [1, 1] }] }]]);
});

test('each webhook of a source counts once, also at the end, and only one that its sender got through is an event', async () => {
  const count = vi.fn<Recorder['count']>();
  let total = { name: 'acme/shop', saved: 2, duplicate: 0, rejected: 0, acceptedMs: 7 };
  const stop = countSourceTraffic(async () => [total], { count });
  await vi.advanceTimersByTimeAsync(3_000);
  total = { ...total, rejected: 3 };
  await vi.advanceTimersByTimeAsync(3_000);
  total = { ...total, acceptedMs: 9 };
  await vi.advanceTimersByTimeAsync(3_000);
  total = { ...total, duplicate: 1 };
  await stop();
  const series = { kind: 'source', name: 'acme/shop' };
  expect(count.mock.calls).toEqual([
    [series, [2, 0, 0], true, 7],
    [series, [0, 0, 3]],
    [series, [0, 0, 0], true, 9],
    [series, [0, 1, 0]],
  ]);
});

test('a webhook that is saved late does not set the time of the last event back', async () => {
  const addCounters = vi.fn<HistoryStore['addCounters']>(async () => {});
  const recorder = new Recorder({ ...NO_HISTORY, addCounters }, Date.now);
  for (const eventMs of [9, 7]) recorder.count({ kind: 'source', name: 'shop' }, [1], true, eventMs);
  await recorder.flush();
  expect(addCounters.mock.calls).toMatchObject([[{ counts: [{ counts: [2], eventMs: 9 }] }]]);
});

test('counts and rejections are written by themselves, and only once', async () => {
  const addCounters = vi.fn<HistoryStore['addCounters']>(async () => {});
  const recorder = new Recorder({ ...NO_HISTORY, addCounters }, Date.now);
  for (let round = 0; round < 2; round++) {
    recorder.rejected('shop', 'signature-wrong', () => ({ detail: 'wrong' }) as Rejection);
    recorder.count({ kind: 'source', name: 'shop' }, [0, 0, 1]);
    await vi.advanceTimersByTimeAsync(5_000);
  }
  const once = [{ counts: [{ counts: [0, 0, 1] }], rejections: [{ rejection: { count: 1 } }] }];
  expect(addCounters.mock.calls).toMatchObject([once, once]);
});

test('a failure is written at once, also behind a success, and a success a little later', async () => {
  const addNotes = vi.fn<HistoryStore['addNotes']>(async () => {});
  const recorder = new Recorder({ ...NO_HISTORY, addNotes }, Date.now);
  const writtenAfter = async (ms: number, ...results: string[]): Promise<number> => {
    for (const result of results) recorder.note(POSITION, { kind: 'attempt', result } as AttemptNote);
    await vi.advanceTimersByTimeAsync(ms);
    return addNotes.mock.calls.flat(2).length;
  };
  expect(await writtenAfter(1, 'delivered', 'failed', 'delivered')).toBe(3);
  expect([await writtenAfter(2_900, 'delivered'), await writtenAfter(100, 'delivered')]).toEqual([3, 5]);
});

test('failures that follow each other closely are written together', async () => {
  const addNotes = vi.fn<HistoryStore['addNotes']>(async () => {});
  const recorder = new Recorder({ ...NO_HISTORY, addNotes }, Date.now);
  for (let n = 0; n < 10; n++) {
    recorder.note(POSITION, { kind: 'attempt', result: 'failed' } as AttemptNote);
    await vi.advanceTimersByTimeAsync(2);
  }
  await vi.advanceTimersByTimeAsync(1_000);
  expect(addNotes.mock.calls.map(([notes]) => notes.length)).toEqual([1, 9]);
});

test('a second after a flood, repeats are compared again, and each is written once', async () => {
  const addNotes = vi.fn<HistoryStore['addNotes']>(async () => {});
  const recorder = new Recorder({ ...NO_HISTORY, addNotes }, Date.now);
  for (const count of [60, 1]) {
    for (let n = 0; n < count; n++) recorder.repeated(itemAt(POSITION, contentOf('[]'), 'shop'), contentOf(`[${n}]`));
    await vi.advanceTimersByTimeAsync(1_001);
  }
  expect(addNotes.mock.calls.map(([notes]) => notes.length)).toEqual([50, 1]);
});

test('counters of different kinds, sources and reasons stay apart, and one event among them is enough', async () => {
  const addCounters = vi.fn<HistoryStore['addCounters']>(async () => {});
  const recorder = new Recorder({ ...NO_HISTORY, addCounters }, Date.now);
  for (const isEvent of [false, true, false]) recorder.count({ kind: 'source', name: 'shop' }, [1, 0, 0], isEvent);
  recorder.count({ kind: 'subscription', name: 'shop' }, [0, 1]);
  const rejections = [
    { source: 'shop', rejection: { reason: 'too-large' } },
    { source: 'shop', rejection: { reason: 'signature-wrong' } },
    { source: 'acme/shop', rejection: { reason: 'too-large' } },
  ];
  for (const { source, rejection } of rejections) recorder.rejected(source, rejection.reason, () => ({}) as Rejection);
  await recorder.flush();
  const counts = [
    { counts: [3, 0, 0], isEvent: true },
    { counts: [0, 1], isEvent: false },
  ];
  expect(addCounters.mock.calls).toMatchObject([[{ counts, rejections }]]);
});

test('less is kept of the answer to a success than to a failure, and no half of a character', async () => {
  const addNotes = vi.fn<HistoryStore['addNotes']>(async () => {});
  const recorder = new Recorder({ ...NO_HISTORY, addNotes }, Date.now);
  const attempt = { position: POSITION, receipt: 'receipt', attemptNumber: 1, error: null };
  noteAttempts(recorder, { name: 'billing' }, [
    { ...attempt, result: 'delivered', details: { answer: '😀'.repeat(500) } },
    { ...attempt, result: 'failed', details: { answer: '😀'.repeat(500) } },
  ]);
  await recorder.flush();
  expect(addNotes.mock.calls.flat(2)).toMatchObject([
    { note: { answer: `${'😀'.repeat(99)}\uFFFD…` } },
    { note: { answer: '😀'.repeat(500) } },
  ]);
});

test('a source whose totals begin again takes nothing away from its counts', async () => {
  const count = vi.fn<Recorder['count']>();
  let total = { name: 'shop', saved: 9, duplicate: 0, rejected: 0 };
  const stop = countSourceTraffic(async () => [total], { count });
  await vi.advanceTimersByTimeAsync(1);
  total = { ...total, saved: 0, rejected: 1 };
  await stop();
  expect(count.mock.lastCall?.[1]).toEqual([0, 0, 1]);
});

test('a second of repeats has one limit, also if they come one after another', async () => {
  const addNotes = vi.fn<HistoryStore['addNotes']>(async () => {});
  const recorder = new Recorder({ ...NO_HISTORY, addNotes }, Date.now);
  await vi.advanceTimersByTimeAsync(1);
  for (let n = 0; n < 90; n++) {
    recorder.repeated(itemAt(POSITION, contentOf('[]'), 'shop'), contentOf(`[${n}]`));
    await vi.advanceTimersByTimeAsync(10);
  }
  expect(addNotes.mock.calls.flat(2)).toHaveLength(50);
});

test.each<[string, (recorder: Recorder) => void]>([
  ['a count', (recorder) => recorder.count({ kind: 'subscription', name: 'billing' }, [1, 0])],
  ['a rejection', (recorder) => recorder.rejected('shop', 'too-large', () => ({}) as Rejection)],
])('%s alone is written after a second', async (_name, record) => {
  const addCounters = vi.fn<HistoryStore['addCounters']>(async () => {});
  record(new Recorder({ ...NO_HISTORY, addCounters }, Date.now));
  await vi.advanceTimersByTimeAsync(1_000);
  expect(addCounters).toHaveBeenCalledOnce();
});

test.each(['addNotes', 'addCounters'])('a flush waits for %s, and leaves no timer', async (write) => {
  const store = Promise.withResolvers<void>();
  const recorder = new Recorder({ ...NO_HISTORY, [write]: () => store.promise }, Date.now);
  for (const result of ['delivered', 'failed']) recorder.note(POSITION, { kind: 'attempt', result } as AttemptNote);
  recorder.count({ kind: 'subscription', name: 'billing' }, [1, 1]);
  const flushed = vi.fn<() => void>();
  const flushing = recorder.flush().then(flushed);
  expect(vi.getTimerCount()).toBe(0);
  await vi.advanceTimersByTimeAsync(1_000);
  expect(flushed).not.toHaveBeenCalled();
  store.resolve();
  await flushing;
});

test('a flush with nothing to write leaves the store alone', async () => {
  const write = vi.fn<() => Promise<void>>(async () => {});
  await new Recorder({ ...NO_HISTORY, addNotes: write, addCounters: write }, Date.now).flush();
  expect(write).not.toHaveBeenCalled();
});

test('the totals of sources are not read after the end', async () => {
  const totals = vi.fn<() => Promise<[]>>(async () => []);
  await countSourceTraffic(totals, { count() {} })();
  totals.mockClear();
  await vi.advanceTimersByTimeAsync(3_000);
  expect(totals).not.toHaveBeenCalled();
});

test('each differing repeat of a webhook counts for its source, also in a flood, and that of a client does not', async () => {
  const addCounters = vi.fn<HistoryStore['addCounters']>(async () => {});
  const recorder = new Recorder({ ...NO_HISTORY, addCounters }, Date.now);
  const original = { method: 'POST', query: '', headers: {} };
  for (let n = 0; n < 99; n++)
    recorder.repeated(itemAt(POSITION, contentOf('[]'), 'acme/shop'), { ...contentOf(`[${n}]`), original });
  recorder.repeated(itemAt(POSITION, contentOf('[]'), 'till'), contentOf('[1]'));
  await recorder.flush();
  expect(addCounters.mock.calls).toMatchObject([
    [{ counts: [{ series: { name: 'acme/shop' }, counts: [0, 0, 0, 0, 99] }] }],
  ]);
});

test('of 3,000 successes a second, none is dropped', async () => {
  const addNotes = vi.fn<HistoryStore['addNotes']>(async () => {});
  const recorder = new Recorder({ ...NO_HISTORY, addNotes }, Date.now);
  for (let step = 0; step < 30; step++) {
    for (let n = 0; n < 300; n++) recorder.note(POSITION, { kind: 'attempt', result: 'delivered' } as AttemptNote);
    await vi.advanceTimersByTimeAsync(100);
  }
  await recorder.flush();
  expect(addNotes.mock.calls.flat(2)).toHaveLength(9_000);
});

test('the counts of many clients are written in parts, and each once although a write fails', async () => {
  const written: CounterBatch[] = [];
  const addCounters = vi.fn<HistoryStore['addCounters']>(async (counters) => void written.push(counters));
  addCounters.mockRejectedValueOnce(new Error('away'));
  const recorder = new Recorder({ ...NO_HISTORY, addCounters }, Date.now);
  const names = Array.from({ length: 450 }, (_, n) => `client-${n}`);
  for (const name of names) {
    recorder.count({ kind: 'source', name }, [1]);
    recorder.rejected(name, 'invalid', () => ({}) as Rejection);
  }
  await recorder.flush();
  await recorder.flush();
  expect(written.map(({ counts }) => counts.length)).toEqual([200, 200, 50]);
  expect(written.flatMap(({ counts }) => counts.map(({ series }) => series.name))).toEqual(names);
  expect(written.flatMap(({ rejections }) => rejections.map(({ source }) => source))).toEqual(names);
});
