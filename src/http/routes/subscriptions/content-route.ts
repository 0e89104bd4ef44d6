// POST …/content: the content of a large item that a push worker has pulled without it.
import type { FastifyInstance } from 'fastify';
import { requestOf } from '../../../model/original.ts';
import { spaceOf } from '../../../model/space.ts';
import { readReceipt } from '../../../features/delivery/receipt.ts';
import { mayHoldSpace } from '../../../features/delivery/taken-spaces.ts';
import { bodyOf } from '../../server/response/long-response.ts';
import { ProblemError } from '../../server/response/problems.ts';
import { shownItem } from '../../../features/sources/shown-item.ts';
import type { SubscriptionDeps } from '../../../features/delivery/ports.ts';
import { deliveredPieces } from './delivered-item.ts';
import { isOfPushWorker } from './pulled-original.ts';
import { subscriptionOf } from '../../admission/access/subscription-access.ts';
import { readBody } from '../../server/request/json-body.ts';
import { contentBody } from './subscription-bodies.ts';
import type { SubscriptionRouteDeps } from './deps.ts';

export function contentRoute(
  app: FastifyInstance,
  deps: SubscriptionDeps & Pick<SubscriptionRouteDeps, 'sources'>,
): void {
  const { deliveries } = deps;
  app.post('/v1/subscriptions/:name/content', { config: { scope: 'items:deliver' } }, async (request, reply) => {
    const subscription = subscriptionOf(request, deps);
    const { name, push } = subscription;
    const { receipt, part, hasWaited } = await readBody(contentBody, request.body);
    const proven = push && readReceipt(receipt, name, await deliveries.receiptSecret());
    if (!proven) throw new ProblemError('not-found', 'the receipt is not that of a push of this subscription');
    app.responseShare.rejectWhenFull();
    const item = hasWaited && (await deliveries.isPaused(name)) ? null : await deliveries.read(name, proven.attempt);
    void reply.header('cache-control', 'no-store');
    // A receipt outlives its subscription, whose name can then be used in another space.
    if (item === null || !mayHoldSpace(subscription, spaceOf(item.source))) return reply.code(204).send();
    const isAsStored = part !== 'item' && push?.as === 'original' && isOfPushWorker(request, deps);
    const shown = isAsStored ? item : shownItem(item, deps.sources);
    const body = part === 'item' ? bodyOf(reply, deliveredPieces(subscription, shown)) : requestOf(shown).body;
    return reply.type('application/octet-stream').send(body);
  });
}
