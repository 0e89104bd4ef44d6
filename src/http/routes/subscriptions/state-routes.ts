// Operators: what each subscription has left to do, and its parked items.
import type { FastifyInstance, FastifyRequest } from 'fastify';
import { PUSH_CALLER } from '../../../features/auth/keyring.ts';
import { failuresOf } from '../../../features/history/error-groups.ts';
import { statusIn } from '../../../features/history/error-pattern.ts';
import type { Item } from '../../../model/item.ts';
import { formatItemId } from '../../../model/log-id.ts';
import { BUSY_HEADER } from '../../../features/status/load-watch.ts';
import type { ParkedItem } from '../../../features/delivery/deliveries.ts';
import { READ_OWN } from '../../admission/access/own-items.ts';
import type { BodyOf, RestOf } from '../contract/body-of.ts';
import type * as schemas from '../contract/subscription-schemas.ts';
import { deliveredPieces } from './delivered-item.ts';
import { groupsOf } from './error-routes.ts';
import { matchesQuery, parkedQuery } from '../../server/request/queries.ts';
import { parseQuery } from '../../server/request/validation.ts';
import { shownItem } from '../../../features/sources/shown-item.ts';
import { bodyOf, type Piece, separated } from '../../server/response/long-response.ts';
import { JSON_TYPE } from '../../server/response/responses.ts';
import { continueAfterGone } from '../../../features/delivery/continue-after-gone.ts';
import { countMatches } from '../../../features/delivery/count-matches.ts';
import { subscriptionOf, knownName, noSubscription } from '../../admission/access/subscription-access.ts';
import { hasScope } from '../../admission/access/authentication.ts';
import { readBody } from '../../server/request/json-body.ts';
import { timeOf } from '../common/responses.ts';
import { endpointBody, endpointsBody } from './subscription-bodies.ts';
import { type StateDeps, stateOf, statesOf } from './subscription-states.ts';

const READ = { config: { scope: ['items:read', 'items:deliver'] as const } };
const LIST = { config: { scope: [...READ_OWN, 'items:deliver'] as const } };
const REPORT = {
  config: {
    scope: 'items:deliver' as const,
  },
};
const NO_STORE = { 'content-type': JSON_TYPE, 'cache-control': 'no-store' };

export function stateRoutes(app: FastifyInstance, deps: StateDeps): void {
  const { deliveries, store } = deps;

  app.get('/v1/subscriptions', LIST, async (request, reply) => {
    const list = { subscriptions: await statesOf(request, deps) };
    return reply.headers(NO_STORE).send(JSON.stringify(list satisfies BodyOf<typeof schemas.subscriptionList>));
  });

  app.get('/v1/subscriptions/:name', READ, async (request, reply) => {
    const name = await knownName(request, deps);
    const state = await stateOf(request, deps, name, { withWeek: true });
    return reply.headers(NO_STORE).send(JSON.stringify(state satisfies BodyOf<typeof schemas.state>));
  });

  app.get('/v1/subscriptions/:name/parked', READ, async (request, reply) => {
    const { limit, after, cursor = after } = parseQuery(parkedQuery, request.query);
    const name = await knownName(request, deps);
    app.responseShare.rejectWhenFull();
    const { items, next } = await deliveries.parked(name, cursor ?? null, limit);
    const answers = hasScope(request, 'items:read') ? await answersTo(items, name, deps) : [];
    const space = (deps.subscriptionConfigs().get(name) ?? { space: (await deliveries.spaces()).get(name) }).space;
    const piecesOf = (item: Item): Piece[] => deliveredPieces({ space }, shownItem(item, deps.sources));
    const parked = items.map((one, i) => parkedJson(one, answers[i] ?? null, piecesOf));
    const nextCursor = next && formatItemId(next);
    const rest = JSON.stringify({ nextCursor, next: nextCursor } satisfies RestOf<typeof schemas.parkedPage, 'parked'>);
    return reply.headers(NO_STORE).send(bodyOf(reply, ['{"parked":[', ...separated(parked), `],${rest.slice(1)}`]));
  });

  app.get('/v1/subscriptions/:name/matches', READ, async (request, reply) => {
    const { since = '1970-01-01T00:00:00Z', until } = parseQuery(matchesQuery, request.query);
    const isWanted = (): boolean => !reply.raw.destroyed;
    const subscription = subscriptionOf(request, deps);
    const endMs = until === undefined ? undefined : Date.parse(until);
    const { matching, untilMs } = await countMatches(
      subscription,
      Date.parse(since),
      store,
      deps.partitions(),
      isWanted,
      {
        endMs,
      },
    );
    const count = { matching, countedUntil: timeOf(untilMs) };
    return reply.headers(NO_STORE).send(JSON.stringify(count satisfies BodyOf<typeof schemas.matchCount>));
  });

  // The push workers have no access to the store.
  app.put('/v1/subscriptions/:name/receiver', REPORT, async (request, reply) => {
    const { problem, resendStatuses, isNews } = await readBody(endpointBody, request.body);
    acceptPushWorker(request, deps);
    const { name } = subscriptionOf(request, deps);
    await deliveries.reportEndpoint(name, problem, isNews);
    if (resendStatuses?.includes(410) === true) await continueAfterGone(name, deps);
    if (resendStatuses !== undefined) await resendFailed(name, resendStatuses, deps);
    return reply.code(204).send();
  });

  app.put('/v1/receivers', REPORT, async (request, reply) => {
    const { receivers: endpoints } = await readBody(endpointsBody, request.body);
    acceptPushWorker(request, deps);
    for (const { name } of endpoints) subscriptionOf(request, deps, name);
    await Promise.all(endpoints.map(({ name, problem, isNews }) => deliveries.reportEndpoint(name, problem, isNews)));
    return reply.code(204).send();
  });
}

function acceptPushWorker({ caller, headers }: FastifyRequest, { onBusyPushWorker }: StateDeps): void {
  if (caller !== null && caller !== PUSH_CALLER) throw noSubscription();
  if (BUSY_HEADER in headers) onBusyPushWorker?.();
}

async function resendFailed(name: string, statuses: readonly number[], deps: StateDeps): Promise<void> {
  const positions = (await groupsOf(deps, name)).groups
    .filter(({ latest }) => statuses.some((status) => status === statusIn(latest)))
    .flatMap(({ members }) => members.flatMap(({ state, position }) => (state === 'failing' ? [position] : [])));
  await deps.deliveries.resendUnfinished(name, positions);
}

async function answersTo(
  items: readonly ParkedItem[],
  name: string,
  { history }: StateDeps,
): Promise<(string | null)[]> {
  const troubles = items.map(({ position, parkedAtMs, reason }) => ({
    position,
    state: 'parked' as const,
    failure: { atMs: parkedAtMs, reason },
  }));
  return (await failuresOf(history.store, name, troubles)).map(({ answer }) => answer);
}

function parkedJson(
  { item, position, parkedAtMs, attempts, reason }: ParkedItem,
  answer: string | null,
  piecesOf: (item: Item) => Piece[],
): Piece[] {
  const rest = JSON.stringify({
    id: formatItemId(position),
    parkedAt: timeOf(parkedAtMs),
    attempts,
    error: reason,
    ...(answer && { answer }),
  } satisfies RestOf<typeof schemas.parkedItem, 'item'>);
  return [`${rest.slice(0, -1)},"item":`, ...(item === null ? ['null'] : piecesOf(item)), '}'];
}
