// Notices a flood of requests that fail verification. Until it ends, the requests to that source take turns to be verified.
import type { IncomingHttpHeaders } from 'node:http';
import { fieldOf } from '../../../features/sources/signing/auth-scheme.ts';
import { MAX_SOURCES } from '../../../features/sources/source-schema.ts';
import type { Source } from '../../../features/sources/source.ts';
import { spellingsOf } from '../../../features/sources/webhook.ts';
import { TokenBuckets } from '../limits/token-buckets.ts';
import type { Sender } from './fair-scheduler.ts';

/** Fewer failures take too little time to matter. */
const USUAL_FAILURES = { perSecond: 50, burst: 100 };
const FLOOD_FOR_MS = 10_000;
const MAX_SUSPECTS = 1_000;
const MAX_AGENT_LENGTH = 100;

type Client = { readonly ip: string; readonly headers: IncomingHttpHeaders };
const marksOf = ({ ip, headers }: Client): string[] => [
  ip,
  `${ip} ${headers['user-agent']?.slice(0, MAX_AGENT_LENGTH)}`,
];

type Flood = { readonly untilMs: number; readonly unkeptUntilMs: number; readonly suspects: Set<string> };

type Unverified = Sender & {
  readonly mayBeSigned: boolean;
  /** The failures are being kept, so they may be a burst of the real sender with a wrong secret. The quota limits that work. */
  readonly isRecoverable: boolean;
};

export class Floods {
  readonly #nowMs: () => number;
  readonly #failures = new TokenBuckets({ ...USUAL_FAILURES, maxKeys: 2 * MAX_SOURCES });
  readonly #unkept = new TokenBuckets({ ...USUAL_FAILURES, maxKeys: 2 * MAX_SOURCES });
  readonly #floods = new Map<string, Flood>();

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  get isAny(): boolean {
    for (const [name, { untilMs }] of this.#floods) if (untilMs < this.#nowMs()) this.#floods.delete(name);
    return this.#floods.size > 0;
  }

  /** Counts a request that has failed verification. */
  failed(source: Source, client: Client, { isKept = false } = {}): void {
    const nowMs = this.#nowMs();
    const hasManyUnkept = !isKept && this.#unkept.take(source.name, nowMs).waitMs > 0;
    if (this.#failures.take(source.name, nowMs).waitMs === 0) return;
    const { suspects = new Set<string>(), unkeptUntilMs = -Infinity } = this.#floods.get(source.name) ?? {};
    if (suspects.size >= MAX_SUSPECTS) suspects.clear();
    for (const mark of marksOf(client)) suspects.add(mark);
    const untilMs = nowMs + FLOOD_FOR_MS;
    this.#floods.set(source.name, { untilMs, unkeptUntilMs: hasManyUnkept ? untilMs : unkeptUntilMs, suspects });
  }

  /**
   * Null without a flood. A real sender waits behind the flood only if its IP address and headers look the same. `burst` is
   * that of the source's verified webhooks.
   */
  senderOf(source: Source, client: Client, burst?: Sender['burst']): Unverified | null {
    const flood = this.#floods.get(source.name);
    if (flood === undefined) return null;
    const { suspects, unkeptUntilMs } = flood;
    const mayBeSigned = (source.signer?.ways ?? [])
      .map(fieldOf)
      .some((at) => at.place !== 'header' || spellingsOf(at.name).some((name) => name in client.headers));
    const likeness = mayBeSigned ? marksOf(client).filter((mark) => suspects.has(mark)).length : 'unsigned';
    const maxBacklogMs = mayBeSigned ? 250 : 0;
    const isRecoverable = mayBeSigned && unkeptUntilMs < this.#nowMs();
    return {
      key: `unverified:${source.name} ${likeness}`,
      weight: 1,
      maxBacklogMs,
      maxWaitMs: 1_500,
      ...(isRecoverable && burst && { burst }),
      isUrgent: true,
      mayBeSigned,
      isRecoverable,
    };
  }
}
