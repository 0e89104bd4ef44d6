// Opens a sample with the data that is new in 1.0.0: forgotten items (format 8), `forgetAfter`, `delay`, a push body and a
// pause with an end.
import { execFileSync } from 'node:child_process';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { startSmallStack } from '../../stack/small-stack.ts';
import { opened } from '../support/ending.ts';
import { FOLDER } from '../support/released/archive.ts';
import { Caller } from '../support/released/caller.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

type Sent = { readonly id: string; readonly raw: string };

const DAY_MS = 86_400_000;
const SAMPLE = join(FOLDER, 'format-8');
const { forgotten, saved, erased, done, entries, pausedUntil } = JSON.parse(
  String(gunzipSync(readFileSync(join(SAMPLE, 'sent.json.gz')))),
) as { forgotten: Sent[]; saved: Sent[]; erased: Sent; done: string[]; entries: object; pausedUntil: string };

async function serve(prepare: (dir: string) => void): Promise<Caller> {
  const dir = temporaryFolder('released-format-8');
  execFileSync('tar', ['-xzf', join(SAMPLE, 'data.tgz'), '--no-same-owner', '-C', dir, '--strip-components=1']);
  prepare(dir);
  const env = { SETUP_KEY_FILE: join(dir, 'setup.key'), PUSH_TARGETS: 'chat.example.com' };
  return new Caller((await opened(startSmallStack({ dir, env }))).url);
}

async function expectAllThere(caller: Caller): Promise<void> {
  const { items } = await caller.get<{ items: { id: string; content: unknown }[] }>('/v1/items?limit=1000');
  expect(items).toMatchObject(saved.map(({ id, raw }) => ({ id, content: JSON.parse(raw) })));
  expect(await caller.get('/v1/stats')).toMatchObject({ saved: forgotten.length + saved.length + 1, deleted: 1 });
  expect((await caller.send('GET', `/v1/items/${erased.id}`)).status).toBe(404);
  for (const [path, entry] of Object.entries(entries))
    await expect.poll(() => caller.get(`/v1/setup/${path}`)).toMatchObject({ entry });

  const delivered: string[] = [];
  const pullMore = async (): Promise<string[]> => {
    const path = '/v1/subscriptions/delayed/pull';
    const pull = { max: 100, leaseSeconds: 3_600 };
    const { deliveries } = await caller.post<{ deliveries: { item: Sent }[] }>(path, pull);
    delivered.push(...deliveries.map(({ item }) => item.id));
    return delivered.toSorted();
  };
  const open = saved.map(({ id }) => id).filter((id) => !done.includes(id));
  await expect.poll(pullMore).toEqual(open.toSorted());

  for (const { id, raw } of saved)
    expect(await caller.post('/v1/sources/payments', raw)).toEqual({ id, isDuplicate: true });
  for (const { id, raw } of forgotten) {
    expect((await caller.send('GET', `/v1/items/${id}`)).status).toBe(410);
    expect(await caller.post('/v1/sources/payments', raw)).toMatchObject({ isDuplicate: false });
  }
}

test('Redis and the archive have all of it, and the pause keeps its end', async () => {
  const tomorrow = new Date(Date.now() + DAY_MS);
  const caller = await serve((dir) => {
    const log = join(dir, 'redis/redis-1/appendonlydir/appendonly.aof.1.incr.aof');
    const commands = readFileSync(log, 'latin1').replaceAll(`${Date.parse(pausedUntil)}`, `${tomorrow.getTime()}`);
    writeFileSync(log, commands, 'latin1');
    // The files are those of a Sentinel master, which the small deployment refuses without this mark.
    writeFileSync(join(dir, 'redis/redis-1/start-as-master'), 'small\n');
  });
  await expectAllThere(caller);
  const state = await caller.get('/v1/subscriptions/paused');
  expect(state).toMatchObject({ state: 'paused', pausedUntil: tomorrow.toISOString() });
});

test('the archive alone rebuilds it', async () => {
  await expectAllThere(await serve((dir) => rmSync(join(dir, 'redis'), { recursive: true })));
});
