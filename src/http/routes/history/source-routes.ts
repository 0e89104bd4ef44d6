// What came to the webhook sources of a space, and what was rejected.
import type { FastifyInstance, FastifyRequest } from 'fastify';
import { MAX_REJECTED_AGE_MS } from '../../../features/rejected/rejected-store.ts';
import type { Rejection } from '../../../features/history/store.ts';
import { nameIn } from '../../../model/space.ts';
import type { Source } from '../../../features/sources/source.ts';
import { spaceIn } from '../../admission/access/authentication.ts';
import { onlyClientOf } from '../../admission/access/own-items.ts';
import type * as schemas from '../contract/traffic-schemas.ts';
import { parseQuery } from '../../server/request/validation.ts';
import { checkListOf } from '../webhooks/checks.ts';
import { rejectedRoutes } from '../webhooks/rejected-routes.ts';
import type { VerifiedState } from '../../../features/rejected/rejected-states.ts';
import {
  ratesOf,
  READ_HISTORY,
  READ_OWN_HISTORY,
  sendFresh,
  timeOf,
  trafficOf,
  trafficQuery,
  withTime,
} from '../common/responses.ts';
import { seriesOf, SourceHealth } from '../../../features/sender-health/source-health.ts';
import { findSource, noSource } from '../../admission/access/source-access.ts';
import type { HistoryRouteDeps } from './deps.ts';

/** The counts and rejections of a source are those of all its senders. */
const isVisible = (request: FastifyRequest, source?: Source): source is Source =>
  source !== undefined && (source.space ?? '') === spaceIn(request) && onlyClientOf(request) === undefined;

/** Of all spaces, ordered by name. */
export const allSources = ({ senders, sources }: HistoryRouteDeps): Source[] =>
  [...new Set(senders().map(nameIn))].toSorted().flatMap((name) => sources.get(name) ?? []);

export const visibleSources = (request: FastifyRequest, deps: HistoryRouteDeps): Source[] =>
  allSources(deps).filter((source) => isVisible(request, source));

export function sourceRoutes(app: FastifyInstance, deps: HistoryRouteDeps): void {
  const { store } = deps.history;
  const health = new SourceHealth(deps);
  const named = (request: FastifyRequest): Source => {
    const source = findSource(request, deps);
    if (!isVisible(request, source)) throw noSource();
    return source;
  };

  app.get('/v1/sources', READ_OWN_HISTORY, async (request, reply) => {
    const sources = visibleSources(request, deps);
    return sendFresh<typeof schemas.sourceList>(reply, {
      sources: await Promise.all(sources.map((source) => stateOf(health, source, deps))),
    });
  });

  app.get('/v1/sources/:source/rejections', READ_HISTORY, async (request, reply) => {
    const rejections = await store.rejectionsOf(seriesOf(named(request)).name);
    return sendFresh<typeof schemas.rejectionList>(reply, { rejections: rejections.map(rejectionJson) });
  });

  app.get('/v1/sources/:source/checks', READ_HISTORY, async (request, reply) => {
    const checks = await store.rejectionsOf(checkListOf(named(request)));
    return sendFresh<typeof schemas.checkList>(reply, { checks: checks.map(withTime) });
  });

  app.get('/v1/sources/:source/traffic', READ_HISTORY, async (request, reply) => {
    const { range } = parseQuery(trafficQuery, request.query);
    return sendFresh<typeof schemas.sourceTraffic>(reply, await trafficOf(store, seriesOf(named(request)), range));
  });

  rejectedRoutes(app, deps);
}

async function stateOf(health: SourceHealth, source: Source, { retention }: HistoryRouteDeps) {
  const { points, lastEventMs, rejections, kept, facts: _, ...figures } = await health.read(source);
  const [lastRejection] = rejections;
  return {
    name: source.name,
    path: `/v1/sources/${source.name}`,
    ...(source.secretParameter !== null && { tokenParameter: source.secretParameter }),
    sender: source.senderName,
    asksFor: source.asksFor,
    checks: [...new Set(source.signer?.ways.map(({ kind }) => kind))],
    lastEventAt: timeOf(lastEventMs),
    expectEverySeconds: source.expectEveryMs && source.expectEveryMs / 1_000,
    retention: {
      forgetAfterSeconds: source.forgetAfterMs && source.forgetAfterMs / 1_000,
      contentSeconds: retention.contentRetentionMs && retention.contentRetentionMs / 1_000,
      nextErasureAt: timeOf(source.forgetAfterMs && retention.nextErasureMs(source)),
    },
    ...figures,
    savedPerMinute: ratesOf(points, Date.now()),
    lastRejection: lastRejection === undefined ? null : rejectionJson(lastRejection),
    kept: keptJson(kept),
  };
}

const rejectionJson = ({ acceptedBeforeMs: _before, ...rejection }: Rejection) => withTime(rejection);

const keptJson = ({ count, valid, oldest, notKept }: VerifiedState) => ({
  count,
  valid,
  expiresAt: timeOf(oldest && Math.floor(oldest / 1_000) + MAX_REJECTED_AGE_MS),
  notKept: notKept.map(({ firstMs, lastMs, ...rest }) => ({
    ...rest,
    firstAt: timeOf(firstMs),
    lastAt: timeOf(lastMs),
  })),
});
