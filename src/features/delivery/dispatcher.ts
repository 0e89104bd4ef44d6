// Gives items to workers, and takes their receipts back.
import type { ItemPosition } from '../../model/log-id.ts';
import type { Deliveries, Delivery, SettleOptions, SettleOutcome, Settlement, TakeOptions } from './deliveries.ts';
import { readReceipt, type Receipted as Proven, receiptOf } from './receipt.ts';
import { isHopeless, isLastAttempt, pauseAfter } from './retry-rules.ts';
import type { SubscriptionConfig } from './subscription-file.ts';

export type Receipted = Delivery & { readonly receipt: string };

/** What a worker has measured, and what its endpoint has answered. */
export type AttemptDetails = {
  readonly durationMs?: number | undefined;
  readonly status?: number | undefined;
  readonly answer?: string | undefined;
  /** Of a push, see `requestDigestOf`. */
  readonly requestDigest?: string | undefined;
};

/** What a worker reports. Without `afterMs`, the subscription decides when an item comes again. */
export type Report = { readonly receipt: string; readonly details?: AttemptDetails } & (
  | { readonly disposition: 'done' }
  | { readonly disposition: 'release'; readonly afterMs?: number | undefined; readonly reason?: string | undefined }
  | { readonly disposition: 'retry'; readonly afterMs?: number | undefined; readonly reason: string }
  | { readonly disposition: 'park'; readonly reason: string }
  | { readonly disposition: 'extend'; readonly leaseMs?: number | undefined }
);

/** `invalid`: the receipt is not one of this subscription. */
export type ReportOutcome = SettleOutcome | 'invalid';

/** An attempt that a worker has made, even if its report comes too late to change anything. */
export type EndedAttempt = {
  readonly position: ItemPosition;
  readonly receipt: string;
  readonly attemptNumber: number;
  readonly result: 'delivered' | 'failed' | 'parked' | 'postponed';
  readonly error: string | null;
  readonly details: AttemptDetails | undefined;
};

type Checked = { readonly settlement: Settlement; readonly ended: EndedAttempt | null };

const RESULTS = { done: 'delivered', retry: 'failed', park: 'parked', release: 'postponed' } as const;

type Deps = {
  readonly deliveries: Deliveries;
  /** Gets every report. A later one replaces what was said about its attempt. Must not throw. */
  readonly onReported?: (subscription: SubscriptionConfig, reported: readonly EndedAttempt[]) => void;
  /** Gets an attempt once, when its report has ended it in the store. Must not throw. */
  readonly onEnded?: (subscription: SubscriptionConfig, ended: readonly EndedAttempt[]) => void;
  /** The time of day. */
  readonly nowMs: () => number;
  readonly random: () => number;
};

/** How long a pull goes on after it has found only items to park. The next one continues. */
const MAX_PARKING_MS = 15_000;

const parkedForSilence = ({ attempt, attemptNumber }: Delivery): Settlement => ({
  attempt,
  disposition: 'park',
  reason: `no response from a worker in ${attemptNumber - 1} attempts`,
  isUntried: true,
});

export class Dispatcher {
  readonly #deps: Deps;
  #secret: Promise<Buffer> | null = null;

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  /** Takes items, and parks those whose workers never respond; see `Deliveries.take`. */
  async take(subscription: SubscriptionConfig, options: TakeOptions): Promise<readonly Receipted[]> {
    const { deliveries, nowMs } = this.#deps;
    const secret = await this.#receiptSecret();
    const startedMs = performance.now();
    for (;;) {
      const waitMs = Math.max(0, options.waitMs - (performance.now() - startedMs));
      const taken = await deliveries.take(subscription, { ...options, waitMs });
      const hopeless = taken.filter((delivery) => isHopeless(subscription, delivery, nowMs()));
      // If this fails, they are due again after their lease.
      if (hopeless.length > 0) await deliveries.settle(subscription, hopeless.map(parkedForSilence)).catch(() => {});
      const kept = taken.filter((delivery) => !hopeless.includes(delivery));
      if (kept.length === 0 && hopeless.length > 0 && performance.now() - startedMs < MAX_PARKING_MS) continue;
      return kept.map((delivery) => ({ ...delivery, receipt: receiptOf(delivery, subscription.name, secret) }));
    }
  }

  /** Settles items. The outcomes are in the same order; see `Deliveries.settle`. */
  async report(
    subscription: SubscriptionConfig,
    reports: readonly Report[],
    options?: SettleOptions,
  ): Promise<readonly ReportOutcome[]> {
    if (reports.length === 0) return [];
    const secret = await this.#receiptSecret();
    const { deliveries, onReported = () => {}, onEnded = () => {} } = this.#deps;
    const checked = reports.map((report) => this.#check(subscription, report, secret));
    const valid = checked.filter((one) => one !== null);
    // First, so that whoever sees a failure finds its answer.
    onReported(
      subscription,
      valid.flatMap(({ ended }) => ended ?? []),
    );
    const settlements = valid.map(({ settlement }) => settlement);
    // A worker sends a report again if the pull that carried it is cut off.
    const repeated = new Set<number>();
    const onRepeated = (index: number): void => void repeated.add(index);
    const outcomes =
      valid.length === 0 ? [] : await deliveries.settle(subscription, settlements, { ...options, onRepeated });
    valid.forEach(({ ended }, i) => {
      if (ended?.result === 'parked' && outcomes[i] !== 'settled')
        onReported(subscription, [{ ...ended, result: 'failed' }]);
    });
    onEnded(
      subscription,
      valid.flatMap(({ ended }, i) => (repeated.has(i) || outcomes[i] === 'taken-over' ? [] : (ended ?? []))),
    );
    let next = 0;
    return checked.map((one) => (one === null ? 'invalid' : (outcomes[next++] ?? 'taken-over')));
  }

  /** Null for a receipt that is not valid. */
  #check(subscription: SubscriptionConfig, report: Report, secret: Buffer): Checked | null {
    const { receipt, details } = report;
    const receipted = readReceipt(receipt, subscription.name, secret);
    if (receipted === null) return null;
    const settlement = this.#settlement(subscription, report, receipted);
    const { disposition, attempt } = settlement;
    const error = ('reason' in report ? report.reason : null) ?? null;
    if (disposition === 'extend' || (disposition === 'release' && error === null)) return { settlement, ended: null };
    const position = this.#deps.deliveries.itemOf(attempt);
    const { attemptNumber } = receipted;
    return { settlement, ended: { position, receipt, attemptNumber, result: RESULTS[disposition], error, details } };
  }

  #settlement(subscription: SubscriptionConfig, report: Report, receipted: Proven): Settlement {
    const { attempt, attemptNumber } = receipted;
    switch (report.disposition) {
      case 'done':
        return { attempt, disposition: 'done' };
      case 'release':
        return { attempt, disposition: 'release', afterMs: report.afterMs };
      case 'extend':
        return { attempt, disposition: 'extend', leaseMs: report.leaseMs ?? subscription.leaseMs };
      case 'park':
        return { attempt, disposition: 'park', reason: report.reason };
      case 'retry': {
        const { reason, afterMs = pauseAfter(subscription, attemptNumber, this.#deps.random()) } = report;
        return isLastAttempt(subscription, receipted, this.#deps.nowMs())
          ? { attempt, disposition: 'park', reason }
          : { attempt, disposition: 'retry', afterMs, reason };
      }
    }
  }

  #receiptSecret(): Promise<Buffer> {
    this.#secret ??= this.#deps.deliveries.receiptSecret().catch((error: unknown) => {
      this.#secret = null;
      throw error;
    });
    return this.#secret;
  }
}
