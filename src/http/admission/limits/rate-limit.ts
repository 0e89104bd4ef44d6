// Limits each client: requests and items per second, and concurrent requests. Counts in memory, because a call to Redis would
// cost more than the request.
import { setTimeout } from 'node:timers/promises';
import { setMaxListeners } from 'node:events';
import { isIPv6 } from 'node:net';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import ipaddr from 'ipaddr.js';
import type { RulesOfClient } from '../../../features/auth/client-rules.ts';
import type { RateRule } from '../../../lib/json-file/rate-rule.ts';
import type { Check } from '../../server/checks.ts';
import { ProblemError } from '../../server/response/problems.ts';
import { ClientSlots } from './client-slots.ts';
import { MAX_TRACKED_CLIENTS } from '../../server/limits.ts';
import { TokenBuckets } from './token-buckets.ts';

type RateLimitOptions = {
  /** Requests and items per second from one client to this instance; null for no limit. */
  readonly perSecond: number | null;
  readonly burst: number;
  /** Concurrent requests of one client; null for no limit. */
  readonly maxConcurrent: number | null;
  /** The `rateLimit` of a client replaces `perSecond` and `burst`. */
  readonly clientRules?: RulesOfClient;
  /** Monotonic. */
  readonly nowMs: () => number;
};

/** A request over a limit that the operator has set. Nothing is wrong with the request itself. */
export class OverLimit extends ProblemError {
  constructor(detail: string, retryAfterSeconds: number) {
    super('rate-limited', detail, { headers: { 'retry-after': String(retryAfterSeconds) } });
  }
}

/** A rule with its buckets, and the texts of its responses. */
function rateOf({ perSecond, burst }: RateRule, maxKeys: number) {
  const buckets = new TokenBuckets({ perSecond, burst, maxKeys });
  return {
    perSecond,
    buckets,
    policy: `"default";q=${burst};w=${seconds(buckets.fillMs)}`,
    refusal: `too many requests and items from this client; the limit is ${perSecond} a second, and ${burst} at once`,
  };
}
type Rate = ReturnType<typeof rateOf>;

export class RateLimit {
  readonly #usual: Rate | null;
  /** By name, because a change of any client makes new rules of all. */
  readonly #own = new Map<string, Rate>();
  readonly #clientRules: RulesOfClient | undefined;
  readonly #running: ClientSlots | null;
  readonly #nowMs: () => number;
  readonly #tooManyRunning: string;
  readonly #end = new AbortController();

  constructor({ perSecond, burst, maxConcurrent, clientRules, nowMs }: RateLimitOptions) {
    this.#usual = perSecond === null ? null : rateOf({ perSecond, burst }, MAX_TRACKED_CLIENTS);
    this.#clientRules = clientRules;
    this.#running = maxConcurrent === null ? null : new ClientSlots(Infinity, maxConcurrent);
    this.#nowMs = nowMs;
    this.#tooManyRunning = `too many concurrent requests from this client; the limit is ${maxConcurrent}`;
    // Each waiting line adds a listener.
    setMaxListeners(0, this.#end.signal);
  }

  /** Accepts a request or throws `rate-limited`. */
  admit(request: FastifyRequest, reply: FastifyReply): void {
    const rate = this.#rateFor(request);
    if (rate !== null) {
      const { buckets, policy, refusal } = rate;
      const { remaining, waitMs } = buckets.take(clientOf(request), this.#nowMs());
      // draft-ietf-httpapi-ratelimit-headers-10, sections 3 and 4.
      const resetSeconds = seconds(waitMs > 0 ? waitMs : buckets.fillMs / buckets.burst);
      void reply.header('ratelimit-policy', policy);
      void reply.header('ratelimit', `"default";r=${remaining};t=${resetSeconds}`);
      if (waitMs > 0) throw new OverLimit(refusal, resetSeconds);
    }
    if (this.#running === null) return;
    const leave = this.#running.take(clientOf(request));
    if (leave === null) throw new OverLimit(this.#tooManyRunning, 1);
    reply.raw.once('close', leave);
  }

  #rateFor({ caller }: FastifyRequest): Rate | null {
    const rule = caller && this.#clientRules?.(caller.client)?.rateLimit;
    if (!rule) return this.#usual;
    let rate = this.#own.get(caller.client);
    if (rate?.perSecond !== rule.perSecond || rate.buckets.burst !== rule.burst)
      this.#own.set(caller.client, (rate = rateOf(rule, 1)));
    return rate;
  }

  /** Waits until the client is below the limit again, see `charge`. Never rejects. */
  async pause(waitMs: number): Promise<void> {
    await setTimeout(waitMs, undefined, { signal: this.#end.signal }).catch(() => {});
  }

  /** Counts an item of an accepted request. Returns how many milliseconds its client is over the limit. */
  charge(request: FastifyRequest): number {
    return this.#rateFor(request)?.buckets.charge(clientOf(request), this.#nowMs()) ?? 0;
  }

  /** Ends all waiting, so that started requests finish before the shutdown. */
  release(): void {
    this.#end.abort();
  }
}

/** Limits all requests except probes. Call it after `authenticate`, which identifies the client. */
export function limitRate(app: FastifyInstance, limit: RateLimit | null): Check | null {
  if (limit === null) return null;
  app.addHook('preClose', (done) => {
    limit.release();
    done();
  });
  return (request, reply) => {
    if (request.routeOptions.config.isProbe !== true) limit.admit(request, reply);
  };
}

/** The client of the API key, or else the address. Names of clients contain no colon. */
export function clientOf({ caller, ip }: Pick<FastifyRequest, 'caller' | 'ip'>): string {
  return caller === null ? `ip:${networkOf(ip)}` : caller.client;
}

/** The IPv4 address, or the /64 network of an IPv6 address, which usually belongs to one customer. */
export function networkOf(ip: string): string {
  if (!isIPv6(ip)) return ip;
  const mapped = /^::ffff:(\d+\.\d+\.\d+\.\d+)$/i.exec(ip)?.[1];
  if (mapped !== undefined) return mapped;
  // The library rejects some zones that Node accepts, such as `%br-1`.
  const { parts } = ipaddr.IPv6.parse(ip.replace(/%.*/, ''));
  const network = parts.slice(0, 4).map((part) => part.toString(16));
  return network.join(':');
}

export function tooMany(what: string, retryAfterSeconds: number): ProblemError {
  return new ProblemError('rate-limited', `${what} from this client`, {
    headers: { 'retry-after': String(retryAfterSeconds) },
  });
}

const seconds = (ms: number): number => Math.max(1, Math.ceil(ms / 1_000));
