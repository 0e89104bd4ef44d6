// With more saves than can be committed in time, further ones are rejected at once.
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { DEADLINE_MS, holdCommits, saveIn, setUp, UNREPLICATED } from '../../support/save-queue.ts';
import { settle } from '../../support/virtual-clock.ts';

type World = ReturnType<typeof setUp>;

/** Lets one commit take this long. */
async function commitIn({ save, store, clock }: World, ms: number, text = 'sets the pace'): Promise<void> {
  const open = holdCommits(store);
  const saved = save(text);
  await settle();
  await clock.advance(ms);
  open();
  expect(await saved).toBe('saved');
}

/** Begins a commit, and lets this many saves wait behind it. They go on when `open` is called. */
async function pile({ save, store }: World, count: number, bytes = 10, deadlineMs = DEADLINE_MS) {
  const open = holdCommits(store);
  const first = save('first');
  await settle();
  const saves = Array.from({ length: count }, (_, i) => save(`${i} `.padEnd(bytes, 'x'), { deadlineMs }));
  return { open, outcomes: Promise.all([first, ...saves]) };
}

test.each([
  ['items', 10, 500],
  ['bytes', 60_000, 17.5],
])(
  'a save is rejected at once if the batches before it, by their %s, take longer than its deadline',
  async (_, bytes, perBatch) => {
    const world = setUp({ maxPendingSaves: 20_000 });
    await commitIn(world, 900);
    const { open, outcomes } = await pile(world, Math.ceil(20 * perBatch), bytes);
    await settle();
    // 13 batches of 900 ms are 11.7 s, 14 are 12.6 s; the deadline is 12 s.
    expect(world.queue.pending).toBeGreaterThan(13 * perBatch);
    expect(world.queue.pending).toBeLessThan(15 * perBatch);
    open();
    const all = await outcomes;
    expect(new Set(all)).toEqual(new Set(['saved', 'overloaded']));
    // The first saves were accepted.
    expect(all.lastIndexOf('saved')).toBeLessThan(all.indexOf('overloaded'));
    expect(await world.save('afterwards')).toBe('saved');
  },
);

test('a request that joins a waiting save is not rejected', async () => {
  const world = setUp({ maxPendingSaves: 20_000 });
  await commitIn(world, 900);
  const { open, outcomes } = await pile(world, 10_000);
  expect(await world.save('another')).toBe('overloaded');
  const joining = world.save('0 '.padEnd(10, 'x'));
  open();
  expect(await joining).toBe('duplicate');
  await outcomes;
});

test('failed commits do not count as slow: after a failover, all items are saved', async () => {
  const world = setUp({ maxPendingSaves: 20_000 });
  await commitIn(world, 5);
  world.store.faults.push({ when: 'before', result: UNREPLICATED });
  const goOn = holdCommits(world.store);
  const failing = world.save('fails once');
  await settle();
  await world.clock.advance(5_000);
  goOn();
  await world.clock.advance(200);
  expect(await failing).toBe('saved');
  const { open, outcomes } = await pile(world, 10_000);
  open();
  expect(new Set(await outcomes)).toEqual(new Set(['saved']));
});

test('nothing is rejected while less than a full batch waits', async () => {
  await fc.assert(
    fc.asyncProperty(
      fc.array(fc.integer({ min: 100, max: DEADLINE_MS - 1 }), { minLength: 1, maxLength: 5 }),
      fc.integer({ min: 1, max: 499 }),
      async (paces, waiting) => {
        const world = setUp({ maxPendingSaves: 20_000 });
        for (const [i, ms] of paces.entries()) await commitIn(world, ms, `pace ${i}`);
        // With less time than any of these commits took.
        const { open, outcomes } = await pile(world, waiting, 10, 50);
        open();
        expect(await outcomes).not.toContain('overloaded');
        await commitIn(world, 0, 'idle');
      },
    ),
    { numRuns: 30 },
  );
});

test('another sender gets into a full queue, and leaves with the next commit', async () => {
  const world = setUp({ maxPendingSaves: 3_000 });
  await commitIn(world, 900);
  const { open, outcomes } = await pile(world, 3_000);
  expect(await world.save('one more')).toBe('overloaded');
  const quiet = world.save('quiet', { sender: 'quiet', deadlineMs: 1_000 });
  open();
  expect([await quiet, world.queue.pending > 1_000]).toEqual(['saved', true]);
  await outcomes;
});

test('a sender must wait for a store that is behind, but not for one that has stopped', async () => {
  const world = setUp({ maxPendingSaves: 20_000 });
  await commitIn(world, 5);
  const { open, outcomes } = await pile(world, 2_000);
  expect([world.queue.isBehind(''), world.queue.isBehind('quiet')]).toEqual([true, false]);
  await world.clock.advance(600);
  expect(world.queue.isBehind('')).toBe(false);
  open();
  await outcomes;
});

test('saves without a sender, such as held webhooks, keep their order across sources', async () => {
  const { queue, request } = setUp();
  const order: number[] = [];
  await Promise.all(
    ['a', 'a', 'b'].map((source, n) => saveIn(queue, { ...request(`${n}`), source }).then(() => order.push(n))),
  );
  expect(order).toEqual([0, 1, 2]);
});

test('a sender must wait while the store frees memory, but not if that does not end', async () => {
  const world = setUp();
  await commitIn(world, 5);
  const commit = world.store.commit.bind(world.store);
  world.store.commit = async (commands) =>
    commands.map(() => ({
      kind: 'freeing_memory',
      nextFreeMemory: () => world.clock.delay(100).then(() => ({ freeBytes: Infinity })),
    }));
  const outcomes = Promise.all(Array.from({ length: 40 }, (_, i) => world.save(`${i}`)));
  await world.clock.advance(1_000);
  expect([world.queue.isBehind(''), world.queue.isBehind('quiet')]).toEqual([true, false]);
  await world.clock.advance(2_000);
  expect(world.queue.isBehind('')).toBe(false);
  world.store.commit = commit;
  await world.clock.advance(1_000);
  expect(new Set(await outcomes)).toEqual(new Set(['saved']));
});
