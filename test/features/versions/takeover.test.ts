// `archive recover` brings the versions that the old site has saved after the cut, but none over a newer one.
import { expect, test } from 'vitest';
import { recover } from '../../../src/archiver/site/recover.ts';
import { readNewestParts } from '../../../src/features/archive/format/journal-file.ts';
import { readLabel, writeLabel } from '../../../src/features/archive/format/label.ts';
import { nextClaim, writeClaim, writeCut } from '../../../src/features/site/site-files.ts';
import type { Item } from '../../../src/model/item.ts';
import { msOf } from '../../../src/model/log-id.ts';
import { waitFor } from '../../../stack/wait.ts';
import { backUp, newArchiveStorage, openArchiver, openStoreAt } from '../../support/archive.ts';
import { openTestStore, redisAtMaster } from '../../support/open-store.ts';
import { filesNamed, newHoldingLocation } from '../../support/two-sites.ts';
import { versionsIn } from '../../support/version-store.ts';
import { countsKey } from '../../../src/redis/data/keys.ts';
import { allPartitions } from '../../../src/redis/data/shards.ts';

const redis = await redisAtMaster();
const REQUEST = { method: 'POST', query: '', headers: {} };
const held = (agoMs: number) => ({ original: { ...REQUEST, receivedMs: Date.now() - agoMs } });

type Site = ReturnType<typeof versionsIn>;

const afterThisMs = (ms = Date.now()) => waitFor(() => Date.now() > ms + 1, { everyMs: 1, what: 'the clock stands' });

/** The new site has what the old one had after `before`, and then both go their own ways. */
async function sites(before: (old: Site) => Promise<unknown>) {
  const storage = newArchiveStorage();
  const old = versionsIn(await openStoreAt(storage));
  const { journal } = await openArchiver(storage);
  await old.post('any', 1);
  await before(old);
  await journal();
  const { keyspace } = await backUp(redis, storage);
  for (const partition of allPartitions(keyspace)) await redis.hdel(countsKey(keyspace, partition), 'archive');
  const store = await openTestStore({ keyspace });
  const here = versionsIn(store);
  const [holding, own, from] = [await newHoldingLocation(), filesNamed('own'), (await readLabel(storage.files))!];
  const claim = nextClaim(null, 'b', from);
  const lastIds = (await readNewestParts(storage.files)).map(({ last }) => last);
  await writeLabel(own, claim.archive);
  await writeClaim(holding, claim);
  await writeCut(holding, { archive: claim.archive, from, lastIds });

  async function recovered(): Promise<string> {
    await journal();
    const lines: string[] = [];
    await recover({
      site: { name: 'b', isStandby: true },
      own,
      other: storage.files,
      holding,
      connect: async () => ({ submit: here.submit, erasure: store.erasure }),
      say: (line) => void lines.push(line),
      handOverMs: 0,
      acceptsLoss: false,
    });
    return lines.join('\n');
  }
  /** As after a crash between the saves and their note. */
  async function forgetRecovered(): Promise<void> {
    for (const { name } of await Array.fromAsync(holding.list(`recovered/${from}`))) await holding.remove(name);
  }
  return { old, here, recovered, forgetRecovered };
}

test('late versions follow the shared ones in their order, however often it runs', async () => {
  const { old, here, recovered, forgetRecovered } = await sites((site) => site.postAll('price', 10));
  await old.erase((await old.postAll('price', 99))[0]);
  await old.postAll('price', 12, 10, 12, 14);
  expect(await recovered()).toContain('Recovered items: 4.');
  await recovered();
  await forgetRecovered();
  expect(await recovered()).toMatch(/Recovered items: 0. Already here: 4.(?![^]*left out)/);
  await old.postAll('price', 16);
  await recovered();
  expect(await here.chain('price')).toEqual(['1: 10', '2: 12', '3: 10', '4: 12', '5: 14', '6: 16']);
  const items = (await here.history('price')).map(({ item }) => item as Item);
  expect(items.map(({ details }) => details.previousId)).toEqual([
    undefined,
    ...items.slice(0, -1).map(({ id }) => id),
  ]);
});

test('a version that has arrived later at the new site stays the newest, and those left out are reported', async () => {
  const { old, here, recovered } = await sites((site) => site.postAll('price', 10));
  const late = await old.postAll('price', 11, 12);
  await afterThisMs();
  const [own] = await here.postAll('price', 13);
  const report = `newer ones here: 2. They are only in the old archive, such as ${late.join(', ')}.`;
  expect(await recovered()).toContain(report);
  await old.erase(late[0]);
  expect(await recovered()).toContain(report);
  expect(await here.chain('price')).toEqual(['1: 10', '2: 13']);
  await here.erase(own);
  await recovered();
  expect(await here.chain('price')).toEqual(['1: 10']);
});

test("a held webhook counts by its arrival at either site, and the sender's own version before that", async () => {
  const { old, here, recovered } = await sites(async () => {});
  await old.post('early', 'there', held(600_000));
  await old.post('late', 'there');
  await old.post('named', 'there', { version: 2 });
  await afterThisMs();
  for (const key of ['early', 'late']) await here.post(key, 'here', held(300_000));
  await here.post('named', 'here', { version: 1 });
  await recovered();
  const both = ['1: here', '2: there'];
  expect(await Promise.all(['early', 'late', 'named'].map(here.chain))).toEqual([['1: here'], both, both]);
});

test('concurrent webhooks keep the order in which the old site has saved them', async () => {
  const nowMs = Date.now();
  const arrived = (agoMs: number) => ({ original: { ...REQUEST, arrivedMs: nowMs - agoMs } });
  const { old, here, recovered } = await sites((site) => site.post('order', 'a', arrived(100)));
  await old.post('order', 'b', arrived(200));
  await old.post('order', 'c', arrived(300));
  await recovered();
  expect(await here.chain('order')).toEqual(['1: a', '2: b', '3: c']);
});

test('a token that both sites have for different versions stops nothing', async () => {
  const { old, here, recovered } = await sites(async () => {});
  const { item } = await old.post('price', 11, { token: 'nightly' });
  await afterThisMs(msOf(item.id));
  await here.post('price', 12, { token: 'nightly' });
  expect(await recovered()).toContain('newer ones here: 1.');
});
