// The `rateLimit` of each source.
import type { Source } from '../../../features/sources/source.ts';
import { OverLimit } from '../limits/rate-limit.ts';
import { TokenBuckets } from '../limits/token-buckets.ts';

export class SourceLimits {
  /** By name, because a change of any source makes new objects of all. */
  readonly #limits = new Map<string, { readonly rule: string; readonly buckets: TokenBuckets }>();

  /** Counts a verified webhook. Returns its problem if it is over the limit. */
  take({ name, rateLimit }: Source, nowMs: number): OverLimit | null {
    if (rateLimit === null) return null;
    const rule = `${rateLimit.perSecond} a second, and ${rateLimit.burst} at once`;
    let limit = this.#limits.get(name);
    if (limit?.rule !== rule)
      this.#limits.set(name, (limit = { rule, buckets: new TokenBuckets({ ...rateLimit, maxKeys: 1 }) }));
    const { waitMs } = limit.buckets.take(name, nowMs);
    if (waitMs === 0) return null;
    return new OverLimit(`too many webhooks: the rateLimit of this source allows ${rule}`, Math.ceil(waitMs / 1_000));
  }
}
