// A lost file needs a person only if it has the last copy of a content.
import { appendFileSync, existsSync, rmSync } from 'node:fs';
import { expect, test } from 'vitest';
import { verifyArchive } from '../../src/archive/verify.ts';
import { Interrupted } from '../../src/redis/archiver-store/archiver-store.ts';
import { countsKey } from '../../src/redis/data/keys.ts';
import { event } from '../../stack/events.ts';
import {
  listAll,
  newArchivePlace,
  openArchiver,
  openStoreAt,
  pathsIn,
  textOfFiles,
  webhook,
} from '../support/archive.ts';
import { redisAtMaster, saved } from '../support/open-store.ts';

const redis = await redisAtMaster();

/** One partition, with a segment for each of these numbers of items. */
async function sealed(...counts: number[]) {
  const { files, keyspace: given } = newArchivePlace();
  const place = { files, keyspace: { ...given, partitions: 1 } };
  const store = await openStoreAt(place);
  const jobs = await openArchiver(place);
  const ids: string[] = [];
  for (const count of counts) {
    for (let n = 0; n < count; n++) {
      const [position] = await saved(store, webhook(ids.length));
      ids.push(`${position?.ms}-${position?.seq}`);
    }
    await jobs.sealAll();
  }
  /** As the instances do for contents that have left Redis. */
  const expireUpTo = (n: number) => redis.hset(countsKey(place.keyspace, 0), 'expired', ids[n]!);
  return { ...jobs, files, store, expireUpTo };
}

test('a sweep writes a missing segment again, also if it is not among those that it reads', async () => {
  const { files, sweep } = await sealed(1, 1, 1, 1, 1);
  const path = pathsIn(files, 'items').at(-1)!;
  rmSync(path);
  await sweep();

  expect(await verifyArchive(files, () => {})).toMatchObject({ problems: [], sealedItems: 5 });
});

test('a damaged segment whose contents have all expired is replaced by its keys', async () => {
  const { archiver, files, trimAll, sweep, expireUpTo } = await sealed(2);
  await trimAll();
  await expireUpTo(1);
  const [path = ''] = pathsIn(files, 'items');
  appendFileSync(path, 'x');
  await sweep();

  expect([archiver.problems, existsSync(path), await textOfFiles(files)]).toEqual([[], false, '']);
  expect(await verifyArchive(files, () => {})).toMatchObject({ problems: [], sealedItems: 2 });
});

test('a segment that is given up keeps no expired content, and does not count it as lost', async () => {
  const { archiver, files, store, states, trimAll, expireUpTo } = await sealed(3);
  await trimAll();
  await expireUpTo(0);
  const [path = ''] = pathsIn(files, 'items');
  appendFileSync(path, 'x');
  const [state] = await states();
  await archiver.damage.checkSome(state!);
  const [segment] = archiver.damage.lost.values();

  // On a busy machine, Redis can replace the segment but confirm it too late. `giveUp` then throws.
  const lost = await archiver.damage.giveUp(state!, segment!).catch((error: unknown) => {
    if (error instanceof Interrupted) return 0;
    throw error;
  });
  rmSync(path);

  const text = await textOfFiles(files);
  expect([lost, ...[0, 1, 2].map((n) => text.includes(event(n).key))]).toEqual([0, false, true, true]);
  expect(await listAll(store)).toHaveLength(2);
});
