// The save path over a store in memory: contents that another instance has locked.
import { describe, expect, test } from 'vitest';
import type { FaultPoint } from '../../../src/features/items/redis/save/save-store.ts';
import { LOCK_TTL_MS } from '../../support/fake-store.ts';
import { newItem } from '../../support/new-item.ts';
import { holdCommits, LOCK_WAIT_MS, saveIn, setUp } from '../../support/save-queue.ts';
import { settle } from '../../support/virtual-clock.ts';

const ELSEWHERE = { position: { ms: 1, seq: 1, partition: 1 }, item: newItem('held'), source: 'x', token: 'y' };

/** An instance, and what others do with the content "held". */
function setUpHeld(...world: Parameters<typeof setUp>) {
  const instance = setUp(...world);
  const { redis, request } = instance;
  const { hex } = request('held').identity;
  return {
    ...instance,
    lock: (by = 'elsewhere') => void redis.holders.set(hex, by),
    unlock: () => void redis.holders.delete(hex),
    saveElsewhere: () => void redis.saved.set(hex, ELSEWHERE),
    holder: () => redis.holders.get(hex),
  };
}

/** Lets an instance die with the lock. */
async function dieWithLock({ redis, clock }: Pick<ReturnType<typeof setUp>, 'redis' | 'clock'>): Promise<void> {
  const never = new Promise<void>(() => {});
  const probe = (point: FaultPoint) => (point === 'after-lock' ? never : undefined);
  void setUp({ redis, clock, name: 'dead', probe }).save('held');
  await settle();
}

describe('a content that is locked elsewhere', () => {
  test('delays no other item, and is decided when the lock is free', async () => {
    const { save, clock, lock, unlock } = setUpHeld();
    lock();
    const held = save('held');
    expect(await Promise.all([save('b'), save('c')])).toEqual(['saved', 'saved']);
    unlock();
    await clock.advance(200);
    expect(await held).toBe('saved');
  });

  test('that exists already gets its response at once, and its keys are stored', async () => {
    const { save, clock, lock, saveElsewhere } = setUpHeld();
    saveElsewhere();
    lock();
    expect(await Promise.all([save('held'), save('held', { key: 'k' })])).toEqual(['duplicate', 'duplicate']);
    expect(await save('other', { key: 'k' })).toBe('key_reused');
    expect(await save('held', { token: ELSEWHERE.token })).toBe('replayed');
    expect(clock.nowMs()).toBe(0);
  });

  test('gets its response when the other instance has saved it, however long the lock stays', async () => {
    const { queue, request, clock, lock, saveElsewhere, holder } = setUpHeld();
    lock();
    const held = saveIn(queue, request('held'));
    await clock.advance(300);
    saveElsewhere();
    await clock.advance(200);
    expect(await held).toMatchObject({ kind: 'duplicate', item: { id: '1-1-1' } });
    expect(holder()).toBe('elsewhere');
  });

  test.each([
    ['has an item that was saved meanwhile', true, 'duplicate'],
    ['has no room for one that was given up', false, 'storage-full'],
  ])('gets a response from a full store that %s', async (_name, isSaved, outcome) => {
    const { save, store, clock, lock, unlock, saveElsewhere } = setUpHeld();
    lock();
    const held = save('held');
    await settle();
    unlock();
    if (isSaved) saveElsewhere();
    store.isFull = true;
    await clock.advance(200);
    expect(await held).toBe(outcome);
  });

  test('is never saved while the lock is held, and the last attempt reads the store', async () => {
    const { save, redis, store, clock, lock, saveElsewhere } = setUpHeld();
    lock();
    const held = save('held');
    for (let i = 0; clock.nowMs() < LOCK_WAIT_MS - 100; i++) {
      lock(`elsewhere-${i}`);
      await clock.advance(100);
    }
    expect(redis.saved.size).toBe(0);
    const open = holdCommits(store);
    await clock.advance(200);
    saveElsewhere();
    open();
    expect(await held).toBe('duplicate');
  });

  test('is reported as in progress after the wait if its holder keeps changing', async () => {
    const { save, clock, lock, holder } = setUpHeld();
    const held = save('held');
    for (let i = 0; i < 30; i++) {
      lock(`elsewhere-${i}`);
      await clock.advance(100);
    }
    expect([await held, holder()]).toEqual(['busy', 'elsewhere-29']);
  });

  test('is saved when the lock of a dead instance has expired', async () => {
    const { save, redis, clock } = setUp();
    await dieWithLock({ redis, clock });
    const held = save('held');
    await clock.advance(LOCK_TTL_MS - 100);
    expect(redis.saved.size).toBe(0);
    await clock.advance(500);
    expect(await held).toBe('saved');
  });

  test('is saved even by a process that was paused before it read that the item was locked', async () => {
    const { promise: pause, resolve: resume } = Promise.withResolvers<void>();
    let replies = 0;
    const probe = (point: FaultPoint) => (point === 'after-acknowledgement' && ++replies === 2 ? pause : undefined);
    const { save, redis, clock } = setUp({ probe });
    await dieWithLock({ redis, clock });
    const held = save('held');
    await clock.advance(LOCK_WAIT_MS + 1_000);
    resume();
    await clock.advance(200);
    expect(await held).toBe('saved');
  });

  test('is found as saved if our own lock was taken over meanwhile', async () => {
    const { queue, request, store, clock, lock, unlock, saveElsewhere } = setUpHeld();
    const open = holdCommits(store);
    const slow = saveIn(queue, request('held'));
    await settle();
    // Our lock expired, and another instance locked, saved and released.
    lock('thief');
    open();
    await settle();
    saveElsewhere();
    unlock();
    await clock.advance(300);
    expect(await slow).toMatchObject({ kind: 'duplicate', item: { id: '1-1-1' } });
  });
});
