// Which deliveries of the selected events can be sent again or dropped, and the requests that do it.
import { randomKey } from '../../../client/send.ts';
import type { EventFilter, ItemsClient } from '../../../client/index.ts';
import type { DeliveryStatus } from '../ui/delivery-status.ts';
import type { SelectedDelivery, SelectedEvent } from './selection.ts';

export type Change = 'resend' | 'drop';

/** The service takes no more in one request. */
const IDS_PER_REQUEST = 100;
const TROUBLED: readonly DeliveryStatus[] = ['parked', 'failing'];
/** In the order in which they are offered. */
const CHANGEABLE: Readonly<Record<Change, readonly DeliveryStatus[]>> = {
  resend: [...TROUBLED, 'dropped', 'skipped', 'delivered', 'outdated', 'unknown'],
  drop: [...TROUBLED, 'waiting', 'queued'],
};

/** The deliveries of one subscription with the same state. */
export type Choice = SelectedDelivery & { readonly key: string; readonly count: number };

const keyOf = ({ subscription, status, httpStatus }: SelectedDelivery): string =>
  `${subscription} ${status} ${httpStatus}`;

export function choicesFor(change: Change, events: readonly SelectedEvent[]): Choice[] {
  const choices = new Map<string, Choice>();
  for (const delivery of events.flatMap(({ deliveries }) => deliveries)) {
    const key = keyOf(delivery);
    if (CHANGEABLE[change].includes(delivery.status))
      choices.set(key, { ...delivery, key, count: (choices.get(key)?.count ?? 0) + 1 });
  }
  const rankOf = ({ status }: Choice): number => CHANGEABLE[change].indexOf(status);
  return [...choices.values()].toSorted((a, b) => rankOf(a) - rankOf(b) || a.key.localeCompare(b.key));
}

/** How many deliveries of each state the change cannot reach. */
export function unchangeable(change: Change, events: readonly SelectedEvent[]): [DeliveryStatus, number][] {
  const all = events.flatMap(({ deliveries }) =>
    deliveries.filter(({ status }) => !CHANGEABLE[change].includes(status)),
  );
  return [...Map.groupBy(all, ({ status }) => status)].map(([status, some]) => [status, some.length]);
}

/** An event meets a filter through one subscription. Its deliveries in the others are offered, but not chosen. */
export function chosenAtFirst(choices: readonly Choice[], { state, status: wanted }: EventFilter): Set<string> {
  const hasStatus = ({ httpStatus }: Choice): boolean =>
    wanted === undefined || `${httpStatus ?? 'none'}`.startsWith(wanted.replace('xx', ''));
  // Otherwise, dropping the failing events would only start the delivery of those behind them.
  const isAllPending = wanted === undefined && new Set(choices.map(({ subscription }) => subscription)).size === 1;
  const hasState = ({ status }: Choice): boolean =>
    state === undefined
      ? (isAllPending ? CHANGEABLE.drop : TROUBLED).includes(status)
      : status === (state === 'unread' ? 'queued' : state) || (state === 'waiting' && status === 'failing');
  // Nothing is delivered a second time unless somebody chooses that, or has nothing else to choose.
  const meant =
    choices.length === 1 ? choices : choices.filter((one) => hasState(one) && (!isTroubled(one) || hasStatus(one)));
  return new Set(meant.map(({ key }) => key));
}

const isTroubled = ({ status }: SelectedDelivery): boolean => TROUBLED.includes(status);

/** An event counts once, however many of its deliveries are chosen. */
export const eventsAmong = (events: readonly SelectedEvent[], chosen: ReadonlySet<string>): number =>
  events.filter(({ deliveries }) => deliveries.some((one) => chosen.has(keyOf(one)))).length;

/** `run` returns how many of its deliveries it has changed. It can be repeated after a lost response. */
export type Step = { readonly size: number; readonly run: () => Promise<number> };

export function stepsFor(
  client: Pick<ItemsClient, 'subscription'>,
  change: Change,
  events: readonly SelectedEvent[],
  chosen: ReadonlySet<string>,
  /** When the events were counted, by the clock of the service. */
  seenAt?: string,
): Step[] {
  // Dropping the oldest first would let the next one with its order key be delivered.
  const deliveries = (change === 'drop' ? events : events.toReversed()).flatMap(({ id, deliveries: all }) =>
    all.filter((one) => chosen.has(keyOf(one))).map((one) => ({ ...one, id })),
  );
  const lists = Map.groupBy(deliveries, (one) => `${one.subscription} ${change === 'resend' && isTroubled(one)}`);
  // Finished events must be back in their order queues before a failed one continues its queue.
  const finishedFirst = [...lists.values()].toSorted((a, b) => Number(isTroubled(a[0]!)) - Number(isTroubled(b[0]!)));
  const idempotencyKey = randomKey();
  return finishedFirst.flatMap((list) => {
    const first = list[0]!;
    const target = client.subscription(first.subscription);
    const send = async (ids: readonly string[]): Promise<number> => {
      // A retry can have delivered some of them since they were counted.
      if (change === 'resend' && isTroubled(first)) return await target.resendUnfinished(ids, { idempotencyKey });
      const results: readonly { readonly outcome: string }[] = await (change === 'drop'
        ? target.drop(ids)
        : target.resend(ids, { idempotencyKey, keepOrder: true, unlessResentSince: seenAt }));
      return results.filter(({ outcome }) => outcome === 'resent' || outcome === 'dropped').length;
    };
    return Array.from({ length: Math.ceil(list.length / IDS_PER_REQUEST) }, (_, n) => {
      const ids = list.slice(n * IDS_PER_REQUEST, (n + 1) * IDS_PER_REQUEST).map(({ id }) => id);
      return { size: ids.length, run: () => send(ids) };
    });
  });
}
