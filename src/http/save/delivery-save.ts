// Saves the items of one delivery: all of them are acknowledged, or none.
import type { FastifyRequest } from 'fastify';
import { identityOfEvent } from '../../items/content.ts';
import { ServiceFailure } from '../../items/errors.ts';
import { requestToken } from '../../items/request-token.ts';
import type { SaveOutcome, Waiter } from '../../items/save.ts';
import { inSpace } from '../../items/space.ts';
import type { DeliveredItem } from '../../sources/delivered-item.ts';
import type { Source } from '../../sources/source-file.ts';
import type { AppDeps } from '../app-deps.ts';
import { MAX_DELIVERED_ITEMS } from '../server/limits.ts';
import { ProblemError } from '../server/problems.ts';
import { saveTraceOf } from '../server/request-trace.ts';
import { outcomeOf, proxyAttemptOf, saveAndRecord, saveRequest } from './save-request.ts';

/** What became of an item that is stored now. */
export type StoredOutcome = Extract<SaveOutcome, { item: unknown }>;

/** Whether each delivery is another event. */
export const isAlwaysNew = ({ key }: Source): boolean => key?.some((place) => 'isDeliveryId' in place) === true;

/**
 * Saves the items, and calls `done` once: with their outcomes in the same order, or with an error if one of them is not
 * confirmed before the sender disconnects. The others may be saved by then, and are duplicates when the sender repeats the
 * delivery.
 */
export function saveDelivered(
  items: readonly DeliveredItem[],
  source: Source,
  request: FastifyRequest,
  deps: AppDeps,
  done: (result: readonly StoredOutcome[] | Error) => void,
): void {
  if (items.length > MAX_DELIVERED_ITEMS)
    throw new ProblemError('payload-too-large', `a delivery must have at most ${MAX_DELIVERED_ITEMS} items`);
  const timeMs = source.timeoutMs - Math.min(source.timeoutMs / 5, 1_000);
  // Go on after a 503, because some senders never deliver again. If each delivery is an event, one that is repeated would be
  // saved twice.
  const saveDeps = isAlwaysNew(source) ? { ...deps, saveDeadlineMs: Math.min(deps.saveDeadlineMs, timeMs) } : deps;
  const attemptId = proxyAttemptOf(request, deps);
  const stored: StoredOutcome[] = [];
  let started = 0;
  let missing = items.length;
  let hasFailed = false;
  let isAnswered = false;

  const answer = (result: readonly StoredOutcome[] | Error): void => {
    if (isAnswered) return;
    isAnswered = true;
    clearTimeout(timer);
    record(result, source, request, deps);
    done(result);
  };
  const timer = setTimeout(() => answer(new ServiceFailure('not-replicated', 'not confirmed in time')), timeMs);

  const saveNext = (): void => {
    const index = started++;
    if (index > 0) deps.rateLimit?.charge(request);
    const itemAttemptId = attemptId && (index === 0 ? attemptId : `${attemptId} ${index}`);
    saveEvent(items[index] as DeliveredItem, source, itemAttemptId, request, saveDeps, (result) => {
      if (!('item' in result)) {
        hasFailed = true;
        return answer(result instanceof Error ? result : new ServiceFailure('not-replicated', BUSY));
      }
      stored[index] = result;
      if (--missing === 0) answer(stored);
      else if (!hasFailed && started < items.length) saveNext();
    });
  };
  for (let i = Math.min(items.length, deps.admission.batchWindow); i > 0; i--) saveNext();
}

const BUSY = 'another instance is saving this item';

function saveEvent(
  { item, lacksKey }: DeliveredItem,
  { name, space }: Source,
  attemptId: string | undefined,
  request: FastifyRequest,
  deps: AppDeps,
  waiter: Waiter,
): void {
  if (lacksKey) deps.metrics.sourceKeysMissing.inc({ source: name });
  const source = inSpace(space, name);
  const identity = identityOfEvent(item, source);
  const wanted = saveRequest(identity, item, source, requestToken({ source, attemptId }), deps, saveTraceOf(request));
  const logAndPass: Waiter = (result) => {
    const fields = { outcome: outcomeOf(result), digest: identity.hex, source: name };
    request.trace?.saved();
    request.saveLog = lacksKey ? { ...fields, lacksKey } : fields;
    waiter(result);
  };
  saveAndRecord(wanted, 'source', request, deps, logAndPass, name);
}

/** Records a delivery in the metrics, the watch of its source and the log line. */
function record(
  result: readonly StoredOutcome[] | Error,
  source: Source,
  request: FastifyRequest,
  { metrics: { sourceDeliveries }, sourceWatch }: AppDeps,
): void {
  const { name } = source;
  if (result instanceof Error) return sourceDeliveries.inc({ source: name, outcome: 'failed' });
  const duplicates = result.filter(({ kind }) => kind === 'duplicate').length;
  sourceDeliveries.inc({ source: name, outcome: duplicates === result.length ? 'duplicate' : 'saved' });
  const found = result.map((one) => ({
    id: one.item.id,
    isDuplicate: one.kind === 'duplicate',
    differs: one.kind === 'duplicate' && one.contentDiffers === true,
  }));
  sourceWatch.accepted(source, request, found);
  if (result.length > 1)
    request.saveLog = { mode: 'source', source: name, saved: result.length - duplicates, duplicates };
}
