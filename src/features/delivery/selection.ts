// Decides whether a subscription wants an item, and what became of one that it has decided about.
import { hash } from 'node:crypto';
import type { ExpiredItem, Item } from '../../model/item.ts';
import { idOf, parseItemId } from '../../model/log-id.ts';
import { spaceOf } from '../../model/space.ts';
import { atOnce, inSlices, type Steps } from '../../lib/slices.ts';
import type { Subscription } from './deliveries.ts';
import type { Outcome, ResendOptions, ResendOutcome } from './item-delivery.ts';
import { BY_OBJECT, digestOf, findOrderKey, meets, meetsAll, where as whereSchema } from './item-filter.ts';
import { mayHoldSpace, type Reach, takesSource } from './taken-spaces.ts';

type Filter = Reach & Pick<Subscription, 'where'>;

export type Wanted = {
  /** The digest of its order key, or empty. */
  readonly key: string;
  /** The stream id of the version before it, if that can have another key. See `keyAfter` in states.lua. */
  readonly previous?: string;
};

export type Decision = Wanted | null | Promise<Wanted | null>;

export const passesFilter = (filter: Filter, item: Item): boolean =>
  takesSource(filter, item.source) && meets(filter.where ?? [], item);

/** The same as `passesFilter`. Other work goes on meanwhile, if the item is large. */
export const passesFilterSoon = async (filter: Filter, item: Item): Promise<boolean> =>
  takesSource(filter, item.source) && inSlices(meetsAll(filter.where ?? [], item));

export const wants = (filter: Filter, item: Item): boolean =>
  item.details.noDelivery !== true && passesFilter(filter, item);

/** Whether it leaves out items of its own spaces. */
export const isSelective = ({ sources, where = [] }: Filter): boolean => sources !== undefined || where.length > 0;

/** Null if the subscription does not want the item. */
export const decide = (subscription: Subscription, item: Item): Wanted | null => atOnce(deciding(subscription, item));

/** The same as `decide`, but a promise if it takes long. Other work goes on meanwhile. */
export function decideSoon(subscription: Subscription, item: Item): Decision {
  const steps = deciding(subscription, item);
  const first = steps.next();
  return first.done === true ? first.value : inSlices(steps);
}

function* deciding(subscription: Subscription, item: Item): Steps<Wanted | null> {
  const { where = [] } = subscription;
  if (item.details.noDelivery === true || !takesSource(subscription, item.source)) return null;
  if (where.length > 0 && !(yield* meetsAll(where, item))) return null;
  const key = yield* findQueue(subscription, item);
  const { previousId } = item.details;
  const previous = previousId === undefined || isByObject(subscription) ? null : parseItemId(previousId);
  return previous === null ? { key } : { key, previous: idOf(previous) };
}

/** The order queue of an item; empty for none. */
export const queueOf = (subscription: Subscription, item: Item): string => atOnce(findQueue(subscription, item));

const isByObject = ({ orderKey = BY_OBJECT }: Subscription): boolean => orderKey === BY_OBJECT;

/** Such a queue is in the partition of the object, see parts.lua. Other keys are hexadecimal, and sort before it. */
const OBJECT_QUEUE = 'v';
export const isQueueOfObject = (key: string): boolean => key.startsWith(OBJECT_QUEUE);

function* findQueue({ orderKey = BY_OBJECT, spaces }: Subscription, item: Item): Steps<string> {
  const key = orderKey === BY_OBJECT ? '' : yield* findOrderKey(orderKey, item);
  const { versionOf } = item.details;
  if (key === '' && versionOf !== undefined) return OBJECT_QUEUE + digestOf(`${item.source}\n${versionOf}`).slice(1);
  // Two partners can both have an order 1001.
  return key === '' || spaces === undefined ? key : digestOf(`${spaceOf(item.source)}/${key}`);
}

/** The filter as it is stored, once for each change. That costs less than a note about each item. */
export const filterText = ({ space, spaces, sources, where = [] }: Filter): string =>
  JSON.stringify({
    space,
    spaces,
    sources,
    where: Object.fromEntries(where.map(({ text, choices }) => [text, choices])),
  });

/** `where` has the form of the subscriptions file, which every later version can read. Null if it is of a later one. */
function filterIn(text: string): Filter | null {
  const { where, ...rest } = JSON.parse(text) as Omit<Filter, 'where'> & { readonly where: unknown };
  const { data } = whereSchema.safeParse(where);
  return data === undefined ? null : { ...rest, where: data };
}

/** The outcome of an item that was finished in the usual way under this stored filter. Null if it cannot be known any more. */
export async function outcomeUnder(text: string, item: Item | ExpiredItem | null): Promise<Outcome | null> {
  const filter = filterIn(text);
  if (item === null || filter === null) return null;
  if ('contentExpired' in item) return isSelective(filter) ? null : 'done';
  return item.details.noDelivery !== true && (await passesFilterSoon(filter, item)) ? 'done' : 'filtered';
}

/**
 * Why a finished item cannot be sent again, or null. Workers get no item that their subscription has never wanted,
 * but a person can send them one that was imported without delivery. `passes` is the result of `passesFilter`, if that is known.
 */
export function refusalToResend(
  subscription: Subscription,
  item: Item | ExpiredItem | null,
  outcome: Outcome | null,
  passes?: boolean,
): ResendOutcome | null {
  if (item === null || 'contentExpired' in item || !mayHoldSpace(subscription, spaceOf(item.source))) {
    return 'not-found';
  }
  const wasWanted = outcome === 'done' || outcome === 'dropped' || outcome === 'outdated';
  return wasWanted || (passes ?? passesFilter(subscription, item)) ? null : 'not-wanted';
}

/**
 * The order queue that a finished item joins when it is resent. Empty for none. Without `keepOrder`, a list gets a queue of its
 * own, because programs rely on a resend that no parked item holds up. A version always keeps the order of its object.
 */
export function resendQueueOf(subscription: Subscription, item: Item, options: ResendOptions): string {
  const key = queueOf(subscription, item);
  if (key === '' || options.keepOrder === true || item.details.versionOf !== undefined) return key;
  // compare.lua keeps versions apart, and knows only one queue for each object.
  if (options.batch === undefined || subscription.outdated !== undefined) return '';
  return hash('sha1', key + options.batch).slice(0, key.length);
}
