// Finds items by their content, also under an identity that an earlier release gave them.
import { Identity, identityOf, identityOfEvent, type NewItem, spareDigestOf } from '../../model/content.ts';
import { ServiceFailure } from '../../model/errors.ts';
import type { ExpiredItem, Item } from '../../model/item.ts';
import type { ItemStore } from '../../model/ports.ts';
import { retryUntil } from '../../model/retry.ts';
import { sourceCalled } from '../../model/space.ts';
import { isProof } from '../sources/compared-query.ts';
import { isAnotherEvent, withKeyOf } from '../sources/same-event.ts';
import type { Source, SourceLookup } from '../sources/source.ts';
import type { WebhookItem } from '../sources/webhook-items.ts';
import { isOfContent } from './forms.ts';

export type LookupDeps = {
  readonly saveDeadlineMs: number;
  readonly store: ItemStore;
  readonly sources: SourceLookup;
  readonly retention: { readonly contentRetentionMs: number | null };
};

/**
 * The item in the form that is stored already, or else in the form for a new one. It must be saved either way, because only a
 * save confirms that the replicas have it. Throws `ServiceFailure` if the store does not respond within the time of a save.
 */
export async function formToSave(
  { item, earlier }: Pick<WebhookItem, 'item' | 'earlier'>,
  source: string,
  deps: LookupDeps,
): Promise<NewItem> {
  // A held webhook has its old forms if Redis was down when its instance started.
  if (earlier.length === 0 || !deps.store.hasOldDigests()) return item;
  const deadlineMs = performance.now() + deps.saveDeadlineMs;
  const storedAs = (form: NewItem) =>
    retryUntil(deadlineMs, () => storedEvent(form, source, beforeSave(deps)), isTemporary);
  const rules = sourceCalled(source, deps.sources);
  const last = earlier.find(({ original }) => original !== undefined);
  if (last !== undefined && (await storedAs(item)) !== null) return item;
  let isLastFree = true;
  for (const form of earlier) {
    const stored = await storedAs(form);
    if (stored === null) continue;
    // In doubt, an event that only has the same body is new.
    if (form !== last || rules === undefined || !(isAnotherEvent(rules, form, stored) ?? isOfContent(form)))
      return form;
    isLastFree = false;
  }
  // 1.3.1 can run beside this instance, or after it, and finds a retry only under its own identity.
  return last !== undefined && isLastFree && staysComparable(last, rules, deps) ? withKeyOf(last, item) : item;
}

/** Whether the item will keep all that tells it from a later event with the same identity. */
function staysComparable({ original }: NewItem, rules: Source | undefined, { retention }: LookupDeps): boolean {
  if (rules === undefined || retention.contentRetentionMs !== null || original?.isPartial === true) return false;
  const withheld = original?.withheld ?? [];
  return withheld.every((at) => !at.startsWith('query:') || isProof(at.slice('query:'.length), '', rules.signer));
}

/**
 * The events of a webhook, or only its whole text if an earlier release has saved that instead of its JSON lines. Throws like
 * `formToSave`.
 */
export async function eventsToSave<Event extends Pick<WebhookItem, 'item' | 'earlier' | 'whole'>>(
  events: readonly Event[],
  source: string,
  deps: LookupDeps,
): Promise<readonly Event[]> {
  const [first] = events;
  if (first?.whole === undefined || !deps.store.hasOldDigests()) return events;
  const deadlineMs = performance.now() + deps.saveDeadlineMs;
  for (const item of first.whole) {
    const stored = await retryUntil(deadlineMs, () => storedEvent(item, source, beforeSave(deps)), isTemporary);
    // A single event can have the same key, and must not stand for all of these.
    if (stored !== null && ('contentExpired' in stored || stored.content.kind === 'string'))
      return [{ ...first, item, earlier: [], lacksKey: false }];
  }
  return events;
}

/** A confirmed miss would cost each new webhook further writes. */
const beforeSave = ({ store }: LookupDeps): ItemStore => store.unconfirmed ?? store;

const isTemporary = (error: Error): boolean => error instanceof ServiceFailure;

/** The item of which this event is a duplicate, or null. */
export async function storedEvent(item: NewItem, source: string, store: ItemStore): Promise<Item | ExpiredItem | null> {
  const identity = identityOfEvent(item, source);
  if (identity.ofContent === undefined || !store.hasOldDigests()) return store.lookup(identity);
  const [own, shared] = await Promise.all([store.lookup(identity), store.lookup(new Identity(identity.ofContent))]);
  return own ?? (shared !== null && ('contentExpired' in shared || shared.source === source) ? shared : null);
}

/** The item of which this post is a duplicate, or null. That is never an event. */
export async function storedPost(
  item: NewItem,
  client: string,
  { store, sources }: { readonly store: ItemStore; readonly sources: Parameters<typeof sourceCalled>[1] },
): Promise<Item | ExpiredItem | null> {
  const identity = identityOf(item, client);
  if (item.details.dedupKey !== undefined || !store.hasOldDigests()) return store.lookup(identity);
  const beside = new Identity(spareDigestOf(identity.hex, client));
  const [spare, usual] = await Promise.all([store.lookup(beside), store.lookup(identity)]);
  if (spare !== null || usual === null || 'contentExpired' in usual) return spare ?? usual;
  const isOfSource = usual.source !== client && sourceCalled(usual.source, sources) !== undefined;
  return usual.original !== undefined || isOfSource ? null : usual;
}
