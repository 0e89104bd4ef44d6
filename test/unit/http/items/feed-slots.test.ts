// How the slots for feed consumers are divided.
import { expect, test } from 'vitest';
import { FeedSlots } from '../../../../src/http/admission/limits/feed-slots.ts';

function slotsOf(max: number) {
  const slots = new FeedSlots(max);
  const disconnected: string[] = [];
  const leaves: (() => void)[] = [];
  /** How many of so many feeds get a slot. */
  function connect(client: string, count: number): number {
    const tries = Array.from({ length: count }, (_, n) => slots.take(client, () => disconnected.push(client + n)));
    const accepted = tries.filter((leave) => leave !== null);
    leaves.push(...accepted);
    return accepted.length;
  }
  return { slots, connect, disconnected, leaves };
}

test('one client gets all slots', () => {
  const { connect, disconnected } = slotsOf(8);
  expect([connect('a', 9), disconnected]).toEqual([8, []]);
});

test('a second client gets a quarter of them, from the newest feeds of the first, which cannot take them back', () => {
  const { connect, disconnected, slots } = slotsOf(8);
  connect('a', 8);
  expect([connect('b', 8), connect('a', 2)]).toEqual([2, 0]);
  expect([disconnected, slots.taken]).toEqual([['a7', 'a6'], 8]);
});

test('a disconnected feed frees its slot only once', () => {
  const { connect, leaves, slots } = slotsOf(8);
  connect('a', 8);
  connect('b', 2);
  for (const leave of leaves) leave();
  expect([slots.taken, connect('b', 9)]).toEqual([0, 8]);
});

test('a feed that was ended for another client frees no second slot when it closes', () => {
  const slots = new FeedSlots(4);
  const leaves = Array.from({ length: 4 }, () => slots.take('first', () => {}));
  expect(slots.take('second', () => {})).not.toBeNull();
  leaves.at(-1)?.();
  expect(slots.taken).toBe(4);
});
