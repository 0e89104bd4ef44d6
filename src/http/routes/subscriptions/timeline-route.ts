// GET /v1/items/{id}/timeline: what happened to one item. DELETE erases the texts in it.
import type { FastifyInstance } from 'fastify';
import { shownChange } from '../../../features/history/differences.ts';
import type { Action, Note } from '../../../features/history/store.ts';
import { type Entry, timelineOf } from '../../../features/history/timeline.ts';
import type { ExpiredItem, Item } from '../../../model/item.ts';
import { type ItemPosition, parseItemId } from '../../../model/log-id.ts';
import { SERVICE_SPACE, spaceOf } from '../../../model/space.ts';
import { isUndecided } from '../../../features/search/event-states.ts';
import { dueMsWithDelay } from '../../../features/delivery/delay.ts';
import type { Deliveries } from '../../../features/delivery/deliveries.ts';
import type { ItemState } from '../../../features/delivery/item-delivery.ts';
import { passesFilterSoon, refusalToResend } from '../../../features/delivery/selection.ts';
import type { SubscriptionConfig } from '../../../features/delivery/subscription-file.ts';
import type { SubscriptionDeps } from '../../../features/delivery/ports.ts';
import { audit } from '../../admission/access/audit.ts';
import { findVisible, hasScope, spaceIn } from '../../admission/access/authentication.ts';
import { seesRepeatsOf, unlessOfOthers } from '../../admission/access/own-items.ts';
import type * as schemas from '../contract/history-schemas.ts';
import { ProblemError } from '../../server/response/problems.ts';
import { visibleRepeats } from './item-history.ts';
import { maySeeNote, visibleNames } from '../../admission/access/subscription-access.ts';
import { READ_OWN_HISTORY, sendFresh, timeOf, withTime } from '../common/responses.ts';
import type { SubscriptionRouteDeps } from './deps.ts';

const ERASED = '(erased)';

export function timelineRoute(app: FastifyInstance, deps: SubscriptionRouteDeps & SubscriptionDeps): void {
  const { deliveries, subscriptionConfigs, store, history } = deps;

  app.get<{ Params: { id: string } }>('/v1/items/:id/timeline', READ_OWN_HISTORY, async (request, reply) => {
    const position = parseItemId(request.params.id);
    const item = position && (await findVisible(request, store, position));
    if (position === null || item === null) throw new ProblemError('item-not-found', 'no item has this id');
    // Operators see the subscriptions of notices, but those have nothing to do with an event.
    const isEvent = 'source' in item && spaceOf(item.source) !== SERVICE_SPACE;
    const isConcerned = (name: string): boolean => !isEvent || subscriptionConfigs().get(name)?.space !== SERVICE_SPACE;
    const names = new Set([...(await visibleNames(request, deps))].filter(isConcerned));
    const [[states = []], histories, repeats, kept] = await Promise.all([
      deliveries.statesOf([...names], [item]),
      deliveries.historyOf(position),
      visibleRepeats(request, deps, position, item),
      history.store.notesOf(position).catch(() => null),
    ]);
    const isShown = (note: Note): boolean =>
      note.kind === 'repeat' ? seesRepeatsOf(request, item) : maySeeNote(request, note);
    const { entries, gap } = timelineOf({
      createdMs: Date.parse(('details' in item ? item.details.savedAt : undefined) ?? item.createdAt),
      receivedMs: 'contentExpired' in item ? undefined : (item.original?.firstReceivedMs ?? item.original?.receivedMs),
      nowMs: Date.now(),
      hasExpired: 'contentExpired' in item,
      deliveries: histories.filter(({ subscription }) => names.has(subscription)),
      repeats,
      kept: kept && { ...kept, notes: kept.notes.filter(isShown) },
    });
    const mayAct = hasScope(request, 'subscriptions:manage');
    const reasons = await Promise.all(states.map((state) => whyParked(deliveries, state, position)));
    const filterResults = await Promise.all(
      states.map((state) => filterResultOf(state, subscriptionConfigs().get(state.subscription), item)),
    );
    const shown = states.map((state, index) => {
      const [subscription, filterResult] = [subscriptionConfigs().get(state.subscription), filterResults[index]];
      const isUnwanted = isUndecided(state) && filterResult?.isWanted === false;
      return {
        subscription: state.subscription,
        state: state.state,
        outcome: isUnwanted ? 'filtered' : state.outcome,
        outdatedBy: state.outdatedBy,
        isFailing: state.isFailing,
        dueAt: isUnwanted ? null : timeOf(dueMsWithDelay(state, subscription, position.ms)),
        parkedBecause: reasons[index] ?? null,
        actions: mayAct && subscription !== undefined ? actionsFor(state, subscription, item, filterResult) : [],
      };
    });
    return sendFresh<typeof schemas.timeline>(reply, {
      id: item.id,
      deliveries: shown,
      entries: entries.map((entry) => withTime(withoutCredentials(entry))),
      gap,
    });
  });

  const erasing = { scope: 'items:delete' as const };
  app.delete<{ Params: { id: string } }>('/v1/items/:id/timeline', { config: erasing }, async (request, reply) => {
    const position = parseItemId(request.params.id);
    const item = position && unlessOfOthers(request, await store.find(position, spaceIn(request)));
    if (position === null || item === null) throw new ProblemError('item-not-found', 'no item has this id');
    audit(deps.auditLog, request, { event: 'erase', outcome: 'history', itemId: item.id });
    await history.store.redact(position, ERASED);
    // Last, because it waits for the replicas, which then have the notes too.
    await deliveries.redact(position, ERASED);
    return reply.code(204).send();
  });
}

function withoutCredentials(entry: Entry): Entry {
  if (entry.kind !== 'repeated' || entry.changes === null) return entry;
  return { ...entry, changes: entry.changes.map(shownChange) };
}

/** The reason is stored with the parked item, so it also survives a rebuild from the archive. */
async function whyParked(
  deliveries: Deliveries,
  { subscription, state }: ItemState,
  { ms, seq, partition }: ItemPosition,
): Promise<string | null> {
  if (state !== 'parked') return null;
  const [found] = await deliveries.newestIn(subscription, 'parked', partition, { ms, seq: seq + 1 }, 1);
  // It may have been sent again meanwhile.
  return found?.position.ms === ms && found.position.seq === seq ? (found.failure?.reason ?? null) : null;
}

/** What the filter says of the item today, where that matters. */
type FilterResult = { readonly passes: boolean; readonly isWanted: boolean } | undefined;

async function filterResultOf(
  state: ItemState,
  subscription: SubscriptionConfig | undefined,
  item: Item | ExpiredItem,
): Promise<FilterResult> {
  const isNeeded = isUndecided(state) || (state.state === 'finished' && state.outcome !== 'done');
  if (!isNeeded || subscription === undefined || 'contentExpired' in item) return undefined;
  const passes = await passesFilterSoon(subscription, item);
  return { passes, isWanted: passes && item.details.noDelivery !== true };
}

/** Those that would have an effect. */
function actionsFor(
  { state, outcome, isQueued }: ItemState,
  subscription: SubscriptionConfig,
  item: Item | ExpiredItem,
  filterResult: FilterResult,
): Action[] {
  if (state === 'leased') return [];
  if (state === 'unread') return filterResult?.isWanted === true ? ['drop'] : [];
  if (isQueued) return ['drop'];
  if (state === 'finished')
    return refusalToResend(subscription, item, outcome, filterResult?.passes) === null ? ['resend'] : [];
  const resend: Action[] = 'contentExpired' in item ? [] : ['resend'];
  return state === 'parked' ? [...resend, 'drop'] : [...resend, 'park', 'drop'];
}
