// What the responses of several groups of routes have in common.
import type { FastifyReply } from 'fastify';
import { z } from 'zod';
import { responseTimesOf } from '../../../features/history/attempt-figures.ts';
import {
  COUNTED,
  type Counts,
  type HistoryStore,
  type Range,
  RANGES,
  type Series,
  type SeriesReading,
} from '../../../features/history/store.ts';
import { READ_OWN } from '../../admission/access/own-items.ts';
import type { BodyOf } from '../contract/body-of.ts';
import { JSON_TYPE } from '../../server/response/responses.ts';

/** The history has text from strangers, so no browser may take it for anything but JSON. */
export const FRESH_HEADERS = {
  'content-type': JSON_TYPE,
  'cache-control': 'no-store',
  'x-content-type-options': 'nosniff',
};

/** Name the schema of the response. Without one, no body compiles. */
// oxlint-disable-next-line no-unnecessary-type-parameters -- The caller names it to have the body checked.
export const sendFresh = <Schema extends z.ZodType = never>(
  reply: FastifyReply,
  body: NoInfer<BodyOf<Schema>>,
): FastifyReply => reply.headers(FRESH_HEADERS).send(JSON.stringify(body));

export const READ_HISTORY = { config: { scope: 'items:read' as const } };
export const READ_OWN_HISTORY = { config: { scope: READ_OWN } };

/** The condition keeps the variants of a union apart. */
type WithTime<T> = T extends unknown ? { readonly at: string } & Omit<T, 'atMs'> : never;

/** Replaces `atMs` by `at`. */
export const withTime = <T extends { readonly atMs: number }>({ atMs, ...rest }: T) =>
  ({ at: new Date(atMs).toISOString(), ...rest }) as WithTime<T>;

export const trafficQuery = z.object({
  range: z.enum(['hour', 'day', 'week'], 'must be hour, day or week').default('hour').meta({
    description: 'An hour in steps of a minute, a day in steps of 15 minutes, or a week in steps of two hours.',
  }),
});

export async function trafficOf(store: HistoryStore, series: Series, range: Range) {
  const { points } = await store.read(series, range, Date.now());
  return {
    stepSeconds: RANGES[range].stepMs / 1_000,
    points: points.map(({ atMs, counts, attempts }) =>
      withTime({
        atMs,
        ...namedCounts(series, counts),
        ...(series.kind === 'subscription' && responseTimesOf(attempts)),
      }),
    ),
  };
}

type NamedCounts<Kind extends Series['kind']> = Record<(typeof COUNTED)[Kind][number], number>;

export const namedCounts = <Kind extends Series['kind']>({ kind }: { readonly kind: Kind }, counts: Counts) =>
  Object.fromEntries(COUNTED[kind].map((name, i) => [name, counts[i] ?? 0])) as NamedCounts<Kind>;

/** The last 60 seconds are the current minute, and the rest from the one before. */
export function ratesOf(points: SeriesReading['points'], nowMs: number): { now: number; peak: number } {
  const saved = points.map(({ counts }) => counts[0] ?? 0);
  const { stepMs } = RANGES.hour;
  const now = Math.round((saved.at(-1) ?? 0) + (saved.at(-2) ?? 0) * (1 - (nowMs % stepMs) / stepMs));
  return { now, peak: Math.max(now, ...saved) };
}

export function timeOf(ms: number): string;
export function timeOf(ms: number | null): string | null;
export function timeOf(ms: number | null): string | null {
  return ms === null ? null : new Date(ms).toISOString();
}
