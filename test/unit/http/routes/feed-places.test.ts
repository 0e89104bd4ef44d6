// How the places for feed consumers are divided.
import { expect, test } from 'vitest';
import { FeedPlaces } from '../../../../src/http/routes/feed-places.ts';

function placesOf(max: number) {
  const places = new FeedPlaces(max);
  const disconnected: string[] = [];
  const leaves: (() => void)[] = [];
  /** How many of so many feeds get a place. */
  function connect(client: string, count: number): number {
    const tries = Array.from({ length: count }, (_, n) => places.take(client, () => disconnected.push(client + n)));
    const accepted = tries.filter((leave) => leave !== null);
    leaves.push(...accepted);
    return accepted.length;
  }
  return { places, connect, disconnected, leaves };
}

test('one client gets all places', () => {
  const { connect, disconnected } = placesOf(8);
  expect([connect('a', 9), disconnected]).toEqual([8, []]);
});

test('a second client gets a quarter of them, from the newest feeds of the first, which cannot take them back', () => {
  const { connect, disconnected, places } = placesOf(8);
  connect('a', 8);
  expect([connect('b', 8), connect('a', 2)]).toEqual([2, 0]);
  expect([disconnected, places.taken]).toEqual([['a7', 'a6'], 8]);
});

test('a disconnected feed frees its place only once', () => {
  const { connect, leaves, places } = placesOf(8);
  connect('a', 8);
  connect('b', 2);
  for (const leave of leaves) leave();
  expect([places.taken, connect('b', 9)]).toEqual([0, 8]);
});

test('a feed that was ended for another client frees no second place when it closes', () => {
  const places = new FeedPlaces(4);
  const leaves = Array.from({ length: 4 }, () => places.take('first', () => {}));
  expect(places.take('second', () => {})).not.toBeNull();
  leaves.at(-1)?.();
  expect(places.taken).toBe(4);
});
