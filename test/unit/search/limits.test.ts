// Searches leave the instance to saves: they rest, end in time, and only a few run at once.
import { expect, test, vi } from 'vitest';
import { NO_DETAILS } from '../../../src/model/content.ts';
import { itemAt } from '../../../src/model/item.ts';
import { EventFinder, type PageRequest } from '../../../src/features/search/event-finder.ts';
import type { EventLog } from '../../../src/features/search/event-log.ts';
import { createPace } from '../../../src/features/search/pace.ts';
import { paced } from '../../../src/features/search/work.ts';
import { useFakeTime } from '../../support/fake-time.ts';
import { memoryEventLog } from '../../support/memory-event-log.ts';
import { queryOf } from '../../support/query.ts';

const END = { ms: 10 ** 12, seq: 0 };
const SEARCH: PageRequest = {
  filter: { space: '' },
  visible: null,
  query: queryOf('absent', 'whole'),
  before: [END],
  limit: 50,
  isWanted: () => true,
};
const NEVER = { emptyMs: Infinity, startedMs: Infinity };

/** Its log has no end, and responds without leaving the event loop unless `beforeRead` does. */
function finderOf(times: typeof NEVER, beforeRead = async (): Promise<void> => {}): EventFinder {
  const scan: EventLog['scan'] = async function* ({ partition, before }, { keeps, pace }) {
    for (let ms = before.ms - 1; ; ms--) {
      await beforeRead();
      const at = { ms, seq: 0, partition };
      const item = itemAt(at, { content: { kind: 'string', text: 'other' }, details: NO_DETAILS }, 'shop');
      yield { items: (await paced(keeps(item), pace)) ? [item] : [], before: at, covered: 1, archiveBytes: 0 };
    }
  };
  const log = { scan, ends: async () => [END], expiredUntilMs: async () => null };
  return new EventFinder(log, { find: async () => null }, { times });
}

test('other work gets turns during a search, which ends when its client is gone', async () => {
  let turns = 0;
  const count = (): void => void (++turns < 20 && setImmediate(count));
  setImmediate(count);
  let reads = 0;
  await finderOf(NEVER).page({ ...SEARCH, isWanted: () => turns < 20 && ++reads < 1_000_000 });
  expect(turns).toBe(20);
});

test('a rest goes on while saves are on their way, but not for ever', async () => {
  let asked = 0;
  await createPace(() => ++asked < 5)();
  expect(asked).toBe(5);
  await createPace(() => true)();
});

test('work goes on for 2 ms, and rests after each such slice', async () => {
  useFakeTime();
  const pace = createPace(() => false);
  const rests = [];
  for (const workMs of [0, 1, 1, 1, 1]) {
    vi.advanceTimersByTime(workMs);
    const pause = pace();
    rests.push(vi.getTimerCount());
    await vi.runAllTimersAsync();
    await pause;
  }
  expect(rests).toEqual([1, 0, 1, 0, 1]);
});

const ITEM = itemAt({ ms: 1, seq: 0, partition: 0 }, { content: { kind: 'string', text: 'a' }, details: {} }, 'shop');

test.each<[string, (finder: EventFinder) => Promise<unknown>]>([
  ['passing over the items of others', (finder) => finder.page({ ...SEARCH, filter: { space: 'acme' } })],
  ['making rows', (finder) => finder.summariesOf([ITEM], null)],
])('%s gives way to saves, too', async (_name, work) => {
  const isSaving = vi.fn<() => boolean>(() => false);
  await work(
    new EventFinder(
      memoryEventLog(1, async () => [ITEM]),
      { find: async () => null },
      { isSaving },
    ),
  );
  expect(isSaving).toHaveBeenCalled();
});

test('a search whose client is gone ends within a large item, and does not claim to be complete', async () => {
  const large = { ...ITEM, content: { kind: 'string', text: `${'x'.repeat(500_000)} absent` } } as const;
  const finder = new EventFinder(
    memoryEventLog(1, async () => [large]),
    { find: async () => null },
    { times: NEVER },
  );
  let asked = 0;
  expect(await finder.page({ ...SEARCH, isWanted: () => ++asked < 10 })).toMatchObject({ events: [], rest: [END] });
  expect(await finder.page(SEARCH)).toMatchObject({ events: [{ id: ITEM.id }], rest: null });
});

test('a page without results ends when its time is up, and has got further', async () => {
  const { events, rest } = await finderOf({ emptyMs: 0, startedMs: Infinity }).page(SEARCH);
  expect([events, rest]).toEqual([[], [{ ms: END.ms - 1, seq: 0, partition: 0 }]]);
});

test('two searches run at once, too many are rejected, and lists do not wait for them', async () => {
  const { promise: gate, resolve: open } = Promise.withResolvers<void>();
  let reading = 0;
  const finder = finderOf({ emptyMs: 0, startedMs: 0 }, async () => {
    if (++reading <= 2) await gate;
  });
  const searches = Array.from({ length: 2 }, () => finder.page(SEARCH));
  await expect.poll(() => reading).toBe(2);
  searches.push(...Array.from({ length: 16 }, () => finder.page(SEARCH)));
  await expect(finder.page(SEARCH)).rejects.toMatchObject({ code: 'overloaded' });
  const { query: _, ...list } = SEARCH;
  expect((await finder.page(list)).events).toHaveLength(1);
  expect(reading).toBe(3);
  open();
  await Promise.all(searches);
});
