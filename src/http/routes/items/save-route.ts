// POST /v1/items: saves one item. `saveItem` queues it, and features/items/redis/save/save-store.ts then takes its lock and runs the script.
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { identityOf, prepareIdentity } from '../../../model/content.ts';
import { type ExpiredItem, type Item, itemBytes, itemJson, withField } from '../../../model/item.ts';
import { requestToken } from '../../../model/request-token.ts';
import type { SaveOutcome } from '../../../model/save.ts';
import { inSlices } from '../../../lib/slices.ts';
import { awaitTurn, senderOfClient } from '../../admission/overload/senders.ts';
import { hasRandomKey, preferenceApplied, readPreferences } from '../../server/request/prefer.ts';
import { isFailureOfService } from '../../server/response/error-handler.ts';
import { sendProblem } from '../../server/response/problems.ts';
import { etagOf, JSON_TYPE, pathOf } from '../../server/response/responses.ts';
import { shownOutcome } from '../../../features/sources/shown-item.ts';
import { checkedBySchema } from './client-schema.ts';
import { readItem, type SentItem } from './item-body.ts';
import { readRequestIds, rejectIfNew, saveItem, unsavedProblem, visibleTo } from './save-request.ts';
import type { ItemRouteDeps } from './deps.ts';

export function saveRoute(app: FastifyInstance, deps: ItemRouteDeps): void {
  const { metrics, clients } = deps;
  app.post<{ Body: Buffer | undefined }>(
    '/v1/items',
    {
      config: { scope: 'items:write' },
      errorHandler(error, request) {
        // Before the save, every other failure is a mistake in the request.
        if (request.saveLog === null && !isFailureOfService(error)) {
          request.saveLog = { outcome: 'invalid' };
          metrics.itemSaves.inc({ outcome: 'invalid', mode: 'single' });
        }
        clients.rejected(request, error);
        throw error;
      },
    },
    async (request, reply) => {
      const ids = readRequestIds(request, deps);
      const { source } = ids;
      const sender = senderOfClient(request);
      await awaitTurn(deps.scheduler, sender, request.body?.length ?? 0, reply);
      const item = checkedBySchema(await inSlices(readItem(request.body, deps)), request, deps);
      await prepareIdentity(item, source);
      // An invalid content still gets its 409 if it is saved already.
      await rejectIfNew(item, source, deps);
      const identity = identityOf(item, source);
      const token = requestToken({ ...ids, isKeyRandom: hasRandomKey(request.headers) });
      const outcome = await saveItem(
        { identity, item, source, sender: sender.key, token, mode: 'single' },
        request,
        deps,
      );
      if ('item' in outcome)
        clients.accepted(
          request,
          Number(outcome.kind === 'saved'),
          Number(outcome.kind !== 'saved'),
          Number(outcome.contentDiffers === true && !('isOutdated' in outcome)),
        );
      if (outcome.kind === 'saved' && item.warnings !== undefined) clients.warned(request, item.warnings);
      return respondToSave(visibleTo(request.caller, shownOutcome(outcome, deps.sources), item), item, request, reply);
    },
  );
}

const headersOf = (item: Item | ExpiredItem) => ({
  location: pathOf(item),
  etag: etagOf(item),
  'content-type': JSON_TYPE,
});

/** Not thrown, because throwing the 409 cost 1.3× the CPU. */
function respondToSave(
  outcome: SaveOutcome,
  { warnings }: SentItem,
  request: FastifyRequest,
  reply: FastifyReply,
): FastifyReply {
  switch (outcome.kind) {
    case 'saved':
    case 'replayed': {
      const { item, contentDiffers } = outcome;
      if (outcome.kind === 'replayed') void reply.header('idempotent-replayed', 'true');
      let body = contentDiffers === true ? withField(itemJson(item), 'contentDiffers', 'true') : itemBytes(item);
      if (warnings !== undefined) body = withField(body.toString(), 'warnings', JSON.stringify(warnings));
      return reply.code(201).headers(headersOf(item)).send(body);
    }
    case 'duplicate': {
      const { item, contentDiffers, isOutdated: outdated } = outcome;
      if (readPreferences(request.headers).lenient) {
        const json = outdated ? withField(itemJson(item), 'outdated', 'true') : itemJson(item);
        return reply
          .code(200)
          .headers({ ...headersOf(item), 'preference-applied': preferenceApplied({ lenient: true }) })
          .send(contentDiffers === undefined ? json : withField(json, 'contentDiffers', `${contentDiffers}`));
      }
      return sendProblem(request, reply, {
        code: 'duplicate-item',
        message: outdated ? 'a newer version of this object is saved' : 'this item is saved already',
        extras: { headers: { location: pathOf(item) }, fields: { contentDiffers, outdated }, item },
      });
    }
    case 'busy':
    case 'key_reused':
      throw unsavedProblem(outcome.kind);
  }
}
