// The search. Its text is in the body, because addresses are logged, and no cursor or message contains it.
import type { FastifyInstance, FastifyRequest } from 'fastify';
import { parseItemId, type StreamPosition } from '../../../model/log-id.ts';
import type { EventSummary, PageRequest } from '../../../features/search/event-finder.ts';
import { BEGINNING, compareInPartition, justAfter } from '../../../features/search/event-log.ts';
import { cleaned } from '../../../features/search/letters.ts';
import { Query } from '../../../features/search/query.ts';
import { trimmed } from '../../../features/search/work.ts';
import { READ_OWN, viewOf } from '../../admission/access/own-items.ts';
import type { BodyOf } from '../contract/body-of.ts';
import type * as schemas from '../contract/event-schemas.ts';
import { acrossTakeovers, type Cursors, cursorsFor } from '../../server/request/cursors.ts';
import { readBody } from '../../server/request/json-body.ts';
import { type EventSearch, eventSearchBody } from './event-requests.ts';
import { extentOf, filterOf, NO_STORE, positionsIn, reachedMsOf, subscriptionsFor, timeFor } from './event-view.ts';
import { historyFor, historyGapsFor } from './searched-history.ts';
import type { EventRouteDeps } from './deps.ts';

const SEARCH = { config: { scope: READ_OWN } };
/** For a page without JavaScript, which cannot continue by itself. */
const FIRST_MATCHES_MS = 8_000;
const MAX_PASTED_ID_LENGTH = 100;
const PROGRESS_STEPS = { exact: 1_000, limited: 10 };

export type SearchDeps = Pick<
  EventRouteDeps,
  | 'setup'
  | 'keys'
  | 'events'
  | 'history'
  | 'store'
  | 'sources'
  | 'subscriptions'
  | 'partitions'
  | 'cursorSecret'
  | 'takeovers'
>;

/** Where a search is. */
type SearchCursor = {
  readonly before: readonly StreamPosition[];
  readonly covered: number;
  /** `whole` has found an event, and one with the text as it was typed. */
  readonly hasFound: boolean;
  readonly hasFoundAsTyped: boolean;
  /** `whole` has ended, and the search goes on with `anywhere`. */
  readonly isWidened: boolean;
};

export function searchRoute(app: FastifyInstance, deps: SearchDeps): void {
  app.post('/v1/events/search', SEARCH, async (request, reply) => {
    const search = await readBody(eventSearchBody, request.body);
    app.responseShare.rejectWhenFull();
    const page = await searchPage(request, deps, search, () => !reply.raw.destroyed);
    return reply.headers(NO_STORE).send(page satisfies BodyOf<typeof schemas.searchPage>);
  });
}

/** The newest events with a text, as far as some seconds allow. `isComplete`: there are no others. */
export async function firstMatches(request: FastifyRequest, deps: SearchDeps, text: string, limit: number) {
  const events: EventSummary[] = [];
  if ((await deps.events.run(trimmed(text))) === '') return { events, isComplete: true };
  const endMs = performance.now() + FIRST_MATCHES_MS;
  const isWanted = (): boolean => !request.raw.socket.destroyed && performance.now() < endMs;
  let isReadable = true;
  let cursor: string | undefined;
  do {
    const page = await searchPage(request, deps, { text, cursor, limit: limit - events.length }, isWanted);
    events.push(...page.events);
    isReadable &&= page.unreadable.length === 0;
    cursor = page.nextCursor ?? undefined;
  } while (cursor !== undefined && events.length < limit && isWanted());
  return { events, isComplete: isReadable && cursor === undefined };
}

type FoundEvent = EventSummary & { readonly snippet: NonNullable<EventSummary['snippet']> };

async function searchPage(request: FastifyRequest, deps: SearchDeps, search: EventSearch, isWanted: () => boolean) {
  const { events: finder } = deps;
  const { text: typed, or = [], in: searched, match, cursor, after, ids, limit, ...filters } = search;
  const history = searched === 'history' ? historyFor(request, deps) : undefined;
  const visible = await subscriptionsFor(request, deps);
  const filter = { ...filterOf(request, filters, visible, deps), ids: ids && new Set(ids) };
  const view = viewOf(request) || filter.space;
  const cursors = await cursorsFor(view, () => deps.partitions() + 1, deps.cursorSecret);
  const start = async (isWidened: boolean, hasFound = false): Promise<SearchCursor> => ({
    before: await finder.log.ends(),
    covered: 0,
    hasFound,
    hasFoundAsTyped: false,
    isWidened,
  });
  const progress = cursor === undefined ? await start(false) : progressIn(cursors, cursor);
  const { from, newerCursor } = await newerOf(deps, view, { after, cursor }, progress.before);
  const texts: string[] = [];
  for (const one of [typed, ...or]) texts.push(await finder.run(trimmed(one)));
  const queryAt = ({ isWidened, hasFound }: SearchCursor): Promise<Query> =>
    finder.run(
      match === undefined && isWidened && hasFound
        ? Query.beyondWhole(texts[0] as string)
        : Query.ofAny(texts, match ?? (isWidened ? 'anywhere' : 'whole')),
    );
  const query = await queryAt(progress);
  const asked = { filter, visible, before: progress.before, from, limit, isWanted };

  const short = history ? [] : texts.filter(({ length }) => length <= MAX_PASTED_ID_LENGTH);
  const pastedIds = new Set(short.map((text) => cleaned(text).trim()));
  const named: EventSummary[] = [];
  if (cursor === undefined) for (const id of pastedIds) named.push(...(await eventNamed(deps, id, asked)));
  const page = await finder.page({
    ...asked,
    query,
    history,
    limit: limit - named.length,
  });
  // With a query, the finder returns only events with a snippet.
  const events = [...named, ...page.events.filter((event) => !pastedIds.has(event.id))] as FoundEvent[];
  const hasFound = progress.hasFound || (!progress.isWidened && events.length > 0);
  const hasFoundAsTyped =
    progress.hasFoundAsTyped || named.length > 0 || events.some(({ snippet }) => query.isAsTyped(snippet));
  const covered = progress.covered + Math.round(page.covered);
  // Words in other places, or digits in other groups, must not hide the typed text inside a longer number.
  const widens =
    page.rest === null &&
    match === undefined &&
    (hasFound ? !hasFoundAsTyped && query.matchAsTyped === 'whole' : query.match === 'whole');
  const next = widens
    ? await start(true, hasFound)
    : page.rest && { ...progress, before: page.rest, covered, hasFound, hasFoundAsTyped };
  const share = page.rest === null ? 1 : await shareOf(deps, asked, reachedMsOf(page.rest), covered);
  const isSlow = !history && next !== null && (widens ? await queryAt(next) : query).readsAll;
  const itemsLeft = widens ? covered : share > 0 ? (covered * Math.max(0, 1 - share)) / share : null;

  const gaps = history && cursor === undefined ? await historyGapsFor(request, deps) : [];
  const expiredMs = next === null ? await finder.log.expiredUntilMs() : null;
  const lacksExpired = expiredMs !== null && expiredMs >= (filter.sinceMs ?? 0);
  return {
    events,
    nextCursor: next && cursorOf(cursors, next),
    ...(newerCursor !== undefined && { newerCursor }),
    match: query.match,
    nextMatch: next && (widens ? 'anywhere' : query.match),
    progress: page.rest === null ? 1 : progressOf(view, share),
    remainingSeconds: isSlow && itemsLeft !== null ? secondsFor(view, finder.secondsToRead(itemsLeft)) : null,
    archiveBytes: view === '' ? page.archiveBytes : null,
    expiredUntil: lacksExpired ? timeFor(view, expiredMs) : null,
    ...extentOf({ ...page, unreadable: [...gaps, ...page.unreadable] }, view),
  };
}

/** Where the events `after` begin, and on the first page, the cursor for those after `ends`. */
async function newerOf(
  deps: SearchDeps,
  view: string,
  { after, cursor }: Pick<EventSearch, 'after' | 'cursor'>,
  ends: readonly StreamPosition[],
) {
  // Always encrypted: another installation at the same URL must reject it, or it would pass over its own events.
  const open = async (): Promise<Cursors> =>
    acrossTakeovers(await cursorsFor(`search in ${view}`, deps.partitions, deps.cursorSecret), deps.takeovers);
  if (after === undefined) return {};
  const from = after === 'beginning' ? undefined : positionsIn(await open(), 'after', after, 'asc');
  // A full Redis may be unable to make the secret, and that is when people erase events.
  const cursors = cursor === undefined ? await open().catch(() => null) : null;
  return { from, newerCursor: cursors?.encode({ order: 'asc', positions: ends }) };
}

/** The event with this id, if the filter lets it pass. */
async function eventNamed({ events: finder }: SearchDeps, id: string, asked: PageRequest): Promise<EventSummary[]> {
  const position = parseItemId(id);
  if (position === null || compareInPartition(position, asked.from?.[position.partition] ?? BEGINNING) < 0) return [];
  const only = (at: StreamPosition) =>
    asked.before.map((_, partition) => (partition === position.partition ? at : BEGINNING));
  const { events } = await finder.page({ ...asked, from: only(position), before: only(justAfter(position)), limit: 1 });
  return events.map((event) => ({ ...event, snippet: { place: 'id', before: '', text: id, after: '' } }));
}

/** How much is searched: by time if the search has a beginning, else by the number of items. */
async function shareOf(
  { store }: SearchDeps,
  { filter, from }: PageRequest,
  reachedMs: number,
  covered: number,
): Promise<number> {
  const { ids, sinceMs = from && reachedMsOf(from), untilMs = Date.now() } = filter;
  if (ids !== undefined) return covered / ids.size;
  return sinceMs === undefined ? covered / (await store.counts()).stored : (untilMs - reachedMs) / (untilMs - sinceMs);
}

/** A limited view learns little of the others from it. */
function progressOf(view: string, share: number): number {
  const steps = view === '' ? PROGRESS_STEPS.exact : PROGRESS_STEPS.limited;
  return Math.max(0, Math.min(steps - 1, Math.floor(share * steps || 0))) / steps;
}

/** A limited view gets a power of two, for the same reason. */
const secondsFor = (view: string, seconds: number): number =>
  view === '' ? Math.ceil(seconds) : 2 ** Math.ceil(Math.log2(Math.max(1, seconds)));

const FLAGS = { hasFoundAsTyped: 1, isWidened: 2, hasFound: 4 };

/** The rest of a cursor takes the space of one more position, so that it is encrypted for limited views too. */
function cursorOf(cursors: Cursors, { before, covered, hasFound, hasFoundAsTyped, isWidened }: SearchCursor): string {
  const flags =
    (hasFoundAsTyped ? FLAGS.hasFoundAsTyped : 0) | (isWidened ? FLAGS.isWidened : 0) | (hasFound ? FLAGS.hasFound : 0);
  return cursors.encode({ order: 'desc', positions: [...before, { ms: covered, seq: flags }] });
}

function progressIn(cursors: Cursors, text: string): SearchCursor {
  const before = positionsIn(cursors, 'cursor', text, 'desc');
  const { ms: covered, seq: flags } = before.pop() as StreamPosition;
  const has = (flag: number): boolean => (flags & flag) !== 0;
  return {
    before,
    covered,
    hasFound: has(FLAGS.hasFound),
    hasFoundAsTyped: has(FLAGS.hasFoundAsTyped),
    isWidened: has(FLAGS.isWidened),
  };
}
