// The archiver's part of FORGET_AFTER, which a sweep calls. README.md explains why its steps have this order.
import { readErased } from '../features/archive/format/erased-file.ts';
import { openSegment } from '../features/archive/format/file-reader.ts';
import { FileWriter, storeSegment } from '../features/archive/format/file-writer.ts';
import type { Forgotten } from '../features/archive/format/forgotten.ts';
import type { ItemKey } from '../features/archive/format/line.ts';
import { ERASED, listOurs, type Segment } from '../features/archive/format/names.ts';
import { unlessLost } from '../lib/object-store/errors.ts';
import type { StoredFile } from '../lib/object-store/file-store.ts';
import { earliest, type IdRange, isAfter, isIn, latest, NO_ID, splitItemId } from '../model/log-id.ts';
import { Interrupted } from '../features/archive/redis/store/archiver-store.ts';
import { PartitionReader } from '../features/archive/redis/store/partition-reader.ts';
import type { PartitionState } from '../features/archive/redis/store/partition-state.ts';
import { FORGETTING_VERSION, versionIn } from '../redis/data/data-version.ts';
import { memberOf } from '../features/archive/redis/catalog.ts';
import type { Context } from './context.ts';
import type { Damage } from './damage.ts';

const SEGMENTS_PER_STEP = 500;
/** An erasure during a count makes it void. After so many, the next sweep tries again. */
const MAX_COUNTS = 5;

/** Whether items are forgotten whose digests may still be in a file. */
export const isForgetting = ({ forgotten, unfiled }: PartitionState): boolean => isAfter(forgotten.last, unfiled);

/** Whether another archiver may be about to put this file in the place of the first segments of the catalog. */
export const mayBecomeStub = (file: Segment, catalog: readonly Segment[]): boolean =>
  file.after === NO_ID &&
  file.items === 0 &&
  catalog.some(({ last, version }) => last === file.last && version < file.version);

export class Forgetter {
  readonly #context: Context;
  readonly #damage: Damage;
  /** The last id of each partition in a list of erased items, by the name of the list. A bucket charges for reads. */
  #lastErased = new Map<string, ReadonlyMap<number, string>>();

  constructor(context: Context, damage: Damage) {
    this.#context = context;
    this.#damage = damage;
  }

  /** Moves `forgotten` up to `forgettable`, and counts the items. It changes no file. Needs the states of all partitions. */
  async mark(states: readonly PartitionState[]): Promise<void> {
    let isAllowed = false;
    for (const state of states) {
      const due = earliest(state.forgettable, state.sealed);
      let after = state.forgotten.last;
      if (!isAfter(due, after)) continue;
      for await (const segment of this.#readerOf(state).catalog.allAfter(after)) {
        const range = { after, last: earliest(segment.last, due) };
        const keys = (await this.#keysOf(state, segment))?.filter(({ id }) => isIn(id, range));
        if (keys === undefined || (keys.length === 0 && range.last !== segment.last)) break;
        isAllowed ||= await this.#allow(states);
        if (!(await this.#count(state, range, keys)) || range.last === due) break;
        after = range.last;
      }
    }
  }

  /** Replaces the segments that have only forgotten items by one empty segment, the stub. A journal file must have `forgotten`. */
  async stub(state: PartitionState, forgotten: Forgotten): Promise<void> {
    const { files, store, observer, probe } = this.#context;
    for (;;) {
      const first = await this.#readerOf(state).catalog.after(NO_ID, SEGMENTS_PER_STEP);
      const old = first.filter(({ last }) => !isAfter(last, forgotten.last));
      if (old.length <= 1 && old.every(({ items }) => items === 0)) return;
      const { last } = old.at(-1) as Segment;
      // A rebuild prefers the highest version, so it takes the stub also while replaced files remain.
      const version = 1 + Math.max(...old.map((segment) => segment.version));
      const about = { partition: state.partition, after: NO_ID, last, expired: last, forgotten };
      const stub = await storeSegment(files, new FileWriter(), about, version);
      await probe?.('rewritten');
      if (!(await store.step(state, 'stub', { old: old.map(memberOf), member: memberOf(stub) })))
        throw new Interrupted('another archiver is sweeping');
      observer.rewritten(stub, 'expiry');
    }
  }

  /** The lists that name only forgotten items. A journal file must have the marks of these states. */
  async needlessLists(states: readonly PartitionState[]): Promise<StoredFile[]> {
    const { files } = this.#context;
    const marks = new Map(states.map(({ partition, forgotten }) => [partition, forgotten.last]));
    const known = new Map<string, ReadonlyMap<number, string>>();
    const needless: StoredFile[] = [];
    for (const file of await listOurs(files, ERASED)) {
      const read = () => unlessLost(readErased(files, file).then(lastIdsIn));
      const lastIds = this.#lastErased.get(file.name) ?? (await read());
      if (lastIds === null) continue;
      known.set(file.name, lastIds);
      if (lastIds.entries().every(([partition, id]) => !isAfter(id, marks.get(partition) ?? NO_ID)))
        needless.push(file);
    }
    this.#lastErased = known;
    return needless;
  }

  /** Format 8 tells a catch-up to look for forgotten items, which it would otherwise take for the originals of later duplicates. */
  async #allow(states: readonly PartitionState[]): Promise<true> {
    const { store, observer } = this.#context;
    const earlier = states.filter(({ meta }) => versionIn(meta) < FORGETTING_VERSION);
    for (const state of earlier) await store.step(state, 'allowForgetting', {});
    if (earlier.length > 0) observer.noticed('info', 'FORGET_AFTER begins to remove items from the archive');
    return true;
  }

  /** Returns false if erasures or another archiver have come in between. */
  async #count(state: PartitionState, range: IdRange, keys: readonly ItemKey[]): Promise<boolean> {
    const reader = this.#readerOf(state);
    for (let attempt = 0; attempt < MAX_COUNTS; attempt++) {
      const deleted = await reader.deleted();
      const items = (await reader.existing(keys)).length;
      if (await this.#context.store.step(state, 'forget', { ...range, items, deleted })) return true;
    }
    return false;
  }

  /** Null if it is lost or cold. `Damage` then reports it, or writes it again for the next sweep. */
  #keysOf(state: PartitionState, segment: Segment): Promise<ItemKey[] | null> {
    return this.#damage.unlessCold(segment, async () => {
      const keys = await unlessLost(openSegment(this.#context.files, segment, 'parts').then((file) => file.keys()));
      if (keys === null) await this.#damage.found(state, segment);
      return keys;
    });
  }

  #readerOf(state: PartitionState): PartitionReader {
    return new PartitionReader(this.#context.store.keyspace, state);
  }
}

function lastIdsIn(itemIds: readonly string[]): Map<number, string> {
  const lastIds = new Map<number, string>();
  for (const { partition, id } of itemIds.map(splitItemId))
    lastIds.set(partition, latest(id, lastIds.get(partition) ?? NO_ID));
  return lastIds;
}
