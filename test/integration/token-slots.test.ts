// The slot of a shared OAuth 2 token, in memory, and in Redis with the permissions of an instance.
import { expect, test } from 'vitest';
import { localTokenSlots } from '../../src/features/delivery/token-slots.ts';
import { openTestStore } from '../support/open-store.ts';

test.each(['Redis', 'memory'])('a slot in %s is changed only by who knows its value, and expires', async (place) => {
  const slots = place === 'Redis' ? (await openTestStore()).swapToken : localTokenSlots();
  const swap = (known: string, next: string, forSeconds = 600, id = 'a') => slots({ id, known, next, forSeconds });
  expect([await swap('lost', 'one'), await swap('', 'two'), await swap('', '')]).toEqual(['one', 'one', 'one']);
  expect([await swap('', '', 600, 'b'), await swap('one', 'two'), await swap('two', '')]).toEqual(['', 'two', '']);
  expect(await swap('', 'short', 1)).toBe('short');
  await expect.poll(() => swap('', '')).toBe('');
});
