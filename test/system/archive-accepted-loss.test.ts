// After a person has accepted the loss of a file, its items are named, count as missed, and can be sent again.
import { rmSync } from 'node:fs';
import { expect, test } from 'vitest';
import type { Context } from '../../src/archiver/context.ts';
import { copyFromRedis } from '../../src/archiver/build-segment.ts';
import { repair } from '../../src/archiver/repair.ts';
import { formatItemId } from '../../src/model/log-id.ts';
import { memberOf } from '../../src/features/archive/redis/catalog.ts';
import {
  finalResults,
  listAll,
  newArchiveStorage,
  openArchiver,
  openStoreAt,
  pathsIn,
  patiently,
  webhook,
  webhooks,
} from '../support/archive.ts';
import { DONE, idsOf, LATER, PARK, subscribe } from '../support/delivery-examples.ts';
import { command, saved } from '../support/open-store.ts';

/** Those of the segment that gets lost. */
const LOST = [webhook(2), webhook(3), webhook(4), webhook(5, { hasKey: false }), command('order 17')];

/** One partition with three segments, which have two, five and two items. The second one is gone. */
async function withLostFile() {
  const { files, keyspace: given } = newArchiveStorage();
  const storage = { files, keyspace: { ...given, partitions: 1 } };
  const store = await openStoreAt(storage);
  const jobs = await openArchiver(storage);
  const ids: string[] = [];
  for (const commands of [webhooks(0, 2), LOST, webhooks(10, 2)]) {
    for (const one of commands) ids.push(...(await saved(store, one)).map(formatItemId));
    await jobs.writeAllSegments();
  }
  const unread = await subscribe(store, { name: 'unread' });
  const finished = await subscribe(store, { name: 'finished' });
  await finished.settle(await finished.take(), DONE);
  const halfway = await subscribe(store, { name: 'halfway' });
  const taken = await halfway.take({ max: 5 });
  await halfway.settle(taken.slice(0, 3), DONE);
  await halfway.settle([taken[3]], LATER);
  await halfway.settle([taken[4]], PARK);
  await jobs.trimAll();
  await jobs.journal();
  rmSync(pathsIn(files, 'items')[1]!);
  await jobs.sweep();
  const [segment] = jobs.archiver.damage.lost.values();
  return { ...jobs, storage, ids, segment: segment!, unread, finished, halfway, store: await openStoreAt(storage) };
}

/** The sender has another token this time. */
const repeats = () =>
  LOST.map((one) => ({
    ...one,
    requesters: command('').requesters.map((requester) => ({ ...requester, source: one.requesters[0]!.source })),
  }));

test('lost items are named, count as missed where they were unfinished, and are saved anew when they come again', async () => {
  const { archiver, states, segment, store, ids, notices, sweep, storage, unread, finished, halfway } =
    await withLostFile();
  expect(await archiver.damage.giveUp((await states())[0]!, segment)).toBe(5);

  expect(notices.flatMap((text) => /^lost: item ([\d-]+), saved at 20/.exec(text)?.[1] ?? [])).toEqual(ids.slice(2, 7));
  expect(await unread.state()).toMatchObject({ missed: 5, unread: 4 });
  expect(await finished.state()).toMatchObject({ missed: 0, unread: 0 });
  expect(await halfway.state()).toMatchObject({ missed: 4, unread: 2 });
  expect(await store.items.counts()).toMatchObject({ saved: 9, deleted: 5, stored: 4, expired: 0 });

  expect(await finalResults(store, repeats())).toMatchObject(LOST.map(() => ({ kind: 'saved' })));
  const all = (await listAll(store)).map(({ id }) => id);
  expect(all).toHaveLength(9);
  expect(idsOf(await unread.take())).toEqual(all);
  expect(await unread.state()).toMatchObject({ missed: 5, unread: 0 });

  await sweep();
  const empty = newArchiveStorage(storage.files);
  await (await openArchiver(empty, { rebuilds: true })).states();
  expect((await listAll(await openStoreAt(empty))).map(({ id }) => id)).toEqual(all);
});

test('the items of a file that 0.4.0 has given up are duplicates, until the loss is accepted again', async () => {
  const { archiver, archiverStore, states, segment, store, storage, unread } = await withLostFile();
  const [state] = await states();
  const context = { files: storage.files, store: archiverStore, observer: { noticed() {} } } as unknown as Context;
  const { segment: keysOnly } = await copyFromRedis(context, state!, segment, { version: 1 });
  await archiverStore.step(state!, 'replace', { old: memberOf(segment), member: memberOf(keysOnly) });

  expect(await finalResults(store, repeats())).toMatchObject(LOST.map(() => ({ kind: 'duplicate', item: null })));

  const said: string[] = [];
  const options = { acceptsLoss: true, say: (line: string) => void said.push(line) };
  for (let run = 0; run < 2; run++) await patiently(() => repair(archiver, context, options));
  expect([said[0], said.at(-1)]).toEqual(['No readable file has 5 items.', 'The archive is whole.']);
  expect(await unread.state()).toMatchObject({ missed: 5, unread: 4 });
  expect(await finalResults(store, repeats())).toMatchObject(LOST.map(() => ({ kind: 'saved' })));
});

test('a rebuild without a file counts its items, and those that each subscription had not read', async () => {
  const { storage } = await withLostFile();
  const empty = newArchiveStorage(storage.files);
  const { states, notices } = await openArchiver(empty, { rebuilds: true, acceptsLoss: true });
  await states();

  expect(notices).toContain('lost: 5 items of partition 0');
  const store = await openStoreAt(empty);
  expect(
    await Promise.all(['unread', 'finished', 'halfway'].map((name) => store.deliveries.state(name))),
  ).toMatchObject([
    { missed: 5, unread: 4 },
    { missed: 0, unread: 0 },
    { missed: 2, unread: 2 },
  ]);
  expect(await finalResults(store, repeats())).toMatchObject(LOST.map(() => ({ kind: 'saved' })));
  expect(await store.deliveries.state('finished')).toMatchObject({ missed: 0, unread: 5 });
});
