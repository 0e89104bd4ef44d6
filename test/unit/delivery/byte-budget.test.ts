// The budget is never exceeded, and every subscription gets its turn.
import { setImmediate as nextTurn } from 'node:timers/promises';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { ByteBudget } from '../../../src/features/delivery/byte-budget.ts';

function budgetOf(maxBytes: number) {
  const budget = new ByteBudget(maxBytes);
  const held: { owner: string; bytes: number; reservation: Disposable }[] = [];
  const ask = (owner: string, bytes: number, signal = new AbortController().signal) => {
    void budget
      .reserve(owner, bytes, signal)
      .then((reservation) => reservation && held.push({ owner, bytes, reservation }));
    return nextTurn();
  };
  const releaseOldest = () => nextTurn(held.shift()?.reservation[Symbol.dispose]());
  return { held, ask, releaseOldest, owners: () => held.map(({ owner }) => owner).join('') };
}

test('whatever is asked for is granted in the end, and never beyond the budget', async () => {
  const wishes = fc.array(fc.tuple(fc.constantFrom('a', 'b', 'c', 'd'), fc.integer({ min: 1, max: 32 })));
  await fc.assert(
    fc.asyncProperty(wishes, async (all) => {
      const { held, ask, releaseOldest } = budgetOf(64);
      for (const [owner, bytes] of all) await ask(owner, bytes);
      for (const _ of all) {
        expect(held).not.toEqual([]);
        expect(held.reduce((sum, { bytes }) => sum + bytes, 0)).toBeLessThanOrEqual(64);
        await releaseOldest();
      }
    }),
  );
});

test('five owners that never release leave room for a sixth', async () => {
  const { ask, owners } = budgetOf(64);
  for (const owner of 'abcdef') for (let n = 0; n < 10; n++) await ask(owner, 8);
  expect(owners()).toBe('aabbcdef');
});

test('owners take turns, also with items that exceed the budget, and an ended wait takes nothing', async () => {
  const { ask, releaseOldest, owners } = budgetOf(64);
  const end = new AbortController();
  for (const owner of 'abaa') await ask(owner, 100);
  await ask('x', 100, end.signal);
  await ask('c', 100);
  end.abort();
  await releaseOldest();
  expect(owners()).toBe('bc');
});
