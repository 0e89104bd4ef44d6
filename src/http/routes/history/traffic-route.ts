// GET /v1/traffic: what all sources, clients and subscriptions of an API key have done in an hour, a day or a week.
import type { FastifyInstance } from 'fastify';
import { figuresOf, type Points, responseTimesOf } from '../../../features/history/attempt-figures.ts';
import { seriesOf as seriesOfSubscription } from '../../../features/history/attempts.ts';
import { type Counts, RANGES, type Series, sumOf } from '../../../features/history/store.ts';
import { SERVICE_SPACE } from '../../../model/space.ts';
import { spaceIn } from '../../admission/access/authentication.ts';
import { seesAllSpaces } from '../../admission/access/chosen-space.ts';
import { onlyClientOf } from '../../admission/access/own-items.ts';
import { shownName, visibleClients } from '../clients/client-routes.ts';
import { postCounts, seriesOfClient } from '../../../features/sender-health/known-clients.ts';
import { postsOfSpace } from '../clients/post-times.ts';
import type * as schemas from '../contract/traffic-schemas.ts';
import { parseQuery } from '../../server/request/validation.ts';
import { seriesFor, visibleNames } from '../../admission/access/subscription-access.ts';
import { namedCounts, READ_OWN_HISTORY, sendFresh, trafficQuery, withTime } from '../common/responses.ts';
import { seriesOf } from '../../../features/sender-health/source-health.ts';
import { allSources, visibleSources } from './source-routes.ts';
import type { HistoryRouteDeps } from './deps.ts';

const sumOfAll = (points: readonly (Points[number] | undefined)[]): Counts =>
  points.reduce<Counts>((sum, point) => sumOf(sum, point?.counts ?? []), []);

const totalOf = ({ name, points }: { readonly name: string; readonly points: Points }) => ({
  name,
  ...namedCounts({ kind: 'source' }, sumOfAll(points)),
});

export function trafficRoute(app: FastifyInstance, deps: HistoryRouteDeps): void {
  app.get('/v1/traffic', READ_OWN_HISTORY, async (request, reply) => {
    const { range } = parseQuery(trafficQuery, request.query);
    const { stepMs, steps } = RANGES[range];
    const nowMs = Date.now();
    const read = async (name: string, series: Series) => ({
      name,
      points: (await deps.history.store.read(series, range, nowMs)).points,
    });
    const known = deps.subscriptions;
    const names = known === null ? [] : [...(await visibleNames(request, known))];
    const isOfAll = seesAllSpaces(request, deps);
    const elsewhere = [...(known?.subscriptionConfigs().values() ?? [])].filter(
      ({ name, space }) => isOfAll && space !== SERVICE_SPACE && !names.includes(name),
    );
    const receiving = isOfAll ? allSources(deps) : visibleSources(request, deps);
    const { clients: posting } = await visibleClients(request, deps);
    const [posts, clients, sources, subscriptions] = await Promise.all([
      // The response times are those of all clients.
      onlyClientOf(request) === undefined
        ? deps.history.store.read(postsOfSpace(spaceIn(request)), range, nowMs)
        : null,
      Promise.all(posting.map(({ name }) => read(shownName(request, name), seriesOfClient(name)))),
      Promise.all(receiving.map((source) => read(source.name, seriesOf(source)))),
      Promise.all([
        ...names.map((name) => read(name, seriesFor(request, known?.subscriptionConfigs().get(name) ?? { name }))),
        ...elsewhere.map((one) => read(one.name, seriesOfSubscription(one))),
      ]),
    ]);
    return sendFresh<typeof schemas.totals>(reply, {
      stepSeconds: stepMs / 1_000,
      points: Array.from({ length: steps }, (_, i) =>
        withTime({
          atMs: (Math.floor(nowMs / stepMs) - steps + 1 + i) * stepMs,
          ...namedCounts({ kind: 'source' }, sumOfAll([...sources, ...clients].map(({ points }) => points[i]))),
          ...namedCounts({ kind: 'subscription' }, sumOfAll(subscriptions.map(({ points }) => points[i]))),
          posts: {
            failed: postCounts(sumOfAll(clients.map(({ points }) => points[i]))).failed,
            ...responseTimesOf(posts?.points[i]?.attempts),
          },
        }),
      ),
      sources: sources.map(totalOf),
      clients: clients.map(({ name, points }) => ({ name, ...postCounts(sumOfAll(points)) })),
      subscriptions: subscriptions.map(({ name, points }) => ({ name, ...figuresOf(points) })),
    });
  });
}
