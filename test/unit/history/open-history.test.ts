// The history while Redis fails or is short of memory: writes never throw, and a reader learns what may be missing.
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { type AttemptNote, type ItemNote, MAX_AGE_MS } from '../../../src/features/history/store.ts';
import type { Item } from '../../../src/model/item.ts';
import type { ItemPosition } from '../../../src/model/log-id.ts';
import type { Shards } from '../../../src/redis/data/shards.ts';
import { lineOf } from '../../../src/features/history/redis/note-lines.ts';
import { openHistory } from '../../../src/features/history/redis/open-history.ts';
import { useFakeTime } from '../../support/fake-time.ts';

beforeEach(() => useFakeTime());
type Call = { readonly kind: string; readonly lostMs?: number; readonly foundAt?: string; readonly rest: string[] };

const at = (ms: number): ItemPosition => ({ ms, seq: 0, partition: 0 });
const ACTION = { kind: 'action', subscription: 'billing', atMs: 1, action: 'park', by: null } as const;
const noteAt = (ms: number, result = 'failed'): ItemNote => ({
  position: at(ms),
  note: { kind: 'attempt', subscription: 'billing', result } as AttemptNote,
});
const COUNTERS = {
  atMs: 1,
  counts: [{ series: { kind: 'source', name: 'shop' }, counts: [1, 0, 0], isEvent: true }],
  rejections: [],
} as const;
const WRITTEN = ['0', []];

/** `script` gets all calls. Unless a test says otherwise, it has no notes, and knows of no loss. */
function historyAt(usedPercent = 1) {
  const script = vi.fn<(call: Call) => unknown>(({ kind }) => (kind === 'read' ? ['', 0] : WRITTEN));
  const evalsha = async (_sha1: string, _keys: number, ...args: string[]): Promise<unknown> => {
    const place = args.findIndex((arg) => arg.startsWith('{"kind"'));
    return script({ ...(JSON.parse(args[place]!) as Call), rest: args.slice(place + 1) });
  };
  const shard = {
    commands: { evalsha, eval: evalsha, info: async () => `used_memory:${usedPercent}\r\nmaxmemory:100\r\n` },
  };
  const keyspace = { prefix: '', partitions: 2, buckets: 8 };
  const shards = { keyspace, shardOf: () => shard, partitionsOf: () => [0, 1] } as unknown as Shards;
  const history = openHistory(shards, { find: async () => ({}) as Item }, { acknowledged() {}, unconfirmed() {} });
  onTestFinished(() => history.close());
  const mayLackSome = (...times: number[]) =>
    Promise.all(times.map(async (ms) => (await history.notesOf(at(ms))).mayLackSome));
  return { history, script, mayLackSome };
}

const fail = (): never => {
  throw new Error('Connection is closed.');
};

test('after a failed write, items up to its newest failure may lack notes', async () => {
  const { history, script, mayLackSome } = historyAt();
  script.mockImplementationOnce(fail);
  await history.addNotes([noteAt(2), noteAt(1), noteAt(3, 'delivered')]);
  expect(await mayLackSome(2, 3)).toEqual([true, false]);
});

test('a loss during a write is reported with the next one, and only once', async () => {
  const { history, script } = historyAt();
  script.mockImplementationOnce(() => {
    history.markLost(at(7));
    return WRITTEN;
  });
  for (let n = 0; n < 3; n++) await history.addNotes([noteAt(9)]);
  expect(script.mock.calls.map(([{ lostMs }]) => lostMs)).toEqual([undefined, 7, undefined]);
});

test('while memory is short, counts are written but no notes, and Redis learns of the loss', async () => {
  const { history, script } = historyAt(85);
  await history.addNotes([noteAt(2)]);
  await history.addCounters(COUNTERS);
  expect(script.mock.calls).toMatchObject([[{ kind: 'write', lostMs: 2, rest: [] }], [{ kind: 'add' }]]);
});

test('counts that cannot be written are an error, so that their writer keeps them', async () => {
  const { history, script } = historyAt();
  script.mockImplementation(fail);
  await expect(history.addCounters(COUNTERS)).rejects.toMatchObject({ code: 'store-unavailable' });
});

test('counts are written to a Redis that does not know the script yet', async () => {
  const { history, script } = historyAt();
  script.mockRejectedValueOnce(new Error('NOSCRIPT No matching script.'));
  await history.addCounters(COUNTERS);
  expect(script).toHaveBeenCalledTimes(2);
});

test('each note of a large batch is written once', async () => {
  const { history, script } = historyAt();
  const notes = Array.from({ length: 1_001 }, (_, n) => noteAt(n));
  await history.addNotes(notes);
  const written = script.mock.calls.flatMap(([{ rest }]) => rest);
  expect(written).toEqual(notes.flatMap(({ position, note }) => [`${position.ms}-0`, lineOf(note)]));
});

test('of many archived items, few get their notes, and the others may lack some', async () => {
  const { history, script } = historyAt();
  const times = [7, 6, 5, 4, 3, 2, 1];
  script.mockReturnValueOnce(['3', times.map((ms) => `${ms}-0`)]);
  await history.addNotes(times.map((ms) => noteAt(ms)));
  expect(script.mock.lastCall).toMatchObject([{ foundAt: '3', lostMs: 2, rest: { length: 10 } }]);
});

test('an archived item may lack notes if another one was erased while it was looked for', async () => {
  const { history, script, mayLackSome } = historyAt();
  script.mockReturnValueOnce(['3', ['2-0']]).mockReturnValueOnce(['4', ['2-0']]);
  await history.addNotes([noteAt(2)]);
  expect(await mayLackSome(2)).toEqual([true]);
});

test('an archived item that has got its notes lacks none', async () => {
  const { history, script, mayLackSome } = historyAt();
  script.mockReturnValueOnce(['3', ['2-0']]);
  await history.addNotes([noteAt(2)]);
  expect(await mayLackSome(2)).toEqual([false]);
});

test('kinds and fields that a later version adds are left out', async () => {
  const { history, script } = historyAt();
  script.mockReturnValueOnce([[`["comment","billing"]\n${lineOf(ACTION).replace(']', ',"more"]')}`], 0]);
  expect(await history.notesOf(at(1))).toEqual({ notes: [ACTION], mayLackSome: false });
});

test('a failed read does not quote Redis, whose message can have an answer in it', async () => {
  const { history, script } = historyAt();
  script.mockRejectedValue(new Error("ERR unknown command, with args beginning with: 'Erika Mustermann'"));
  await expect(history.notesOf(at(1))).rejects.toMatchObject({
    code: 'store-unavailable',
    message: expect.not.stringContaining('Erika') as string,
  });
});

test('a rejection is not shown after 30 days, also if no other one has come since', async () => {
  const { history, script } = historyAt();
  const times = [Date.now() - MAX_AGE_MS, Date.now() - MAX_AGE_MS + 1];
  script.mockReturnValueOnce(times.map((atMs) => `${atMs} signature ${JSON.stringify({ atMs })}`).join('\n'));
  expect(await history.rejectionsOf('shop')).toEqual([{ atMs: times[1] }]);
});

test.each([
  [true, 7],
  [false, 2],
])('if it is %s that contents expire, each partition is tidied %i times in 30 s', async (hasRetention, times) => {
  const { history, script } = historyAt();
  script.mockImplementationOnce(fail);
  history.run(hasRetention);
  await vi.advanceTimersByTimeAsync(30_001);
  history.close();
  await vi.advanceTimersByTimeAsync(30_000);
  expect(script).toHaveBeenCalledTimes(2 * times);
});
