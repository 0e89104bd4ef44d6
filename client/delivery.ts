// One item of a subscription while it is handled, and what becomes of it.
import type { Freshness, Item } from './contract.ts';

/** The limits of the service. It would reject a report beyond them, with all others of the same request. */
const MAX_PAUSE_SECONDS = 2_592_000;
const MAX_ERROR_LENGTH = 500;

/** @internal */
export type Report = {
  readonly kind: 'done' | 'retry' | 'park' | 'release';
  readonly details?: { readonly afterSeconds?: number; readonly error?: string };
  /** No worker gets any item of the subscription for this long. */
  readonly pauseSeconds?: number;
  /** The error of an attempt that does not count. */
  readonly postponedBy?: string;
};

/**
 * What the timeline of the item shows of an attempt.
 * @internal
 */
export type Measured = { readonly durationMs: number; readonly status?: number; readonly answer?: string };

/**
 * An entry of the response to a pull.
 * @internal
 */
export type Given<I> = {
  readonly receipt: string;
  readonly attempt: number;
  readonly leasedUntil: string;
  readonly redelivered?: boolean;
  readonly freshness?: Freshness;
  readonly outdatedBy?: string;
  readonly item: I;
};

export class Delivery<I = Item> {
  readonly subscription: string;
  readonly item: I;
  /** 1 for the first one. */
  readonly attempt: number;
  /** Whether a worker has tried the item before, also in an attempt that did not count. */
  readonly redelivered: boolean;
  /** Null unless the subscription has `outdated`. Do not overwrite your data with an item that is `outdated`. */
  readonly freshness: Freshness | null;
  /** If it is outdated: the id of the item with the higher version. */
  readonly outdatedBy: string | null;
  /** @internal */
  readonly receipt: string;
  /** @internal */
  report: Report = { kind: 'done' };
  /** @internal */
  measured: Measured | null = null;
  /** @internal When its handler began. */
  startedMs: number | null = null;
  readonly #lost = new AbortController();

  /** @internal */
  constructor(subscription: string, given: Given<I>) {
    this.subscription = subscription;
    this.item = given.item;
    this.attempt = given.attempt;
    // The service marks only what it takes as a due retry, but an item can also have attempts when its turn comes.
    this.redelivered = given.redelivered ?? given.attempt > 1;
    this.freshness = given.freshness ?? null;
    this.outdatedBy = given.outdatedBy ?? null;
    this.receipt = given.receipt;
  }

  /** Aborted when the item is no longer yours: `timeLimitSeconds` is over, or this worker was silent for too long. */
  get signal(): AbortSignal {
    return this.#lost.signal;
  }

  /**
   * The item comes again, by default after the pause of the subscription. `afterSeconds` is rounded up, and is at most 30
   * days. `error` can be a text or anything that was thrown.
   */
  retry({ afterSeconds, error }: { readonly afterSeconds?: number; readonly error?: unknown } = {}): void {
    const seconds = wholeSeconds(afterSeconds);
    this.report = {
      kind: 'retry',
      details: {
        ...(seconds === null ? {} : { afterSeconds: seconds }),
        ...(error === undefined ? {} : { error: textOf(error) }),
      },
    };
  }

  /** Sets the item aside until somebody retries or drops it. `error` can be a text or anything that was thrown. */
  park(error: unknown): void {
    this.report = { kind: 'park', details: { error: textOf(error ?? '') } };
  }

  /** Gives the item back: somebody else gets it at once or after `afterSeconds`, and the attempt does not count. */
  release({ afterSeconds }: { readonly afterSeconds?: number } = {}): void {
    const seconds = wholeSeconds(afterSeconds);
    this.report = seconds === null ? { kind: 'release' } : { kind: 'release', details: { afterSeconds: seconds } };
  }

  /** @internal */
  lose(reason: string): void {
    this.#lost.abort(new Error(reason));
  }
}

/** Null if it is no number, such as the result of a missing Retry-After. A time in the past is 0. */
function wholeSeconds(given: unknown): number | null {
  const seconds = given === null ? Number.NaN : Number(given);
  return Number.isNaN(seconds) ? null : Math.min(MAX_PAUSE_SECONDS, Math.max(0, Math.ceil(seconds)));
}

const textOf = (error: unknown): string => describe(error).slice(0, MAX_ERROR_LENGTH);

function describe(error: unknown): string {
  try {
    if (typeof error !== 'object' || error === null) return String(error);
    const { message } = error as { readonly message?: unknown };
    if (typeof message === 'string' && message !== '') return message;
    return error instanceof Error ? error.name : (JSON.stringify(error) ?? '');
  } catch {
    return 'an error that cannot be shown as text';
  }
}
