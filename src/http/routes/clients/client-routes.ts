// What the clients of a space have posted, and what was rejected. An admin who names no space sees those of all.
import type { FastifyInstance, FastifyRequest } from 'fastify';
import type { RulesOfClient } from '../../../features/auth/client-rules.ts';
import { RANGES, type Rejection, sumOf } from '../../../features/history/store.ts';
import { inSpace, nameIn, spaceOf } from '../../../model/space.ts';
import { isOperator, spaceIn } from '../../admission/access/authentication.ts';
import { seesAllSpaces } from '../../admission/access/chosen-space.ts';
import type { SetupAccessDeps } from '../../admission/access/setup-access.ts';
import { onlyClientOf } from '../../admission/access/own-items.ts';
import type * as schemas from '../contract/traffic-schemas.ts';
import { ratesOf, READ_OWN_HISTORY, sendFresh, timeOf, trafficQuery, withTime } from '../common/responses.ts';
import { sumAt } from '../../../features/sender-health/source-health.ts';
import { MAX_LISTED_CLIENTS } from '../../server/limits.ts';
import { parseQuery } from '../../server/request/validation.ts';
import { ProblemError } from '../../server/response/problems.ts';
import { ClientHealth, watchedClients } from '../../../features/sender-health/client-health.ts';
import { type Client, postCounts, seriesOfClient } from '../../../features/sender-health/known-clients.ts';
import type { HistoryAccess } from '../../../features/history/recorder.ts';
import type { ClientRecords } from '../../admission/rejections/client-records.ts';

export type ClientRouteDeps = SetupAccessDeps & {
  readonly history: HistoryAccess;
  readonly clients: ClientRecords;
  readonly clientRules: RulesOfClient;
};

const knowsAllOf = (request: FastifyRequest, { name }: Client): boolean =>
  isOperator(request) || request.caller?.client === name;

const isInView = (request: FastifyRequest, { name }: Client, deps: ClientRouteDeps): boolean =>
  spaceOf(name) === spaceIn(request) ? name === (onlyClientOf(request) ?? name) : seesAllSpaces(request, deps);

/** The name of a client, with its space if that is not the one of the request. */
export const shownName = (request: FastifyRequest, name: string): string =>
  spaceOf(name) === spaceIn(request) ? nameIn(name) : name;

/** Other clients of its space know a name only from its items. */
async function isVisible(request: FastifyRequest, client: Client, deps: ClientRouteDeps): Promise<boolean> {
  if (!isInView(request, client, deps)) return false;
  if (knowsAllOf(request, client)) return true;
  return sumAt(0, (await deps.history.store.read(seriesOfClient(client.name), 'week', Date.now())).points) > 0;
}

/** Ordered by name. If there are too many, those that can have a problem are among them. */
export async function visibleClients(request: FastifyRequest, deps: ClientRouteDeps) {
  const posting = [...(await watchedClients(deps)), ...deps.clients.known.all.filter(({ mayWrite }) => mayWrite)];
  const all = [...new Set(posting)].filter((client) => isInView(request, client, deps));
  const listed = all.slice(0, MAX_LISTED_CLIENTS).toSorted((a, b) => (a.name < b.name ? -1 : 1));
  const areVisible = await Promise.all(listed.map((client) => isVisible(request, client, deps)));
  return { clients: listed.filter((_, i) => areVisible[i]), isComplete: listed.length === all.length };
}

export function clientRoutes(app: FastifyInstance, deps: ClientRouteDeps): void {
  const { store } = deps.history;
  const health = new ClientHealth(deps);
  async function named(request: FastifyRequest): Promise<Client> {
    const client = deps.clients.known.get(inSpace(spaceIn(request), (request.params as { client: string }).client));
    if (client !== undefined && (await isVisible(request, client, deps))) return client;
    throw new ProblemError('not-found', 'there is no client with this name');
  }

  app.get('/v1/clients', READ_OWN_HISTORY, async (request, reply) => {
    const { clients, isComplete } = await visibleClients(request, deps);
    const states = await Promise.all(clients.map((client) => stateOf(health, client, request, deps)));
    return sendFresh<typeof schemas.clientList>(reply, { clients: states, isComplete });
  });

  app.get('/v1/clients/:client/rejections', READ_OWN_HISTORY, async (request, reply) => {
    const client = await named(request);
    const rejections = await store.rejectionsOf(seriesOfClient(client.name).name);
    return sendFresh<typeof schemas.rejectionList>(reply, {
      rejections: rejections.map((one) => rejectionJson(one, client, request)),
    });
  });

  app.get('/v1/clients/:client/traffic', READ_OWN_HISTORY, async (request, reply) => {
    const { range } = parseQuery(trafficQuery, request.query);
    const { points } = await store.read(seriesOfClient((await named(request)).name), range, Date.now());
    return sendFresh<typeof schemas.clientTraffic>(reply, {
      stepSeconds: RANGES[range].stepMs / 1_000,
      points: points.map(({ atMs, counts }) => withTime({ atMs, ...postCounts(counts) })),
    });
  });
}

async function stateOf(
  health: ClientHealth,
  client: Client,
  request: FastifyRequest,
  { clientRules }: ClientRouteDeps,
) {
  const rules = clientRules(client.name);
  const { points, rejections, warnedLastDay, lastWarning, facts, problems } = await health.read(client);
  const [lastRejection] = rejections;
  return {
    name: shownName(request, client.name),
    lastEventAt: timeOf(facts.lastEventMs),
    expectEverySeconds: client.expectEveryMs && client.expectEveryMs / 1_000,
    schemaMode: rules?.schema?.mode ?? null,
    rateLimit: rules?.rateLimit ?? null,
    lastHour: postCounts(points.map(({ counts }) => counts).reduce(sumOf, [])),
    differingLastDay: facts.losses.day.differing,
    placeholdersLastDay: facts.losses.day.placeholders,
    warnedLastDay,
    lastWarning: lastWarning?.detail ?? null,
    savedPerMinute: ratesOf(points, Date.now()),
    lastRejection: lastRejection === undefined ? null : rejectionJson(lastRejection, client, request),
    problems,
  };
}

const rejectionJson = (rejection: Rejection, client: Client, request: FastifyRequest) =>
  withTime(knowsAllOf(request, client) ? rejection : { ...rejection, address: '(withheld)' });
