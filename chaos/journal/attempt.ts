// One request of a client and its outcome.

/**
 * The outcome for the client. `refused`: an error response (503, 507, 409 save-in-progress, 429 …); the item may still
 * exist. `unknown`: a timeout, a broken connection, or a 502 or 504 from nginx. `held`: a webhook that is
 * acknowledged without an id.
 */
export type Outcome =
  | { readonly kind: 'saved'; readonly id: string; readonly replayed: boolean }
  | { readonly kind: 'duplicate'; readonly id: string }
  | { readonly kind: 'held' }
  | { readonly kind: 'refused'; readonly status: number; readonly code: string }
  | { readonly kind: 'unknown'; readonly why: string };

/** Times are milliseconds since 1970 on a clock that never goes back. `n` counts from 0 in the order of sending. */
export type Attempt = {
  readonly n: number;
  readonly client: number;
  readonly content: string;
  readonly idempotencyKey: string | null;
  readonly sentAtMs: number;
  /** Null while there is no outcome; then the outcome is unknown. */
  readonly answeredAtMs: number | null;
  readonly outcome: Outcome;
};

/** Milliseconds since 1970 that never decrease, even if the clock changes. */
export const nowMs = (): number => performance.timeOrigin + performance.now();

const RETRYABLE: ReadonlySet<number> = new Set([408, 409, 425, 429]);

/** Whether a client can retry after this outcome. */
export function mayBeRetried(outcome: Outcome): boolean {
  if (outcome.kind === 'refused') return outcome.status >= 500 || RETRYABLE.has(outcome.status);
  return outcome.kind === 'unknown';
}
