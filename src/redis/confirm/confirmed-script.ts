// Runs a script and confirms on the same connection that all required replicas have its writes.
import { hash } from 'node:crypto';
import type { Redis } from 'ioredis';
import { type AckRule, awaitConfirmation } from './acknowledgement.ts';
import { holdWrites, reconnect, sendHeld } from '../connection/connect.ts';
import { isRefusal, reasonOf, type UnconfirmedReason } from '../connection/faults.ts';

export type AckObserver = {
  acknowledged(durationSeconds: number, shard?: string): void;
  unconfirmed(reason: UnconfirmedReason, shard?: string): void;
};

/** Where a script runs. WAIT covers only the writes of this connection and delays later commands. */
export type ConfirmingConnection = {
  readonly redis: Redis;
  readonly ackRule: AckRule;
  /** The name of its shard in a Redis Cluster. */
  readonly shard?: string | undefined;
  /** Gets the errors of Redis that a retry will not cure. */
  readonly onRefusal?: (error: Error) => void;
};

export type ScriptCall = {
  readonly keys: readonly string[];
  readonly args: readonly (string | Buffer)[];
  /** The strings of the reply come as buffers. */
  readonly wantsBytes?: boolean;
};

/**
 * `confirmed`: the script ran, and all required replicas have its writes. `unknown`: if `mayHaveRun`, its writes may exist,
 * and may be lost.
 */
export type ScriptResult =
  | { readonly kind: 'confirmed'; readonly reply: unknown }
  | { readonly kind: 'unknown'; readonly reason: UnconfirmedReason; readonly mayHaveRun: boolean };

function unknown(reason: UnconfirmedReason, mayHaveRun: boolean): ScriptResult {
  return { kind: 'unknown', reason, mayHaveRun };
}

/** Also reports a refusal, because clients see only a timeout. */
function reasonAt({ onRefusal }: ConfirmingConnection, error: Error): UnconfirmedReason {
  if (isRefusal(error)) onRefusal?.(error);
  return reasonOf(error);
}

export class ConfirmedScript {
  readonly #source: string;
  readonly #sha1: string;
  readonly #observer: AckObserver;

  /** The script must always write, because WAIT confirms nothing without a write. */
  constructor(source: string, observer: AckObserver) {
    this.#source = source;
    this.#sha1 = hash('sha1', source);
    this.#observer = observer;
  }

  /** Never throws if Redis fails. */
  async run(at: ConfirmingConnection, call: ScriptCall): Promise<ScriptResult> {
    let result = await this.#send(at, call);
    if (result.kind === 'unknown' && result.reason === 'noscript') {
      // After a failover or SCRIPT FLUSH, the script is missing and did not run.
      result = await at.redis.script('LOAD', this.#source).then(
        () => this.#send(at, call),
        (error: Error) => unknown(reasonAt(at, error), false),
      );
    }
    if (result.kind === 'unknown') this.#observer.unconfirmed(result.reason, at.shard);
    return result;
  }

  /** Uses EVALSHA directly, because ioredis would repeat a missing script after the WAIT. */
  async #send(at: ConfirmingConnection, { keys, args, wantsBytes }: ScriptCall): Promise<ScriptResult> {
    const { redis, ackRule, shard } = at;
    const attempt = ackRule(redis);
    if (typeof attempt === 'string') return unknown(attempt, false);
    const startedMs = performance.now();
    holdWrites(redis);
    const words = [this.#sha1, keys.length, ...keys, ...args] as const;
    const script = wantsBytes ? redis.callBuffer('evalsha', ...words) : redis.evalsha(...words);
    const send = (commands: typeof attempt.commands): Promise<unknown[]> =>
      Promise.all(commands.map(([name, ...rest]) => redis.call(name, ...rest)));
    const proof = send(attempt.commands);
    sendHeld(redis);
    // If the script has failed, do not wait for replicas: they cannot change the result.
    const confirm = (replies: readonly unknown[]): Promise<UnconfirmedReason | null> =>
      script.then(
        () => awaitConfirmation(attempt, replies, send),
        () => attempt.judge(replies),
      );
    const [ran, judged] = await Promise.allSettled([script, proof.then(confirm)]);
    const doubt = judged.status === 'fulfilled' ? judged.value : reasonAt(at, judged.reason as Error);
    // Disconnect at once, or every retry would reach the same node.
    if (doubt === 'other_master' || doubt === 'not_master') reconnect(redis);
    if (ran.status === 'rejected') {
      const reason = reasonAt(at, ran.reason as Error);
      return unknown(reason, reason !== 'noscript' && reason !== 'oom');
    }
    if (doubt !== null) return unknown(doubt, true);
    this.#observer.acknowledged((performance.now() - startedMs) / 1_000, shard);
    return { kind: 'confirmed', reply: ran.value };
  }
}

/**
 * A script that also decides while Redis is full. It then gets `1` as the last argument, and must write nothing that needs
 * room.
 */
export class ScriptWhenFull {
  readonly #script: ConfirmedScript;
  readonly #whenFull: ConfirmedScript;

  constructor(source: string, observer: AckObserver) {
    this.#script = new ConfirmedScript(source, observer);
    // Redis 7.0 and later. Without this line, scripts may use keys of several slots, see save-items.lua.
    this.#whenFull = new ConfirmedScript(`#!lua flags=allow-oom,allow-cross-slot-keys\n${source}`, observer);
  }

  /** See `ConfirmedScript.run`. */
  async run(at: ConfirmingConnection, call: ScriptCall): Promise<ScriptResult> {
    const result = await this.#script.run(at, call);
    if (result.kind === 'confirmed' || result.reason !== 'oom') return result;
    return this.#whenFull.run(at, { ...call, args: [...call.args, '1'] });
  }
}
