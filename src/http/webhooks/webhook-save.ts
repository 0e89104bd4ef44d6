// Saves the items of one webhook: all of them are acknowledged, or none.
import type { FastifyRequest } from 'fastify';
import { identityOfEvent } from '../../items/content.ts';
import { ServiceFailure } from '../../items/errors.ts';
import { requestToken } from '../../items/request-token.ts';
import { inSpace } from '../../items/space.ts';
import type { Source } from '../../sources/source.ts';
import type { WebhookItem } from '../../sources/webhook-items.ts';
import type { AppDeps } from '../app-deps.ts';
import { proxyAttemptOf, saveItem } from '../save/save-request.ts';
import { formToSave } from './earlier-items.ts';
import { recordFailed, recordSavedLate, recordStored, type StoredOutcome } from './webhook-records.ts';

/** Whether each webhook is another event. */
export const isAlwaysNew = ({ key }: Source): boolean => key?.some((place) => 'isWebhookId' in place) === true;

/**
 * Returns the outcomes in the order of the items. Throws if one of them is not confirmed before the sender disconnects. The
 * others may be saved by then, and are duplicates when the sender repeats the webhook.
 */
export async function saveWebhook(
  items: readonly WebhookItem[],
  source: Source,
  request: FastifyRequest,
  deps: AppDeps,
): Promise<readonly StoredOutcome[]> {
  const timeMs = source.timeoutMs - Math.min(source.timeoutMs / 5, 1_000);
  // Saves go on after a 503, because some senders never send again. Not if each webhook is an event: one that is repeated
  // would be saved twice.
  const saveDeps = isAlwaysNew(source) ? { ...deps, saveDeadlineMs: Math.min(deps.saveDeadlineMs, timeMs) } : deps;
  const saving = saveAll(items, source, request, saveDeps);
  try {
    const stored = await within(timeMs, saving);
    recordStored(stored, source, request, deps);
    return stored;
  } catch (error) {
    recordFailed(source, request, deps);
    saving.then(
      (stored) => recordSavedLate(stored, source, deps),
      () => {},
    );
    throw error;
  }
}

async function within<T>(timeMs: number, saving: Promise<T>): Promise<T> {
  const late = Promise.withResolvers<never>();
  const timer = setTimeout(() => late.reject(new ServiceFailure('not-replicated', 'not confirmed in time')), timeMs);
  try {
    return await Promise.race([saving, late.promise]);
  } finally {
    clearTimeout(timer);
  }
}

/** Saves as many items at a time as a batch may, and begins no further one after a failure. */
async function saveAll(
  items: readonly WebhookItem[],
  source: Source,
  request: FastifyRequest,
  deps: AppDeps,
): Promise<StoredOutcome[]> {
  const [first] = items;
  if (first !== undefined && items.length === 1) return [await saveEvent(first, 0, source, request, deps)];

  const stored: StoredOutcome[] = [];
  const waiting = items.entries();
  let hasFailed = false;
  const saveWaiting = async (): Promise<void> => {
    for (const [index, item] of waiting) {
      if (hasFailed) return;
      stored[index] = await saveEvent(item, index, source, request, deps);
    }
  };
  try {
    await Promise.all(Array.from({ length: Math.min(items.length, deps.admission.batchWindow) }, saveWaiting));
    return stored;
  } catch (error) {
    hasFailed = true;
    throw error;
  }
}

async function saveEvent(
  event: WebhookItem,
  index: number,
  { name, space }: Source,
  request: FastifyRequest,
  deps: AppDeps,
): Promise<StoredOutcome> {
  const { lacksKey } = event;
  if (index > 0) deps.rateLimit?.charge(request);
  if (lacksKey) deps.metrics.sourceKeysMissing.inc({ source: name });
  const source = inSpace(space, name);
  const attemptId = proxyAttemptOf(request, deps);
  const token = requestToken({ source, attemptId: attemptId && (index === 0 ? attemptId : `${attemptId} ${index}`) });
  const item = await formToSave(event, source, deps);
  const identity = identityOfEvent(item, source);
  const outcome = await saveItem({ identity, item, source, token, mode: 'source', client: name }, request, deps);
  if (lacksKey) request.saveLog = { outcome: outcome.kind, digest: identity.hex, source: name, lacksKey };
  if (!('item' in outcome)) throw new ServiceFailure('not-replicated', 'another instance is saving this item');
  return outcome;
}
