// The limit on concurrent pulls and streams holds for all clients together, and one client cannot use it up.
import { expect, test } from 'vitest';
import { ClientPlaces } from '../../../../src/http/limits/client-places.ts';

const takeAll = (places: ClientPlaces, client: string) =>
  Array.from({ length: 20 }, () => places.take(client)).filter((leave) => leave !== null);

test('each client leaves places for the next, until none is left', () => {
  const places = new ClientPlaces(16);
  const taken = ['a', 'b', 'c', 'd'].map((client) => takeAll(places, client));
  expect([taken.map(({ length }) => length), places.taken]).toEqual([[12, 3, 1, 0], 16]);
  for (const leave of taken.flat()) leave();
  expect([places.taken, takeAll(places, 'a').length]).toEqual([0, 12]);
});
