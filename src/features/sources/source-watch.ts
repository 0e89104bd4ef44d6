// Notices what goes wrong with a source although every webhook gets a response.
import { hash } from 'node:crypto';
import type { Webhook } from './webhook.ts';
import type { Source } from './source.ts';

type WatchDeps = {
  /** A webhook was a duplicate, although it may be another event. */
  readonly repeated: (source: string) => void;
  readonly accepted: (source: string, atMs: number) => void;
  readonly warn: (source: string, problem: string) => void;
  /** Milliseconds since 1970. */
  readonly dateMs: () => number;
};

/** An item that a webhook saved or found. */
type Found = {
  readonly id: string;
  readonly isDuplicate: boolean;
  readonly differs: boolean;
};

const HOUR_MS = 3_600_000;
/** Senders repeat an event sometimes even after a success. */
const MAX_REPEATS = 5;
const MAX_REJECTED = 5;
/** Acknowledged items in each of two maps, at about 100 bytes each. */
const MAX_ITEMS = 5_000;
/** Headers that differ for each webhook or event, but not those of proxies. */
const OF_WEBHOOK = /(?:^|[-_])(?:id|uuid|guid|delivery|number|time|timestamp|signature)$/;
const OF_PROXY = /^(?:x-)?(?:request|attempt|correlation|trace|amzn-trace|b3|client|real|forwarded)/;

/** Setting a gauge takes longer than the rest of `accepted`. */
const REPORT_EVERY_MS = 1_000;

type State = Record<
  'repeats' | 'repeatedMs' | 'rejected' | 'rejectedMs' | 'reportedMs' | 'acceptedMs' | 'wrongMs',
  number
> & { wrongReason?: string };
type Finding = {
  readonly kind: 'source-loses-events' | 'source-rejections';
  readonly name: string;
  readonly text: string;
};

export class SourceWatch {
  readonly #deps: WatchDeps;
  readonly #states = new Map<string, State>();
  /** What the last acknowledged webhook of an item said about itself, by source and item. */
  #marks = new Map<string, string>();
  /** The same for those before. Removing single entries would cost more than the rest of this class. */
  #olderMarks = new Map<string, string>();

  constructor(deps: WatchDeps) {
    this.#deps = deps;
  }

  /** Call it before the response. `found` has the items of the webhook. */
  accepted(source: Source, webhook: Pick<Webhook, 'headers'>, found: readonly Found[]): void {
    const atMs = this.#deps.dateMs();
    const state = this.#stateOf(source.name);
    if (!(atMs - state.reportedMs < REPORT_EVERY_MS)) {
      state.reportedMs = atMs;
      this.#deps.accepted(source.name, atMs);
    }
    state.rejected = state.wrongMs = 0;
    state.acceptedMs = atMs;
    if (source.hasEventId || webhook.headers['webhook-id'] !== undefined || webhook.headers['svix-id'] !== undefined)
      return;
    // Senders that group their events repeat them in other webhooks.
    const mark = source.items === null ? markOf(webhook) : 'grouped';
    // A sender does not repeat what was acknowledged. If it seems to, these are different events.
    const isRepeat = found.map((item) => this.#isRepeat(`${source.name} ${item.id}`, mark, item)).includes(true);
    if (!isRepeat) return;
    this.#deps.repeated(source.name);
    state.repeats = atMs - state.repeatedMs > HOUR_MS ? 1 : state.repeats + 1;
    state.repeatedMs = atMs;
    if (state.repeats === MAX_REPEATS) this.#deps.warn(source.name, REPEATS);
  }

  /** A webhook had a wrong signature or body. */
  rejected(source: string): void {
    const state = this.#stateOf(source);
    state.rejectedMs = this.#deps.dateMs();
    if (++state.rejected === MAX_REJECTED) this.#deps.warn(source, REJECTED);
  }

  /** Earlier rejections say nothing about the new secrets. */
  secretsChanged(source: string): void {
    Object.assign(this.#stateOf(source), { rejected: 0, wrongMs: 0 });
  }

  signatureWasWrong(source: string, reason: string): void {
    Object.assign(this.#stateOf(source), { wrongMs: this.#deps.dateMs(), wrongReason: reason });
  }

  /** The sources that got a wrong signature after this time, and accepted nothing since. */
  withWrongSignature(sinceMs: number): { name: string; reason: string }[] {
    return [...this.#states].flatMap(([name, { wrongMs, wrongReason: reason = '' }]) =>
      wrongMs > sinceMs ? [{ name, reason }] : [],
    );
  }

  /** When it accepted its last webhook here; 0 if never. */
  acceptedMs(source: string): number {
    return this.#states.get(source)?.acceptedMs ?? 0;
  }

  /** One sentence for each source with a problem. */
  get problems(): Finding[] {
    const sinceMs = this.#deps.dateMs() - HOUR_MS;
    return [...this.#states].flatMap(([name, { repeats, repeatedMs, rejected, rejectedMs }]) => [
      ...(repeats >= MAX_REPEATS && repeatedMs > sinceMs
        ? [{ kind: 'source-loses-events' as const, name, text: `Source ${name}: ${REPEATS}` }]
        : []),
      ...(rejected >= MAX_REJECTED && rejectedMs > sinceMs
        ? [{ kind: 'source-rejections' as const, name, text: `Source ${name}: ${REJECTED}` }]
        : []),
    ]);
  }

  #stateOf(source: string): State {
    let state = this.#states.get(source);
    if (state === undefined) {
      state = { repeats: 0, repeatedMs: 0, rejected: 0, rejectedMs: 0, reportedMs: 0, acceptedMs: 0, wrongMs: 0 };
      this.#states.set(source, state);
    }
    return state;
  }

  #isRepeat(key: string, mark: string, { isDuplicate, differs }: Found): boolean {
    const before = isDuplicate ? (this.#marks.get(key) ?? this.#olderMarks.get(key)) : undefined;
    if (this.#marks.size === MAX_ITEMS) [this.#olderMarks, this.#marks] = [this.#marks, new Map()];
    this.#marks.set(key, mark);
    return before !== undefined && (differs || before !== mark || mark === '');
  }
}

const REPEATS =
  'new deliveries are taken for duplicates and not saved. If they are different events, set "dedupKey" to what tells them apart, or to "delivery"';
const REJECTED =
  'deliveries are rejected, and none was accepted in between. Compare "verify" and its secret with the sender';

/** Empty if no header tells webhooks apart. */
function markOf({ headers }: Pick<Webhook, 'headers'>): string {
  const found = Object.entries(headers).filter(([name]) => OF_WEBHOOK.test(name) && !OF_PROXY.test(name));
  return found.length === 0 ? '' : hash('sha256', JSON.stringify(found), 'base64url').slice(0, 16);
}
