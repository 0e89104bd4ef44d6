// Finds the segments of a partition among the files, and writes those that are missing up to the end of the journal.
import { FileError, unlessLost } from '../lib/object-store/errors.ts';
import { openFile, openSegment } from '../features/archive/format/file-reader.ts';
import { FileWriter, storeSegment } from '../features/archive/format/file-writer.ts';
import { type Forgotten, furthest } from '../features/archive/format/forgotten.ts';
import {
  compareIds,
  earliest,
  gapsIn,
  type IdRange,
  isAfter,
  isEmpty,
  isIn,
  latest,
  type LogPosition,
  NO_ID,
  overlaps,
} from '../model/log-id.ts';
import { chainOf, type Journaled, type JournalRange } from '../features/archive/format/inventory.ts';
import { type ItemKey, lineOf } from '../features/archive/format/line.ts';
import { listSegments, type Segment } from '../features/archive/format/names.ts';
import { readLines } from '../features/archive/format/salvage.ts';
import type { AboutSegment } from '../features/archive/format/table.ts';
import { PartitionReader } from '../features/archive/redis/store/partition-reader.ts';
import type { PartitionState } from '../features/archive/redis/store/partition-state.ts';
import type { Context } from './context.ts';
import { copyFromRedis, Overtaken } from './build-segment.ts';
import { incompleteRivals, type ListedErasures, rangeText, type Rivals } from './incomplete-rivals.ts';

const differentHistories = ({ id, partition }: ItemKey, { name }: Segment): FileError =>
  new FileError(
    'refused',
    `Redis has the item ${id}-${partition}, and ${name} has others in its place: this Redis and this archive have different histories. To go on with the archive, empty Redis and rebuild it, see "Rebuild Redis" in docs/backup.md`,
  );

/** An item for a segment. It has no line if its content has expired. */
type Entry = { readonly key: ItemKey; readonly line: Buffer | undefined; readonly isExpired?: boolean };

/** The segments of a partition. `doomed` are the names of those that a sweep may delete. */
type Found = {
  readonly listed: readonly Segment[];
  readonly doomed: ReadonlySet<string>;
  readonly usable: readonly Segment[];
  readonly excused: Rivals['excused'];
};

type Parts = {
  readonly state: PartitionState;
  readonly chain: readonly Segment[];
  /** The names in the catalog of Redis. */
  readonly catalogued: ReadonlySet<string>;
  /** The ranges without a segment. */
  readonly gaps: readonly IdRange[];
  /** The readable files with items of the gaps, ordered by their beginning: the journal, and segments that fit no chain. */
  readonly sources: readonly JournalRange[];
  /** The segments up to this id were written before the newest journal file. */
  readonly journaledSegmentsEnd: string;
  /** Above that of every file. */
  readonly version: number;
  readonly excused: Rivals['excused'];
};

export class ChainPlan {
  /** The ranges whose items are nowhere. */
  readonly lost: readonly IdRange[];
  readonly #context: Context;
  readonly #parts: Parts;

  /** Only reads. */
  static async make(
    context: Context,
    state: PartitionState,
    journaled: Journaled,
    condemned: ReadonlySet<string>,
    erasures: ListedErasures,
  ): Promise<ChainPlan> {
    const listed = await Array.fromAsync(listSegments(context.files, state.partition));
    const doomed = new Set(listed.map(({ name }) => name)).intersection(condemned);
    const { usable, damaged } = await judgeSegments(
      context,
      state,
      journaled,
      listed.filter(({ name }) => !doomed.has(name)),
    );
    const { incomplete, excused } = await incompleteRivals(context, state, [...usable, ...damaged], erasures);
    const planWith = (more: readonly Segment[]): Promise<ChainPlan> =>
      ChainPlan.#of(context, state, journaled, {
        listed,
        doomed,
        excused,
        usable: [...new Set([...usable, ...more]).difference(incomplete)],
      });
    // Where nothing else has its items, a damaged segment still gives their keys and its whole blocks.
    const neededBy = ({ lost }: ChainPlan): Segment[] =>
      damaged.filter((segment) => lost.some((range) => overlaps(range, segment)));
    let plan = await planWith([]);
    if (neededBy(plan).length > 0) plan = await planWith(neededBy(plan));
    // It may fit the chain only after another damaged one.
    return neededBy(plan).length > 0 ? planWith(damaged) : plan;
  }

  static async #of(
    context: Context,
    state: PartitionState,
    journaled: Journaled,
    { listed, doomed, usable, excused }: Found,
  ): Promise<ChainPlan> {
    // If such a file is lost, Redis still has the keys of its items, and readers get errors.
    const { catalog } = new PartitionReader(context.store.keyspace, state);
    const found = new Set(usable.map(rangeText));
    const members = await Array.fromAsync(catalog.allAfter(NO_ID));
    const known = members.filter(
      (segment) =>
        !isAfter(segment.last, earliest(state.left, state.sealed)) &&
        !found.has(rangeText(segment)) &&
        !doomed.has(segment.name),
    );
    const chain = chainOf([...usable, ...known]);
    // An unfinished catch-up has indexed items up to `trimmed`, so the plan must reach that far even if their file is lost.
    const last = latest(journaled.last, state.sealed, state.journaled, state.trimmed, chain.at(-1)?.last ?? NO_ID);
    const gaps = gapsIn({ after: NO_ID, last }, chain);
    const sources: JournalRange[] = [];
    // A condemned segment is a source, too: its items are copied before anything relies on them.
    const others = [
      ...listed.toSorted((a, b) => b.version - a.version).map((file) => ({ ...file, file })),
      ...journaled.ranges,
    ];
    for (const range of others.filter((one) => gaps.some((gap) => overlaps(gap, one)))) {
      if ((await unlessLost(openFile(context.files, range.file, 'whole'))) !== null) sources.push(range);
    }
    sources.sort((a, b) => compareIds(a.after, b.after));
    const version = listed.reduce((highest, segment) => Math.max(highest, segment.version + 1), 0);
    return new ChainPlan(context, {
      state,
      chain,
      catalogued: new Set(members.map(({ name }) => name)),
      gaps,
      sources,
      journaledSegmentsEnd: journaled.newest.sealed,
      version,
      excused,
    });
  }

  private constructor(context: Context, parts: Parts) {
    this.#context = context;
    this.#parts = parts;
    const { state, gaps, sources } = parts;
    const inRedis = [
      { after: NO_ID, last: earliest(state.expired, this.#inRedis) },
      { after: state.left, last: this.#inRedis },
    ];
    this.lost = gaps.flatMap((gap) =>
      gapsIn(gap, [{ after: NO_ID, last: state.forgotten.last }, ...inRedis, ...sources]),
    );
  }

  /** The plan relies on the erasure of these items. */
  get excused(): Rivals['excused'] {
    return this.#parts.excused;
  }

  /** The lost ranges that an unfinished catch-up may have indexed. A resend of their items must not count as a duplicate. */
  get lostButIndexed(): IdRange[] {
    const { trimmed } = this.#parts.state;
    return this.lost
      .map(({ after, last }) => ({ after: latest(after, this.#inRedis), last: earliest(last, trimmed) }))
      .filter((range) => !isEmpty(range));
  }

  /** What the first segments say about forgotten items. A copy of an archive can have them without their journal file. */
  async forgottenInFiles(): Promise<Forgotten> {
    const read = (segment: Segment) => unlessLost(openSegment(this.#context.files, segment, 'parts'));
    // The stub, and the segment in whose range the mark lies.
    const files = await Promise.all(this.#parts.chain.slice(0, 2).map(read));
    return furthest(...files.map((file) => file?.table.about.forgotten));
  }

  /**
   * Writes segments for the gaps, and returns all in order. The erasures of the archive must have reached Redis.
   * `countUnlisted` tells how many others the archive counts.
   */
  async complete(countUnlisted: () => Promise<number>): Promise<Segment[]> {
    const { chain, gaps } = this.#parts;
    let unlisted: number | undefined;
    const takeUnlisted = async (): Promise<boolean> => (unlisted = (unlisted ?? (await countUnlisted())) - 1) >= 0;
    const segments: Segment[] = [];
    for (const segment of chain) segments.push(await this.#withLog(segment, true, takeUnlisted));
    for (const gap of gaps) {
      const fromRedis = { after: gap.after, last: earliest(gap.last, this.#inRedis) };
      segments.push(...(await this.#segmentsFromRedis(fromRedis)));
      const rest = { after: latest(gap.after, fromRedis.last), last: gap.last };
      for (const segment of await this.#segmentsFromSources(rest))
        segments.push(await this.#withLog(segment, false, takeUnlisted));
    }
    return segments.toSorted((a, b) => compareIds(a.last, b.last));
  }

  /** Up to this id, Redis has the same history as the archive. */
  get #inRedis(): string {
    return latest(this.#parts.state.sealed, this.#parts.state.journaled);
  }

  /**
   * The entries in the range of a segment may leave the log, so it must have all of them. It lacks one whose erasure is in no
   * list, because Redis was lost before that was written, or the archive was restored from a copy without it. That item stays.
   */
  async #withLog(segment: Segment, isListed: boolean, takeUnlisted: () => Promise<boolean>): Promise<Segment> {
    const { files, store, observer } = this.#context;
    const { state, catalogued, journaledSegmentsEnd, version } = this.#parts;
    // Only the segments that Redis has sealed itself are known to have its entries.
    const known = catalogued.has(segment.name) ? state.sealed : NO_ID;
    if (!overlaps(segment, { after: latest(known, state.left), last: state.tail })) return segment;
    const file = await openSegment(files, segment, 'parts');
    const keys = await file.keys();
    const ids = new Set(keys.map(({ id }) => id));
    const extra: Entry[] = [];
    const reader = new PartitionReader(store.keyspace, state);
    for await (const { items } of reader.items(segment)) {
      for (const item of items.filter(({ id }) => !ids.has(id))) {
        // A journal file after the segment would have come with the list of that erasure.
        const mayBeErased =
          !isAfter(item.id, this.#inRedis) || (isListed && isAfter(segment.last, journaledSegmentsEnd));
        if (!mayBeErased && !(await takeUnlisted())) throw differentHistories(item, segment);
        extra.push({ key: item, line: item.unpack(lineOf) });
      }
    }
    // The segment may lack an item that this catch-up could no longer see.
    if (isAfter(await reader.trimmed(), latest(state.left, segment.after)))
      throw new Overtaken('another archiver has trimmed the log while it was read');
    if (extra.length === 0) return segment;
    const lines = new Map(await Array.fromAsync(file.allLines(), ({ id, bytes }) => [id, bytes] as const));
    const writer = new FileWriter();
    const entries = [...keys.map((key) => ({ key, line: lines.get(key.id) })), ...extra];
    for (const entry of entries.toSorted((a, b) => compareIds(a.key.id, b.key.id))) await addTo(writer, entry);
    for (const { key } of extra)
      observer.noticed(
        'warn',
        `the item ${key.id}-${key.partition} stays. If it was erased just before Redis was lost, or before a restore of the archive, erase it again`,
      );
    return storeSegment(files, writer, file.table.about, Math.max(version, segment.version + 1));
  }

  async #segmentsFromRedis(range: IdRange): Promise<Segment[]> {
    const { files, limits } = this.#context;
    const { state, sources, version } = this.#parts;
    const trimmed = {
      partition: state.partition,
      after: latest(range.after, state.expired),
      last: earliest(range.last, state.left),
    };
    const copies = isEmpty(trimmed) ? [] : sources.filter((source) => overlaps(source, trimmed));
    // The plan needs all these files. If one is gone, the new segment would have only the keys of its items.
    const lines = await readLines(
      files,
      copies.map(({ file }) => file),
      trimmed,
    );
    const options = { version, lines, maxBytes: limits.segmentBytes };
    const segments: Segment[] = [];
    for (let { after } = range; isAfter(range.last, after);) {
      const { segment } = await copyFromRedis(this.#context, state, { after, last: range.last }, options);
      segments.push(segment);
      after = segment.last;
    }
    return segments;
  }

  async #segmentsFromSources(range: IdRange): Promise<Segment[]> {
    if (isEmpty(range)) return [];
    const { files, limits } = this.#context;
    const { state, version } = this.#parts;
    const segments: Segment[] = [];
    let writer = new FileWriter();
    let expired = NO_ID;
    const storeUpTo = async (last: string): Promise<void> => {
      const about = { partition: state.partition, after: segments.at(-1)?.last ?? range.after, last, expired };
      segments.push(await storeSegment(files, writer, about, version));
      writer = new FileWriter();
      expired = NO_ID;
    };
    for await (const entry of this.#entriesIn(range)) {
      const { id } = entry.key;
      await addTo(writer, entry);
      if (entry.isExpired === true) expired = id;
      if (writer.lineBytes >= limits.segmentBytes && id !== range.last) await storeUpTo(id);
    }
    await storeUpTo(range.last);
    return segments;
  }

  /** In the order of ids, and each once, although several files may have it. */
  async *#entriesIn(range: IdRange): AsyncGenerator<Entry> {
    const { state, sources } = this.#parts;
    let { after } = range;
    for (const source of sources) {
      if (!overlaps({ after, last: range.last }, source)) continue;
      const wanted = { after: latest(after, source.after), last: earliest(range.last, source.last) };
      const isWanted = ({ partition, id }: LogPosition): boolean => partition === state.partition && isIn(id, wanted);
      const file = await openFile<Partial<AboutSegment>>(this.#context.files, source.file, 'whole');
      const lines = new Map<string, Buffer>();
      for await (const line of file.allLines()) if (isWanted(line)) lines.set(line.id, Buffer.from(line.bytes));
      for (const key of (await file.keys()).filter(isWanted))
        yield { key, line: lines.get(key.id), isExpired: !isAfter(key.id, file.table.about.expired ?? NO_ID) };
      after = wanted.last;
    }
  }
}

async function addTo(writer: FileWriter, { key, line }: Entry): Promise<void> {
  if (line === undefined) writer.addKey(key);
  else writer.addLine(key, line);
  await writer.yieldAfterBlock();
}

/** Of two segments that share ids, one may never have been read back, also if their ranges differ. */
function overlappingIn(segments: readonly Segment[]): Set<Segment> {
  const found = new Set<Segment>();
  let reaching: Segment | undefined;
  for (const segment of segments.toSorted((a, b) => compareIds(a.after, b.after))) {
    if (reaching !== undefined && overlaps(reaching, segment)) found.add(reaching).add(segment);
    if (reaching === undefined || isAfter(segment.last, reaching.last)) reaching = segment;
  }
  return found;
}

/**
 * Reading years of contents would take long, so only doubtful segments are read whole. Of the others, the keys must be right.
 * `damaged` are those that would have passed without a rival, and have no usable version.
 */
async function judgeSegments(
  { files }: Context,
  state: PartitionState,
  { newest }: Journaled,
  listed: readonly Segment[],
): Promise<Record<'usable' | 'damaged', Segment[]>> {
  const rivals = overlappingIn(listed);
  const canRead = async (segment: Segment, mode: 'whole' | 'parts'): Promise<boolean> =>
    (await unlessLost(openSegment(files, segment, mode).then((file) => file.keys()))) !== null;
  const [usable, damaged]: [Segment[], Segment[]] = [[], []];
  for (const segment of listed) {
    // A stub can lie beside years of forgotten items, whose contents nobody reads.
    const hasRival = rivals.has(segment) && (segment.items === 0 || isAfter(segment.last, state.forgotten.last));
    const mayBeUnverified = isAfter(segment.last, newest.sealed);
    const mayBeTrimmed = overlaps(segment, { after: state.left, last: state.tail });
    const mustBeWhole = mayBeUnverified || mayBeTrimmed;
    const mode = hasRival || mustBeWhole ? 'whole' : 'parts';
    const isKnown = mode === 'parts' && !isAfter(segment.last, state.sealed);
    if (isKnown || (await canRead(segment, mode))) usable.push(segment);
    else if (hasRival && !mustBeWhole && (await canRead(segment, 'parts'))) damaged.push(segment);
  }
  const found = new Set(usable.map(rangeText));
  return { usable, damaged: damaged.filter((segment) => !found.has(rangeText(segment))) };
}
