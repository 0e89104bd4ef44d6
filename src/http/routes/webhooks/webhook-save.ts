// Saves the items of one webhook, or holds them on disk: all of them are acknowledged, or none.
import type { FastifyRequest } from 'fastify';
import type { Hold } from '../../../features/holding/ports.ts';
import { STEP_BYTES } from '../../../model/body/charsets.ts';
import { identityOfEvent, lengthOf, type NewItem, prepareIdentity } from '../../../model/content.ts';
import { ServiceFailure } from '../../../model/errors.ts';
import { type RequestToken, requestToken } from '../../../model/request-token.ts';
import type { StoredOutcome } from '../../../model/save.ts';
import { inSpace } from '../../../model/space.ts';
import { giveTurn } from '../../../lib/slices.ts';
import { insteadOf } from '../../../features/sources/same-event.ts';
import type { Source } from '../../../features/sources/source.ts';
import type { WebhookItem } from '../../../features/sources/webhook-items.ts';
import { waitAtMost, withTimeout } from '../../../lib/timeout.ts';
import type { AppDeps } from '../../app-deps.ts';
import { proxyAttemptOf, saveItem } from '../items/save-request.ts';
import { senderOfSource } from '../../admission/overload/senders.ts';
import type { Sender } from '../../admission/overload/turns.ts';
import { eventsToSave, formToSave } from '../../../features/old-digests/lookups.ts';
import { wasPassedOn } from './passed-on.ts';
import { PART_EVENTS, saveEach } from './save-each.ts';
import { countStored, recordFailed, recordHeld, recordSavedLate, recordStored } from './webhook-records.ts';

/** Leaves another second for the write, so that no sender waits more than two. */
const HOLD_AFTER_MS = 1_000;
/** Longer than one failed ping. */
const OUTAGE_AFTER_MS = 2_000;
/** The windows of so many lists take half of the save queue. */
const FEW_WAITING = 4;

/** Whether each webhook is another event. */
export const isAlwaysNew = ({ key }: Source): boolean => key?.some(({ place }) => place === 'delivery') === true;

export const canHold = (source: Source, deps: AppDeps): boolean => deps.hold !== null && source.holds;

type Stored = readonly StoredOutcome[];

/** The save of one webhook. */
type Saving = {
  readonly events: readonly (WebhookItem & { readonly token: RequestToken })[];
  readonly source: Source;
  readonly sender: Sender;
  /** How long ago it arrived when its save began. */
  readonly waitedMs: number;
  readonly request: FastifyRequest;
  readonly deps: AppDeps;
  /** Then the save stops, so that held webhooks are saved in the order of their arrival. */
  isHeld: boolean;
  /** A list pauses while it is being held, because that write needs the same CPU. */
  pause?: Promise<unknown>;
};

/**
 * Returns the outcomes in the order of the items. Throws if the webhook is neither confirmed nor held before the sender
 * disconnects. Some items may be saved by then, and are duplicates when the sender repeats the webhook.
 */
export async function saveWebhook(
  items: Iterable<WebhookItem>,
  source: Source,
  request: FastifyRequest,
  deps: AppDeps,
  arrivedMs = deps.nowMs(),
): Promise<Stored | 'held'> {
  const sender = senderOfSource(source, { canHold: canHold(source, deps) });
  const events: Saving['events'][number][] = [];
  let bytes = 0;
  for (const event of withTokens(items, source, request, deps)) {
    // Here, and not in its save, which would then fall behind the later events of its list.
    const prepared = prepareIdentity(event.item, inSpace(source.space, source.name));
    if (prepared !== undefined) await prepared;
    // A hundred events can be megabytes, also if only their envelope is large.
    if ((bytes += bytesOf(event.item)) > STEP_BYTES) await giveTurn();
    // Before the sender's other lists, because only a whole list can be held.
    if (events.push(event) % PART_EVENTS === 0) await deps.turns.goOn(sender, PART_EVENTS / 2, { isFirst: true });
  }
  const waitedMs = deps.nowMs() - arrivedMs;
  const allowedMs = source.timeoutMs - Math.min(source.timeoutMs / 5, 1_000);
  const timeMs = Math.max(allowedMs / 4, allowedMs - waitedMs);
  // Saves go on after a 503, because some senders never send again. Not if each webhook is an event: one that is repeated
  // would be saved twice.
  const saveDeps = isAlwaysNew(source) ? { ...deps, saveDeadlineMs: Math.min(deps.saveDeadlineMs, timeMs) } : deps;
  const saving: Saving = { events, source, sender, waitedMs, request, deps: saveDeps, isHeld: false };
  const saved = saveEvents(saving);
  try {
    if (source.holds && deps.hold !== null) return await saveOrHold(saved, saving, deps.hold, timeMs);
    return acknowledged(await within(timeMs, saved), saving);
  } catch (error) {
    recordFailed(source, request, deps);
    saved.then(
      (stored) => wasPassedOn(request) || recordSavedLate(stored, source, request, deps),
      () => {},
    );
    throw error;
  }
}

const bytesOf = ({ content, original }: NewItem): number =>
  lengthOf(content) +
  (original?.query.length ?? 0) +
  (original?.body?.length ?? 0) +
  (original?.around?.reduce((sum, { length }) => sum + length, 0) ?? 0);

async function saveEvents(saving: Saving): Promise<Stored> {
  const { events, source, sender, request, deps } = saving;
  return saveEach(
    events[0]?.whole === undefined ? events : await eventsToSave(events, inSpace(source.space, source.name), deps),
    deps.admission.batchWindow,
    (event, index) => saveEvent(event, index, saving),
    async (count) => {
      await saving.pause;
      await deps.turns.goOn(senderOfPart(sender, deps), count / 2);
      if (saving.isHeld || wasPassedOn(request))
        throw new ServiceFailure('not-replicated', 'the rest of the list is saved elsewhere');
    },
  );
}

/** A list that cannot be held must be saved in time. So it fills its window although Redis is behind, unless many others wait. */
const senderOfPart = (sender: Sender, { turns }: AppDeps): Sender =>
  sender.burst?.maxStoreWaitMs === null && turns.waiting < FEW_WAITING
    ? { ...sender, burst: { ...sender.burst, maxStoreWaitMs: 0 } }
    : sender;

/** The save goes on during the write, and whichever succeeds first decides. So a slow holding place delays no save. */
async function saveOrHold(
  saved: Promise<Stored>,
  saving: Saving,
  hold: Hold,
  timeMs: number,
): Promise<Stored | 'held'> {
  const { events, source, waitedMs, request, deps } = saving;
  const [receivedMs, startedMs] = [Math.round(Date.now() - waitedMs), deps.nowMs()];
  // In an outage, waiting gains nothing, and a request that nginx repeats would wait twice.
  const isOutage = !deps.readiness.canServe || deps.readiness.isStoreSilentFor(OUTAGE_AFTER_MS);
  // Holding a list saves much time. A single event is saved sooner than held, however long it has waited for its turn.
  const holdAfterMs = HOLD_AFTER_MS - (events.length > PART_EVENTS ? waitedMs : 0);
  const waitMs = isOutage ? 0 : Math.min(holdAfterMs, timeMs / 2);
  const early = await within(waitMs, saved).catch(() => null);
  if (early !== null) return acknowledged(early, saving);

  let isAnswered = false;
  const { id: requestId, ip: address, caller } = request;
  const held = hold(
    {
      source: inSpace(source.space, source.name),
      receivedMs,
      request: { requestId, address, client: caller?.client, keyId: caller?.keyId },
      items: events.map(({ item, earlier, whole, token: { token } }) => ({ item, earlier, whole, token })),
    },
    () => !isAnswered,
  ).then((isHeld) => (saving.isHeld = isHeld));
  if (events.length > PART_EVENTS) saving.pause = waitAtMost(held, timeMs / 2).catch(() => {});
  const first = Promise.race([
    held.then<Stored | 'held'>((isHeld) => (isHeld ? 'held' : saved)),
    saved.catch(async (error: unknown) => ((await held) ? ('held' as const) : Promise.reject(error))),
  ]);
  const result = await within(timeMs - (deps.nowMs() - startedMs), first).finally(() => (isAnswered = true));
  if (result === 'held') {
    recordHeld(source, request, deps);
    return result;
  }
  recordStored(result, source, request, deps);
  // A webhook that reached the holding place is counted when it is handed in.
  void held.then((isHeld) => isHeld || wasPassedOn(request) || countStored(result, source, deps));
  return result;
}

function acknowledged(stored: Stored, { source, request, deps }: Saving): Stored {
  recordStored(stored, source, request, deps);
  if (!wasPassedOn(request)) countStored(stored, source, deps);
  return stored;
}

const within = <T>(timeMs: number, saving: Promise<T>): Promise<T> =>
  withTimeout(saving, timeMs, () => new ServiceFailure('not-replicated', 'not confirmed in time'));

function* withTokens(items: Iterable<WebhookItem>, { space, name }: Source, request: FastifyRequest, deps: AppDeps) {
  const source = inSpace(space, name);
  const attemptId = proxyAttemptOf(request, deps);
  let index = 0;
  for (const { item, earlier, whole, lacksKey } of items) {
    const token = requestToken({ source, attemptId: attemptId && (index === 0 ? attemptId : `${attemptId} ${index}`) });
    yield { item, earlier, whole, lacksKey, token };
    index++;
  }
}

async function saveEvent(event: Saving['events'][number], index: number, saving: Saving): Promise<StoredOutcome> {
  const { request, deps } = saving;
  const { name, space } = saving.source;
  const { lacksKey, token } = event;
  if (index > 0) deps.rateLimit?.charge(request);
  if (lacksKey) deps.metrics.sourceKeysMissing.inc({ source: name });
  const source = inSpace(space, name);
  const item = await formToSave(event, source, deps);
  const identity = identityOfEvent(item, source);
  const isWithdrawn = (): boolean => saving.isHeld;
  const instead = insteadOf(saving.source, item, event.item);
  const outcome = await saveItem(
    { identity, item, source, sender: saving.sender.key, token, isWithdrawn, instead, mode: 'source', client: name },
    request,
    deps,
  );
  if (lacksKey) request.saveLog = { outcome: outcome.kind, digest: identity.hex, source: name, lacksKey };
  if (!('item' in outcome)) throw new ServiceFailure('not-replicated', 'another instance is saving this item');
  return outcome;
}
