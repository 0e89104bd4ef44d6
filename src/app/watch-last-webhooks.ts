// Keeps the gauge of each source's last webhook at the time that Redis has, so that it does not depend on the life of an instance.
import type { Metrics } from '../lib/observability/metrics.ts';
import { PollLoop } from '../lib/poll-loop.ts';
import type { Source } from '../features/sources/source.ts';

const LOOK_EVERY_MS = 1_000;
/** Well within the five minutes of the alert SourceQuiet: the instance that took the last webhook may be gone. */
const READ_EVERY_MS = 30_000;

type Deps = {
  readonly sources: () => ReadonlyMap<string, Source>;
  /** Null if there was none, and none is expected. Throws without Redis. */
  readonly lastWebhookMs: (source: Source) => Promise<number | null>;
  readonly gauge: Metrics['sourceLastWebhook'];
};

/** A source without `expectEvery` is read only once. Until Redis has responded, a source has no series. */
export function watchLastWebhooks({ sources, lastWebhookMs, gauge }: Deps): Pick<PollLoop, 'close'> {
  const dueMs = new WeakMap<Source, number>();
  const read = async (source: Source): Promise<void> => {
    const storedMs = await lastWebhookMs(source);
    dueMs.set(source, source.expectEveryMs === null ? Infinity : performance.now() + READ_EVERY_MS);
    const own = (await gauge.get()).values.find(({ labels }) => labels.source === source.name)?.value;
    if (!sources().has(source.name)) return;
    // Its own last webhook may not be in Redis yet.
    const seconds = storedMs === null ? (own ?? Date.now() / 1_000) : Math.max(storedMs / 1_000, own ?? 0);
    gauge.set({ source: source.name }, seconds);
  };
  const readAll = async (nowMs: number): Promise<void> => {
    for (const source of sources().values()) if ((dueMs.get(source) ?? 0) <= nowMs) await read(source);
  };
  // The status reports a Redis that fails.
  return new PollLoop((nowMs) => readAll(nowMs).catch(() => {}), LOOK_EVERY_MS);
}
