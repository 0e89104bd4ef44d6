// Runs a batch of calls in the script that hands out items and keeps what became of them.
import { readFileSync } from 'node:fs';
import { randomUUID } from 'node:crypto';
import { type AckObserver, ConfirmedScript } from '../../../redis/confirm/confirmed-script.ts';
import { reasonOf, type UnconfirmedReason } from '../../../redis/connection/faults.ts';
import { withIds } from '../../../redis/data/ids-in-lua.ts';
import {
  countsKey,
  givenKey,
  itemsKey,
  keyLine,
  partitionLockKey,
  sentinelLockKey,
  subscriptionsKey,
} from '../../../redis/data/keys.ts';
import type { Shard, Shards } from '../../../redis/data/shards.ts';
import type { News } from './delivery-calls.ts';

/**
 * Each file uses only the exports of those before it. Lua allows 200 local names at a time, so a file with few exports keeps
 * its other names in `do … end`.
 */
const FILES = [
  'logs',
  'clock',
  'parts',
  'outcomes',
  'states',
  'versions',
  'sweep',
  'delay',
  'rate',
  'take',
  'settle',
  'compare',
  'overtake',
  'manage',
  'expiry',
  'report',
];
const textOf = (name: string): string => readFileSync(new URL(`${name}.lua`, import.meta.url), 'utf8');
/** A full Redis still delivers. Calls use the keys of several partitions, see save-items.lua. */
const sourceOf = (files: readonly string[], calls = ''): string =>
  withIds(['#!lua flags=allow-oom,allow-cross-slot-keys', ...files.map(textOf), calls, textOf('run')].join('\n'));
export const SOURCE = sourceOf(FILES);
/** Each run defines all functions of its script again. So the usual calls have one without the files after theirs. */
const SHORT_SOURCE = sourceOf(FILES.slice(0, FILES.indexOf('settle') + 1));
const USUAL_CALL = /^\{"kind":"(?:take|settle)"/;

type DeliveryReplies =
  | {
      readonly kind: 'confirmed';
      /** The clock of Redis. */
      readonly nowMs: number;
      /** Of the first calls. The budget of the script was spent before the others, and they have not run. */
      readonly replies: readonly unknown[];
      readonly news: readonly [subscription: string, news: News][];
    }
  | {
      readonly kind: 'unknown';
      readonly reason: UnconfirmedReason;
      /** The number of the batch if it may have run, else null. */
      readonly mayHaveRun: number | null;
    };

/** No name of a subscription or a space has an exclamation mark. */
export const isError = (reply: unknown): reply is [string, string] => Array.isArray(reply) && reply[0] === '!error';

export class DeliveryScript {
  readonly #shards: Shards;
  readonly #script: ConfirmedScript;
  readonly #shortScript: ConfirmedScript;
  readonly #maxWaiting: number;
  /** Names this process in the record of what it was given. */
  readonly #instance = randomUUID();
  #batches = 0;

  /** `furtherCalls` is Lua that adds functions to `run`, as a migration does. */
  constructor(shards: Shards, observer: AckObserver, maxWaiting: number, furtherCalls?: string) {
    this.#shards = shards;
    this.#script = new ConfirmedScript(furtherCalls === undefined ? SOURCE : sourceOf(FILES, furtherCalls), observer);
    this.#shortScript = new ConfirmedScript(SHORT_SOURCE, observer);
    this.#maxWaiting = maxWaiting;
  }

  /** `calls` are JSON. They run one after the other; the reply of a failed one is `['!error', text]`. */
  async run(shard: Shard, calls: readonly string[], at = shard.deliveries): Promise<DeliveryReplies> {
    const batch = ++this.#batches;
    let args: string[];
    try {
      const { logs, given, clock } = this.#keysAt(shard);
      args = [logs, given, calls.join('\n'), String(batch), String(this.#maxWaiting), clock];
    } catch (error) {
      // The layout of the data is not known yet.
      return { kind: 'unknown', reason: reasonOf(error as Error), mayHaveRun: null };
    }
    const script = calls.every((call) => USUAL_CALL.test(call)) ? this.#shortScript : this.#script;
    const result = await script.run(at, { keys: [], args });
    if (result.kind === 'unknown') return { ...result, mayHaveRun: result.mayHaveRun ? batch : null };
    const [nowMs, replies, news] = result.reply as [number, unknown[], [string, News][]];
    return { kind: 'confirmed', nowMs, replies, news };
  }

  #keysAt(shard: Shard): { readonly logs: string; readonly given: string; readonly clock: string } {
    const { keyspace, isCluster } = this.#shards;
    const partitions = this.#shards.partitionsOf(shard);
    const logs = partitions.map((partition) =>
      keyLine([
        String(partition),
        isCluster ? partitionLockKey(keyspace, partition) : sentinelLockKey(keyspace),
        itemsKey(keyspace, partition),
        countsKey(keyspace, partition),
        subscriptionsKey(keyspace, partition),
      ]),
    );
    return {
      logs: logs.join('\n'),
      given: givenKey(keyspace, partitions[0] ?? 0, this.#instance),
      clock: isCluster ? '' : countsKey(keyspace, 0),
    };
  }
}
