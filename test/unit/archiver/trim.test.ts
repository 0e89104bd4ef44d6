// What the archiver does where it cannot know how full Redis is.
import { expect, test } from 'vitest';
import type { Context } from '../../../src/archiver/context.ts';
import { Trimmer } from '../../../src/archiver/trim.ts';
import { Ledger } from '../../../src/redis/archive/ledger.ts';
import type { Shards } from '../../../src/redis/data/shards.ts';

const refusal = Object.assign(new Error("ERR unknown command 'info'"), { name: 'ReplyError' });

test.each([
  ['has no maxmemory', () => Promise.resolve('used_memory:9000\r\nmaxmemory:0\r\n'), 1],
  ['refuses INFO', () => Promise.reject(refusal), 1],
  ['is down', () => Promise.reject(new Error('Connection is closed.')), 0],
])('nothing leaves a Redis that %s, and only a lasting reason is logged, once', async (_, info, warnings) => {
  const shards = { all: [{ name: 'only', commands: { info } }] } as unknown as Shards;
  const notices: string[] = [];
  const observer = { noticed: (_level: string, text: string) => void notices.push(text) };
  const ledger = new Ledger(shards, { acknowledged() {}, unconfirmed() {} });
  const trimmer = new Trimmer({ ledger, observer } as unknown as Context, {} as never);
  expect([await trimmer.relieve(), await trimmer.relieve()]).toEqual([false, false]);
  expect(notices.filter((text) => text.includes('only a backup'))).toHaveLength(warnings);
});
