// Connects the save of a webhook with its request: the scheduler, limits and records.
import type { FastifyRequest } from 'fastify';
import type { Source } from '../../../features/sources/source.ts';
import type { WebhookItem } from '../../../features/sources/webhook-items.ts';
import { type SaveDeps, saveItem } from '../items/save-request.ts';
import { senderOfSource } from '../../admission/overload/senders.ts';
import type { Sender, FairScheduler } from '../../admission/overload/fair-scheduler.ts';
import { wasPassedOn } from './passed-on.ts';
import { canHold, type IntakeDeps, saveOrHold, type WebhookRequest } from '../../../features/intake/save-or-hold.ts';
import type { SourceWatch } from '../../../features/sources/source-watch.ts';
import type { IsTrustedProxy } from '../../../lib/trusted-proxy.ts';
import { proxyAttemptOf } from '../../admission/access/forwarded.ts';
import type { RateLimit } from '../../admission/limits/rate-limit.ts';
import { recordFailed, recordHeld, recordSavedLate, recordStored } from './webhook-records.ts';

/** The windows of so many lists take half of the save queue. */
const FEW_WAITING = 4;

export type WebhookSaveDeps = IntakeDeps &
  SaveDeps & {
    readonly scheduler: FairScheduler;
    readonly rateLimit: RateLimit | null;
    readonly sourceWatch: SourceWatch;
    readonly isTrustedProxy: IsTrustedProxy;
  };

/** See `saveOrHold`. */
export function saveWebhook(
  items: Iterable<WebhookItem>,
  source: Source,
  request: FastifyRequest,
  deps: WebhookSaveDeps,
  arrivedMs = deps.nowMs(),
): ReturnType<typeof saveOrHold> {
  const sender = senderOfSource(source, { canHold: canHold(source, deps) });
  const webhookRequest: WebhookRequest = {
    arrivedMs,
    attemptId: proxyAttemptOf(request, deps),
    origin: () => ({
      requestId: request.id,
      address: request.ip,
      client: request.caller?.client,
      keyId: request.caller?.keyId,
    }),
    wasPassedOn: () => wasPassedOn(request),
    // Before the sender's other lists, because only a whole list can be held.
    turnToPrepare: (events) => deps.scheduler.goOn(sender, events / 2, { isFirst: true }),
    turnToSave: (events) => deps.scheduler.goOn(senderOfPart(sender, deps), events / 2),
    charge: () => deps.rateLimit?.charge(request),
    save: (event, saveDeadlineMs) =>
      saveItem(
        { ...event, sender: sender.key, mode: 'source', client: source.name },
        request,
        saveDeadlineMs === deps.saveDeadlineMs ? deps : { ...deps, saveDeadlineMs },
      ),
    recordMissingKey({ kind }, digest) {
      request.saveLog = { outcome: kind, digest, source: source.name, lacksKey: true };
    },
    recordStored: (stored) => recordStored(stored, source, request, deps),
    recordHeld: () => recordHeld(source, request, deps),
    recordFailed: () => recordFailed(source, request, deps),
    recordSavedLate: (stored) => recordSavedLate(stored, source, request, deps),
  };
  return saveOrHold(items, source, webhookRequest, deps);
}

/** A list that cannot be held must be saved in time. So it fills its window although Redis is behind, unless many others wait. */
const senderOfPart = (sender: Sender, { scheduler }: WebhookSaveDeps): Sender =>
  sender.burst?.maxStoreWaitMs === null && scheduler.waiting < FEW_WAITING
    ? { ...sender, burst: { ...sender.burst, maxStoreWaitMs: 0 } }
    : sender;
