// Saves the items of one webhook, or holds them on disk: all of them are acknowledged, or none.
import type { Hold } from '../holding/ports.ts';
import { STEP_BYTES } from '../../model/body/charsets.ts';
import { identityOfEvent, lengthOf, type NewItem, prepareIdentity } from '../../model/content.ts';
import { ServiceFailure } from '../../model/errors.ts';
import { eventTokenOf, itemTokens, type RequestToken, requestToken } from '../../model/request-token.ts';
import type { SaveOutcome, SaveRequest, StoredOutcome } from '../../model/save.ts';
import { inSpace } from '../../model/space.ts';
import { yieldIfDue } from '../../lib/slices.ts';
import { insteadOf } from '../sources/same-event.ts';
import { isAlwaysNew, type Source } from '../sources/source.ts';
import type { WebhookItem } from '../sources/webhook-items.ts';
import { waitAtMost, withTimeout } from '../../lib/timeout.ts';
import type { LateWebhook } from '../../model/late-webhook.ts';
import type { Readiness } from '../../lib/observability/readiness.ts';
import type { Metrics } from '../../lib/observability/metrics.ts';
import { eventsToSave, formToSave, type LookupDeps } from '../old-digests/lookups.ts';
import { PART_EVENTS, saveEach } from './save-each.ts';
import { countStored } from './count-stored.ts';

/** Leaves another second for the write, so that no sender waits more than two. */
const HOLD_AFTER_MS = 1_000;
/** Longer than one failed ping. */
const OUTAGE_AFTER_MS = 2_000;

export type IntakeDeps = LookupDeps & {
  /** Null without a holding location. */
  readonly hold: Hold | null;
  /** How many events of a list may be unconfirmed at once. */
  readonly admission: { readonly batchWindow: number };
  readonly readiness: Readiness;
  readonly metrics: Metrics;
  /** Monotonic. */
  readonly nowMs: () => number;
};

export const canHold = (source: Source, { hold }: IntakeDeps): boolean => hold !== null && source.holds;

type Stored = readonly StoredOutcome[];

type EventToSave = Pick<SaveRequest, 'identity' | 'item' | 'source' | 'isWithdrawn' | 'instead' | 'eventToken'> & {
  readonly token: RequestToken;
};

/** What the save of a webhook needs of the request that has brought it. */
export interface WebhookRequest {
  /** Monotonic. */
  readonly arrivedMs: number;
  /** The same for all attempts of the proxy. */
  readonly attemptId: string | undefined;
  origin(): LateWebhook['request'];
  /** Whether the proxy has given it to another instance, which then counts it. */
  wasPassedOn(): boolean;
  /** Lets other senders pass before more events of a list are prepared. */
  turnToPrepare(events: number): Promise<void>;
  /** The same before they are saved. */
  turnToSave(events: number): Promise<void>;
  /** Counts a further event against the rate limit. */
  charge(): void;
  /** Throws `ServiceFailure`. */
  save(event: EventToSave, saveDeadlineMs: number): Promise<SaveOutcome>;
  recordMissingKey(outcome: SaveOutcome, digest: string): void;
  recordStored(stored: Stored): void;
  recordHeld(): void;
  recordFailed(): void;
  recordSavedLate(stored: Stored): void;
}

/** The save of one webhook. */
type Saving = {
  readonly events: readonly (WebhookItem & Pick<EventToSave, 'token' | 'eventToken'>)[];
  readonly source: Source;
  /** How long ago it arrived when its save began. */
  readonly waitedMs: number;
  /** When it arrived, since 1970. */
  readonly receivedMs: number;
  readonly request: WebhookRequest;
  readonly deps: IntakeDeps;
  /** Then the save stops, so that held webhooks are saved in the order of their arrival. */
  isHeld: boolean;
  /** A list pauses while it is being held, because that write needs the same CPU. */
  pause?: Promise<unknown>;
};

/**
 * Returns the outcomes in the order of the items. Throws if the webhook is neither confirmed nor held before the sender
 * disconnects. Some items may be saved by then, and are duplicates when the sender repeats the webhook.
 */
export async function saveOrHold(
  items: Iterable<WebhookItem>,
  source: Source,
  request: WebhookRequest,
  deps: IntakeDeps,
): Promise<Stored | 'held'> {
  const events: Saving['events'][number][] = [];
  let bytes = 0;
  const receivedMs = Math.round(Date.now() - (deps.nowMs() - request.arrivedMs));
  for (const event of withTokens(items, source, request, receivedMs)) {
    // Here, and not in its save, which would then fall behind the later events of its list.
    const prepared = prepareIdentity(event.item, inSpace(source.space, source.name));
    if (prepared !== undefined) await prepared;
    // A hundred events can be megabytes, also if only their envelope is large.
    if ((bytes += bytesOf(event.item)) > STEP_BYTES) await yieldIfDue();
    if (events.push(event) % PART_EVENTS === 0) await request.turnToPrepare(PART_EVENTS);
  }
  const waitedMs = deps.nowMs() - request.arrivedMs;
  const allowedMs = source.timeoutMs - Math.min(source.timeoutMs / 5, 1_000);
  const timeMs = Math.max(allowedMs / 4, allowedMs - waitedMs);
  // Saves go on after a 503, because some senders never send again. Not if each webhook is an event: one that is repeated
  // would be saved twice.
  const saveDeps = isAlwaysNew(source) ? { ...deps, saveDeadlineMs: Math.min(deps.saveDeadlineMs, timeMs) } : deps;
  const saving: Saving = { events, source, waitedMs, receivedMs, request, deps: saveDeps, isHeld: false };
  const saved = saveEvents(saving);
  try {
    if (source.holds && deps.hold !== null) return await raceWithHold(saved, saving, deps.hold, timeMs);
    return acknowledged(await within(timeMs, saved), saving);
  } catch (error) {
    request.recordFailed();
    saved.then(
      (stored) => request.wasPassedOn() || request.recordSavedLate(stored),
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
  const { events, source, request, deps } = saving;
  return saveEach(
    events[0]?.whole === undefined ? events : await eventsToSave(events, inSpace(source.space, source.name), deps),
    deps.admission.batchWindow,
    (event, index) => saveEvent(event, index, saving),
    async (count) => {
      await saving.pause;
      await request.turnToSave(count);
      if (saving.isHeld || request.wasPassedOn())
        throw new ServiceFailure('not-replicated', 'the rest of the list is saved elsewhere');
    },
  );
}

/** The save goes on during the write, and whichever succeeds first decides. So a slow holding location delays no save. */
async function raceWithHold(
  saved: Promise<Stored>,
  saving: Saving,
  hold: Hold,
  timeMs: number,
): Promise<Stored | 'held'> {
  const { events, source, waitedMs, receivedMs, request, deps } = saving;
  const startedMs = deps.nowMs();
  // In an outage, waiting gains nothing, and a request that nginx repeats would wait twice.
  const isOutage = !deps.readiness.canServe || deps.readiness.isStoreSilentFor(OUTAGE_AFTER_MS);
  // Holding a list saves much time. A single event is saved sooner than held, however long it has waited for its turn.
  const holdAfterMs = HOLD_AFTER_MS - (events.length > PART_EVENTS ? waitedMs : 0);
  const waitMs = isOutage ? 0 : Math.min(holdAfterMs, timeMs / 2);
  const early = await within(waitMs, saved).catch(() => null);
  if (early !== null) return acknowledged(early, saving);

  let isAnswered = false;
  const held = hold(
    {
      source: inSpace(source.space, source.name),
      receivedMs,
      request: request.origin(),
      items: events.map(({ item, earlier, whole, token: { token }, eventToken }) => ({
        item,
        earlier,
        whole,
        token,
        ...(eventToken && { eventToken }),
      })),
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
    request.recordHeld();
    return result;
  }
  request.recordStored(result);
  // A webhook that reached the holding location is counted when it is saved.
  void held.then((isHeld) => isHeld || request.wasPassedOn() || countStored(result, source, deps));
  return result;
}

function acknowledged(stored: Stored, { source, request, deps }: Saving): Stored {
  request.recordStored(stored);
  if (!request.wasPassedOn()) countStored(stored, source, deps);
  return stored;
}

const within = <T>(timeMs: number, saving: Promise<T>): Promise<T> =>
  withTimeout(saving, timeMs, () => new ServiceFailure('not-replicated', 'not confirmed in time'));

function* withTokens(
  items: Iterable<WebhookItem>,
  { space, name }: Source,
  { attemptId }: WebhookRequest,
  arrivedMs: number,
) {
  const source = inSpace(space, name);
  let index = 0;
  let numbered: ReturnType<typeof itemTokens> | undefined;
  for (const { item, earlier, whole, lacksKey: lacksId, lacksVersion, eventId } of items) {
    const lacksKey = lacksId || lacksVersion === true;
    if (item.details.versionOf === undefined || item.original === undefined) {
      const token = requestToken({
        source,
        attemptId: attemptId && (index === 0 ? attemptId : `${attemptId} ${index}`),
      });
      yield { item, earlier, whole, lacksKey, token };
    } else {
      // The tokens of a list say which of two versions came first in it, and `arrivedMs` says that of two webhooks.
      const token = (numbered ??= itemTokens({ source, attemptId }))(index);
      const version = { ...item, original: { ...item.original, arrivedMs } };
      yield { item: version, earlier, lacksKey, token, eventToken: eventTokenOf(source, item, eventId) };
    }
    index++;
  }
}

async function saveEvent(event: Saving['events'][number], index: number, saving: Saving): Promise<StoredOutcome> {
  const { request, deps } = saving;
  const { name, space } = saving.source;
  const { lacksKey, token, eventToken } = event;
  if (index > 0) request.charge();
  if (lacksKey) deps.metrics.sourceKeysMissing.inc({ source: name });
  const source = inSpace(space, name);
  const item = event.earlier.length === 0 ? event.item : await formToSave(event, source, deps);
  const identity = identityOfEvent(item, source);
  const isWithdrawn = (): boolean => saving.isHeld;
  const instead = insteadOf(saving.source, item, event.item);
  const outcome = await request.save(
    { identity, item, source, token, eventToken, isWithdrawn, instead },
    deps.saveDeadlineMs,
  );
  if (lacksKey) request.recordMissingKey(outcome, identity.hex);
  if (!('item' in outcome)) throw new ServiceFailure('not-replicated', 'another instance is saving this item');
  return outcome;
}
