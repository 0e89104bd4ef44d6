// The save path over a store in memory: unknown results, deadlines, commits that throw.
import { describe, expect, test } from 'vitest';
import type { SaveStep } from '../../../src/model/save.ts';
import { DEADLINE_MS, holdCommits, setUp, UNREPLICATED } from '../../support/save-queue.ts';
import { settle } from '../../support/virtual-clock.ts';

const LOST = { when: 'before', result: UNREPLICATED } as const;
const lost = (commits: number) => Array.from({ length: commits }, () => LOST);
const LOST_REPLY = { when: 'after', result: UNREPLICATED } as const;

describe('an unknown result', () => {
  test('is retried with the same token, and its request gets `saved`', async () => {
    const { save, store, clock } = setUp();
    store.faults.push(LOST_REPLY);
    const saving = save('a');
    await clock.advance(200);
    expect(await saving).toBe('saved');
    const [first, second] = store.commits;
    expect(second).toEqual(first);
  });

  test('fails at the deadline with its reason', async () => {
    const { queue, save, store, clock } = setUp();
    store.faults.push(...lost(400));
    const saving = save('a');
    await clock.advance(DEADLINE_MS + 500);
    expect([await saving, queue.pending]).toEqual(['not-replicated', 0]);
  });

  test('of many saves is retried in one commit', async () => {
    let n = 0;
    const { save, store, clock } = setUp({ random: () => (n++ % 50) / 50 });
    store.faults.push(...lost(1_000));
    const saves = Promise.all(Array.from({ length: 50 }, (_, i) => save(`content ${i}`)));
    await clock.advance(1_000);
    // Separately, each would have been retried some fifteen times.
    expect(store.commits.length).toBeLessThan(50);
    store.faults.length = 0;
    await clock.advance(200);
    expect(new Set(await saves)).toEqual(new Set(['saved']));
  });

  test('that takes long delays no other save beyond its own deadline', async () => {
    const { save, store, clock } = setUp();
    const open = holdCommits(store);
    const slow = save('slow');
    await settle();
    const others = [save('behind', { deadlineMs: 1_000 }), save('patient')];
    await clock.advance(2_000);
    open();
    expect(await Promise.all([slow, ...others])).toEqual(['saved', 'store-unavailable', 'saved']);
    expect(store.commits.flat().map(({ item }) => item.content.text)).toEqual(['slow', 'patient']);
  });

  test('keeps the save going for those whose deadline is later', async () => {
    const { save, store, clock } = setUp();
    store.faults.push(...lost(6));
    const saves = [save('a', { deadlineMs: 100 }), save('a')];
    await clock.advance(2_000);
    // Nothing was saved yet, so the remaining request saves it.
    expect(await Promise.all(saves)).toEqual(['not-replicated', 'saved']);
  });

  test('of a full store is final, and does not claim that nothing was saved', async () => {
    const { save, store, clock } = setUp();
    const full = { when: 'before', result: [{ kind: 'full' }] } as const;
    store.faults.push(full);
    expect(await save('a')).toBe('storage-full');
    store.faults.push(LOST_REPLY, full);
    const maybe = save('b');
    await clock.advance(200);
    expect(await maybe).toBe('not-replicated');
  });

  test.each(['key', 'batch'] as const)('does not turn the replay of a %s into a new save', async (kind) => {
    const { save, store, clock } = setUp();
    await save('keyed', { token: 'k', kind });
    store.faults.push(LOST);
    const again = save('keyed', { token: 'k', kind });
    await clock.advance(200);
    expect(await again).toBe('replayed');
  });
});

test('an item whose deadline passed in the queue can be sent again', async () => {
  const { save, store, clock, seen } = setUp();
  const open = holdCommits(store);
  const slow = save('slow');
  await settle();
  const late = save('behind', { deadlineMs: 1_000 });
  await clock.advance(2_000);
  open();
  expect(await Promise.all([slow, late])).toEqual(['saved', 'store-unavailable']);
  const again = save('behind');
  expect(seen.joined).toBe(0);
  expect(await again).toBe('saved');
});

describe('a commit that throws', () => {
  const THROWN = 'the store returned fewer verdicts than commands';

  test('fails its own requests, but not one that left its batch, which others can still join', async () => {
    const { save, request, store, redis, clock, seen } = setUp();
    const { hex } = request('moved').identity;
    redis.holders.set(hex, 'elsewhere');
    // One result for two contents: the first is settled, and the commit throws for the second.
    store.faults.push({ when: 'before', result: [{ kind: 'busy' }] });
    const saves = [save('moved'), save('thrown')];
    await settle();
    saves.push(save('moved'));
    expect(seen.joined).toBe(1);
    redis.holders.delete(hex);
    await clock.advance(200);
    expect(await Promise.all(saves)).toEqual(['saved', THROWN, 'duplicate']);
    expect(await save('thrown')).toBe('saved');
  });

  test('before it is sent delays no later save', async () => {
    let isBroken = true;
    const enter = (step: SaveStep): void => {
      if (isBroken && step === 'commit') throw new Error('a bug');
    };
    const { save } = setUp();
    expect(await save('a', { trace: { enter } })).toBe('a bug');
    isBroken = false;
    expect(await save('a', { trace: { enter } })).toBe('saved');
  });
});
