// Large subscriptions are read in steps while consumers work, and the journal gets their changes. A rebuild skips no item.
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { describe, expect, test } from 'vitest';
import { Dice } from '../../chaos/load/dice.ts';
import { FileWriter } from '../../src/features/archive/format/file-writer.ts';
import { readNewestParts, storeJournal } from '../../src/features/archive/format/journal-file.ts';
import { JOURNAL, listOurs } from '../../src/features/archive/format/names.ts';
import { Interrupted } from '../../src/features/archive/redis/store/archiver-store.ts';
import type { Delivery } from '../../src/features/delivery/deliveries.ts';
import { AT_ONCE, DONE, idsOf, LATER, numbered, ORDERED, PARK, positionAt } from '../support/delivery-examples.ts';
import { connectionsOf, journaledSubscription, textsOfJournal } from '../support/journaled-subscription.ts';
import { MemoryFiles } from '../support/memory-files.ts';
import { redisAtMaster } from '../support/open-store.ts';

/** Of 1,200 items with order keys, 200 are done, 200 wait, 200 are parked, and the others are queued or unread. */
const RELEASED = join(import.meta.dirname, '../released/journal-1.2.2');

const connections = await connectionsOf(await redisAtMaster());
type Options = NonNullable<Parameters<typeof journaledSubscription>[1]>;

async function start(options: Options = {}) {
  const site = journaledSubscription(connections, options);
  const consumer = await site.open();
  const rebuild = async (more: Options = {}) => {
    const other = journaledSubscription(connections, { ...options, ...more, files: site.files });
    return { ...other, ...(await other.open()) };
  };
  return { ...site, ...consumer, rebuild, journal: () => site.archiver.journal.write() };
}

/** Of 30 items, 10 are done, 10 wait, and 10 are parked. The first is done, and the second waits. */
async function withBacklog(options: Options = {}) {
  const site = await start(options);
  const ids = await site.save(numbered(30));
  const taken = (await site.take()).toSorted((a, b) => ids.indexOf(a.item.id) - ids.indexOf(b.item.id));
  const third = (rest: number): Delivery[] => taken.filter((_, n) => Math.floor(n / 3 + n) % 3 === rest);
  await site.settle(third(0), DONE);
  await site.settle(third(1), LATER);
  for (const one of third(2)) await site.settle([one], { ...PARK, reason: `error of ${one.item.id}` });
  return { ...site, ids, waiting: idsOf(third(1)), parked: idsOf(third(2)) };
}

const READS = new Set(['zscan', 'hscan', 'zrange']);
const SEEDS = Array.from({ length: 5 }, (_, seed) => seed + 1);

describe.each([
  ['without order keys', {}],
  ['with order keys', ORDERED],
  ['with order keys that parked items give up', { ...ORDERED, whenParked: 'continue' }],
  ['with versions of objects', {}],
] as const)('%s', (title, subscription) => {
  const hasVersions = title.includes('versions');
  /** Of so many order keys, the order is certain. */
  const orders = hasVersions || ('orderKey' in subscription && !('whenParked' in subscription)) ? 11 : 0;

  test.each(SEEDS)('a rebuild skips nothing, though items move before each read (seed %i)', async (seed) => {
    const dice = new Dice(seed);
    const site = await start({ subscription, hasVersions, limits: { entriesPerStep: 4 } });
    const ids = await site.save(numbered(90).map(({ n }) => ({ n, order: n % 11 })));
    const confirmed = new Set<string>();
    const move = async (): Promise<void> => {
      if (dice.between(0, 3) < 1) await site.deliveries.retryParked(site.name, 'all');
      for (const one of await site.take({ max: dice.pick([1, 3, 6]) })) {
        const result = dice.pick([DONE, AT_ONCE, PARK, PARK, PARK]);
        await site.settle([one], result);
        if (result === DONE) confirmed.add(one.item.id);
      }
    };
    await site.settle(await site.take({ max: 40 }), AT_ONCE);
    await site.journal();
    for (let i = 0; i < 5; i++) await move();
    const confirmedBefore = [...confirmed];
    site.archiver.hook.before = (call) => READS.has(call) && move();
    await site.journal();

    const rebuilt = await site.rebuild();
    const pulls = await rebuilt.drain();
    const again = pulls.flat();
    expect(ids.filter((id) => !confirmed.has(id) && !again.includes(id))).toEqual([]);
    expect(again.filter((id, i) => confirmedBefore.includes(id) || again.indexOf(id) !== i)).toEqual([]);
    expect(await rebuilt.state()).toMatchObject({ waiting: 0, leased: 0, parked: 0 });
    for (let order = 0; order < orders; order++) {
      const ofKey = ids.filter((__, n) => n % 11 === order);
      const got = pulls.map((pull) => pull.filter((id) => ofKey.includes(id))).filter(({ length }) => length > 0);
      // One at a time, and with each item all later ones: otherwise a handler would end with an earlier state.
      expect(got).toEqual(ofKey.slice(ofKey.length - got.length).map((id) => [id]));
    }
  });

  test('if nothing moves, a rebuild gives the same keys', async () => {
    const site = await start({ subscription, hasVersions });
    await site.save(numbered(60).map(({ n }) => ({ n, ...(n % 5 > 0 && { order: n % 7 }) })));
    for (const result of [PARK, LATER, DONE, PARK]) {
      await site.settle(await site.take({ max: 4 }), result);
      await site.take({ max: 1 });
      await site.journal();
    }
    expect(await (await site.rebuild()).dump()).toEqual(await site.dump());
  });
});

test('keys that need several scans keep all items, though these change their scores and states', async () => {
  const site = await start({ limits: { entriesPerStep: 50 } });
  const ids = await site.save(numbered(1_800));
  for (let left = 18; left > 0; left--) await site.settle(await site.take({ maxRetries: 0 }), AT_ONCE);
  let scans = 0;
  site.archiver.hook.before = async (call) => {
    if (call !== 'zscan' && call !== 'hscan') return;
    if (++scans % 3 === 0) await site.deliveries.retryParked(site.name, 'all');
    await site.settle(await site.take({ max: 30 }), scans % 2 === 0 ? PARK : AT_ONCE);
  };
  await site.journal();
  expect(scans).toBeGreaterThan(12);
  expect((await (await site.rebuild()).drain()).flat().toSorted()).toEqual(ids.toSorted());
});

test.each(['seek', 'remove'] as const)('a %s during the reads skips nothing', async (action) => {
  const site = await withBacklog();
  site.archiver.hook.before = async (call) => {
    if (call !== 'zscan') return;
    site.archiver.hook.before = () => {};
    if (action === 'seek') await site.deliveries.seek(site.name, 'beginning');
    else await site.deliveries.remove(site.name);
    await site.take({ max: 1 });
  };
  await site.journal();
  expect((await (await site.rebuild()).drain()).flat().toSorted()).toEqual(site.ids.toSorted());
});

describe('the journal follows the changes', () => {
  test('an idle subscription is not read, and needs no file', async () => {
    const site = await withBacklog();
    await site.journal();
    const calls: string[] = [];
    site.archiver.hook.before = (call) => calls.push(call);
    await site.deliveries.reportEndpoint(site.name, '');
    await site.journal();
    expect(calls).toEqual(['state']);
    expect(await listOurs(site.files, JOURNAL)).toHaveLength(1);
  });

  test('a file has only the items that have changed, and its table has none', async () => {
    const site = await withBacklog();
    await site.journal();
    await site.deliveries.retryParked(site.name, [positionAt(site.parked[0])]);
    await site.journal();
    const [first = '', second = ''] = await textsOfJournal(site.files);
    // The others can be positions.
    const namedIn = (text: string) => site.waiting.slice(1, -1).filter((id) => text.includes(`"${id.slice(0, -2)}"`));
    expect(first).toContain(`error of ${site.parked[1]}`);
    expect(namedIn(first)).toHaveLength(site.waiting.length - 2);
    expect(second).not.toContain('error of');
    expect(namedIn(second)).toEqual([]);
    expect(JSON.stringify(await readNewestParts(site.files))).not.toContain('error of');
    expect(await (await site.rebuild()).dump()).toEqual(await site.dump());
  });

  test('a replay is a change, even if another item is dropped', async () => {
    const site = await withBacklog();
    // Both are done, and in partition 0.
    const [a, b] = [positionAt(site.ids[0]), positionAt(site.ids[9])];
    const replayAndDrop = async (position: typeof a, dropped: typeof a): Promise<void> => {
      await site.deliveries.replay({ name: site.name, from: 'beginning' }, [{ position, key: '' }]);
      await site.deliveries.drop(site.name, dropped);
      await site.journal();
    };
    await replayAndDrop(a, b);
    await replayAndDrop(b, a);
    // No key changes its size.
    await replayAndDrop(a, b);
    expect(await (await site.rebuild()).dump()).toEqual(await site.dump());
  });

  test('so is a new text of an error', async () => {
    const site = await withBacklog();
    await site.journal();
    await site.deliveries.redact(positionAt(site.parked[0]), 'erased');
    await site.journal();
    expect(await (await site.rebuild()).dump()).toEqual(await site.dump());
  });

  test('what a full file lacks is in the next ones', async () => {
    const site = await withBacklog({ limits: { subscriptionBytesPerFile: 1 } });
    expect(await site.journal()).toMatchObject({ isComplete: false });
    expect((await (await site.rebuild()).drain()).flat()).toEqual(site.ids.slice(1));
    const other = await withBacklog({ limits: { subscriptionBytesPerFile: 1 } });
    await other.archiver.journal.checkpoint();
    expect(await (await other.rebuild()).dump()).toEqual(await other.dump());
  });

  test('after a write with an unknown outcome, the next file needs no earlier one', async () => {
    const site = await withBacklog();
    await site.journal();
    const { write } = site.files;
    site.files.write = () => Promise.reject(new Error('timed out'));
    await site.deliveries.dropParked(site.name, [positionAt(site.parked[0])]);
    await expect(site.journal()).rejects.toThrow('timed out');
    site.files.write = write;
    await site.journal();
    expect((await textsOfJournal(site.files)).at(-1)).toContain(`error of ${site.parked[1]}`);
  });
});

test('a sweep removes an erased error from all files, and the files of a second archiver stay whole', async () => {
  const site = await withBacklog();
  const second = site.newArchiver();
  const [erased = '', dropped = '', kept = ''] = site.parked;
  await site.journal();
  await second.journal.write();
  await site.deliveries.redact(positionAt(erased), 'erased');
  await site.deliveries.dropParked(site.name, [positionAt(dropped)]);
  await second.journal.write();
  await site.archiver.sweeper.sweep();
  await site.deliveries.resendWaiting(site.name);
  await second.journal.write();
  const text = (await textsOfJournal(site.files)).join('');
  expect([erased, dropped, kept].filter((id) => text.includes(`error of ${id}`))).toEqual([kept]);
  expect(await (await site.rebuild()).dump()).toEqual(await site.dump());
});

test.each(['lost', 'unknown to an earlier release'])(
  'if its sections are %s, all comes again from the oldest unfinished item on',
  async (why) => {
    const site = await withBacklog({ subscription: ORDERED });
    await site.archiver.sweeper.writeAllSegments();
    await site.journal();
    const [first] = await listOurs(site.files, JOURNAL);
    await site.deliveries.dropParked(site.name, [positionAt(site.parked[0])]);
    await site.journal();
    if (why === 'lost') await site.files.remove(first?.name ?? '');
    else {
      const parts = (await readNewestParts(site.files)).map((part) => ({
        ...part,
        chains: {},
        round: part.round + 1,
      }));
      await storeJournal(site.files, new FileWriter({ hasFilter: false }), { parts });
    }
    const rebuilt = await site.rebuild();
    expect(rebuilt.notices.filter((text) => text.includes('lacks the unfinished items'))).toHaveLength(
      why === 'lost' ? 1 : 0,
    );
    expect((await rebuilt.drain()).flat()).toEqual(site.ids.slice(1));
    expect(await rebuilt.state()).toMatchObject({ unread: 0, missed: 0 });
  },
);

describe('a restore in several steps', () => {
  test('takes a large subscription from a journal of release 1.2.2, and writes it in the new format', async () => {
    const files = new MemoryFiles();
    const folder = join(RELEASED, 'archive');
    for (const name of globSync('**/*.{json,zst}', { cwd: folder }))
      await files.write(name, readFileSync(join(folder, name)));
    const expected = JSON.parse(gunzipSync(readFileSync(join(RELEASED, 'expected.json.gz'))).toString()) as {
      keys: unknown;
      unfinished: string[];
    };
    const options = { files, subscription: ORDERED, limits: { entriesPerStep: 100 } };
    const first = journaledSubscription(connections, options);
    const calls: string[] = [];
    first.archiver.hook.before = (call) => calls.push(call);
    await first.archiver.reconciler.allStates();
    expect(calls).toContain('subscriptionKey');
    expect(await first.dump()).toEqual(expected.keys);

    await first.archiver.sweeper.sweep();
    expect((await readNewestParts(files)).map(({ chains = {} }) => Object.keys(chains))).toEqual(
      [0, 1, 2].map(() => ['example']),
    );
    const second = await journaledSubscription(connections, options).open();
    expect((await second.drain()).flat().toSorted()).toEqual(expected.unfinished.toSorted());
  });

  test.each([2, 5, 9])('is whole if another one begins and dies after %i steps', async (after) => {
    const site = await withBacklog();
    await site.journal();
    const rebuilt = journaledSubscription(connections, { files: site.files });
    const rival = rebuilt.newArchiver();
    let [steps, death] = [0, null as unknown];
    rival.hook.before = (call) => call === 'subscriptionKey' && Promise.reject(new Error('killed'));
    rebuilt.archiver.hook.before = async (call) => {
      if (call === 'subscriptionKey' && ++steps === after)
        death = await rival.reconciler.allStates().catch((error: unknown) => error);
    };
    await rebuilt.open();
    expect(death).toBeInstanceOf(Interrupted);
    expect(await rebuilt.dump()).toEqual(await site.dump());
  });

  test('does not finish if one that has read another state has taken over', async () => {
    const site = await withBacklog();
    await site.journal();
    const rebuilt = journaledSubscription(connections, { files: site.files });
    const rival = rebuilt.newArchiver();
    rival.hook.before = (call) => call === 'subscriptionKey' && Promise.reject(new Error('killed'));
    rebuilt.archiver.hook.before = async (call) => {
      if (call !== 'finish') return;
      rebuilt.archiver.hook.before = () => {};
      await site.deliveries.retryParked(site.name, 'all');
      await site.journal();
      await expect(rival.reconciler.allStates()).rejects.toThrow(Interrupted);
    };
    await expect(rebuilt.open()).rejects.toThrow('refused');
    expect((await (await rebuilt.open()).drain()).flat().toSorted()).toEqual(
      [...site.waiting, ...site.parked].toSorted(),
    );
  });
});
