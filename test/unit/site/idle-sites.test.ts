// What idle sites ask of a bucket, and that the times of the manual hold all the same.
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { SiteJob } from '../../../src/archiver/site/site-job.ts';
import { cutNote } from '../../../src/features/site/cut-notes.ts';
import { FileError } from '../../../src/lib/object-store/errors.ts';
import type { FileStore } from '../../../src/lib/object-store/file-store.ts';
import type { Config } from '../../../src/app/config.ts';
import { openSite } from '../../../src/app/open-site.ts';
import { nextClaim, readReport, reportName, writeClaim, writeCut } from '../../../src/features/site/site-files.ts';
import { type SiteStore, SiteWatch } from '../../../src/features/site/site-watch.ts';
import { useFakeTime } from '../../support/fake-time.ts';
import { asBucket, listingTurns } from '../../support/metered-bucket.ts';
import { addJournal, FIRST, newArchive, newHoldingLocation, filesNamed } from '../../support/two-sites.ts';

beforeEach(useFakeTime);
const pass = (ms: number) => vi.advanceTimersByTimeAsync(ms);
const MINUTE_MS = 60_000;
const claim = nextClaim(null, 'b', FIRST);
const noRoute = (): never => {
  throw new FileError('unavailable', 'no route');
};

function redisWith(archive: string | null) {
  const data = { archive, notes: [] as string[], metas: [] as Record<string, string>[] };
  const store: SiteStore = {
    read: async () => ({ archive: data.archive, notes: [...data.notes] }),
    readMetas: async () => data.metas,
    note: async (text) => void data.notes.push(text),
    listingTurn: listingTurns(),
  };
  return { data, store };
}

async function startSite(name: 'a' | 'b', stores: readonly FileStore[]) {
  const redis = redisWith(name === 'a' ? FIRST : null);
  const watches: SiteWatch[] = [];
  for (const location of stores) {
    const watch = new SiteWatch({ name, isStandby: name === 'b' }, location, redis.store, () => {});
    onTestFinished(() => watch.close());
    watches.push(watch);
    await pass(330);
  }
  await pass(10_000);
  return { ...redis, watches, roles: () => [...new Set(watches.map(({ role }) => role))] };
}

async function newBucket() {
  const holding = await newHoldingLocation();
  return { holding, ...asBucket(holding) };
}

test('a cursor of the old site returns to where the rebuild found the end of the copy, whatever a late upload says', async () => {
  const { holding } = await newBucket();
  const { data, store } = redisWith(claim.archive);
  data.metas = [cutNote(claim.archive, '20-0'), {}];
  await writeClaim(holding, claim);
  await writeCut(holding, { archive: claim.archive, from: FIRST, lastIds: ['10-0', '11-0'] });
  const around = { readiness: {}, metrics: { set: { gauge() {} } }, logger: { info() {} } };
  const site = openSite({ SITE: 'b' } as Config, { store, files: holding, ...around } as never)!;
  onTestFinished(() => site.close());
  await pass(15_000);
  expect([0, 1].map(site.takeovers.sharedWith(''))).toEqual(['20-0', '11-0']);
});

test('one process of the active site lists the claims every four seconds, and all others once a minute', async () => {
  const { holding, listed } = await newBucket();
  for (const name of ['a', 'b'] as const) await startSite(name, [holding, holding, holding]);
  listed.length = 0;
  await pass(10 * MINUTE_MS);
  expect(listed.length).toBeLessThanOrEqual(150 + 5 * 11);
});

test.each([0, 1_100, 2_200, 3_300])('all processes step down within five seconds of a claim at %i ms', async (ms) => {
  const { holding } = await newBucket();
  const { roles } = await startSite('a', [holding, holding, holding]);
  await pass(ms);
  expect(roles()).toEqual(['active']);
  await writeClaim(holding, claim);
  await pass(5_000);
  expect(roles()).toEqual(['stepped-down']);
});

test.each(['has ended', 'cannot list'])('the others see a claim if the process with the turn %s', async (fault) => {
  const { holding } = await newBucket();
  const { store, watches } = await startSite('a', [holding]);
  const own = Object.create(holding) as FileStore;
  const last = new SiteWatch({ name: 'a', isStandby: false }, own, store, () => {});
  onTestFinished(() => last.close());
  await pass(6_000);
  if (fault === 'has ended') last.close();
  else own.list = noRoute;
  await writeClaim(holding, claim);
  await pass(8_000);
  expect(watches[0]?.role).toBe('stepped-down');
});

test.each([
  ['Redis', [true]],
  ['the bucket', [true]],
  ['Redis and the bucket', [true, false]],
])('without %s, a process stays active only while it could see a claim', async (away, expected) => {
  const { holding } = await newBucket();
  const location = Object.create(holding) as FileStore;
  const { store, watches } = await startSite('a', [location]);
  const read = store.read.bind(store);
  if (away.includes('Redis')) store.read = () => new Promise((_, reject) => setTimeout(reject, 5_000));
  if (away.includes('bucket')) location.list = noRoute;
  const seen = new Set<boolean | undefined>();
  for (let i = 0; i < 200; i++) seen.add(await pass(100).then(() => watches[0]?.isActive));
  expect([...seen]).toEqual(expected);
  store.read = read;
  await pass(6_000);
  expect(watches[0]?.isActive).toBe(true);
});

test('a standby is active as soon as the takeover has filled its Redis', async () => {
  const { holding } = await newBucket();
  const { data, roles } = await startSite('b', [holding, holding]);
  await writeClaim(holding, claim);
  data.archive = claim.archive;
  await pass(1_000);
  expect(roles()).toEqual(['active']);
});

async function startStandby() {
  const bucket = await newBucket();
  const [other, own] = [await newArchive('archive-a'), filesNamed('archive-b')];
  const stores = { site: { name: 'b', isStandby: true }, holding: bucket.holding, own, other };
  const job = new SiteJob({ ...stores, store: redisWith(null).store, archiver: () => null, onResult() {}, say() {} });
  onTestFinished(() => job.close());
  await pass(15 * MINUTE_MS);
  const report = async () => (await readReport(bucket.holding, reportName('b'))).copy;
  return { ...bucket, other, own, report };
}

test('an idle standby reports once a minute, and a failure with the next copy', async () => {
  const { written, other, report } = await startStandby();
  written.length = 0;
  for (let n = 0; n < 60; n++) {
    await pass(10_000);
    expect(Date.now() - Date.parse((await report())?.at ?? '')).toBeLessThanOrEqual(66_000);
  }
  expect(written.length).toBeLessThanOrEqual(11);
  other.read = noRoute;
  await pass(11_000);
  expect((await report())?.failure).toBe('no route');
});

test('an idle standby lists only the journal, and still deletes within six minutes what a sweep has deleted', async () => {
  const { other, own } = await startStandby();
  const { listed } = asBucket(other);
  await pass(30 * MINUTE_MS);
  expect(new Set(listed)).toEqual(new Set(['journal']));
  const [swept = ''] = [...other.bytes.keys()].filter((name) => name.startsWith('journal/'));
  await addJournal(other, 2);
  await pass(30_000);
  expect(own.bytes.has(swept)).toBe(true);
  await other.remove(swept);
  await pass(6 * MINUTE_MS);
  expect([...own.bytes.keys()].toSorted()).toEqual([...other.bytes.keys()].toSorted());
});
