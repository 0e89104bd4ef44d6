// Senders take turns, by the cost of their entries and by their weight.
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { FairQueue } from '../../../src/features/items/fair-queue.ts';

function drain<T>(queue: FairQueue<T>, mayGoOn?: (sender: string) => boolean): T[] {
  const all: T[] = [];
  for (let lane = queue.next(mayGoOn); lane !== undefined; lane = queue.next(mayGoOn)) all.push(queue.shift(lane));
  return all;
}

test.each([
  [{}, 'abababab'],
  [{ weight: 3 }, 'aaabaaab'],
  [{ cost: 2 }, 'abbabbab'],
])('a sender with %j gets its share', (options, order) => {
  const queue = new FairQueue<string>();
  for (let i = 0; i < 100; i++) queue.add('a', 'a', options);
  for (let i = 0; i < 100; i++) queue.add('b', 'b');
  expect(drain(queue).slice(0, 8).join('')).toBe(order);
});

test('every entry leaves once and in the order of its sender, and a blocked sender stops no other', () => {
  const entry = fc.record({ sender: fc.constantFrom('a', 'b', 'c'), cost: fc.integer({ min: 1, max: 50 }) });
  fc.assert(
    fc.property(fc.array(entry, { maxLength: 50 }), (drawn) => {
      const entries = drawn.map((one, n) => ({ ...one, n }));
      const queue = new FairQueue<(typeof entries)[number]>();
      for (const one of entries) queue.add(one.sender, one, one);
      const { c = [], ...others } = Object.groupBy(entries, ({ sender }) => sender);
      expect(
        Object.groupBy(
          drain(queue, (sender) => sender !== 'c'),
          ({ sender }) => sender,
        ),
      ).toEqual(others);
      expect([drain(queue), queue.size]).toEqual([c, 0]);
    }),
  );
});
