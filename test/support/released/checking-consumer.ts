// Works on a subscription of a release as its consumer would, and compares what comes with the ledger.
import assert from 'node:assert/strict';
import { expect } from 'vitest';
import type { Caller } from './caller.ts';
import type { Progress, SavedSubscription } from './ledger.ts';
import type { Delivered } from './recorded-worker.ts';

/** A pull can come back empty while the service skips items that the subscription does not want. */
const MAX_EMPTY_PULLS = 30;

/** Works until only the items with a long pause are left, and those that wait for them. */
export async function expectAllDelivered(
  name: string,
  saved: SavedSubscription,
  worker: Caller,
  operator: Caller,
): Promise<void> {
  const path = `/v1/subscriptions/${name}`;
  const consumer = new CheckingConsumer(path, saved, worker);
  await consumer.takeAllDue();

  await consumer.confirm(itemsIn(saved, 'leased'));
  await consumer.takeAllDue();

  const parked = itemsIn(saved, 'parked');
  expect(await operator.post(`${path}/parked/retry`, { all: true }), name).toEqual({ retried: parked.length });
  for (const { id } of parked) consumer.due.set(id, null);
  await consumer.takeAllDue();
  expect(await worker.get(path), name).toMatchObject({ leased: 0, parked: 0 });
}

/** Fails at the first item that must not come, or not yet. */
class CheckingConsumer {
  /** By id, the attempt that comes next; null if any is right. */
  readonly due: Map<string, number | null>;
  readonly #path: string;
  readonly #caller: Caller;
  #orderQueues: (readonly string[])[];

  constructor(path: string, saved: SavedSubscription, caller: Caller) {
    this.due = new Map(itemsIn(saved, 'due').map(({ id, attempt }) => [id, attempt]));
    this.#path = path;
    this.#caller = caller;
    this.#orderQueues = saved.orderQueues.map(({ ids }) => ids);
  }

  async takeAllDue(): Promise<void> {
    for (let emptyPulls = 0; ;) {
      const expected = this.#available();
      const pull = { max: 100, waitSeconds: expected.size === 0 ? 0 : 1, leaseSeconds: 3_600 };
      const { deliveries } = await this.#caller.post<{ deliveries: Delivered[] }>(`${this.#path}/pull`, pull);
      for (const { item, attempt } of deliveries) {
        assert.ok(expected.delete(item.id), `${this.#path} must not deliver ${JSON.stringify(item)} now`);
        assert.equal(attempt, this.due.get(item.id) ?? attempt, `${item.id} came as attempt ${attempt}`);
      }
      await this.confirm(deliveries.map(({ item, receipt }) => ({ id: item.id, receipt })));
      if (deliveries.length > 0) continue;
      if (expected.size === 0) return;
      assert.ok(++emptyPulls <= MAX_EMPTY_PULLS, `${this.#path} never delivered ${[...expected].join(' ')}`);
    }
  }

  async confirm(some: readonly { readonly id: string; readonly receipt: string }[]): Promise<void> {
    if (some.length === 0) return;
    const done = some.map(({ receipt }) => receipt);
    const { results } = await this.#caller.post<{ results: { outcome: string }[] }>(`${this.#path}/settle`, { done });
    assert.deepEqual(
      results.map(({ outcome }) => outcome),
      done.map(() => 'settled'),
    );
    const ids = new Set(some.map(({ id }) => id));
    for (const id of ids) this.due.delete(id);
    this.#orderQueues = this.#orderQueues.map((queue) => queue.filter((id) => !ids.has(id)));
  }

  /** Due, and not behind another item in an order queue. */
  #available(): Set<string> {
    return new Set(this.due.keys()).difference(new Set(this.#orderQueues.flatMap((queue) => queue.slice(1))));
  }
}

export const itemsIn = <State extends Progress['state']>({ items }: SavedSubscription, state: State) =>
  Object.entries(items)
    .map(([id, progress]) => ({ id, ...progress }))
    .filter((item): item is { id: string } & Progress & { state: State } => item.state === state);

/** Posts a further item for each order queue, and expects it behind the old ones. */
export async function expectNewItemsInOrder(saved: SavedSubscription, main: Caller): Promise<void> {
  const items = { ...saved.items };
  const orderQueues = [];
  for (const { value, ids } of saved.orderQueues) {
    const { id } = await main.post<{ id: string }>(
      '/v1/items',
      `{"content":{"kind":"step","order":${value},"step":"new"}}`,
    );
    items[id] = { state: 'due', attempt: 1 };
    orderQueues.push({ value, ids: [...ids, id] });
  }
  await expectAllDelivered('ordered', { ...saved, items, orderQueues }, main, main);
}
