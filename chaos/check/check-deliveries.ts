// Compares what the consumers saw with what was saved. Knows nothing of the service.
import { type DeliveryJournal, LATE, ORDERED, PUSHED, type Seen } from '../journal/delivery-journal.ts';
import type { FindingList } from './findings.ts';

/** `saved`: the ids of all acknowledged items. `stored`: of those that every node has. */
export function checkDeliveries(
  { seen, orders, pushed, isPushUnordered = false, isAllPushed = false }: DeliveryJournal,
  saved: ReadonlySet<string>,
  stored: ReadonlySet<string>,
  found: FindingList,
): void {
  const wanted = [...seen].map(([name, items]) => [name, items, saved] as const);
  for (const [name, items, ids] of [...wanted, [PUSHED, pushed, isAllPushed ? saved : orders.flat()] as const]) {
    for (const id of ids) {
      const { deliveries = [], doneAtMs = Infinity } = items.get(id) ?? {};
      const what = deliveries.length === 0 ? 'never came' : 'was never done';
      if (doneAtMs === Infinity) found.add('undelivered', () => ({ what: `${id} ${what} in ${name}` }));
    }
    for (const [id, { deliveries, doneAtMs }] of items) {
      // The pull was sent after the response to `done`.
      const isAgain = deliveries.some(({ askedAtMs }) => askedAtMs > doneAtMs);
      if (isAgain) found.add('redelivered', () => ({ what: `${id} came again in ${name}` }));
      if (!stored.has(id)) found.add('vanished', () => ({ what: `${id} came in ${name}, and no node has it` }));
    }
  }
  const ordered = seen.get(ORDERED);
  // Then the late and the pushed ones have an order, too.
  for (const items of ordered === undefined ? [] : [ordered, pushed, seen.get(LATE) ?? new Map<string, Seen>()]) {
    if (items === pushed && isPushUnordered) continue;
    for (const order of orders) checkOrder(order, items, items === pushed ? 'pushed' : 'pulled', found);
  }
}

/** An event must not come before somebody said that the last one is done, and the last one never after it. */
function checkOrder(order: readonly string[], items: ReadonlyMap<string, Seen>, how: string, found: FindingList): void {
  for (let i = 1; i < order.length; i++) {
    const [before, after] = [items.get(order[i - 1] as string), items.get(order[i] as string)];
    const [first] = after?.deliveries ?? [];
    if (before === undefined || first === undefined) continue;
    if (first.atMs < before.toldAtMs || before.deliveries.some(({ askedAtMs }) => askedAtMs > first.atMs)) {
      found.add('disordered', () => ({ what: `${order[i]} and ${order[i - 1]}, which was saved before it (${how})` }));
    }
  }
}
