// The catalog of a partition says which files are its segments. A member is the name of a file, which begins with its last id.
import type { Redis } from 'ioredis';
import { FileError } from '../../../lib/object-store/errors.ts';
import { compareIds, idBefore, isAfter, type LogId, sortable } from '../../../model/log-id.ts';
import { type Segment, segmentFolder, segmentIn } from '../format/names.ts';
import { holdWrites } from '../../../redis/connection/connect.ts';
import { archiveKeys, type Keyspace } from '../../../redis/data/keys.ts';

const MEMBERS_PER_READ = 500;

export const memberOf = ({ name, size }: Segment): string => `${name.slice(name.lastIndexOf('/') + 1)} ${size}`;

export function segmentOf(partition: number, member: string): Segment {
  const [name, size] = member.split(' ');
  const segment = segmentIn({ name: `${segmentFolder(partition)}/${name}`, size: Number(size) });
  if (segment === null) throw new FileError('damaged', `the catalog of partition ${partition} has an invalid member`);
  return segment;
}

/** Returns a `FileError`, and throws any other. */
export function ifOfFiles(error: unknown): FileError {
  if (error instanceof FileError) return error;
  throw error;
}

/** All methods throw the errors of ioredis. */
export class Catalog {
  readonly #redis: Redis;
  readonly #key: string;
  readonly #partition: number;

  constructor(redis: Redis, keyspace: Keyspace, partition: number) {
    this.#redis = redis;
    this.#key = archiveKeys(keyspace, partition).catalog;
    this.#partition = partition;
  }

  /** The first segments that end after this id. */
  async after(id: string, count: number): Promise<Segment[]> {
    holdWrites(this.#redis);
    const members = await this.#redis.zrangebylex(this.#key, `[${sortable(id)}~`, '+', 'LIMIT', 0, count);
    return members.map((member) => segmentOf(this.#partition, member));
  }

  async *allAfter(id: string): AsyncGenerator<Segment> {
    for (let after: string | undefined = id; after !== undefined;) {
      const segments = await this.after(after, MEMBERS_PER_READ);
      yield* segments;
      after = segments.at(MEMBERS_PER_READ - 1)?.last;
    }
  }

  /** The segment that continues after this id, which must be before the end of the last segment. A hole is an error, never "no items". */
  async continuing(id: string): Promise<Segment> {
    const [segment] = await this.after(id, 1);
    if (segment !== undefined && !isAfter(segment.after, id)) return segment;
    throw new FileError('damaged', `the catalog of partition ${this.#partition} has no segment after ${id}`);
  }

  /** The segment of each item, with one read for each segment. A hole is an error only for its own items. */
  async having(ids: readonly LogId[]): Promise<(Segment | FileError)[]> {
    const found = new Map<LogId, Segment | FileError>();
    let segment: Segment | FileError | undefined;
    for (const id of ids.toSorted(compareIds)) {
      if (segment === undefined || segment instanceof FileError || isAfter(id, segment.last))
        segment = await this.continuing(idBefore(id)).catch(ifOfFiles);
      found.set(id, segment);
    }
    return ids.map((id) => found.get(id) as Segment | FileError);
  }
}
