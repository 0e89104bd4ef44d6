// What an instance does with Redis and the archive, by the real scripts and readers. A script is atomic, so it needs no scheduling.
import type { FileStore } from '../../../src/lib/object-store/file-store.ts';
import { identityOf, type ItemDetails } from '../../../src/model/content.ts';
import { formatItemId, type ItemPosition, parseItemId } from '../../../src/model/log-id.ts';
import type { VersionRequest } from '../../../src/model/ports.ts';
import { DATA_VERSION, metaOf } from '../../../src/redis/data/data-version.ts';
import { metaKey, partitionOf, type StoredKeyspace } from '../../../src/redis/data/keys.ts';
import { allPartitions } from '../../../src/redis/data/shards.ts';
import { RedisDeliveries } from '../../../src/features/delivery/redis/deliveries.ts';
import { ContentExpiry } from '../../../src/features/erasure/redis/content-expiry.ts';
import { Forgetting } from '../../../src/features/erasure/redis/forgetting.ts';
import { RedisItemErasure } from '../../../src/features/erasure/redis/item-erasure.ts';
import { RedisItemStore } from '../../../src/features/items/redis/read/item-store.ts';
import { openArchive } from '../../../src/features/archive/redis/open-archive.ts';
import {
  decisionIn,
  SAVE_SCRIPT,
  saveCall,
  type SaveReply,
} from '../../../src/features/items/redis/save/save-script.ts';
import { ConfirmedScript } from '../../../src/redis/confirm/confirmed-script.ts';
import { RedisSetupStore } from '../../../src/features/setup/redis/setup-store.ts';
import type { AttemptResult, Freshness, Subscription } from '../../../src/features/delivery/deliveries.ts';
import { type Actor, UNOBSERVED } from '../actor.ts';
import { objectIn } from './object-names.ts';
import { versionOf } from './versions.ts';

export type Saved = { readonly kind: string; readonly id: string | null } & Pick<
  ItemDetails,
  'versionNumber' | 'previousId'
>;
export type Delivered = { readonly id: string; readonly freshness?: Freshness | undefined };

/** So that most listings have several. */
const PAGE_ITEMS = 7;
const SUBSCRIPTION: Subscription = { name: 'billing', from: 'beginning' };
const WITH_VERSIONS: Subscription = {
  ...SUBSCRIPTION,
  orderKey: 'header:x-object',
  whenParked: 'continue',
  // oxlint-disable-next-line unicorn/no-thenable -- `await` calls only a function of this name
  outdated: { version: ['header:x-version'], then: 'mark' },
};
/** The same attempt each time, so no save counts as a retry. */
const FIRST_ATTEMPT: VersionRequest = {
  upload: { token: 'token', attempt: 'first', line: 0, wantsOnlyId: false },
  tokenKind: 'key',
  mayBeSaved: false,
  arrivedMs: undefined,
  examined: undefined,
};
export const LEASE_MS = 1_500;
const RESULTS: Readonly<Record<'done' | 'park' | 'retry', AttemptResult>> = {
  done: { disposition: 'done' },
  park: { disposition: 'park', reason: 'rejected' },
  retry: { disposition: 'retry', afterMs: LEASE_MS, reason: 'HTTP 500' },
};

/** It keeps no cache between two calls, so that each reads what is stored. */
export class Instance {
  readonly actor: Actor;
  readonly files: FileStore;
  readonly #subscription: Subscription;
  readonly #script = new ConfirmedScript(SAVE_SCRIPT, UNOBSERVED);

  constructor(actor: Actor, files: FileStore, hasVersions = false) {
    this.#subscription = hasVersions ? WITH_VERSIONS : SUBSCRIPTION;
    this.actor = actor;
    this.files = files;
  }

  /** Gives an empty Redis its layout. */
  async prepare(): Promise<void> {
    const { redis, shards } = this.actor;
    const keyspace = shards.keyspace as StoredKeyspace;
    for (const key of allPartitions(keyspace).map((partition) => metaKey(keyspace, partition)))
      if ((await redis.hget(key, 'version')) === null) await redis.hset(key, metaOf(keyspace, DATA_VERSION));
  }

  /** With its lock held. The simulation of saves has the queue and the locks. */
  async save(text: string): Promise<Saved> {
    const { redis, shards } = this.actor;
    const { object, version } = versionOf(text);
    const headers = { 'x-object': String(object), 'x-version': String(version) };
    const item = { content: { kind: 'string', text }, details: { headers, versionOf: objectIn(text) } } as const;
    const identity = identityOf(item, 'shop');
    const requesters = [{ token: 'token', isIdempotencyKey: false, source: 'shop' }];
    const command = {
      identity,
      item,
      requesters,
      ...(identity.versionMark !== undefined && { version: FIRST_ATTEMPT }),
    };
    const call = saveCall([{ command, packed: text, lockKey: 'lock', lockValue: 'ours' }], shards);
    const [, result] = await Promise.all([
      redis.set('lock', 'ours'),
      this.#script.run(shards.shardOf(0).commits, call),
    ]);
    if (result.kind !== 'confirmed') return { kind: result.reason, id: null };
    const [reply] = result.reply as [SaveReply];
    const decision = decisionIn(reply, command, partitionOf(shards.keyspace, identity));
    const added = 'item' in decision ? decision.item?.details : {};
    return { ...added, kind: decision.kind, id: 'position' in decision ? formatItemId(decision.position) : null };
  }

  erase(id: string): Promise<string> {
    const deps = {
      shards: this.actor.shards,
      observer: UNOBSERVED,
      deadlineMs: 1,
      trimmedKeysAt: this.#open().trimmedKeysAt,
    };
    return new RedisItemErasure(deps).erase(parseItemId(id) as ItemPosition);
  }

  async expire(retentionMs: number, forgetMs: number): Promise<void> {
    const { shards } = this.actor;
    const expiry = new ContentExpiry(shards, retentionMs, () => {}, this.#open().trimmedKeys);
    while (await expiry.expireSome());
    if (forgetMs === 0) return;
    const forgetting = new Forgetting(shards, forgetMs);
    while (await forgetting.forgetSome());
  }

  /** All pages of `GET /v1/items`, as ids and contents. */
  async list(): Promise<[id: string, text: string][]> {
    const { items } = this.#open();
    const found: [string, string][] = [];
    for (let page = await items.list('asc', PAGE_ITEMS); ; page = await items.list(page.next, PAGE_ITEMS)) {
      for (const { id, content } of page.items) found.push([id, content.text]);
      if (page.next === null) return found;
    }
  }

  /** One pull and its report. With the disposition `none`, the leases end by themselves. */
  async pull(max: number, disposition: keyof typeof RESULTS | 'none'): Promise<Delivered[]> {
    const deliveries = this.#deliveries();
    try {
      await deliveries.create(this.#subscription);
      const taken = await deliveries.take(this.#subscription, { max, leaseMs: LEASE_MS, waitMs: 0 });
      const settlements =
        disposition === 'none' ? [] : taken.map(({ attempt }) => ({ attempt, ...RESULTS[disposition] }));
      if (settlements.length > 0) await deliveries.settle(this.#subscription, settlements);
      return taken.map(({ item, freshness }) => ({ id: item.id, freshness }));
    } finally {
      deliveries.close();
    }
  }

  /** The same, and returns only the ids. */
  async consume(max: number, disposition: keyof typeof RESULTS | 'none'): Promise<string[]> {
    return (await this.pull(max, disposition)).map(({ id }) => id);
  }

  /** Those of these items that the subscription will never hand out again. */
  async finishedOf(ids: readonly string[]): Promise<string[]> {
    const deliveries = this.#deliveries();
    const histories = await Promise.all(ids.map((id) => deliveries.historyOf(parseItemId(id) as ItemPosition)));
    deliveries.close();
    return ids.filter((_, i) => histories[i]?.some(({ state }) => state === 'finished'));
  }

  async retryParked(): Promise<void> {
    const deliveries = this.#deliveries();
    await deliveries.create(this.#subscription);
    await deliveries.retryParked(SUBSCRIPTION.name, 'all');
    deliveries.close();
  }

  /** Stores a source, whose definition is only this number. */
  async configure(name: string, number: number): Promise<boolean> {
    const store = new RedisSetupStore(this.actor.shards, UNOBSERVED);
    const record = {
      kind: 'sources',
      name,
      atMs: Date.now(),
      entry: { number },
      secrets: { headerNames: [] },
      sealed: '',
    };
    const records = { [`sources/${name}`]: JSON.stringify(record) };
    const base = (await store.read(null))?.stamp ?? '';
    return store.commit({ base, stamp: `stamp-${number}`, records, removed: [], changes: [] });
  }

  /** The number of each stored source. */
  async configuration(): Promise<Map<string, number>> {
    const stored = await new RedisSetupStore(this.actor.shards, UNOBSERVED).read(null);
    const records = Object.values(stored?.records ?? {}).map(
      (text) => JSON.parse(text) as { name: string; entry: { number: number } },
    );
    return new Map(records.map(({ name, entry }) => [name, entry.number]));
  }

  #deliveries(): RedisDeliveries {
    const { items, logReader: log } = this.#open();
    return new RedisDeliveries({ shards: this.actor.shards, observer: UNOBSERVED, items, log, deadlineMs: 0 });
  }

  #open() {
    const archive = openArchive(this.actor.shards, this.files, UNOBSERVED);
    return { ...archive, items: new RedisItemStore(this.actor.shards, archive.logs, 0) };
  }
}
