// Which archives a takeover and a standby accept, and what a takeover leaves to do. test/slow/site-recovery has real items.
import { beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { readLabel, writeLabel } from '../../../src/features/archive/format/label.ts';
import { TAKEOVER } from '../../../src/features/archive/format/names.ts';
import { storeSetup } from '../../../src/features/archive/format/setup-file.ts';
import { recover, type RecoverDeps } from '../../../src/archiver/site/recover.ts';
import { SiteJob } from '../../../src/archiver/site/site-job.ts';
import type { SiteStores } from '../../../src/archiver/site/site-stores.ts';
import { takeOver, type TakeOverDeps } from '../../../src/archiver/site/take-over.ts';
import { FileError } from '../../../src/lib/object-store/errors.ts';
import { SetupCopy } from '../../../src/features/holding/setup-copy.ts';
import { idOf } from '../../../src/features/setup/encryption.ts';
import { fieldOf } from '../../../src/features/setup/stored-entry.ts';
import { dueRecoveries, recoveryOf } from '../../../src/features/site/recovery.ts';
import {
  listSites,
  nextClaim,
  readReport,
  reportName,
  writeClaim,
  writeKeyIds,
  writeMark,
} from '../../../src/features/site/site-files.ts';
import { handOverNote } from '../../../src/features/site/site-watch.ts';
import { useFakeTime } from '../../support/fake-time.ts';
import { listingTurns } from '../../support/metered-bucket.ts';
import {
  addJournal,
  entriesWith,
  FIRST,
  NEW_KEY,
  OLD_KEY,
  newArchive,
  newHoldingLocation,
  filesNamed,
  untilEnded,
} from '../../support/two-sites.ts';

beforeEach(useFakeTime);

const standby = (name: string) => ({ name, isStandby: true });

async function takingOver(stores: SiteStores, options: Partial<TakeOverDeps> = {}): Promise<string> {
  const lines: string[] = [];
  const flags = { isConfirmed: true, acceptsLoss: false, keepsData: false, handOverMs: 20_000 };
  const redis = { look: async () => [], rebuild: async () => {}, noteLostVersions: async () => {} };
  const say = (line: string): void => void lines.push(line);
  await untilEnded(takeOver({ ...stores, ...flags, ...redis, say, onProgress() {}, ...options }));
  return lines.join('\n');
}

/** `b` is the standby of `a`. */
async function twoSites() {
  const [holding, ofA, ofB] = [await newHoldingLocation(), await newArchive('archive-a'), filesNamed('archive-b')];
  const b = { site: standby('b'), own: ofB, other: ofA, holding };
  return { holding, ofA, ofB, b };
}

/** `b` has taken over from a silent `a`, which is now to be its standby. */
async function afterTakeover() {
  const sites = await twoSites();
  await takingOver(sites.b);
  return {
    ...sites,
    a: { site: standby('a'), own: filesNamed('archive-a2'), other: sites.ofB, holding: sites.holding },
  };
}

function startJob(stores: SiteStores, archive: string | null = null): SiteJob {
  const store = {
    read: async () => ({ archive, notes: [] }),
    readMetas: async () => [],
    note: async () => {},
    listingTurn: listingTurns(),
  };
  const job = new SiteJob({ ...stores, store, archiver: () => null, onResult() {}, say() {} });
  onTestFinished(() => job.close());
  return job;
}

const start = (stores: SiteStores, archive?: string) => untilEnded(startJob(stores, archive).checkStart());

describe('an archive that a takeover has replaced', () => {
  test('is refused by the next takeover, also with --accept-loss, while the current one can be read', async () => {
    const { a, ofA, holding } = await afterTakeover();
    for (const acceptsLoss of [false, true])
      await expect(takingOver({ ...a, own: ofA }, { acceptsLoss })).rejects.toThrow(
        /archive-a has an earlier archive.* a new, empty ARCHIVE_URL.* Nothing was changed/,
      );
    expect((await listSites(holding)).claims).toHaveLength(1);
    expect(await takingOver(a)).toContain('5. The site a is active');
  });

  test('is refused as the source of a copy', async () => {
    const { a, ofA } = await afterTakeover();
    await expect(takingOver({ ...a, other: ofA })).rejects.toThrow('has an earlier archive');
  });

  test('is refused although the holding location has lost the claim, because its journal knows that', async () => {
    const { a, ofA, holding } = await afterTakeover();
    const [claim] = (await listSites(holding)).claims;
    await addJournal(ofA, 2, [`claim ${claim?.key}`]);
    await expect(takingOver({ ...a, own: ofA, holding: await newHoldingLocation() })).rejects.toThrow(
      'earlier archive',
    );
  });

  test('is the last resort when the current one is lost, and the command says all that it lacks', async () => {
    const { a, ofA } = await afterTakeover();
    const stores = { ...a, own: ofA, other: filesNamed('lost') };
    await expect(takingOver(stores)).rejects.toThrow('If that archive is lost for good, add --accept-loss');
    const output = await takingOver(stores, { acceptsLoss: true });
    expect(output).toMatch(/all that the site b has acknowledged since its takeover will be missing[^]*5\. The site a/);
    expect(output).not.toMatch(/\d{4}-\d\d-\d\dT/);
  });

  test('does not count as replaced by a takeover that has stopped before its cut', async () => {
    const { b, holding } = await twoSites();
    await writeClaim(holding, nextClaim(null, 'c', FIRST));
    expect(await takingOver(b)).toContain('5. The site b is active');
  });

  test('keeps a standby from starting, but not a site that has stepped down', async () => {
    const { a, ofA } = await afterTakeover();
    await expect(start({ ...a, own: ofA })).rejects.toThrow('a new, empty ARCHIVE_URL');
    await expect(start({ ...a, other: ofA })).rejects.toThrow('set STANDBY_OF to the archive that b uses now');
    await start({ ...a, own: ofA }, FIRST);
    await start(a);
  });

  test('is not copied by a standby that runs, which reports why', async () => {
    const { a, ofA, holding } = await afterTakeover();
    startJob({ ...a, other: ofA });
    await vi.advanceTimersByTimeAsync(5_000);
    expect((await readReport(holding, reportName('a'))).copy?.failure).toContain('archive-a has an earlier archive');
    expect(await readLabel(a.own)).toBeNull();
  });
});

test('a takeover only rebuilds if another run gives the copy its id while this one begins', async () => {
  const { b, ofA, ofB, holding } = await afterTakeover();
  const id = (await readLabel(ofB)) as string;
  await ofB.remove(TAKEOVER);
  await writeLabel(ofB, FIRST);
  const other = Object.create(ofA) as typeof ofA;
  other.read = (...args) => writeLabel(ofB, id).then(() => ofA.read(...args));
  expect(await takingOver({ ...b, other })).toContain('Only the rebuild of Redis may be left');
  expect([await readLabel(ofB), (await listSites(holding)).claims.length]).toEqual([id, 1]);
});

test('a takeover only rebuilds after a late upload has replaced its label', async () => {
  const { b, ofB, holding } = await afterTakeover();
  await writeLabel(ofB, FIRST);
  expect(await takingOver(b)).toContain('Only the rebuild of Redis may be left');
  expect((await listSites(holding)).claims).toHaveLength(1);
});

test('a recovery stays due if another takeover writes its mark before this one has read it back', async () => {
  const holding = await newHoldingLocation();
  const mark = { number: 1, archive: FIRST, state: 'due' } as const;
  const read = holding.read.bind(holding);
  vi.spyOn(holding, 'read').mockImplementationOnce(async (...range) => {
    vi.advanceTimersByTime(1);
    await writeMark(holding, mark);
    return read(...range);
  });
  await writeMark(holding, mark);
  expect((await listSites(holding)).marks).toEqual([mark]);
});

test('a standby reports the sweep that its copy has followed', async () => {
  const { b, ofA, holding } = await twoSites();
  const reported = async () => {
    await vi.advanceTimersByTimeAsync(15_000);
    return (await readReport(holding, reportName('b'))).copy?.sweptAt;
  };
  startJob(b);
  expect(await reported()).toBeUndefined();
  await addJournal(ofA, 2, [], Date.parse('2027-01-31T12:00:00Z'));
  expect(await reported()).toBe('2027-01-31T12:00:00.000Z');
});

test('before the first takeover, a copy of another archive than that of the other site needs --accept-loss', async () => {
  const { b } = await twoSites();
  const stores = { ...b, own: await newArchive('archive-b', 'bbbb') };
  await expect(takingOver(stores)).rejects.toThrow('archive-b is no copy of archive-a');
  expect(await takingOver(stores, { acceptsLoss: true })).toContain('5. The site b is active');
});

test.each(['archive', 'holding location'])(
  'a takeover first names secrets in the %s whose key it lacks',
  async (where) => {
    const { b, ofA, holding } = await twoSites();
    const records = Object.fromEntries(entriesWith(NEW_KEY).map((record) => [fieldOf(record), JSON.stringify(record)]));
    const setup = { stamp: 'new', records };
    await (where === 'archive' ? storeSetup(ofA, 1, setup) : new SetupCopy(holding).keep(() => setup));
    const dryRun = () => takingOver(b, { isConfirmed: false });
    expect(await dryRun()).toContain('No instance of this site has reported its encryption key');
    await writeKeyIds(holding, 'b', [idOf(OLD_KEY)]);
    expect(await dryRun()).toMatch(/lacks the encryption key of sources\/signed[^]*run this again with --yes/);
    await writeKeyIds(holding, 'b', [OLD_KEY, NEW_KEY].map(idOf));
    expect(await dryRun()).not.toContain('key');
  },
);

const connect = async () => ({}) as Awaited<ReturnType<RecoverDeps['connect']>>;
const noRoute = () => Promise.reject(new FileError('unavailable', 'no route'));
const lookAtOwnData = async () =>
  [{ archive: FIRST, meta: {} }] as unknown as Awaited<ReturnType<TakeOverDeps['look']>>;

async function recovering(stores: SiteStores, acceptsLoss = false) {
  const lines: string[] = [];
  const say = (line: string): void => void lines.push(line);
  const code = await untilEnded(recover({ ...stores, connect, say, handOverMs: 0, acceptsLoss }));
  return { code, output: lines.join('\n') };
}
const stateOf = async ({ holding }: SiteStores) => recoveryOf(FIRST, await listSites(holding));
const handOver = async ({ holding, other }: SiteStores) =>
  addJournal(other!, 2, (await listSites(holding)).claims.map(handOverNote));
const atLine = (beginning: string, act: () => unknown) => ({
  say: (line: string) => void (line.startsWith(beginning) && act()),
});
const crash = (): never => {
  throw new Error('killed');
};

describe('the recovery', () => {
  test('is due until a run has read all of an old site that has stepped down', async () => {
    const { b } = await afterTakeover();
    expect([(await recovering(b)).code, await stateOf(b)]).toEqual([1, 'due']);
    await handOver(b);
    expect(await recovering(b)).toEqual({ code: 0, output: expect.stringContaining('can be emptied') });
    expect(await stateOf(b)).toBe('done');
  });

  test('is due after a takeover that was interrupted and repeated', async () => {
    const { b } = await twoSites();
    for (const step of ['1. ', '4. ']) await expect(takingOver(b, atLine(step, crash))).rejects.toThrow('killed');
    expect(await takingOver(b)).toContain('then run "archive recover"');
    expect(await stateOf(b)).toBe('due');
  });

  test.each([
    ['done', async () => {}],
    ['due', async () => crash()],
  ])('is %s after a handover, depending on whether the rebuild has ended', async (state, rebuild) => {
    const { b } = await twoSites();
    await takingOver(b, { ...atLine('1. ', () => handOver(b)), rebuild }).catch(() => {});
    expect(await stateOf(b)).toBe(state);
  });

  test('names an archive that is unavailable, and can be given up and be done later', async () => {
    const { b } = await afterTakeover();
    const away = { ...b, other: Object.assign(filesNamed('archive-a'), { read: noRoute }) };
    await expect(recovering(away)).rejects.toThrow(/old site, archive-a, cannot be read \(no route\)\. Run this again/);
    expect([(await recovering(away, true)).code, await stateOf(b)]).toEqual([0, 'abandoned']);
    await handOver(b);
    expect([(await recovering(b)).code, await stateOf(b)]).toEqual([0, 'done']);
  });

  test('stays due through the next takeover', async () => {
    const { a } = await afterTakeover();
    await takingOver(a);
    await handOver(a);
    expect((await recovering(a)).output).toContain(`with the id ${FIRST}, is still due`);
    expect(dueRecoveries(await listSites(a.holding))).toEqual([FIRST]);
  });

  test('is due for the lost site when the old one goes on with its own data, and no longer done for that one', async () => {
    const { a, b, ofA, ofB } = await afterTakeover();
    await handOver(b);
    await recovering(b);
    await takingOver({ ...a, own: ofA }, { keepsData: true, look: lookAtOwnData });
    expect([dueRecoveries(await listSites(a.holding)), await stateOf(a)]).toEqual([[await readLabel(ofB)], null]);
  });

  test('is unknown after a takeover of release 0.5.0, which may have been recovered long ago', async () => {
    const { b, holding } = await twoSites();
    await writeClaim(holding, nextClaim(null, 'b', FIRST));
    expect([dueRecoveries(await listSites(holding)), await stateOf(b)]).toEqual([[], null]);
  });
});

test('a site that goes on with its own data learns before its claim that it lacks confirmed versions', async () => {
  const { a, ofA } = await afterTakeover();
  const claimsThen: number[] = [];
  const noteLostVersions = async () => claimsThen.push((await listSites(a.holding)).claims.length);
  await takingOver({ ...a, own: ofA }, { keepsData: true, look: lookAtOwnData, noteLostVersions });
  expect([claimsThen, (await listSites(a.holding)).claims.length]).toEqual([[1], 2]);
});
