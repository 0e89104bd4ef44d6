// The feed and erasures when a master is killed, or cut off together with clients.
import { expect, test } from 'vitest';
import type { ItemPosition } from '../../src/model/log-id.ts';
import { read, saveAll, textsOf, withReader } from '../support/feed-reading.ts';
import { accessTo, command, openTestStore, saved, unconfirmed } from '../support/open-store.ts';
import { ownSentinelDeployment, pauseAll, resumeAll } from '../support/own-redis.ts';

test('the feed delivers the items of the new master, and none that only the former master has', async () => {
  // Without a keeper, because it would unmark the replicas that miss writes, and none would be promoted.
  await using own = await ownSentinelDeployment({ downAfterMs: 1_000, keepers: 0 });
  await using target = await openTestStore({ access: accessTo(own.sentinels), ackTimeoutMs: 300 });
  await saveAll(target, 'before');
  await withReader(target, 'beginning', async (reader) => {
    expect(textsOf(await read(reader, 1))).toEqual(['before']);
    const master = await own.masterNode();
    const replicas = own.nodes.filter((node) => node !== master);
    // Killed, not paused: commands to a paused node would wait in its socket.
    for (const replica of replicas) await replica.kill();
    await unconfirmed(target, [command('lost')], 'not-replicated');
    expect(await reader.next(500)).toEqual([]);
    await pauseAll(master);
    for (const replica of replicas) await replica.start();
    await saveAll(target, 'after');
    await resumeAll(master);
    expect(textsOf(await read(reader, 1))).toEqual(['after']);
    expect(await own.master()).not.toBe(master.address);
  });
  const all = await withReader(target, 'beginning', (reader) => read(reader, 2));
  expect(textsOf(all).toSorted()).toEqual(['after', 'before']);
});

test('when the master is killed, an erasure takes longer', async () => {
  await using own = await ownSentinelDeployment({ downAfterMs: 1_000 });
  const access = accessTo(own.sentinels);
  await using target = await openTestStore({ access, ackTimeoutMs: 300, deadlineMs: 60_000 });
  const [erased, kept] = (await saved(target, command('erased'), command('kept'))) as [ItemPosition, ItemPosition];
  const master = await own.masterNode();
  await master.kill();
  expect(await target.erasure.erase(erased)).toBe('erased');
  expect(await own.master()).not.toBe(master.address);
  expect([await target.items.find(erased), await target.items.find(kept)]).toEqual([null, expect.anything()]);
});
