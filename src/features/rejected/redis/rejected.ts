// Writes and reads rejected webhooks that are kept, see rejected.lua. All are in partition 0.
import { readFileSync } from 'node:fs';
import {
  MAX_REJECTED_AGE_MS,
  type RejectedRemains,
  type RejectedStore,
  type RejectedWrite,
  NOT_KEPT_REASONS,
  type NotKept,
  type ToKeep,
} from '../rejected-store.ts';
import { ServiceFailure } from '../../../model/errors.ts';
import { nameIn } from '../../../model/space.ts';
import { isRefusal, reasonOf } from '../../../redis/connection/faults.ts';
import { rejectedKeys, partitionLockKey } from '../../../redis/data/keys.ts';
import type { Shards } from '../../../redis/data/shards.ts';
import { Budget, type RejectedQuota, rejectedQuotaFor } from '../../history/redis/budget.ts';
import { PartitionScript } from '../../../redis/data/script.ts';

const SOURCE = readFileSync(new URL('rejected.lua', import.meta.url), 'utf8');

/** Positions are texts, because Lua would round them when it writes them. */
type Calls = {
  add: {
    args: {
      webhooks: Omit<ToKeep, 'record'>[];
      notKept: RejectedWrite['notKept'];
      sources: string[];
      quota: RejectedQuota;
    };
    /** The quota of each of the sources. */
    reply: number[];
  };
  read: {
    args: { source: string; after: string };
    reply: [count: number, oldest: Buffer | null, newest: Buffer | null, notKept: Buffer, [Buffer, Buffer | null][]];
  };
  remove: { args: { source: string; position: string }; reply: number };
  removeAll: { args: { source: string }; reply: number };
  remains: {
    args: { space?: string; until: string };
    reply: [source: Buffer, count: number, goneMs: number, acceptedMs: number][];
  };
};

const positionIn = (digits: Buffer): number => Number(digits.toString());

export class RedisRejectedStore implements RejectedStore {
  readonly #shards: Shards;
  readonly #budget: Budget;
  readonly #script: PartitionScript;

  constructor(shards: Shards) {
    this.#shards = shards;
    this.#budget = new Budget(shards);
    this.#script = new PartitionScript(shards, SOURCE, 'evidence');
  }

  async add({ webhooks, notKept, sources: sharing }: RejectedWrite): Promise<ReadonlyMap<string, number>> {
    const sources = [...new Set(webhooks.map(({ source }) => source))];
    const heads = webhooks.map(({ record: _record, ...head }) => head);
    const args = { webhooks: heads, notKept, sources, quota: await this.#quota(sharing) };
    const quotas = await this.#run(
      'add',
      args,
      webhooks.map(({ record }) => record),
    );
    return new Map(sources.map((source, i) => [source, quotas[i] ?? 0]));
  }

  async read(source: string, after: number): ReturnType<RejectedStore['read']> {
    const [count, oldest, newest, json, webhooks] = await this.#run('read', { source, after: String(after) });
    const counted = JSON.parse(json.toString()) as Record<string, Omit<NotKept, 'reason'> | undefined>;
    return {
      count,
      oldest: oldest && positionIn(oldest),
      newest: newest && positionIn(newest),
      notKept: NOT_KEPT_REASONS.flatMap((reason) => (counted[reason] ? [{ reason, ...counted[reason] }] : [])),
      webhooks: webhooks.map(([position, record]) => ({ position: positionIn(position), record })),
    };
  }

  async remove(source: string, position: number): Promise<boolean> {
    return (await this.#run('remove', { source, position: String(position) })) > 0;
  }

  removeAll(source: string): Promise<number> {
    return this.#run('removeAll', { source });
  }

  async remains(space: string | null, untilMs: number): Promise<RejectedRemains> {
    const all = await this.#run('remains', { ...(space !== null && { space }), until: String(1_000 * (untilMs + 1)) });
    const sources = all
      .filter(([, count]) => count > 0)
      .map(([source, count]) => ({ name: space === null ? source.toString() : nameIn(source.toString()), count }));
    return {
      sources: sources.toSorted((a, b) => (a.name < b.name ? -1 : 1)),
      goneMs: Math.max(0, ...all.map(([, , goneMs]) => goneMs)),
      acceptedMs: Math.max(0, ...all.map(([, , , acceptedMs]) => acceptedMs)),
    };
  }

  async #quota(sources: number): Promise<RejectedQuota> {
    try {
      return rejectedQuotaFor((await this.#budget.masterOf(0)).memory, sources);
    } catch (error) {
      // Some providers refuse INFO.
      if (isRefusal(error as Error)) return rejectedQuotaFor({ usedBytes: 0, limitBytes: 0 }, sources);
      throw new ServiceFailure('store-unavailable', `the memory of Redis is unknown: ${reasonOf(error as Error)}`);
    }
  }

  async #run<K extends keyof Calls>(
    kind: K,
    args: Calls[K]['args'],
    records: readonly Buffer[] = [],
  ): Promise<Calls[K]['reply']> {
    const { keyspace } = this.#shards;
    const call = JSON.stringify({ kind, keys: rejectedKeys(keyspace), maxAgeMs: MAX_REJECTED_AGE_MS, ...args });
    const reply = await this.#script.runWithBytes(0, [partitionLockKey(keyspace, 0)], [call, ...records]);
    return reply as Calls[K]['reply'];
  }
}
