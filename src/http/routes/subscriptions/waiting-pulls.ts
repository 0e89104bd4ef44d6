// Ends pulls that wait for an item: when the client is gone, its API key is revoked, or the instance shuts down.
import type { FastifyReply, FastifyRequest } from 'fastify';
import { ClientSlots } from '../../admission/limits/client-slots.ts';
import { clientOf } from '../../admission/limits/rate-limit.ts';
import { ProblemError } from '../../server/response/problems.ts';
import type { SubscriptionRouteDeps } from './deps.ts';

/** Each takes a connection and a few kilobytes. */
export const MAX_PULLS = 2_000;
const CHECK_INTERVAL_MS = 500;

type Pull = { readonly request: FastifyRequest; readonly end: AbortController };

export class WaitingPulls {
  readonly #deps: Pick<SubscriptionRouteDeps, 'keys' | 'readiness'>;
  readonly #pulls = new Set<Pull>();
  readonly #slots = new ClientSlots(MAX_PULLS);
  #timer: NodeJS.Timeout | undefined;

  constructor(deps: Pick<SubscriptionRouteDeps, 'keys' | 'readiness'>) {
    this.#deps = deps;
  }

  /** Runs a pull with a signal that ends it. Rejects it if too many are waiting. */
  async run<T>(request: FastifyRequest, reply: FastifyReply, pull: (signal: AbortSignal) => Promise<T>): Promise<T> {
    const leave = this.#slots.take(clientOf(request));
    if (leave === null)
      throw new ProblemError(
        'overloaded',
        `an instance has at most ${MAX_PULLS} waiting pulls, and a client three quarters of them`,
      );
    const one: Pull = { request, end: new AbortController() };
    const abort = (): void => one.end.abort();
    reply.raw.once('close', abort);
    this.#pulls.add(one);
    this.#endAbandoned([one]);
    this.#timer ??= setInterval(() => this.#endAbandoned(this.#pulls), CHECK_INTERVAL_MS).unref();
    try {
      return await pull(one.end.signal);
    } finally {
      reply.raw.removeListener('close', abort);
      this.#pulls.delete(one);
      leave();
      if (this.#pulls.size === 0) {
        clearInterval(this.#timer);
        this.#timer = undefined;
      }
    }
  }

  /** During a shutdown, clients continue at another instance. */
  #endAbandoned(pulls: Iterable<Pull>): void {
    const { keys, readiness } = this.#deps;
    for (const { request, end } of pulls) {
      if (readiness.isDraining || keys?.isStillValid(request.caller) === false) end.abort();
    }
  }
}
