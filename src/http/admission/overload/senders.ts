// How long the requests of a source or an API client may wait for their turn, see fair-scheduler.ts.
import type { FastifyReply, FastifyRequest } from 'fastify';
import { costOfBytes } from '../../../features/items/fair-queue.ts';
import type { Source } from '../../../features/sources/source.ts';
import { clientOf } from '../limits/rate-limit.ts';
import { TOO_MANY } from './refusals.ts';
import type { Sender, FairScheduler } from './fair-scheduler.ts';

/** Leaves time to hold the webhook before nginx takes the instance for dead. */
const MAX_WEBHOOK_WAIT_MS = 2_750;
/** After 4.5 s nginx sends a webhook again, and in the last round it waits 20 s. */
const MAX_BURST_WAIT_MS = 15_000;

export function senderOfSource({ name, senderRetries, timeoutMs }: Source, { canHold = false } = {}): Sender {
  // Its refused webhooks are lost, so it is refused last.
  const neverRetries = senderRetries === false;
  const maxWaitMs = Math.min(MAX_WEBHOOK_WAIT_MS, 0.45 * timeoutMs);
  const behindAfterMs = Math.min(neverRetries ? 1_500 : 1_000, 0.6 * maxWaitMs);
  return {
    key: `source:${name}`,
    weight: neverRetries ? 3 : 1,
    // In a lasting overload, a long queue costs memory and time, and helps only at the very end.
    maxBacklogMs: behindAfterMs / 3,
    maxWaitMs,
    burst: {
      behindAfterMs,
      // The rest of the timeout is for saving or holding it.
      maxWaitMs: Math.min(MAX_BURST_WAIT_MS, 0.75 * timeoutMs),
      // So early that a slow Redis alone never puts the source behind.
      maxStoreWaitMs: canHold ? behindAfterMs / 2 : null,
    },
    isUrgent: true,
  };
}

/** nginx waits 13 s for the response, so a save has at least six of them. */
export const senderOfClient = (request: Pick<FastifyRequest, 'caller' | 'ip'>): Sender => ({
  key: `client:${clientOf(request)}`,
  weight: 1,
  // Programs post hundreds of items at once, and a process that has just started is slow at first.
  minBacklog: 1_000,
  maxBacklogMs: 3_000,
  maxWaitMs: 7_000,
  isUrgent: false,
});

/** The held webhooks of all sources, which are never refused. The key is that of saves without a sender, see `senderOf`. */
export const HELD_WEBHOOKS: Sender = {
  key: '',
  weight: 1,
  maxBacklogMs: Infinity,
  maxWaitMs: Infinity,
  isUrgent: false,
};

/** Resolves when a request with a body of this size may begin. Throws `overloaded`. */
export async function awaitTurn(
  scheduler: FairScheduler,
  sender: Sender,
  bytes: number,
  { raw }: FastifyReply,
): Promise<void> {
  if ((await scheduler.take(sender, costOfBytes(bytes), () => raw.destroyed)) === 'refused') throw TOO_MANY;
}
