// Commands that are held go out in one write, and none stays behind.
import { Writable } from 'node:stream';
import { setImmediate } from 'node:timers/promises';
import type { Redis } from 'ioredis';
import { expect, test } from 'vitest';
import { holdWrites, sendHeld } from '../../../../src/redis/connection/connect.ts';

/** `writes` has the number of commands in each write. */
function holding(...commands: string[]) {
  const writes: number[] = [];
  const stream = new Writable({ writev: (chunks, done) => (writes.push(chunks.length), done()) });
  const client = { stream } as unknown as Redis;
  for (const command of commands) {
    holdWrites(client);
    stream.write(command);
  }
  return { client, writes };
}

test('held commands are sent together at the end of the turn', async () => {
  const { writes } = holding('GET a', 'GET b');
  expect(writes).toEqual([]);
  await setImmediate();
  expect(writes).toEqual([2]);
});

test('they are sent at once on request, however often they were held', () => {
  const { client, writes } = holding('GET a', 'GET b');
  sendHeld(client);
  expect(writes).toEqual([2]);
});

test('a client that has never connected has nothing to hold', () => {
  for (const call of [holdWrites, sendHeld]) expect(() => call({} as Redis)).not.toThrow();
});
