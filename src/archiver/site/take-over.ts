// `archive take-over`: makes the standby the active site. features/site/README.md says why it can be repeated after each step.
import { setTimeout as sleep } from 'node:timers/promises';
import { FileError, explain, isMissing } from '../../lib/object-store/errors.ts';
import type { FileStore } from '../../lib/object-store/file-store.ts';
import { chainOf, readJournal } from '../../features/archive/format/inventory.ts';
import { readNewestParts } from '../../features/archive/format/journal-file.ts';
import { giveNewId, readLabel, readRightId } from '../../features/archive/format/label.ts';
import { JOURNAL, listOursBackwards, listSegments, timeOfJournal } from '../../features/archive/format/names.ts';
import { inTime } from '../../lib/object-store/in-time.ts';
import { readSetup } from '../../features/archive/format/setup-file.ts';
import { copyArchive, hasNoGaps, type Progress } from '../../features/archive/format/verify.ts';
import { LABEL as HOLDING_LABEL, readLabel as readHoldingLabel } from '../../features/holding/label.ts';
import { SetupCopy } from '../../features/holding/setup-copy.ts';
import { latest, NO_ID } from '../../model/log-id.ts';
import { retryUntil } from '../../model/retry.ts';
import type { PartitionState } from '../../features/archive/redis/store/partition-state.ts';
import { isReadByInstances } from '../../features/archive/redis/archive-watch.ts';
import { storedEntryIn } from '../../features/setup/stored-entry.ts';
import { isUnfinished } from '../../features/site/history.ts';
import { dueRecoveries, recoveryOf } from '../../features/site/recovery.ts';
import {
  type Claim,
  listSites,
  newestOf,
  nextClaim,
  readKeyIds,
  writeClaim,
  writeCut,
  writeMark,
} from '../../features/site/site-files.ts';
import { whyLocked } from '../../features/site/standby-keys.ts';
import { untilHandedOver } from './hand-over.ts';
import { readTakeovers, type Takeovers, whyReplaced } from './replaced-archive.ts';
import type { SiteStores } from './site-stores.ts';
import { onlyWhile } from './standby-copy.ts';

/** A copy job or another run looks at the claims before each write. By then, the writes that were under way have ended. */
const SETTLE_MS = 3_000;
/** For files that a sweep replaces during the copy, and for single requests that fail. */
const COPY_RETRY_MS = 30_000;
/** Instances notice the end of the rebuild within two seconds. */
const INSTANCES_MS = 15_000;
const POLL_MS = 250;

export type TakeOverDeps = SiteStores & {
  /** What each partition in Redis has. It changes nothing. */
  readonly look: () => Promise<readonly PartitionState[]>;
  /** Gives Redis all that the archive has. */
  readonly rebuild: () => Promise<unknown>;
  /** Tells Redis that consumers may have confirmed versions which it lacks. A rebuild does that by itself. */
  readonly noteLostVersions: () => Promise<unknown>;
  readonly say: (line: string) => void;
  readonly onProgress: (progress: Progress) => void;
  readonly isConfirmed: boolean;
  readonly acceptsLoss: boolean;
  /** Whether a site that has stepped down goes on with its own data. */
  readonly keepsData: boolean;
  readonly handOverMs: number;
};

const refusal = (text: string): FileError => new FileError('refused', `${text} Nothing was changed.`);

/** Returns the exit code. */
export async function takeOver(deps: TakeOverDeps): Promise<number> {
  const { site, own, holding, say } = deps;
  if ((await readHoldingLabel(holding)) === null)
    throw refusal(
      `${holding.location} has no ${HOLDING_LABEL}, so the other site would not see a claim: check HOLD_URL.`,
    );
  const takeovers = await readTakeovers(deps);
  const { newest } = takeovers;
  const label = await readRightId(own);
  if (newest?.site === site.name && newest.archive === label) return onlyRebuild(deps, newest);
  if (deps.keepsData) return goOnWithOwnData(deps, takeovers, label);

  // Behind a claim of ours, another run may be at its cut.
  const copyFailure = newest?.site === site.name ? await whyUnreadable(deps) : await copy(deps, newest);
  const from = await checkCopy(deps, takeovers, copyFailure);
  // That run has given the copy its id meanwhile. A claim for yet another id would never fit Redis.
  if (newest?.site === site.name && newest.archive === from) return onlyRebuild(deps, newest);
  const lacking = await checkIsCurrent(deps, takeovers, from);
  const failure = lacking === null ? copyFailure : 'it is of an earlier archive';
  await sayWhatIsMissing(deps, failure, lacking);
  await sayWhatIsLocked(deps);
  if (!deps.isConfirmed) return unconfirmed(deps);

  await checkIsNewest(deps, newest);
  const claim = nextClaim(newest, site.name, from);
  // The mere lack of a mark that the recovery is done would raise an alarm for old takeovers, which have no marks.
  // Before the claim, so that no interruption can lose it. A run that repeats another has it already.
  if (claim.archive !== newest?.archive)
    await writeMark(holding, { number: claim.number, archive: lacking?.archive ?? from, state: 'due' });
  await writeClaim(holding, claim);
  say(`1. Claimed the service for ${site.name}. From now on, both sites hold webhooks.`);
  const [isHandedOver] = await Promise.all([failure === null && waitForOldSite(deps, claim), sleep(SETTLE_MS)]);
  await checkIsNewest(deps, claim);
  // An earlier run can have got this far before it saw our claim.
  if ((await readRightId(own)) === claim.archive) return finish(deps, claim);

  const lastFailure = failure ?? (await copy(deps, claim));
  const isWhole = isHandedOver && lastFailure === null;
  const end = lacking === null ? ` The copy ends at ${await endOf(own)}.` : '';
  say(
    isWhole
      ? '2. The old site has stepped down, and the copy has all that it has acknowledged.'
      : `2. The old site has not handed over.${end} Turn that site off if you can reach it.`,
  );
  const unlessOvertaken = (files: FileStore): FileStore => onlyWhile(files, () => checkIsNewest(deps, claim));
  await writeCut(unlessOvertaken(holding), { archive: claim.archive, from, lastIds: await lastIdsIn(own) });
  say('3. Noted where the copy ends.');
  await giveNewId(unlessOvertaken(own), from, claim.archive);
  say('4. The copy is now an archive of its own.');
  // With --accept-loss, the copy may lack files that the old site has.
  return finish(deps, claim, isWhole && !deps.acceptsLoss);
}

async function onlyRebuild(deps: TakeOverDeps, claim: Claim): Promise<number> {
  deps.say(`The site ${claim.site} has the newest claim, and its archive. Only the rebuild of Redis may be left.`);
  return deps.isConfirmed ? finish(deps, claim) : unconfirmed(deps);
}

function unconfirmed({ say }: TakeOverDeps): number {
  say('Nothing was changed. To take over, run this again with --yes.');
  return 0;
}

/** `isWhole`: the copy has all that the old site has acknowledged, so there is nothing to recover. */
async function finish(deps: TakeOverDeps, claim: Claim, isWhole = false): Promise<number> {
  await deps.rebuild().catch((error: Error) => {
    throw new Error(`${explain(error)}\nUntil a takeover has ended, both sites only hold webhooks. Run this again.`);
  });
  // Only after the rebuild, because the old site then says that it can be emptied.
  if (isWhole) await writeMark(deps.holding, { number: claim.number, archive: claim.from, state: 'done' });
  const { newest, listing } = await readTakeovers(deps);
  if (newest !== null && newest.archive !== claim.archive) throw overtakenBy(newest);
  if (!(await untilInstancesWork(deps, claim))) deps.say('No instance uses Redis yet. Start them, or read their log.');
  const isDone = recoveryOf(claim.from, listing) === 'done' && dueRecoveries(listing).length === 0;
  const next = isDone
    ? '. There is nothing to recover.'
    : `, then run "archive recover": see docs/second-site.md#recover.`;
  deps.say(`5. The site ${claim.site} is active. Send all traffic here${next}`);
  return 0;
}

async function untilInstancesWork({ look }: TakeOverDeps, { archive }: Claim): Promise<boolean> {
  for (const untilMs = performance.now() + INSTANCES_MS; performance.now() < untilMs;) {
    const isRead = (await look()).some(({ meta }) => isReadByInstances(meta, archive));
    // Also afterwards, because the note comes just before an instance is ready.
    await sleep(POLL_MS);
    if (isRead) return true;
  }
  return false;
}

const overtakenBy = ({ site }: Claim): FileError =>
  new FileError('refused', `Another takeover, for the site ${site}, has begun meanwhile. This one has stopped.`);

async function checkIsNewest({ holding }: TakeOverDeps, expected: Claim | null): Promise<void> {
  const newest = newestOf((await listSites(holding)).claims);
  if (newest !== null && newest.key > (expected?.key ?? '')) throw overtakenBy(newest);
}

/** Null if the other archive responds. */
async function whyUnreadable({ other }: TakeOverDeps): Promise<string | null> {
  if (other === null) return 'STANDBY_OF is unset';
  return inTime(() => readLabel(other)).then(
    (label) => (label === null ? `${other.location} has no archive` : null),
    explain,
  );
}

/** Returns why it failed, or null. A copy that ends early is whole all the same, only older. */
async function copy(deps: TakeOverDeps, newest: Claim | null): Promise<string | null> {
  const { other, own, onProgress } = deps;
  const failure = await whyUnreadable(deps);
  if (failure !== null || other === null) return failure;
  const target = onlyWhile(own, () => checkIsNewest(deps, newest));
  let mayPass = false;
  const attempt = (): Promise<unknown> =>
    copyArchive(other, target, onProgress).catch(async (error: unknown) => {
      // Giving up would skip the hand-over, and an upload that has timed out could arrive after the cut.
      const isUnavailable = error instanceof FileError && error.code === 'unavailable';
      mayPass = isMissing(error) || (isUnavailable && (await whyUnreadable(deps)) === null);
      throw error;
    });
  const result = await retryUntil(performance.now() + COPY_RETRY_MS, attempt, () => mayPass).then(() => null, explain);
  await checkIsNewest(deps, newest);
  return result;
}

/** Refuses before the claim whatever would make the rebuild fail after it. Returns the id of the copy. */
async function checkCopy(deps: TakeOverDeps, { newest, listing }: Takeovers, failure: string | null): Promise<string> {
  const { site, own, look, acceptsLoss } = deps;
  const label = await readLabel(own);
  if (label === null || (await readNewestParts(own)).length === 0)
    throw refusal(`${own.location} has no complete copy yet: ${failure ?? 'the other archive has no journal file'}.`);
  const first = recoveryOf(label, listing) === 'done' ? '' : 'first run "archive recover" there. Then ';
  if ((await look()).some(({ archive, meta, tail }) => archive !== null || 'partitions' in meta || tail !== NO_ID))
    throw refusal(
      newest !== null && newest.site !== site.name
        ? `The site ${newest.site} has taken over. To switch back, ${first}see "Switch back" in docs/second-site.md.`
        : `The site ${site.name} is no standby, because its Redis has data. Run "archive take-over" at the standby.`,
    );
  if (!acceptsLoss && !(await hasNoGaps(own)))
    throw refusal('The copy lacks files, which "archive verify" names. Bring them back, or add --accept-loss.');
  return label;
}

/**
 * Refuses a copy of another archive than that of the active site, unless that one is lost and the operator accepts it. Then it
 * returns the claim whose items the copy lacks.
 */
async function checkIsCurrent(deps: TakeOverDeps, takeovers: Takeovers, copied: string): Promise<Claim | null> {
  const { own, other, acceptsLoss } = deps;
  const { newest } = takeovers;
  const atOther = other && (await inTime(() => readLabel(other)).catch(() => null));
  // Without a claim, nothing says which of the two is right.
  if (newest === null && atOther !== null && atOther !== copied && !acceptsLoss)
    throw refusal(
      `${own.location} is no copy of ${other?.location}, and lacks its items: correct STANDBY_OF, or give this site a new, empty ARCHIVE_URL. If the other site has lost its archive and begun a new one, add --accept-loss.`,
    );
  const why = await whyReplaced(deps, takeovers);
  if (why === null) return null;
  if (atOther === newest?.archive) throw refusal(`${why}. See "Switch back" in docs/second-site.md.`);
  if (!acceptsLoss) throw refusal(`${why}. If that archive is lost for good, add --accept-loss.`);
  return newest;
}

async function endOf(files: FileStore): Promise<string> {
  for await (const { name } of listOursBackwards(files, JOURNAL)) return timeOfJournal(name);
  return 'its beginning';
}

async function sayWhatIsMissing(
  { own, say }: TakeOverDeps,
  failure: string | null,
  lacking: Claim | null,
): Promise<void> {
  // The last file of an earlier archive can be much newer than its items.
  const late =
    lacking === null
      ? `what the old site has acknowledged since about ${await endOf(own)} will be missing`
      : `all that the site ${lacking.site} has acknowledged since its takeover will be missing`;
  say(
    failure === null
      ? `The copy is current. If the old site runs and sees the claim, nothing will be missing.\nOtherwise ${late}:`
      : `The copy cannot be brought up to date: ${failure}.\nSo ${late}:`,
  );
  say('- Its items and erasures, until "archive recover" can read its archive. If its disks are gone, they are lost.');
  say('- The confirmations of consumers, who get those items again.');
  say('- Changes of sources, subscriptions and their secrets in the console or the API. Repeat them.');
}

async function sayWhatIsLocked({ site, own, holding, say }: TakeOverDeps): Promise<void> {
  // The standby follows the copy in the holding location, which can be newer than the one that the rebuild will restore.
  const setups = [await readSetup(own), await new SetupCopy(holding).read()];
  const records = setups.flatMap((setup) =>
    Object.values(setup?.records ?? {}).flatMap((text) => storedEntryIn(text) ?? []),
  );
  const keyIds = await readKeyIds(holding, site.name);
  const why = whyLocked(site.name, keyIds ?? [], records);
  if (why === null) return;
  say(
    keyIds === null
      ? 'No instance of this site has reported its encryption key. Stored secrets need the setup.key of the active site.'
      : why,
  );
}

async function waitForOldSite({ other, handOverMs, say }: TakeOverDeps, claim: Claim): Promise<boolean> {
  say(`   Waiting for the old site to step down, for ${handOverMs / 1_000} s if it is silent.`);
  return other !== null && untilHandedOver(other, claim.from, [claim], handOverMs).catch(() => false);
}

/** As far as the rebuild will get: a segment can be newer than the journal. */
async function lastIdsIn(files: FileStore): Promise<string[]> {
  const lastIds: string[] = [];
  for (const [partition, { last }] of (await readJournal(files)).partitions) {
    const chain = chainOf(await Array.fromAsync(listSegments(files, partition)));
    lastIds[partition] = latest(last, chain.at(-1)?.last ?? NO_ID);
  }
  return lastIds;
}

async function goOnWithOwnData(deps: TakeOverDeps, takeovers: Takeovers, label: string | null): Promise<number> {
  const { newest, listing } = takeovers;
  const { site, holding, say } = deps;
  if (newest === null || label === null || !(await deps.look()).every(({ archive }) => archive === label))
    throw refusal('--own-data is only for a site that has stepped down, and still has its Redis and its archive.');
  say(
    `All that the site ${newest.site} has acknowledged will be missing, until "archive recover" can read its archive.`,
  );
  if (!deps.isConfirmed) return unconfirmed(deps);
  // Before the claim, because the instances go on as soon as they see it.
  await deps.noteLostVersions();
  const claim = nextClaim(newest, site.name, label, true);
  if (!isUnfinished(newest, listing))
    await writeMark(holding, { number: claim.number, archive: newest.archive, state: 'due' });
  await writeClaim(holding, claim);
  return finish(deps, claim);
}
