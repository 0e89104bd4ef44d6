// The limit on concurrent pulls and streams holds for all clients together, and one client cannot use it up.
import { expect, test } from 'vitest';
import { ClientSlots } from '../../../../src/http/admission/limits/client-slots.ts';

const takeAll = (slots: ClientSlots, client: string) =>
  Array.from({ length: 20 }, () => slots.take(client)).filter((leave) => leave !== null);

test('each client leaves slots for the next, until none is left', () => {
  const slots = new ClientSlots(16);
  const taken = ['a', 'b', 'c', 'd'].map((client) => takeAll(slots, client));
  expect([taken.map(({ length }) => length), slots.taken]).toEqual([[12, 3, 1, 0], 16]);
  for (const leave of taken.flat()) leave();
  expect([slots.taken, takeAll(slots, 'a').length]).toEqual([0, 12]);
});
