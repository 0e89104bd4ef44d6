// What the active site finds out from the holding location: a standby that lacks an encryption key, and a lost way to the claims.
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import type { FileStore } from '../../../src/lib/object-store/file-store.ts';
import { openEntry } from '../../../src/features/setup/open-entry.ts';
import { reportName, writeReport } from '../../../src/features/site/site-files.ts';
import { SiteSurvey } from '../../../src/features/site/site-survey.ts';
import { SiteWatch } from '../../../src/features/site/site-watch.ts';
import { siteProblemsIn } from '../../../src/features/site/standby-lag.ts';
import { useFakeTime } from '../../support/fake-time.ts';
import { asBucket, listingTurns } from '../../support/metered-bucket.ts';
import { entriesWith, FIRST, NEW_KEY, newHoldingLocation, OLD_KEY } from '../../support/two-sites.ts';

beforeEach(useFakeTime);
const pass = (ms: number) => vi.advanceTimersByTimeAsync(ms);

const setupWith = (keys: Buffer[], sealedWith: Buffer) => ({
  keys,
  entries: entriesWith(sealedWith).map((record) => openEntry(record, keys)),
});

function startInstance(name: 'a' | 'b', location: FileStore, setup: SiteSurvey['setup']): SiteSurvey {
  const site = { name, isStandby: name === 'b' };
  const read = async () => ({ archive: name === 'a' ? FIRST : null, notes: [] });
  const watch = new SiteWatch(
    site,
    location,
    { read, readMetas: async () => [], note: async () => {}, listingTurn: listingTurns() },
    () => {},
  );
  const survey = Object.assign(new SiteSurvey(site, location, watch, () => true), { setup });
  onTestFinished(() => [watch, survey].forEach((one) => one.close()));
  return survey;
}

async function twoSites() {
  const holding = await newHoldingLocation();
  const { written } = asBucket(holding);
  // A time that never lags.
  const copy = { at: '2999-01-01T00:00:00Z', failure: null };
  await writeReport(holding, { site: 'a', copy: null });
  await writeReport(holding, { site: 'b', copy });
  const a = startInstance('a', holding, setupWith([OLD_KEY], OLD_KEY));
  const b = startInstance('b', holding, setupWith([OLD_KEY], OLD_KEY));
  await pass(35_000);
  const rekey = (): void => {
    a.setup = setupWith([OLD_KEY, NEW_KEY], NEW_KEY);
    b.setup = setupWith([OLD_KEY], NEW_KEY);
  };
  return { holding, written, copy, a, b, rekey, problems: () => siteProblemsIn(a.view, Date.now()) };
}

test('the active site names what the standby cannot decrypt, until that has the key', async () => {
  const { b, rekey, problems, written } = await twoSites();
  expect(problems()).toEqual([]);
  rekey();
  const text = expect.stringContaining(
    'The standby b lacks the encryption key of sources/signed, subscriptions/pushed. ',
  );
  expect(problems()).toEqual([{ kind: 'standby-lag', name: 'b', text }]);
  b.setup = setupWith([OLD_KEY, NEW_KEY], NEW_KEY);
  await pass(12_000);
  expect(problems()).toEqual([]);
  written.length = 0;
  await pass(600_000);
  expect(written).toEqual([]);
});

test('one instance without the key is enough, and counts no longer when it has ended', async () => {
  const { holding, b, rekey, problems } = await twoSites();
  rekey();
  startInstance('b', holding, setupWith([OLD_KEY, NEW_KEY], NEW_KEY));
  await pass(90_000);
  expect(problems()).toHaveLength(1);
  b.close();
  await pass(180_000);
  expect(problems()).toEqual([]);
});

test('a standby that was given up raises no alarm', async () => {
  const { holding, b, rekey, problems } = await twoSites();
  b.close();
  await holding.remove(reportName('b'));
  await pass(31_000);
  rekey();
  expect(problems()).toEqual([]);
});

test('a site whose holding location has become an empty folder says that it would miss a takeover', async () => {
  const { holding, problems } = await twoSites();
  const files = new Map(holding.bytes);
  holding.bytes.clear();
  await pass(6_000);
  const text = expect.stringContaining('would not notice a takeover: holding has no holding.json');
  expect(problems()).toEqual([{ kind: 'site', name: 'a', text }]);
  for (const [name, bytes] of files) holding.bytes.set(name, bytes);
  await pass(6_000);
  expect(problems()).toEqual([]);
});
