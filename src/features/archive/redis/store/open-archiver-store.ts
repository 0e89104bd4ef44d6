// Opens Redis for the archiver.
import type { AckObserver } from '../../../../redis/confirm/confirmed-script.ts';
import { beforeResize, decideLayout, type Meta } from '../../../../redis/data/data-version.ts';
import { metaKey, type StoredKeyspace } from '../../../../redis/data/keys.ts';
import type { Shards } from '../../../../redis/data/shards.ts';
import { ArchiverStore } from './archiver-store.ts';

type Masters = {
  readonly shards: Shards;
  readonly checks: { hasLayout(failure: Error | null): void };
};

/**
 * Null while Redis has no data, unless `whenEmpty` returns the description of some. The archiver never chooses a layout: that
 * is for the instances. Throws the errors of ioredis, or why this version cannot use the data.
 */
export async function openArchiverStore(
  { shards, checks }: Masters,
  keyspace: StoredKeyspace,
  observer: AckObserver,
  whenEmpty: () => Promise<Meta>,
): Promise<ArchiverStore | null> {
  const stored = await shards.shardOf(0).commands.hgetall(metaKey(keyspace, 0));
  const layout = decideLayout([beforeResize(stored)]) ?? decideLayout([await whenEmpty()]);
  if (typeof layout === 'string') throw new Error(layout);
  if (layout === null) return null;
  keyspace.layout = layout;
  checks.hasLayout(null);
  return new ArchiverStore(shards, observer);
}
