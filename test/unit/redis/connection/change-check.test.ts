// When a regular check of the data may be left out.
import type { Redis } from 'ioredis';
import { expect, test } from 'vitest';
import { ChangeCheck } from '../../../../src/redis/connection/change-check.ts';

test('it is due after a write, on a new connection, without an answer, and otherwise every fifth time', async () => {
  const node = { stream: {}, text: 'rdb_changes_since_last_save:7', info: async (): Promise<string> => node.text };
  const check = new ChangeCheck();
  async function dueOf(count: number): Promise<boolean[]> {
    const all: boolean[] = [];
    while (all.length < count) all.push(await check.isDue([node as unknown as Redis]));
    return all;
  }
  expect(await dueOf(7)).toEqual([true, false, false, false, false, true, false]);
  node.text = 'rdb_changes_since_last_save:8';
  expect(await dueOf(2)).toEqual([true, false]);
  node.stream = {};
  expect(await dueOf(2)).toEqual([true, false]);
  node.info = () => Promise.reject(new Error('NOPERM'));
  expect(await dueOf(3)).toEqual([true, true, true]);
});
