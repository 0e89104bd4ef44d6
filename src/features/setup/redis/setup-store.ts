// See `SetupStore`.
import { readFileSync } from 'node:fs';
import { ServiceFailure } from '../../../model/errors.ts';
import type { Change, Commit, SetupSnapshot, SetupStore } from '../stored-entry.ts';
import { type AckObserver, ConfirmedScript } from '../../../redis/confirm/confirmed-script.ts';
import { reasonOf } from '../../../redis/connection/faults.ts';
import { partitionLockKey, sentinelLockKey, setupKeys } from '../../../redis/data/keys.ts';
import type { Shard, Shards } from '../../../redis/data/shards.ts';
import { PartitionScript } from '../../../redis/data/script.ts';

const READ = readFileSync(new URL('read-setup.lua', import.meta.url), 'utf8');
const CHANGE = readFileSync(new URL('change-setup.lua', import.meta.url), 'utf8');

export const MAX_CHANGES = 2_000;
/** No stamp is like this. */
const UNKNOWN = '?';

export class RedisSetupStore implements SetupStore {
  readonly #shards: Shards;
  readonly #read: PartitionScript;
  readonly #change: ConfirmedScript;

  constructor(shards: Shards, observer: AckObserver) {
    this.#shards = shards;
    this.#read = new PartitionScript(shards, READ, 'the configuration');
    this.#change = new ConfirmedScript(CHANGE, observer);
  }

  async read(knownStamp: string | null): Promise<SetupSnapshot | null> {
    const { keyspace } = this.#shards;
    const keys = setupKeys(keyspace);
    const args = [keys.stamp, keys.entries, knownStamp ?? UNKNOWN];
    const [stamp, ...pairs] = (await this.#read.run(0, [partitionLockKey(keyspace, 0)], args)) as string[];
    if (stamp === undefined) return null;
    const records = pairs.flatMap((field, i) => (i % 2 === 0 ? [[field, pairs[i + 1] ?? ''] as const] : []));
    return { stamp, records: Object.fromEntries(records) };
  }

  async commit(commit: Commit): Promise<boolean> {
    const { keyspace, isCluster } = this.#shards;
    const { stamp, entries, history } = setupKeys(keyspace);
    const keys = [isCluster ? partitionLockKey(keyspace, 0) : sentinelLockKey(keyspace)];
    const json = JSON.stringify({ ...commit, changes: commit.changes.map((change) => JSON.stringify(change)) });
    const args = [stamp, entries, history, json, `${MAX_CHANGES}`];
    const result = await this.#at(({ commits }) => this.#change.run(commits, { keys, args }));
    if (result.kind === 'confirmed') return result.reply === 1;
    const code = result.mayHaveRun ? 'not-replicated' : 'store-unavailable';
    throw new ServiceFailure(code, `the change of the configuration is not confirmed: ${result.reason}`);
  }

  async history(before: string | null, limit: number): Promise<(Change & { readonly id: string })[]> {
    const key = setupKeys(this.#shards.keyspace).history;
    const end = before === null ? '+' : `(${before}`;
    const found = await this.#at(({ pages }) => pages.xrevrange(key, end, '-', 'COUNT', limit));
    return found.map(([id, [, json = '']]) => ({ id, ...(JSON.parse(json) as Change) }));
  }

  async #at<T>(work: (shard: Shard) => Promise<T>): Promise<T> {
    try {
      return await work(this.#shards.shardOf(0));
    } catch (error) {
      throw new ServiceFailure('store-unavailable', `the configuration is not available: ${reasonOf(error as Error)}`);
    }
  }
}
