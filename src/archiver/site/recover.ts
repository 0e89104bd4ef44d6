// `archive recover`: repeats here what the old site has erased and saved after the cut. Its items take the way of any save.
import { readErased } from '../../features/archive/format/erased-file.ts';
import { explain, FileError, unlessLost } from '../../lib/object-store/errors.ts';
import type { FileStore } from '../../lib/object-store/file-store.ts';
import { IdSet } from '../../features/archive/format/id-set.ts';
import { readLabel } from '../../features/archive/format/label.ts';
import type { ArchivedItem } from '../../features/archive/format/line.ts';
import { ERASED, listOurs } from '../../features/archive/format/names.ts';
import { Identity, identityOf, identityOfEvent, type NewItem, spareDigestOf } from '../../model/content.ts';
import { msOf, parseItemId, splitItemId } from '../../model/log-id.ts';
import type { ItemErasure } from '../../model/ports.ts';
import { saveConfirmed, type StoredOutcome, type Submit } from '../../model/save.ts';
import { isShared, type SharedUpTo, sharedUpTo } from '../../features/site/history.ts';
import { dueRecoveries } from '../../features/site/recovery.ts';
import {
  type Claim,
  type Cut,
  listSites,
  newestOf,
  readCuts,
  readRecovered,
  type RecoveryState,
  writeMark,
  writeRecovered,
} from '../../features/site/site-files.ts';
import { untilHandedOver } from './hand-over.ts';
import { lateItems } from './late-items.ts';
import { itemToSave, type Late, LateVersions, withArrivals, withoutReusedTokens } from './late-versions.ts';
import type { SiteStores } from './site-stores.ts';
import { trueCuts } from './true-cuts.ts';

/** Of one step, after which its ids are noted. */
const BATCH_ITEMS = 1_000;
const BATCH_CHARACTERS = 8_388_608;
/** Longer than a failover. */
const SAVE_DEADLINE_MS = 60_000;
const MAX_EXAMPLES = 3;
const WHEN_BACK = 'Run this again when it is back. If it is lost for good, add --accept-loss.';

export type RecoverDeps = SiteStores & {
  /** Called once it is certain that this site is active, because it would give an empty Redis a layout. */
  readonly connect: () => Promise<Store>;
  readonly say: (line: string) => void;
  readonly handOverMs: number;
  /** Whether to give up what cannot be recovered. */
  readonly acceptsLoss: boolean;
  readonly forgetAfterMs?: number | undefined;
};

type Store = { readonly submit: Submit; readonly erasure: ItemErasure };

const refusal = (text: string): FileError => new FileError('refused', text);
const itemIdOf = ({ id, partition }: ArchivedItem): string => `${id}-${partition}`;
const isOutdated = (outcome?: StoredOutcome): boolean => outcome?.kind === 'duplicate' && outcome.isOutdated === true;

/** Returns the exit code: 0 only if the old site can have nothing more, or the rest is given up. */
export async function recover(deps: RecoverDeps): Promise<number> {
  const { site, own, holding, say, acceptsLoss } = deps;
  const listing = await listSites(holding);
  const [into, newest] = [await readLabel(own), newestOf(listing.claims)];
  if (newest !== null && newest.site !== site.name)
    throw refusal(`The last takeover was for the site ${newest.site}. Run "archive recover" there.`);
  if (into === null || newest?.archive !== into)
    throw refusal(
      `The site ${site.name} has not taken over. Run "archive take-over" at the standby first, or again if it was interrupted.`,
    );
  const cuts = await trueCuts(await readCuts(holding, listing), own);
  const old = await findOldArchive(deps, cuts, into).catch((error: Error) => {
    if (!acceptsLoss) throw error;
    say(error.message);
    return null;
  });
  const isWhole = old !== null && (await bring(deps, old, { claims: listing.claims, cuts, into }).catch(resumable));

  const mark = (archive: string, state: RecoveryState) => writeMark(holding, { number: newest.number, archive, state });
  const due = dueRecoveries(listing);
  if (isWhole) {
    await mark(old.from, 'done');
    say('This site has all that the old site has acknowledged. The old site can be emptied.');
  }
  // --accept-loss is about the archive that was read. If that is not one of them, it is about all that are due.
  const meant = old !== null && due.includes(old.from) ? [old.from] : due;
  const abandoned = acceptsLoss ? meant.filter((archive) => !isWhole || archive !== old.from) : [];
  for (const archive of abandoned) await mark(archive, 'abandoned');
  if (abandoned.length > 0)
    say('What was not recovered is given up, and no longer a problem. If the old site returns, run this again.');
  for (const archive of due.filter((one) => one !== old?.from && !abandoned.includes(one)))
    say(`The recovery of an earlier archive, with the id ${archive}, is still due: run "archive recover LOCATION".`);
  return isWhole || acceptsLoss ? 0 : 1;
}

type OldArchive = { readonly other: FileStore; readonly from: string; readonly cut: SharedUpTo };
type History = { readonly claims: readonly Claim[]; readonly cuts: readonly Cut[]; readonly into: string };

async function findOldArchive(
  { other, holding }: RecoverDeps,
  cuts: readonly Cut[],
  into: string,
): Promise<OldArchive> {
  if (other === null)
    throw refusal('Name the archive of the old site: set STANDBY_OF, or run "archive recover LOCATION".');
  const from = await readLabel(other).catch((error: Error) => {
    throw refusal(`The archive of the old site, ${other.location}, cannot be read (${explain(error)}). ${WHEN_BACK}`);
  });
  if (from === null) throw refusal(`${other.location} has no archive. ${WHEN_BACK}`);
  const cut = from === into ? null : sharedUpTo(cuts, into, from);
  if (cut === null)
    throw refusal(`No takeover in ${holding.location} leads from ${other.location} to the archive of this site.`);
  return { other, from, cut };
}

function resumable(error: Error): never {
  if (!(error instanceof FileError) || error.code !== 'unavailable') throw error;
  throw new FileError(error.code, `The recovery has stopped (${explain(error)}). Run this again: it goes on there.`);
}

/** Returns whether the old site can have nothing more. */
async function bring(
  deps: RecoverDeps,
  { other, from, cut }: OldArchive,
  { claims, cuts, into }: History,
): Promise<boolean> {
  const { own, holding, say } = deps;
  const store = await deps.connect();
  say(`Reading ${other.location}, as soon as the old site has stepped down and completed it.`);
  const isFinal = await untilHandedOver(other, from, claims, deps.handOverMs);
  const losses: string[] = [];
  const { ownIdsOf, outdated } = await recoveredBefore(holding, cuts, from, into);
  const { erasedThere, unapplied } = await erasuresIn(other, own, losses);
  // After the cut, an id of the old site can name another item here.
  const toErase = new Set(unapplied.flatMap((id) => (isShared(cut, id) ? id : (ownIdsOf.get(id) ?? []))));
  const counts = { erased: 0, saved: 0, known: 0, old: 0 };
  const rememberedSinceMs = Date.now() - (deps.forgetAfterMs ?? Infinity);
  // First, because an erased item may have been saved again.
  for (const id of toErase) {
    const position = parseItemId(id);
    if (position !== null && (await store.erasure.erase(position, null)) === 'erased') counts.erased++;
  }

  // An earlier run can have taken an item for a duplicate of its former self, whose erasure it did not know yet.
  const isHere = (id: string): boolean => ownIdsOf.get(id)?.some((ownId) => !toErase.has(ownId)) === true;
  const isWanted = (id: string): boolean => !erasedThere.has(splitItemId(id)) && !isHere(id) && !outdated.has(id);
  const isRepeated = (ownId: string): boolean => toErase.has(ownId) || erasedThere.has(splitItemId(ownId));
  const late = withArrivals(lateItems(other, cut, (text) => losses.push(text)));
  for await (const batch of batchesOf(late, isWanted)) {
    const versions = new LateVersions(cut);
    const outcomes = await Promise.all(
      batch.map((one) => versions.inTurn(one, (next) => saveAgain(store, next, isRepeated))),
    );
    const pairs = outcomes.map(({ item }, i) => [itemIdOf(batch[i] as Late), item.id] as const);
    // The newer version does not stand for an outdated one, whose erasure would otherwise remove it.
    const { ids = [], leftOut = [] } = Object.groupBy(pairs, (_, i) => (isOutdated(outcomes[i]) ? 'leftOut' : 'ids'));
    await writeRecovered(holding, from, { into, ids, ...(leftOut.length > 0 && { outdated: leftOut }) });
    for (const [id] of leftOut) outdated.add(id);
    for (const one of outcomes) if (!isOutdated(one)) counts[one.kind === 'saved' ? 'saved' : 'known']++;
    counts.old += batch.filter(({ id }, i) => outcomes[i]?.kind === 'saved' && msOf(id) < rememberedSinceMs).length;
    if (batch.length === BATCH_ITEMS) say(`${counts.saved + counts.known} items so far`);
  }

  say(`Recovered items: ${counts.saved}. Already here: ${counts.known}. Repeated erasures: ${counts.erased}.`);
  if (outdated.size > 0)
    say(
      `Versions that were left out, because their objects have newer ones here: ${outdated.size}. They are only in the old archive, such as ${[...outdated].slice(0, MAX_EXAMPLES).join(', ')}.`,
    );
  if (counts.old > 0)
    say(
      `Recovered items that are older than FORGET_AFTER: ${counts.old}. If this site has already saved and forgotten the same events, consumers get them twice.`,
    );
  for (const loss of losses) say(`Not recovered: ${loss}.`);
  if (losses.length > 0) say('Run this again, because a sweep may have been replacing files. What remains is lost.');
  if (!isFinal)
    say(
      'The old site has not stepped down, so it may have more. Let it run and read HOLD_URL, and run this again. If its Redis is lost for good, add --accept-loss.',
    );
  return isFinal && losses.length === 0;
}

/** Without this list, a second run would bring back what was erased here, and miss what was erased there. */
async function recoveredBefore(
  holding: FileStore,
  cuts: readonly Cut[],
  from: string,
  own: string,
): Promise<{ ownIdsOf: Map<string, string[]>; outdated: Set<string> }> {
  const [ownIdsOf, outdated] = [new Map<string, string[]>(), new Set<string>()];
  for await (const { into, ids, outdated: leftOut = [] } of readRecovered(holding, from)) {
    const shared = sharedUpTo(cuts, own, into);
    for (const [oldId, ownId] of ids)
      if (shared !== null && isShared(shared, ownId)) ownIdsOf.set(oldId, [...(ownIdsOf.get(oldId) ?? []), ownId]);
    for (const [oldId, newerId] of leftOut) if (shared !== null && isShared(shared, newerId)) outdated.add(oldId);
  }
  return { ownIdsOf, outdated };
}

/**
 * The rebuild has applied the lists that were copied, except perhaps the last one: they are copied in order, and an upload that
 * has timed out can arrive at any time. They can also name an item that came after the cut.
 */
async function erasuresIn(other: FileStore, own: FileStore, losses: string[]) {
  const copied = new Set((await listOurs(own, ERASED)).map(({ name }) => name));
  const erasedThere = new IdSet();
  const unapplied: string[] = [];
  const lists = await listOurs(other, ERASED);
  const lastCopied = lists.findLast(({ name }) => copied.has(name));
  for (const file of lists) {
    const isCopied = copied.has(file.name);
    const ids = await unlessLost(readErased(isCopied ? own : other, file));
    if (ids === null) losses.push(`the erasures in ${file.name}, which is damaged`);
    for (const id of ids ?? []) {
      erasedThere.add(splitItemId(id));
      if (!isCopied || file === lastCopied) unapplied.push(id);
    }
  }
  return { erasedThere, unapplied };
}

async function* batchesOf(items: AsyncIterable<Late>, isWanted: (itemId: string) => boolean): AsyncGenerator<Late[]> {
  let [batch, characters]: [Late[], number] = [[], 0];
  for await (const item of items) {
    if (!isWanted(itemIdOf(item))) continue;
    characters += item.content.length + (item.original?.length ?? 0);
    if (batch.push(item) < BATCH_ITEMS && characters < BATCH_CHARACTERS) continue;
    yield batch;
    [batch, characters] = [[], 0];
  }
  if (batch.length > 0) yield batch;
}

/** A second commit can put an item behind later ones of its batch. `isRepeated`: whether an item was erased here only because the old site had erased it, before it saved this one. */
async function saveAgain(store: Store, archived: Late, isRepeated: (id: string) => boolean): Promise<StoredOutcome> {
  const item = itemToSave(archived);
  if (item.original === undefined) return save(store, archived, item);
  // With its time of arrival, a webhook does not return if somebody has erased it here since.
  const { receivedMs = item.original.arrivedMs ?? msOf(archived.id), ...original } = item.original;
  const outcome = await save(store, archived, { ...item, original: { ...original, receivedMs } });
  const isErased = outcome.kind === 'duplicate' && outcome.isErased === true;
  return isErased && isRepeated(outcome.item.id) ? save(store, archived, { ...item, original }) : outcome;
}

async function save(
  { submit }: Store,
  { source, token, digest, arrivedMs }: Late,
  item: NewItem,
): Promise<StoredOutcome> {
  const asEvent = identityOfEvent(item, source);
  const isEvent = item.original !== undefined || asEvent.hex === digest;
  const usual = isEvent ? asEvent : identityOf(item, source);
  // This process does not know the sources, so it might take the event beside such an item for its original.
  const identity = spareDigestOf(usual.hex, source) === digest ? new Identity(digest) : usual;
  const deadlineMs = performance.now() + SAVE_DEADLINE_MS;
  const request = { identity, item, source, token, tokenKind: 'attempt', deadlineMs, arrivedMs } as const;
  return saveConfirmed(withoutReusedTokens(submit), request).catch((cause: unknown) => {
    throw new Error('An item was not saved. Run this again', { cause });
  });
}
