// The stored data, read from a Redis node or the API.
import { hash } from 'node:crypto';
import { itemWrittenDown } from '../journal/content-form.ts';
import type { ShownItem } from '../journal/shown-items.ts';
import { digestOfBody, isWebhook, type Keyed, keyOf } from '../journal/webhooks.ts';

/**
 * An entry of a log. `id` is the item's id, `<ms>-<sequence>-<partition>`; `content` has the format of the journal;
 * `rest` stands for all other fields. Only a webhook has `body`, a digest of the bytes of its request, and
 * `dedupKey`, under which it is stored.
 */
export type Entry = {
  readonly id: string;
  readonly content: string;
  readonly rest: string;
  readonly body?: string;
  readonly dedupKey?: string | undefined;
  /** Only for a version of an object. */
  readonly version?: { readonly number: number; readonly previousId: string | undefined };
};

/** All items and the whole index of one Redis node, or of one node of each shard. */
export type Copy = {
  /** `host:port`, joined by "+" for several nodes. */
  readonly node: string;
  readonly entries: readonly Entry[];
  /** Digest in hex → id of the item. */
  readonly index: ReadonlyMap<string, string>;
  /** The field of each object in hex → the number of its newest version, and after a slash how many it has, if some are missing. */
  readonly heads?: ReadonlyMap<string, string>;
  /** Digests with several index entries; `index` has the last one. */
  readonly indexedTwice: readonly string[];
  /** `<partition>.<name>` → number, as the service counted: saved, duplicates, deleted … */
  readonly counts: ReadonlyMap<string, number>;
  /** Partition → `<ms>-<sequence>` of the newest item whose content has expired. Up to there, the log may have gaps. */
  readonly expired: ReadonlyMap<string, string>;
};

/** All items as the API lists them. */
export type Listing = { readonly items: readonly (ShownItem & Pick<Entry, 'body'>)[] };

/** Anything that must have all items: a node, a listing, the files. */
export type NamedListing = Listing & { readonly name: string };

/** An item as a log or a file has it. `details` and `original` are JSON texts. */
type StoredItem = Pick<Entry, 'id' | 'content' | 'rest'> & {
  readonly isJson: boolean;
  readonly details: string | null;
  readonly original: string | null;
};

/** The request of a webhook: its body in base64, or what it has before and after the content. */
type Original = { readonly body?: string; readonly around?: readonly [string, string] };

export function entryOf({ id, isJson, content, details, original, rest }: StoredItem): Entry {
  const keyed = JSON.parse(details ?? '{}') as Keyed & { versionNumber?: number; previousId?: string };
  const { dedupKey, versionNumber, previousId } = keyed;
  const written = itemWrittenDown(isJson && dedupKey === undefined ? JSON.parse(content) : content, keyOf(keyed));
  // A digest, because the fields of webhooks are long.
  const entry = { id, content: written, rest: hash('sha256', rest, 'base64') };
  if (versionNumber !== undefined) return { ...entry, version: { number: versionNumber, previousId } };
  if (!isWebhook(written)) return entry;
  const { body, around: [before, after] = ['', ''] } = JSON.parse(original ?? '{}') as Original;
  const bytes = body === undefined ? Buffer.from(before + content + after) : Buffer.from(body, 'base64');
  return { ...entry, body: digestOfBody(bytes), dedupKey };
}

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
    heads: new Map(nodes.flatMap(({ heads = [] }) => [...heads])),
    counts: new Map(nodes.flatMap(({ counts }) => [...counts])),
    expired: new Map(nodes.flatMap(({ expired }) => [...expired])),
  };
}
