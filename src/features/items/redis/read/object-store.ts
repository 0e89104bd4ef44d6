// Reads the versions of objects. Redis names their ids, so no other item is read.
import { readFileSync } from 'node:fs';
import { lengthOf } from '../../../../model/content.ts';
import { type ItemPosition, parseItemId, positionOf } from '../../../../model/log-id.ts';
import { objectDigest, ownerOf } from '../../../../model/object-digest.ts';
import type { ObjectCursor, ObjectStore, Version, VersionPage } from '../../../../model/ports.ts';
import { holdWrites } from '../../../../redis/connection/connect.ts';
import { withObjects } from '../../../../redis/data/ids-in-lua.ts';
import { checkBuckets } from '../../../../redis/data/kept-counts.ts';
import { HEAD_BUCKETS, partitionKeys, partitionOf } from '../../../../redis/data/keys.ts';
import { allPartitions, type Shards } from '../../../../redis/data/shards.ts';
import { type ProofDeps, proven } from './confirmed-reads.ts';
import { PAGE_BYTES } from './item-list.ts';
import type { RedisItemStore } from './item-store.ts';
import { MAX_ENTRIES_PER_READ } from './read-log.ts';

const SCRIPT = withObjects(readFileSync(new URL('read-objects.lua', import.meta.url), 'utf8'));
/** What stands for an object in the heads, in hexadecimal. */
const FIELD = /.{24}/g;
/** A page ends after so many erased versions, or objects without a newest one. */
const MAX_SKIPPED = 5_000;

type Entry = { readonly position: ItemPosition; readonly versionNumber: number };
/** `entry` is null where there is nothing to read. The next page would begin at `next`. */
type Step<Cursor> = { readonly entry: Entry | null; readonly next: Cursor | null };

export class RedisObjectStore implements ObjectStore {
  readonly #shards: Shards;
  readonly #items: RedisItemStore;
  readonly #proofs: ProofDeps;

  constructor(shards: Shards, items: RedisItemStore, proofs: ProofDeps) {
    this.#shards = shards;
    this.#items = items;
    this.#proofs = proofs;
  }

  /** Also a version that is found needs the proof, because a replaced master can have an old one as the newest. */
  async newest(source: string, versionOf: string): ReturnType<ObjectStore['newest']> {
    const object = objectDigest(source, versionOf);
    const partition = await this.#partitionOf(object);
    return proven(this.#proofs, [partition], performance.now(), async () => {
      for (let missing = ''; ;) {
        const [id, number, mark] = (await this.#run(partition, 'head', Buffer.from(object, 'hex'))) as [
          Buffer,
          number,
          Buffer,
        ];
        if (String(id) === '') return null;
        const version = await this.#versionAt({ position: positionOf(String(id), partition), versionNumber: number });
        if (version !== null) return { ...version, mark: mark.toString('hex') };
        // It was erased meanwhile, and a newer one may have been saved.
        if (String(id) === missing)
          throw new Error(`the index names item ${missing}-${partition}, which the log does not have`);
        missing = String(id);
      }
    });
  }

  async history(source: string, versionOf: string, from: number | null, limit: number): Promise<VersionPage<number>> {
    const object = objectDigest(source, versionOf);
    const partition = await this.#partitionOf(object);
    const read = () => this.#items.inTurn(() => this.#page(this.#versionsOf(partition, object, from, limit), limit));
    const { versions, next } = await proven(this.#proofs, [partition], performance.now(), read);
    // Contents expire in the order of their ids, so nothing is left of earlier versions either.
    const end = versions.findIndex(({ item }) => 'contentExpired' in item) + 1;
    if (end > 0) return { versions: versions.slice(0, end), next: null };
    return { versions, next: next !== null && (await this.#followsForgotten(versions.at(-1), next)) ? null : next };
  }

  async list(source: string, after: ObjectCursor | null, limit: number): Promise<VersionPage<ObjectCursor>> {
    const all = await this.#items.retried(async () => allPartitions(this.#shards.keyspace));
    const read = () => this.#items.inTurn(() => this.#page(this.#objectsOf(ownerOf(source), after, limit), limit));
    const { versions, next } = await proven(this.#proofs, all, performance.now(), read);
    // Two sources can have the same mark.
    return { versions: versions.filter(({ item }) => 'contentExpired' in item || item.source === source), next };
  }

  /** Whether the page has gone past the version before `last`, and that one is so old that its content has expired. */
  async #followsForgotten(last: Version | undefined, next: number): Promise<boolean> {
    if (last === undefined || 'contentExpired' in last.item || next >= last.versionNumber - 1) return false;
    const previous = parseItemId(last.item.details.previousId ?? '');
    const found = previous && (await this.#items.find(previous));
    return found !== null && 'contentExpired' in found;
  }

  /** Reads the items of the steps until the page is full. */
  async #page<Cursor>(parts: AsyncIterable<Step<Cursor>[]>, limit: number): Promise<VersionPage<Cursor>> {
    const versions: Version[] = [];
    let [bytes, skipped] = [0, 0];
    for await (const steps of parts) {
      while (steps.length > 0) {
        const read = await this.#firstVersionsOf(
          steps.slice(0, Math.min(MAX_ENTRIES_PER_READ, limit - versions.length)),
        );
        const some = steps.splice(0, read.length);
        for (const [i, version] of read.entries()) {
          if (version === null) skipped++;
          else versions.push(version);
          if (version !== null && 'content' in version.item) bytes += lengthOf(version.item.content);
          if (versions.length === limit || bytes >= PAGE_BYTES || skipped >= MAX_SKIPPED)
            return { versions, next: some[i]?.next ?? null };
        }
      }
    }
    return { versions, next: null };
  }

  /** Those of the first steps, at least one. All are of one partition. A version is null if it is erased. */
  async #firstVersionsOf(steps: readonly Step<unknown>[]): Promise<(Version | null)[]> {
    const positions = steps.map(({ entry }) => entry?.position).filter((position) => position !== undefined);
    const items = positions[0] === undefined ? [] : await this.#items.findSome(positions[0].partition, positions);
    const versions: (Version | null)[] = [];
    let next = 0;
    for (const { entry } of steps) {
      const item = entry && items[next++];
      if (item === undefined) break;
      versions.push(entry && item && { item, versionNumber: entry.versionNumber });
    }
    return versions;
  }

  async *#versionsOf(
    partition: number,
    object: string,
    from: number | null,
    count: number,
  ): AsyncGenerator<Step<number>[]> {
    for (let first = from ?? 0; ;) {
      const [next, ...found] = await this.#run(partition, 'history', Buffer.from(object, 'hex'), first, count);
      yield entriesIn(found, partition).map((entry, i) => ({ entry, next: Number(found[2 * i + 1]) - 1 || null }));
      if (next === 0) return;
      first = Number(next);
    }
  }

  async *#objectsOf(owner: string, after: ObjectCursor | null, count: number): AsyncGenerator<Step<ObjectCursor>[]> {
    let last = after?.object ?? '';
    for (let partition = after?.partition ?? 0; partition < this.#shards.keyspace.partitions; partition++, last = '') {
      for (let bucket = last === '' ? 0 : bucketOf(last); bucket < HEAD_BUCKETS;) {
        const [next, fields] = await this.#run(partition, 'objects', Buffer.from(owner, 'hex'), bucket, count);
        const all = ((fields as Buffer).toString('hex').match(FIELD) ?? []).map(sortKeyOf).toSorted();
        const objects = all.filter((key) => last === '' || key > sortKeyOf(last)).map((key) => key.slice(2));
        while (objects.length > 0) {
          const some = objects.splice(0, Math.min(count, MAX_ENTRIES_PER_READ));
          const entries = await this.#newestOf(partition, some.join(owner) + owner);
          yield some.map((object, i) => ({ entry: entries[i] ?? null, next: { partition, object } }));
        }
        bucket = Number(next);
      }
    }
  }

  /** `objects` are their digests, one after the other. */
  async #newestOf(partition: number, objects: string): Promise<(Entry | null)[]> {
    const [found] = await this.#run(partition, 'newest', Buffer.from(objects, 'hex'));
    return entriesIn(String(found).split(' '), partition);
  }

  /** Null if it was erased meanwhile. */
  async #versionAt({ position, versionNumber }: Entry): Promise<Version | null> {
    const item = await this.#items.find(position);
    return item && { item, versionNumber };
  }

  #run(partition: number, ...args: (string | number | Buffer)[]): Promise<(Buffer | number)[]> {
    return this.#items.retried(async () => {
      const { keyspace } = this.#shards;
      const { pages } = this.#shards.shardOf(partition);
      const [, , index = ''] = partitionKeys(keyspace, partition);
      holdWrites(pages);
      const [reply] = await Promise.all([
        pages.callBuffer('EVAL', SCRIPT, 1, index, keyspace.buckets, ...args),
        checkBuckets(pages, keyspace, partition, keyspace.buckets),
      ]);
      return reply as (Buffer | number)[];
    });
  }

  /** Waits until the instance knows the layout of the data. */
  #partitionOf(hex: string): Promise<number> {
    return this.#items.retried(async () => partitionOf(this.#shards.keyspace, { hex }));
  }
}

const entriesIn = (reply: readonly (Buffer | number | string)[], partition: number): (Entry | null)[] =>
  Array.from({ length: reply.length / 2 }, (_, i) => {
    const id = String(reply[2 * i]);
    return id === '' ? null : { position: positionOf(id, partition), versionNumber: Number(reply[2 * i + 1]) };
  });

/** Its third byte. */
const bucketOf = (object: string): number => Number.parseInt(object.slice(4, 6), 16);
/** Objects are listed by their bucket first. */
const sortKeyOf = (object: string): string => object.slice(4, 6) + object;
