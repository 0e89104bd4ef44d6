// Gives the items of a subscription to a `for await` loop, one at a time.
import type { Item } from './contract.ts';
import type { Delivery } from './delivery.ts';
import type { Leases } from './leases.ts';

/**
 * Yields one item to a loop, and keeps its result. `waiting` is the rest of its batch.
 * @internal
 */
export function* handOver(
  delivery: Delivery,
  waiting: Delivery[],
  leases: Leases<Item>,
): Generator<Delivery, void, undefined> {
  const stopLimit = leases.limitTime(delivery, () => {
    // The loop is stuck, so other workers get the rest.
    for (const other of waiting.splice(0)) leases.finish(other, { kind: 'release' });
    leases.report().catch(() => {});
  });
  let isLeft = true;
  try {
    yield delivery;
    isLeft = false;
  } finally {
    stopLimit();
    if (isLeft && delivery.report.kind === 'done') delivery.retry({ error: 'the worker stopped before it was done' });
    leases.finish(delivery);
  }
}
