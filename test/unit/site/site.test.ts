// The roles of sites, their files, and the histories that takeovers make.
import { mkdirSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { FolderStore } from '../../../src/lib/object-store/folder-store.ts';
import { listHeld } from '../../../src/features/holding/holding-location.ts';
import { acrossTakeovers, cursorsFor } from '../../../src/http/server/request/cursors.ts';
import { MAX_ID, positionOf } from '../../../src/model/log-id.ts';
import { sharedUpTo } from '../../../src/features/site/history.ts';
import {
  listSites,
  newestOf,
  nextClaim,
  readCuts,
  type RecoveryState,
  writeClaim,
  writeCut,
} from '../../../src/features/site/site-files.ts';
import {
  handOverNote,
  isHandedOver,
  roleOf,
  type SiteStore,
  SiteWatch,
} from '../../../src/features/site/site-watch.ts';
import { lagSecondsIn, MAX_LAG_MS, siteProblemsIn, type SiteView } from '../../../src/features/site/standby-lag.ts';
import { atEnd } from '../../support/ending.ts';
import { listingTurns } from '../../support/metered-bucket.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';

const FIRST = 'aaaa';
const A = { name: 'a', isStandby: false };
const B = { name: 'b', isStandby: true };
const there = nextClaim(null, 'b', FIRST);
const back = nextClaim(there, 'a', there.archive);

test.each([
  [A, null, FIRST, 'active'],
  [A, null, null, 'active'],
  [A, null, undefined, 'undecided'],
  [B, null, null, 'standby'],
  [A, there, FIRST, 'stepped-down'],
  [A, there, undefined, 'stepped-down'],
  [B, there, null, 'taking-over'],
  [B, there, there.archive, 'active'],
  [B, back, there.archive, 'stepped-down'],
  [{ ...A, isStandby: true }, there, null, 'standby'],
])('case %#: the role follows from the newest claim and the archive in Redis', (site, newest, archive, role) => {
  expect(roleOf(site, newest, archive)).toBe(role);
});

test('runs of one takeover choose one archive, and any other takeover another', () => {
  const [twin, repeat] = [nextClaim(null, 'b', FIRST), nextClaim(there, 'b', FIRST)];
  expect([twin.archive, repeat.archive]).toEqual([there.archive, there.archive]);
  expect(twin.key).not.toBe(there.key);
  expect(newestOf([there, repeat, twin])).toBe(repeat);
  const others = [nextClaim(null, 'c', FIRST), back, nextClaim(back, 'b', FIRST)];
  expect(new Set([FIRST, there.archive, ...others.map(({ archive }) => archive)]).size).toBe(5);
});

test('the note of a handover counts neither for the archive that inherits it, nor after its site was active again', () => {
  const notes = [handOverNote(there)];
  expect(isHandedOver(FIRST, notes, [there])).toBe(true);
  expect(isHandedOver(there.archive, notes, [there, back])).toBe(false);
  expect(isHandedOver(FIRST, notes, [there, nextClaim(there, 'a', FIRST, true)])).toBe(false);
});

test('two archives share the items up to the earliest cut between them', () => {
  const cuts = [
    { archive: 'b', from: 'a', lastIds: ['10-0', '12-0'] },
    { archive: 'c', from: 'a', lastIds: ['11-0', '9-0'] },
    { archive: 'd', from: 'b', lastIds: ['20-0', '21-0'] },
  ];
  const lastIds = (x: string, y: string) => [0, 1].map((partition) => sharedUpTo(cuts, x, y)?.(partition));
  expect(lastIds('d', 'b')).toEqual(['20-0', '21-0']);
  expect(lastIds('a', 'd')).toEqual(['10-0', '12-0']);
  expect(lastIds('d', 'c')).toEqual(['10-0', '9-0']);
  expect(lastIds('d', 'd')).toEqual([MAX_ID, MAX_ID]);
  expect(sharedUpTo(cuts, 'd', 'x')).toBeNull();
});

test.each(['', 'acme'])('in the space "%s", only a cursor of another history goes back to the cut', async (space) => {
  const plain = await cursorsFor(
    space,
    () => 3,
    async () => Buffer.alloc(32),
  );
  const cursors = acrossTakeovers(plain, { mark: '0123abcd', sharedWith: () => () => '10-0' });
  const cursor = { order: 'asc', positions: [positionOf('5-0', 0), positionOf('15-0', 1), null] } as const;
  const msIn = (text: string) => cursors.decode(text)?.positions.map((at) => at?.ms);
  expect(msIn(cursors.encode(cursor))).toEqual([5, 15, undefined]);
  expect(msIn(plain.encode(cursor))).toEqual([5, 10, undefined]);
  expect(msIn(`${plain.encode(cursor)}--ffffffff`)).toEqual([5, 10, undefined]);
  expect(msIn(plain.encode({ ...cursor, order: 'desc' }))).toEqual([5, 15, undefined]);
});

test('the files of sites are no held files, and one of a later format is refused', async () => {
  const files = new FolderStore(temporaryFolder('sites'));
  await writeClaim(files, there);
  await writeCut(files, { archive: 'b', from: 'a', lastIds: [] });
  writeFileSync(join(files.location, 'sites/claim_notes.txt'), '');
  expect(await listHeld(files)).toEqual([]);
  const listing = await listSites(files);
  expect(listing.claims).toEqual([there]);
  expect(await readCuts(files, listing)).toEqual([{ format: 1, archive: 'b', from: 'a', lastIds: [] }]);
  writeFileSync(join(files.location, 'sites/cut_b.json'), '{"format":2}');
  await expect(readCuts(files, listing)).rejects.toThrow('was written by a later version');
});

test('a location that is away stops no site, and starts none that has stepped down', async () => {
  const dir = temporaryFolder('sites');
  const files = new FolderStore(join(dir, 'holding'));
  const notes: string[] = [];
  const store: SiteStore = {
    read: async () => ({ archive: FIRST, notes }),
    readMetas: async () => [],
    note: async (text) => void notes.push(text),
    listingTurn: listingTurns(),
  };
  const start = (): SiteWatch => {
    const watch = new SiteWatch(A, files, store, () => {});
    atEnd(() => watch.close());
    return watch;
  };
  writeFileSync(files.location, 'no folder');
  const watch = start();
  await expect.poll(() => watch.role).toBe('active');
  await expect(watch.confirm('active')).rejects.toThrow('cannot be read');

  renameSync(files.location, join(dir, 'file'));
  mkdirSync(files.location);
  await writeClaim(files, there);
  await expect.poll(() => notes.length).toBe(1);
  expect(watch.role).toBe('stepped-down');
  renameSync(files.location, join(dir, 'unmounted'));
  const restarted = start();
  await expect.poll(() => restarted.role).toBe('stepped-down');
});

test('both sites report a standby that lags, until it has taken over', () => {
  const reports = [
    { site: 'a', copy: null },
    { site: 'b', copy: { at: new Date(0).toISOString(), failure: 'no way there' } },
  ];
  const atA: SiteView = { site: A, role: 'active', newest: null, reports, failure: null, startedAtMs: 0 };
  const atB: SiteView = { ...atA, site: B, role: 'standby' };
  for (const view of [atA, atB]) {
    expect(lagSecondsIn(view, 30_000)).toBe(30);
    expect(siteProblemsIn(view, MAX_LAG_MS)).toEqual([]);
    const text = expect.stringContaining('no way there');
    expect(siteProblemsIn(view, MAX_LAG_MS + 1)).toEqual([{ kind: 'standby-lag', name: 'b', text }]);
  }
  expect(lagSecondsIn({ ...atB, role: 'active', newest: there }, 30_000)).toBeNull();
  const alone = siteProblemsIn({ ...atB, reports: [] }, MAX_LAG_MS + 1).map(({ text }) => text);
  expect(alone).toEqual([expect.stringContaining('finds no active site'), expect.stringContaining('does not report')]);
});

test('a second active site is reported, until it copies or a claim decides', () => {
  const reports = ['a', 'b'].map((site) => ({ site, copy: null }));
  const atA: SiteView = { site: A, role: 'active', newest: null, reports, failure: null, startedAtMs: 0 };
  const text = expect.stringContaining('The sites a and b are both active');
  expect(siteProblemsIn(atA, 0)).toEqual([{ kind: 'site', name: 'a', text }]);
  const copying = [{ site: 'b', copy: { at: new Date(0).toISOString(), failure: null } }];
  expect([siteProblemsIn({ ...atA, reports: copying }, 0), siteProblemsIn({ ...atA, newest: back }, 0)]).toEqual([
    [],
    [],
  ]);
});

test('the new site reports a recovery that is due, and the old one can be emptied only when that is done', () => {
  const atB: SiteView = { site: B, role: 'active', newest: there, reports: [], failure: null, startedAtMs: 0 };
  const due = { kind: 'site', name: 'recovery', text: expect.stringContaining('run "archive recover" at b') };
  expect([siteProblemsIn({ ...atB, isRecoveryDue: true }, 0), siteProblemsIn(atB, 0)]).toEqual([[due], []]);
  const textAtA = (recovery: RecoveryState | null) =>
    siteProblemsIn({ ...atB, site: A, role: 'stepped-down', recovery }, 0)[0]?.text;
  for (const state of [null, 'due', 'abandoned'] as const) expect(textAtA(state)).toContain('Run "archive recover"');
  expect(textAtA('done')).toMatch(/^(?!.*recover).*It can be emptied/);
});
