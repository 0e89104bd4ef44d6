// Brings an empty or older Redis up to date from the files. Only the index returns to Redis; contents stay in the archive.
import { hash } from 'node:crypto';
import type { ErasedDigest, ErasedHead } from '../features/archive/format/digest-file.ts';
import { checksumIn } from '../lib/object-store/checked-name.ts';
import { FileError, unlessLost } from '../lib/object-store/errors.ts';
import { openSegment } from '../features/archive/format/file-reader.ts';
import { type Forgotten, forgottenAfter, furthest } from '../features/archive/format/forgotten.ts';
import type { IdSet } from '../features/archive/format/id-set.ts';
import { isAfter, isEmpty, isIn, latest, NO_ID, overlaps } from '../model/log-id.ts';
import { isVersionDigest } from '../model/object-digest.ts';
import { describeRange, type Journaled, readJournal } from '../features/archive/format/inventory.ts';
import type { ItemKey } from '../features/archive/format/line.ts';
import type { Segment } from '../features/archive/format/names.ts';
import {
  LOST_SETUP,
  namedStamp,
  readNamedSetup,
  readSetup,
  type SavedSetup,
} from '../features/archive/format/setup-file.ts';
import type { LargeSubscriptions } from '../features/archive/format/subscription-chains.ts';
import { memberOf } from '../features/archive/redis/catalog.ts';
import { type IndexEntry, indexEntryOf, Interrupted } from '../features/archive/redis/store/archiver-store.ts';
import { isOlder, nextEpoch } from '../redis/data/epochs.ts';
import { PartitionReader } from '../features/archive/redis/store/partition-reader.ts';
import type { PartitionState } from '../features/archive/redis/store/partition-state.ts';
import { lostVersionsNote, rebuiltNote } from '../redis/data/data-loss.ts';
import { FORGETTING_VERSION, OLD_DIGESTS } from '../redis/data/data-version.ts';
import { isLastBefore, restoreVersions } from './confirmed-versions.ts';
import { chunksOf, type Context } from './context.ts';
import { readAllNotes, restoreDigests } from './erased-digests.ts';
import { restoreErasedHeads } from './erased-heads.ts';
import { type Lacks, type ListedErasures, readContents } from './incomplete-rivals.ts';
import { recount } from './losses.ts';
import { keysOfSuspects, readErasures, type Suspect } from './missed-erasures.ts';
import { findLargeSubscriptions, restoreSubscriptions, type Stamps, withTrueStates } from './restore-subscriptions.ts';
import { cutNote } from '../features/site/cut-notes.ts';
import { restoreSetup } from './stored-setup.ts';
import { countUnlisted } from './unlisted-erasures.ts';
import { ChainPlan } from './whole-chain.ts';

const KEYS_PER_STEP = 1_000;
/** A version also changes the head of its object. */
const VERSIONS_PER_STEP = 250;

const lossRefused = (losses: readonly string[]): FileError =>
  new FileError(
    'refused',
    `the archive lacks ${losses.join('; ')}. Bring the files back, or run "rebuild --accept-loss"`,
  );

type CatchUpOptions = {
  readonly acceptsLoss: boolean;
  /** Whether nobody has asked for it, as with a restore. Then the instances report the loss. */
  readonly isUnexpected: boolean;
};

/** Throws before it changes Redis if files are lost, unless `acceptsLoss`. It can be repeated after any failure. */
export async function catchUp(
  context: Context,
  archive: string,
  states: readonly PartitionState[],
  options: CatchUpOptions,
): Promise<void> {
  try {
    await planAndRestore(context, archive, states, options);
  } catch (error) {
    if (error instanceof FileError) await checkNotOvertaken(context, states);
    throw error;
  }
}

const progressOf = ({ partition, catchUps, removals }: PartitionState): string =>
  [partition, catchUps, removals].join();

/** Another archiver may have caught up or swept since these states were read. The files then no longer fit them. */
async function checkNotOvertaken({ store }: Context, states: readonly PartitionState[]): Promise<void> {
  const present = await store.states({ archive: null, roundOf: () => 0 });
  if (!new Set(states.map(progressOf)).isSubsetOf(new Set(present.map(progressOf))))
    throw new Interrupted('another archiver has caught up or swept, or a partition is not available');
}

async function planAndRestore(
  context: Context,
  archive: string,
  states: readonly PartitionState[],
  { acceptsLoss, isUnexpected }: CatchUpOptions,
): Promise<void> {
  const { files, observer } = context;
  observer.noticed('warn', `Redis is older than the archive in ${states.length} partitions, and catches up`);
  const journal = await readJournal(files);
  for (const name of journal.unreadable) observer.noticed('warn', `${name} is damaged`);
  const { erased, suspects: allSuspects, losses } = await readErasures(context, states);
  const notes = await readAllNotes(context);
  const partitions: PartitionCatchUp[] = [];
  for (const state of states) {
    const journaled = journal.partitions.get(state.partition);
    if (journaled === undefined)
      throw new FileError('refused', `no journal file describes partition ${state.partition}`);
    checkLayout(context, state, journaled);
    const suspects = allSuspects.get(state.partition) ?? null;
    const { plan, forgotten } = await planFor(context, state, journaled, journal.condemned, { erased, suspects });
    losses.push(...plan.lost.map((range) => describeRange(state.partition, range)));
    const named = state.partition === 0 ? await readNamedSetup(files, journal) : undefined;
    if (named === null && namedStamp(journal) !== state.setup?.stamp) losses.push(LOST_SETUP);
    // Journal files of release 0.4.0 name none. Then, and if the named one is lost, it is the newest that can be read.
    const setup = state.partition === 0 ? (named ?? (await readSetup(files))) : null;
    const [digests = [], heads = []] = [notes.digests.get(state.partition), notes.heads.get(state.partition)];
    partitions.push(
      new PartitionCatchUp(context, { state, journaled, plan, forgotten, erased, suspects, digests, heads, setup }),
    );
  }
  if (losses.length > 0 && !acceptsLoss) throw lossRefused(losses);
  const large = await findLargeSubscriptions(context, journal);
  await checkNotOvertaken(context, states);
  for (const loss of losses) observer.noticed('warn', `lost: ${loss}`);

  let added = 0;
  for (const [i, partition] of partitions.entries()) {
    added += await partition.restore(large);
    observer.noticed(
      'info',
      `${i + 1} of ${partitions.length} partitions are read, with ${added} items that Redis lacked`,
    );
  }
  // An earlier attempt may have finished some partitions.
  const newest = latest(...[...partitions, ...journal.partitions.values()].map(({ last }) => last));
  // Partition 0 comes last, because a site is active as soon as that one has its archive.
  const isTakeover = (journal.partitions.get(0)?.newest.versions?.archive ?? archive) !== archive;
  for (const partition of partitions.toReversed()) await partition.finish(archive, newest, isUnexpected, isTakeover);
  observer.caughtUp(added);
}

/** Forgotten items count as expired from the start, so that no plan misses them. */
async function planFor(
  context: Context,
  state: PartitionState,
  journaled: Journaled,
  condemned: ReadonlySet<string>,
  erasures: ListedErasures,
) {
  const { newest } = journaled;
  const planWith = (forgotten: Forgotten): Promise<ChainPlan> => {
    const marks = { expired: latest(state.expired, forgotten.last), left: latest(state.left, forgotten.last) };
    return ChainPlan.make(context, { ...state, ...marks, forgotten }, journaled, condemned, erasures);
  };
  // An erasure lowers the count without moving the mark, so of two equal marks the newer one counts.
  const known = isOlder(state, newest)
    ? furthest(newest.forgotten, state.forgotten)
    : furthest(state.forgotten, newest.forgotten);
  const plan = await planWith(known);
  const mayHaveMore = Number(versionOf(state.meta, newest.meta)) >= FORGETTING_VERSION;
  const forgotten = mayHaveMore ? furthest(known, await plan.forgottenInFiles()) : known;
  return { plan: forgotten === known ? plan : await planWith(forgotten), forgotten };
}

/** Instances that could not read the archive at their start may have given an empty Redis another layout. */
function checkLayout({ store: { keyspace } }: Context, state: PartitionState, { newest: { meta } }: Journaled): void {
  // The files do not depend on the buckets, so the number of a resize counts.
  const buckets = state.buckets || Number(meta['buckets']);
  if (Number(meta['partitions']) === keyspace.partitions && buckets === keyspace.buckets) return;
  const layout = `PARTITIONS=${meta['partitions']} and INDEX_BUCKETS=${meta['buckets']}`;
  throw new FileError('refused', `the archive has ${layout}, and Redis does not: rebuild into an empty Redis`);
}

type Found = {
  readonly state: PartitionState;
  readonly journaled: Journaled;
  readonly plan: ChainPlan;
  readonly forgotten: Forgotten;
  readonly erased: IdSet;
  readonly suspects: readonly Suspect[] | null;
  readonly digests: readonly ErasedDigest[];
  readonly heads: readonly ErasedHead[];
  readonly setup: SavedSetup | null;
};

class PartitionCatchUp {
  /** The last id that the archive has. */
  last = NO_ID;
  readonly #context: Context;
  readonly #found: Found;
  readonly #reader: PartitionReader;
  /** The round that the partition has afterwards. */
  readonly #round: number;
  #expired: string;
  /** How many items were in files that are lost. They count as deleted. */
  #lost = 0;
  /** Whether Redis has all confirmed versions that it had at the newest journal file. */
  #hasVersions = false;
  #stamps: Stamps = {};
  /** It covers the checksums, because catch-ups that run at once write equal segments under different names. */
  #planDigest = '';

  constructor(context: Context, found: Found) {
    const { state, journaled } = found;
    this.#context = context;
    this.#found = found;
    this.#reader = new PartitionReader(context.store.keyspace, state);
    this.#round = nextEpoch(state.round, journaled.newest.round);
    this.#expired = latest(journaled.newest.expired, found.forgotten.last);
  }

  /** Returns how many items Redis lacked. */
  async restore(large: LargeSubscriptions): Promise<number> {
    const { state, plan, forgotten, erased, suspects, digests, heads, setup } = this.#found;
    const { newest } = this.#found.journaled;
    // First, because a forgotten or erased item may have been saved again.
    if (forgotten.last !== NO_ID) await this.#forget();
    const remembered = suspects?.filter(({ id }) => isAfter(id, forgotten.last)) ?? null;
    for await (const keys of keysOfSuspects(this.#context, state, plan.excused.areAll ? [] : remembered))
      await this.#erase(keys);
    await this.#erase(plan.excused.keys);
    await restoreDigests(this.#context, state, this.#round, digests);
    // Before the plan writes segments without these items: the next attempt would then see no loss.
    const { lostButIndexed } = plan;
    if (lostButIndexed.length > 0) await this.#unindex(({ id }) => lostButIndexed.some((range) => isIn(id, range)));
    const chain = await plan.complete(() => countUnlisted(this.#context, state, newest.counts.deleted, erased));
    this.last = chain.at(-1)?.last ?? NO_ID;
    this.#planDigest = hash('sha1', chain.map(({ name }) => checksumIn(name)).join());
    const known = latest(state.sealed, forgotten.last);
    await this.#followNewcomers(chain.filter(({ last }) => !isAfter(last, known)));
    await this.#eraseLeftovers(chain);
    await this.#writeCatalog(chain);
    let added = 0;
    for (const segment of chain) if (isAfter(segment.last, known)) added += await this.#index(segment);
    await restoreErasedHeads(this.#context, state, this.#round, heads);
    const part = { ...newest, subscriptions: withTrueStates(newest, large) };
    const counted = plan.lost.length > 0 ? await recount(this.#reader, part, forgotten) : null;
    this.#lost = counted?.lost ?? 0;
    if (this.#lost > 0)
      this.#context.observer.noticed('warn', `lost: ${this.#lost} items of partition ${state.partition}`);
    const { subscriptions } = counted ?? part;
    // Even if consumers have gone on meanwhile: they may get items twice, but none that has returned is skipped.
    if (this.#isOlder)
      this.#stamps = await restoreSubscriptions(this.#context, { state, round: this.#round }, subscriptions, large);
    if (this.#isOlder && state.partition === 0)
      this.#hasVersions = await restoreVersions(this.#context, state, this.#round, newest);
    if (setup !== null) await restoreSetup(this.#context, state, setup, this.#round);
    return added;
  }

  /** `newest` is the last id of all partitions, for the clock in partition 0. */
  async finish(archive: string, newest: string, isUnexpected: boolean, isTakeover: boolean): Promise<void> {
    const { state, journaled, forgotten } = this.#found;
    const { meta, counts: known } = journaled.newest;
    const { currentMs = 0 } = journaled.youngest;
    const counts = { ...known, deleted: known.deleted + this.#lost };
    const unnoted = state.archive === null ? 0 : state.deleted - state.noted;
    const hasAllVersions = this.#hasVersions && !isUnexpected && isLastBefore(archive, journaled.newest);
    const notes = this.#isOlder &&
      state.partition === 0 && { ...(isUnexpected && rebuiltNote()), ...(!hasAllVersions && lostVersionsNote()) };
    // An instance that found Redis empty has called its digests new, but those of the journal's items count.
    const described = { ...OLD_DIGESTS, ...meta, ...(!this.#isOlder && state.meta) };
    // What is lost here may still be recovered from the old site.
    const cut = isTakeover && this.#found.plan.lost.length === 0 && cutNote(archive, this.last);
    const allMeta = { ...cut, ...described, ...notes, version: versionOf(state.meta, meta) };
    const clock = state.partition === 0 ? newest : NO_ID;
    const args = { archive, last: this.last, clock, expired: this.#expired, counts, unnoted, currentMs, meta: allMeta };
    await this.#context.store.catchUp(state, this.#round, 'finish', {
      ...args,
      plan: this.#planDigest,
      stamps: this.#stamps,
      wasOlder: this.#isOlder,
      ...forgottenAfter(NO_ID, forgotten),
    });
  }

  /** Otherwise it only lacks its catalog. An archiver that knew an older journal can have raised its round meanwhile. */
  get #isOlder(): boolean {
    const { state, journaled } = this.#found;
    return state.olderUntil > state.round || isOlder(state, journaled.newest);
  }

  /** A restored backup can still have the contents and the digests of forgotten items. */
  async #forget(): Promise<void> {
    const { store } = this.#context;
    const { state, forgotten } = this.#found;
    await store.catchUp(state, this.#round, 'expire', { last: forgotten.last });
    if (isAfter(forgotten.last, state.unindexed)) await this.#unindex(this.#isForgotten);
  }

  /** Reads the whole index. */
  async #unindex(isGone: (key: ItemKey) => boolean): Promise<void> {
    const { store } = this.#context;
    const { state } = this.#found;
    for await (const keys of this.#reader.index()) {
      for (const some of chunksOf(keys.filter(isGone), KEYS_PER_STEP))
        await store.catchUp(state, this.#round, 'unindex', { items: some.map(this.#entryOf) });
    }
  }

  /**
   * A file that takes the place of one in the catalog can be an earlier version, with items that Redis counts as swept. Or it
   * is a later one, without contents whose expiry no journal file has.
   */
  async #followNewcomers(segments: readonly Segment[]): Promise<void> {
    const { files, store } = this.#context;
    const { state, erased } = this.#found;
    for (const segment of await this.#newcomersAmong(segments)) {
      const file = await unlessLost(openSegment(files, segment, 'parts'));
      const keys = file === null || erased.isEmpty ? null : await unlessLost(file.keys());
      await this.#erase((keys ?? []).filter((key) => !this.#isForgotten(key)));
      const last = file?.table.about.expired ?? NO_ID;
      // This cannot wait for `finish`: after a crash, the file is in the catalog, and nobody reads its mark again.
      if (isAfter(last, this.#expired)) await store.catchUp(state, this.#round, 'expire', { last });
    }
  }

  /** An unfinished catch-up can have indexed another file. What the present one lacks was erased before it was written. */
  async #eraseLeftovers(chain: readonly Segment[]): Promise<void> {
    const { sealed, trimmed } = this.#found.state;
    const indexed = { after: sealed, last: trimmed };
    if (isEmpty(indexed)) return;
    const lacking: Lacks[] = [];
    for (const segment of await this.#newcomersAmong(chain.filter((one) => overlaps(one, indexed))))
      lacking.push((await readContents(this.#context.files, segment)).lacks);
    if (lacking.length === 0) return;
    const isLeftover = (key: ItemKey): boolean => isIn(key.id, indexed) && lacking.some((lacks) => lacks(key));
    for await (const keys of this.#reader.index()) await this.#erase(keys, isLeftover);
  }

  /** Those that the catalog does not have yet. */
  async #newcomersAmong(segments: readonly Segment[]): Promise<Segment[]> {
    const names = new Set(await Array.fromAsync(this.#reader.catalog.allAfter(NO_ID), ({ name }) => name));
    return segments.filter(({ name }) => !names.has(name));
  }

  async #writeCatalog(chain: readonly Segment[]): Promise<void> {
    const { store } = this.#context;
    const { state } = this.#found;
    const chunks = chain.length === 0 ? [[]] : chunksOf(chain, KEYS_PER_STEP);
    let ticket: number | undefined;
    for (const [i, segments] of chunks.entries()) {
      ticket = await store.catchUp(state, this.#round, 'catalog', {
        after: segments[0]?.after ?? NO_ID,
        last: chunks[i + 1]?.[0]?.after,
        members: segments.map(memberOf),
        planEnd: this.last,
        plan: this.#planDigest,
        additions: state.additions,
        wasOlder: this.#isOlder,
        ticket,
      });
    }
  }

  async #index(segment: Segment): Promise<number> {
    const { files, store } = this.#context;
    const { state } = this.#found;
    const file = await openSegment(files, segment, 'parts');
    const keys = (await file.keys()).filter((key) => !this.#isForgotten(key));
    this.#expired = latest(this.#expired, file.table.about.expired);
    await this.#erase(keys);
    let added = 0;
    for (const some of chunksOf(
      keys.filter((key) => !this.#isErased(key)),
      keys.some(({ digest }) => isVersionDigest(digest)) ? VERSIONS_PER_STEP : KEYS_PER_STEP,
    )) {
      added += await store.catchUp(state, this.#round, 'index', {
        items: some.map(this.#entryOf),
        last: segment.last,
        plan: this.#planDigest,
      });
    }
    return added;
  }

  async #erase(keys: readonly ItemKey[], isErased = this.#isErased): Promise<void> {
    for (const some of chunksOf(keys.filter(isErased), KEYS_PER_STEP)) {
      await this.#context.store.catchUp(this.#found.state, this.#round, 'erase', { items: some.map(this.#entryOf) });
    }
  }

  readonly #isErased = (key: ItemKey): boolean => this.#found.erased.has(key);

  readonly #isForgotten = ({ id }: ItemKey): boolean => !isAfter(id, this.#found.forgotten.last);

  readonly #entryOf = (key: ItemKey): IndexEntry => indexEntryOf(this.#context.store.keyspace, key);
}

const versionOf = (...metas: readonly PartitionState['meta'][]): string =>
  String(Math.max(...metas.map((meta) => Number(meta['version'] ?? 0))));
