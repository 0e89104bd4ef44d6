// The whole system as local processes: many clients, one nginx, and instances and a master that are killed.
import { randomUUID } from 'node:crypto';
import { expect, test } from 'vitest';
import { waitFor } from '../../stack/wait.ts';
import { expectStoredOnce, inParallel, type Load, post, expectUnnoticed } from '../support/http-load.ts';
import { sampleOf } from '../support/metrics-text.ts';
import { openStack } from '../support/open-stack.ts';

const STORM = Array.from({ length: 50 }, (_, n) => `storm-${n}`);
/** The responses to saves that were not confirmed in time. */
const BUSY = { except: /^503 (store-unavailable|not-replicated|overloaded)$/ };

const stack = await openStack({ instances: 3, downAfterMs: 5_000 });

/** Waits until an instance has saved something since its start. */
const serves = (url: string) =>
  waitFor(async () => (await sampleOf(url, 'item_saves_total{outcome="saved",mode="single"}')) > 0, {
    what: `${url} saved nothing`,
  });

test('2,000 parallel posts of 50 contents are 50 times 201 and otherwise 409 with the original', async () => {
  const answers = await inParallel(2_000, async (n) => {
    const content = STORM[n % STORM.length]!;
    const key = { 'idempotency-key': randomUUID() };
    // Retries, because a busy machine may be too slow.
    const answerOf = async () => {
      const answer = await post(stack.url, content, key);
      const body = (await answer.json()) as { id?: string; item?: { id: string } };
      return answer.status < 500 && { content, status: answer.status, id: body.id ?? body.item?.id };
    };
    return waitFor(answerOf, { what: `${content} was not saved` });
  });
  const created = answers.filter(({ status }) => status === 201);
  expect(created.map(({ content }) => content).toSorted()).toEqual(STORM.toSorted());
  expect(answers.filter(({ status }) => status === 409)).toHaveLength(2_000 - STORM.length);
  const ids = new Map(created.map(({ content, id }) => [content, id]));
  expect(answers.filter(({ content, id }) => ids.get(content) !== id)).toEqual([]);
});

test('a killed instance causes no client errors', async () => {
  const victim = stack.instances[0]!;
  const killAndStart = async (load: Load) => {
    await serves(victim.url);
    await victim.kill();
    await load.more(200);
    await victim.start();
    await victim.ready();
    await serves(victim.url);
  };
  await expectUnnoticed(stack.url, killAndStart, BUSY);
});

test('a rolling restart of the instances causes no client errors', async () => {
  const restartAll = async () => {
    for (const instance of stack.instances) {
      await instance.stop();
      await instance.start();
      await instance.ready();
      await serves(instance.url);
    }
  };
  await expectUnnoticed(stack.url, restartAll, BUSY);
});

test('killing the master under load delays saves, and fails only requests whose deadline passed', async () => {
  const master = await stack.redis.masterNode();
  const replaced = async () => {
    await master.kill();
    await waitFor(async () => (await stack.redis.masterNode()) !== master, { what: 'no failover' });
  };
  await expectUnnoticed(stack.url, replaced, BUSY);
  // After its restart it must follow, although it was master.
  await master.start();
  await stack.redis.settled();
  expect(await stack.redis.masterNode()).not.toBe(master);
});

test('afterwards, every acknowledged item is stored once', () => expectStoredOnce(stack.url, STORM));

test('every Redis user has the permissions that it needs, even during a failover', async () => {
  expect(await stack.redis.refused()).toEqual([]);
});
