// Reads everything back: each node, the files of the archive, and what the API shows.
import { SingleRedis } from '../../stack/single-redis.ts';
import { waitFor } from '../../stack/wait.ts';
import { type ChaosStack, shardsOf } from '../system/servers.ts';
import type { Stored } from './checker.ts';
import { type Copy, joinShards } from './copy.ts';
import { readQuietly } from './quiet.ts';
import { readFeed, readListing, readPages } from './read-api.ts';
import { type ArchiveReader, withArchived } from './read-archive.ts';
import { readCopy } from './read-node.ts';

export type ReadStack = Stored & {
  /** The ids of the items whose content is only in the archive. */
  readonly trimmed: readonly string[];
};

/** Gives the sweeps this time to remove the erased items from the files. The checker finds those that are left. */
export async function awaitSweep(
  archive: ArchiveReader,
  erased: ReadonlyMap<string, number>,
  timeoutMs: number,
): Promise<void> {
  const isSwept = (): boolean => !archive.read().some(({ entries }) => entries.some(({ id }) => erased.has(id)));
  await waitFor(isSwept, { timeoutMs, everyMs: 500, what: 'erased items stayed in the files' }).catch(() => {});
}

/** Call it after the last save. Throws if a node cannot be read. */
export async function readStack(stack: ChaosStack, archive: ArchiveReader | null): Promise<ReadStack> {
  // They write even if there is nothing to do. An archiver ends with a journal file that has all items.
  const isSmall = stack.redis instanceof SingleRedis;
  const writers = isSmall ? stack.instances : [...stack.push, ...stack.archivers];
  await Promise.all(writers.map((part) => part.stop()));
  const nodes = await (isSmall ? readNodes(stack) : readQuietly(stack, () => readNodes(stack)));
  const files = archive?.read() ?? null;
  const copies = files === null ? nodes : nodes.map((copy) => withArchived(copy, files));
  const all = copies[0]?.entries ?? [];
  const trimmed = all.slice(nodes[0]?.entries.length).map(({ id }) => id);

  // Its writers are also its only instance.
  if (isSmall) await Promise.all(writers.map((part) => part.start().then(() => part.ready())));
  const unreadable: string[] = [];
  const note = (error: Error): null => (unreadable.push(error.message), null);
  const listing = await readListing(stack.url).catch(note);
  const otherListings = new Map<string, NonNullable<typeof listing>>();
  // Descending pages and the feed read the archive with their own code, so they are checked, too. Not after a failed
  // listing, because the feed would hang on the same fault.
  if (trimmed.length > 0 && listing !== null) {
    const ways = {
      'the descending pages': () => readPages(stack.url, 'desc'),
      'the feed': () => readFeed(stack.url, all.length),
    };
    for (const [name, read] of Object.entries(ways)) {
      const items = await read().catch(note);
      if (items !== null) otherListings.set(name, { items });
    }
  }
  if (!isSmall) await Promise.all(writers.map((part) => part.start()));
  return { copies, listing, otherListings, files, unreadable, trimmed };
}

async function readNodes({ redis }: ChaosStack): Promise<Copy[]> {
  const shards: Copy[][] = [];
  for (const nodes of shardsOf(redis)) {
    const copies: Copy[] = [];
    for (const node of nodes) copies.push(await readCopy({ node, prefix: '' }));
    shards.push(copies);
  }
  return joinShards(shards);
}
