// What fails in a subscription, and its attempts over time.
import type { FastifyInstance } from 'fastify';
import { type ErrorGroup, errorGroups } from '../../../features/history/error-groups.ts';
import { formatItemId } from '../../../model/log-id.ts';
import type { SubscriptionDeps } from '../../../features/delivery/ports.ts';
import type * as schemas from '../contract/history-schemas.ts';
import type { subscriptionTraffic } from '../contract/traffic-schemas.ts';
import { parseQuery } from '../../server/request/validation.ts';
import { knownName, seriesFor } from '../../admission/access/subscription-access.ts';
import { READ_HISTORY, sendFresh, timeOf, trafficOf, trafficQuery } from '../common/responses.ts';
import type { SubscriptionRouteDeps } from './deps.ts';

type Deps = SubscriptionRouteDeps & SubscriptionDeps;

const MAX_GROUPS = 100;
const MAX_ITEMS = 100;

export const groupsOf = ({ deliveries, history, partitions }: Deps, name: string): ReturnType<typeof errorGroups> =>
  errorGroups({ deliveries, store: history.store, partitions: partitions() }, name);

/** Newest first. Empty if none is left. */
export const membersOfGroup = async (deps: Deps, name: string, group: string): Promise<ErrorGroup['members']> =>
  (await groupsOf(deps, name)).groups.find(({ id }) => id === group)?.members ?? [];

export function errorRoutes(app: FastifyInstance, deps: Deps): void {
  app.get('/v1/subscriptions/:name/errors', READ_HISTORY, async (request, reply) => {
    const { groups, isComplete } = await groupsOf(deps, await knownName(request, deps));
    const shown = groups.slice(0, MAX_GROUPS).map(groupJson);
    return sendFresh<typeof schemas.errorGroups>(reply, {
      groups: shown,
      isComplete: isComplete && shown.length === groups.length,
    });
  });

  app.get<{ Params: { group: string } }>(
    '/v1/subscriptions/:name/errors/:group',
    READ_HISTORY,
    async (request, reply) => {
      const members = await membersOfGroup(deps, await knownName(request, deps), request.params.group);
      return sendFresh<typeof schemas.errorGroupItems>(reply, { items: members.map(memberJson) });
    },
  );

  app.get('/v1/subscriptions/:name/traffic', READ_HISTORY, async (request, reply) => {
    const { range } = parseQuery(trafficQuery, request.query);
    const name = await knownName(request, deps);
    const series = seriesFor(request, deps.subscriptionConfigs().get(name) ?? { name });
    return sendFresh<typeof subscriptionTraffic>(reply, await trafficOf(deps.history.store, series, range));
  });
}

const memberJson = ({ position, state }: ErrorGroup['members'][number]) => ({ id: formatItemId(position), state });

function groupJson({ id, latest: { error, status, answer, atMs }, members }: ErrorGroup) {
  const parked = members.filter(({ state }) => state === 'parked').length;
  const items = members.slice(0, MAX_ITEMS).map(memberJson);
  return { id, error, status, answer, failing: members.length - parked, parked, lastAt: timeOf(atMs), items };
}
