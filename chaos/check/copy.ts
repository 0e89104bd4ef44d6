// The stored data, read from a Redis node or the API.

/**
 * An entry of a log. `id` is the item's id, `<ms>-<sequence>-<partition>`; `content` has the format of the journal;
 * `rest` stands for all other fields. Only a webhook has `body`, a digest of the bytes of its request.
 */
export type Entry = { readonly id: string; readonly content: string; readonly rest: string; readonly body?: string };

/** All items and the whole index of one Redis node, or of one node of each shard. */
export type Copy = {
  /** `host:port`, joined by "+" for several nodes. */
  readonly node: string;
  readonly entries: readonly Entry[];
  /** Digest in hex → id of the item. */
  readonly index: ReadonlyMap<string, string>;
  /** Digests with several index entries; `index` has the last one. */
  readonly indexedTwice: readonly string[];
  /** `<partition>.<name>` → number, as the service counted: saved, duplicates, deleted … */
  readonly counts: ReadonlyMap<string, number>;
  /** Partition → `<ms>-<sequence>` of the newest item whose content has expired. Up to there, the log may have gaps. */
  readonly expired: ReadonlyMap<string, string>;
};

/** All items as the API lists them. */
export type Listing = { readonly items: readonly Pick<Entry, 'id' | 'content' | 'body'>[] };

/**
 * Makes complete copies from those of each shard: the first one has the first node of every shard, and so on. So each node
 * is compared with the others of its shard, and a partition in two shards is a duplicate.
 */
export function joinShards(shards: readonly (readonly Copy[])[]): Copy[] {
  const [first = []] = shards;
  if (shards.length === 1) return [...first];
  if (shards.some(({ length }) => length !== first.length))
    throw new Error('The shards have different numbers of nodes.');
  return first.map((_, i) => joinNodes(shards.map((copies) => copies[i] as Copy)));
}

function joinNodes(nodes: readonly Copy[]): Copy {
  const index = new Map<string, string>();
  const indexedTwice = nodes.flatMap((node) => node.indexedTwice);
  for (const [digest, id] of nodes.flatMap((node) => [...node.index])) {
    if (index.has(digest)) indexedTwice.push(digest);
    index.set(digest, id);
  }
  return {
    node: nodes.map(({ node }) => node).join('+'),
    entries: nodes.flatMap(({ entries }) => entries),
    index,
    indexedTwice,
    counts: new Map(nodes.flatMap(({ counts }) => [...counts])),
    expired: new Map(nodes.flatMap(({ expired }) => [...expired])),
  };
}
