// Reads what Redis has kept about a source, for its state and for the list of problems.
import { readMark } from '../history/marks.ts';
import { type Counts, DIFFERING, type Rejection, SAVED_LATE, type Series } from '../history/store.ts';
import { inSpace } from '../../model/space.ts';
import { fieldOf } from '../sources/signing/auth-scheme.ts';
import type { Source } from '../sources/source.ts';
import { spellingsOf } from '../sources/webhook.ts';
import type { Problem } from '../status/report.ts';
import { problemsOfSource, problemsOfUnknownNames, type SourceFacts } from '../status/source-problems.ts';
import type { Metrics } from '../../lib/observability/metrics.ts';
import { RejectedStates, type RejectedStatesDeps } from '../rejected/rejected-states.ts';
import type { HistoryAccess } from '../history/recorder.ts';
import type { SourceRetention } from '../erasure/retention/ports.ts';
import { MAX_CLOCK_DIFFERENCE_MS, QuietSince } from './quiet-since.ts';
import { readRefusals } from './source-refusals.ts';
import { SIGNED, UNKNOWN_LIST } from './unknown-sources.ts';

/** Anybody can cause these, or they are problems of Redis or of an instance. */
const NOT_OF_SOURCE: ReadonlySet<string> = new Set([
  'signature-missing',
  'method-not-allowed',
  'not-found',
  'rate-limited',
  'request-timeout',
  'store-unavailable',
  'not-replicated',
  'overloaded',
  'draining',
  'storage-full',
]);

/** A time from a clock that was ahead would hide later rejections and silence, or keep a problem open. */
const isPast = (ms: number): boolean => ms < Date.now() + MAX_CLOCK_DIFFERENCE_MS;

export const seriesOf = ({ space, name }: Source): Series => ({ kind: 'source', name: inSpace(space, name) });

export type SourceHealthDeps = RejectedStatesDeps & {
  readonly history: HistoryAccess;
  readonly metrics: Metrics;
  readonly retention: SourceRetention;
};

export class SourceHealth {
  readonly #deps: SourceHealthDeps;
  readonly #rejectedStates: RejectedStates;
  readonly #quiet: QuietSince;

  constructor(deps: SourceHealthDeps) {
    this.#deps = deps;
    this.#rejectedStates = new RejectedStates(deps);
    this.#quiet = new QuietSince(deps.history);
  }

  /** Throws `ServiceFailure`. */
  async problemsOf(sources: Iterable<Source>): Promise<Problem[]> {
    const known = [...sources];
    const [unknown, ...all] = await Promise.all([
      this.#deps.history.store.rejectionsOf(UNKNOWN_LIST),
      ...known.map((source) => this.read(source)),
    ]);
    const requests = unknown
      .map(({ reason: name, atMs, count, detail }) => ({ name, atMs, count, isSigned: detail === SIGNED }))
      .filter(({ name }) => !known.some((source) => source.name === name));
    return [...all.flatMap(({ problems }) => problems), ...problemsOfUnknownNames(requests, Date.now())];
  }

  /** Throws `ServiceFailure`. */
  async read(source: Source) {
    const { store } = this.#deps.history;
    const series = seriesOf(source);
    const nowMs = Date.now();
    const [{ points, lastEventMs: storedMs }, rejections, kept, day] = await Promise.all([
      store.read(series, 'hour', nowMs),
      store.rejectionsOf(series.name),
      this.#rejectedStates.of(source),
      source.hasEventId ? null : store.read(series, 'day', nowMs),
    ]);
    const lastEventMs = storedMs !== null && isPast(storedMs) ? storedMs : null;
    const judged = rejections
      .filter(({ atMs }) => isPast(atMs))
      .map((one) => ({ ...one, isOfSender: isOfSender(one, source) }));
    const recoveredMs = judged.some((one) => one.isOfSender) ? await readMark(store, series, 'recovered') : null;
    const lastHour = { saved: sumAt(0, points), duplicate: sumAt(1, points), rejected: sumAt(2, points) };
    const [savedLateLastHour, differingLastDay] = [sumAt(SAVED_LATE, points), day && sumAt(DIFFERING, day.points)];
    const { name, expectEveryMs: everyMs } = source;
    const readDay = async () => day ?? store.read(series, 'day', nowMs);
    const facts: SourceFacts = {
      name,
      space: source.space,
      lastEventMs,
      expected: everyMs === null ? null : { everyMs, sinceMs: await this.#quietSinceMs(source, lastEventMs) },
      rejections: judged,
      refusals: await readRefusals(source, { points, rejections: judged, readDay }, nowMs),
      recoveredMs: recoveredMs !== null && isPast(recoveredMs) ? recoveredMs : null,
      rejectedLastHour: lastHour.rejected,
      savedLateLastHour,
      differingLastDay: differingLastDay ?? 0,
      kept: { ...kept, oldestMs: kept.oldest && kept.oldest / 1_000 },
    };
    const problems = [...problemsOfSource(facts, nowMs), ...this.#deps.retention.problemsOf(source)];
    return { points, lastEventMs, lastHour, savedLateLastHour, differingLastDay, rejections, kept, facts, problems };
  }

  /** When any instance last accepted a webhook, or else since when one is expected. Throws `ServiceFailure`. */
  async lastWebhookMs(source: Source): Promise<number | null> {
    const { lastEventMs: storedMs } = await this.#deps.history.store.read(seriesOf(source), 'hour', Date.now());
    const lastEventMs = storedMs !== null && isPast(storedMs) ? storedMs : null;
    return source.expectEveryMs === null ? lastEventMs : this.#quietSinceMs(source, lastEventMs);
  }

  #quietSinceMs(source: Source, lastEventMs: number | null): Promise<number> {
    return this.#quiet.readMs(source, seriesOf(source), lastEventMs, async () => {
      const { values } = await this.#deps.metrics.sourceLastWebhook.get();
      const seen = values.find(({ labels }) => labels.source === source.name);
      return seen === undefined ? Date.now() : Math.round(1_000 * seen.value);
    });
  }
}

export const sumAt = (i: number, points: readonly { readonly counts: Counts }[]): number =>
  points.reduce((total, { counts }) => total + (counts[i] ?? 0), 0);

/** Whether a rejected request had the proof that its source asks for, be it right or wrong. */
function isOfSender({ reason, method, headerNames }: Rejection, { signer }: Source): boolean {
  if (['signature-wrong', 'signature-format', 'signature-stale'].includes(reason)) return true;
  if (NOT_OF_SOURCE.has(reason) || !['POST', 'PUT', 'PATCH'].includes(method)) return false;
  if (reason === 'unauthorized') return headerNames.some((name) => name === 'authorization' || name === 'x-api-key');
  const fields = signer?.ways.map(fieldOf) ?? [];
  const isSent = (at: (typeof fields)[number]): boolean =>
    at.place !== 'header' || spellingsOf(at.name).some((name) => headerNames.includes(name));
  return fields.length === 0 || fields.some(isSent);
}
