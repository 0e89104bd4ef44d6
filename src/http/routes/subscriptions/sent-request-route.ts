// GET /v1/subscriptions/{name}/requests/{id}: what a push has sent in one attempt.
import type { FastifyInstance, FastifyRequest } from 'fastify';
import pLimit from 'p-limit';
import { z } from 'zod';
import { attemptsOf } from '../../../features/history/timeline.ts';
import { formInSlices } from '../../../model/content.ts';
import type { Item } from '../../../model/item.ts';
import { parseItemId } from '../../../model/log-id.ts';
import { compact, requestOf, sizeOf } from '../../../model/original.ts';
import { nameIn } from '../../../model/space.ts';
import type { PulledItem } from '../../../features/push-request/pulled-items.ts';
import { type MadeRequest, type PastAttempt, sentRequestOf } from '../../../features/push-request/sent-request.ts';
import type { Steps } from '../../../lib/slices.ts';
import type { SubscriptionDeps } from '../../../features/delivery/ports.ts';
import { unlessOfOthers } from '../../admission/access/own-items.ts';
import { parseQuery } from '../../server/request/validation.ts';
import { bodyOf, bytesOf, type Piece, stringPieces } from '../../server/response/long-response.ts';
import { ProblemError } from '../../server/response/problems.ts';
import { whyNotSetup } from '../../admission/access/setup-access.ts';
import { deliveredPieces, findFor, spaceShown } from './delivered-item.ts';
import { pulledOriginalOf } from './pulled-original.ts';
import { maySeeNote, subscriptionOf } from '../../admission/access/subscription-access.ts';
import { FRESH_HEADERS, READ_HISTORY } from '../common/responses.ts';
import type { SubscriptionRouteDeps } from './deps.ts';

export const sentRequestQuery = z.object({
  at: z.iso
    .datetime({ offset: true, error: 'must be a time like 2027-01-31T00:00:00.000Z' })
    .optional()
    .meta({ description: 'The `at` of the attempt in the timeline of the item. By default the last attempt.' }),
});

type Route = { Params: { id: string } };

/** Large requests are made one after the other. Those that wait should not have their item in memory yet. */
const MAX_READS = 2;

export function sentRequestRoute(app: FastifyInstance, deps: SubscriptionRouteDeps & SubscriptionDeps): void {
  const reads = pLimit(MAX_READS);
  app.get<Route>('/v1/subscriptions/:name/requests/:id', READ_HISTORY, async (request, reply) => {
    const body = await reads(async () => bodyOf(reply, piecesOf(await requestFor(request))));
    return reply.headers(FRESH_HEADERS).send(body);
  });

  async function requestFor(request: FastifyRequest<Route>): Promise<MadeRequest> {
    const { at } = parseQuery(sentRequestQuery, request.query);
    const config = subscriptionOf(request, deps);
    const { name, push } = config;
    if (push === undefined) throw new ProblemError('not-found', 'this subscription is not a push');
    app.responseShare.rejectWhenFull();
    const position = parseItemId(request.params.id);
    const item = position && compact(unlessOfOthers(request, await findFor(config, deps.store, position)));
    if (item !== null && 'contentExpired' in item)
      throw new ProblemError('content-expired', 'the content of this item has expired', { item });
    if (position === null || item === null) throw new ProblemError('item-not-found', 'no item has this id');
    const [{ notes }, histories] = await Promise.all([
      deps.history.store.notesOf(position),
      deps.deliveries.historyOf(position),
    ]);
    const history = histories.find(({ subscription }) => subscription === name);
    const attempts =
      history === undefined
        ? []
        : attemptsOf(
            history,
            notes.filter((note) => maySeeNote(request, note)),
          );
    const attempt = at === undefined ? attempts.at(-1) : attempts.findLast(({ atMs }) => atMs === Date.parse(at));
    if (attempt === undefined) throw new ProblemError('not-found', 'the delivery history has no such attempt');

    const isInFile = deps.setup.inFile('subscriptions').has(name);
    const past: Omit<PastAttempt, 'item'> = {
      startedMs: Math.round(attempt.atMs - (attempt.durationMs ?? 0)),
      digest: attempt.requestDigest ?? null,
      consoleOrigin: deps.publicUrl ?? deps.notices?.outage().consoleOrigin ?? null,
      hasMark: deps.pushMark !== null,
      secretUrl: (isInFile ? null : deps.setup.known.find('subscriptions', name)?.secrets?.url) ?? null,
      maySeeConfiguration: whyNotSetup(request, deps) === null,
    };
    const make = function* (): Steps<MadeRequest> {
      app.responseShare.rejectWhenFull(sizeOf(item));
      const json = yield* bytesOf(deliveredPieces(config, item), app.responseShare);
      return yield* sentRequestOf(config, push, {
        ...past,
        item: { ...asPulled(item, json, deps), space: spaceShown(config, item) },
      });
    };
    const made = await formInSlices(sizeOf(item), make());
    // The item lacked a value for a placeholder. The present configuration may have a default for it.
    const wasSent = attempt.error?.startsWith('Not sent') !== true;
    return wasSent ? made : { ...made, request: null, error: attempt.error ?? null, notes: [] };
  }
}

function asPulled(item: Item, json: Buffer, { sources }: SubscriptionRouteDeps): PulledItem {
  const { headers, versionOf, versionNumber } = item.details;
  const [original, originalBody] = [pulledOriginalOf(item, sources, false), requestOf(item).body];
  return {
    id: item.id,
    source: nameIn(item.source),
    ...(headers && { headers }),
    versionOf,
    versionNumber,
    json,
    original,
    originalBody,
  };
}

function piecesOf(made: MadeRequest): Piece[] {
  const { request, ...rest } = made;
  if (request?.body == null) return [JSON.stringify(made)];
  const { body, ...head } = request;
  const start = JSON.stringify({ ...rest, request: head }).slice(0, -'}}'.length);
  return [`${start},"body":`, ...stringPieces(body), '}}'];
}
