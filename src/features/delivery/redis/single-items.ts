// One item in its subscriptions: what became of it, what operators do with it, and forgetting it.
import pLimit from 'p-limit';
import type { ExpiredItem, Item } from '../../../model/item.ts';
import { idBefore, idOf, type ItemPosition } from '../../../model/log-id.ts';
import type { ItemStore } from '../../../model/ports.ts';
import type { Subscription } from '../deliveries.ts';
import type {
  ItemDelivery,
  ItemRepeat,
  Replayed,
  ResendOptions,
  ResendOutcome,
  SetAsideOutcome,
} from '../item-delivery.ts';
import { filterText, outcomeUnder, refusalToResend, resendQueueOf } from '../selection.ts';
import type { DeliveryCalls, Forgotten } from './delivery-calls.ts';
import type { DeliveryMasters } from './delivery-masters.ts';
import { outcomeNamed } from './item-states.ts';

type Deps = { readonly masters: DeliveryMasters; readonly items: Pick<ItemStore, 'find'> };
type Found = Item | ExpiredItem | null;

/** Calls that are queued before a delivery. */
const QUEUED_AT_ONCE = 100;
/** The budget of the script cannot end a call. */
const FORGOTTEN_PER_CALL = 50;

export class SingleItems {
  readonly #deps: Deps;

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  async historyOf(position: ItemPosition): Promise<ItemDelivery[]> {
    let item: Promise<Found> | undefined;
    const find = (): Promise<Found> => (item ??= this.#deps.items.find(position));
    const names = await this.#namesAt(position);
    const histories = await Promise.all(names.map((name) => this.#historyIn(name, position, find)));
    return histories.filter((history) => history !== null);
  }

  async repeatsOf(position: ItemPosition): Promise<ItemRepeat[]> {
    const { partition } = position;
    const repeats: ItemRepeat[] = [];
    for (let after: string | undefined = idBefore(`${position.ms}-0`); after !== undefined;) {
      const args: DeliveryCalls['repeats']['args'] = { partition, id: idOf(position), after };
      const [found, last] = await this.#deps.masters.at(partition, 'repeats', args);
      repeats.push(...found.map(([atMs, count, differing]) => ({ atMs, count, differing })));
      after = last;
    }
    return repeats;
  }

  async resend(
    subscription: Subscription,
    position: ItemPosition,
    options: ResendOptions = {},
  ): Promise<ResendOutcome> {
    const { name } = subscription;
    const { token, onRepeated, unlessResentSinceMs: unlessSinceMs } = options;
    const { partition } = position;
    const item = await this.#deps.items.find(position);
    const history = await this.#historyIn(name, position, async () => item);
    const refusal = refusalToResend(subscription, item, history?.outcome ?? null);
    if (refusal === 'not-found') return refusal;
    const key = item === null || 'contentExpired' in item ? '' : resendQueueOf(subscription, item, options);
    const args = { name, partition, id: idOf(position), mayReopen: refusal === null, key, token, unlessSinceMs };
    const reply = await this.#deps.masters.at(partition, 'resend', args);
    if (reply === 'finished') return refusal ?? 'not-found';
    if (reply !== 'repeated') return reply;
    onRepeated?.(position);
    return 'resent';
  }

  async resendUnfinished(
    name: string,
    positions: readonly ItemPosition[],
    { token, onRepeated }: ResendOptions = {},
  ): Promise<ItemPosition[]> {
    const resendOne = async (position: ItemPosition): Promise<ItemPosition[]> => {
      const { partition } = position;
      const args = { name, partition, id: idOf(position), mayReopen: false, token };
      const reply = await this.#deps.masters.at(partition, 'resend', args);
      if (reply === 'repeated') onRepeated?.(position);
      return reply === 'resent' || reply === 'repeated' ? [position] : [];
    };
    const resent: ItemPosition[] = [];
    for (let from = 0; from < positions.length; from += QUEUED_AT_ONCE)
      resent.push(...(await Promise.all(positions.slice(from, from + QUEUED_AT_ONCE).map(resendOne))).flat());
    return resent;
  }

  async replay(subscription: Subscription, replayed: readonly Replayed[]): Promise<void> {
    const { name, orderKey } = subscription;
    const all = replayed.map(({ position, ...wanted }) => ({
      partition: position.partition,
      id: idOf(position),
      ...wanted,
    }));
    // Order queues span the partitions, which are then all on one master.
    for (const [partition, some] of Map.groupBy(all, (one) => (orderKey === undefined ? one.partition : 0))) {
      for (let from = 0; from < some.length; from += QUEUED_AT_ONCE) {
        const items = some.slice(from, from + QUEUED_AT_ONCE);
        await this.#deps.masters.at(partition, 'replay', { name, filterText: filterText(subscription), items });
      }
    }
  }

  park(name: string, holdsKey: boolean, position: ItemPosition): Promise<SetAsideOutcome> {
    const { partition } = position;
    return this.#deps.masters.at(partition, 'park', { name, partition, id: idOf(position), holdsKey });
  }

  drop(name: string, position: ItemPosition, isWanted: boolean): Promise<SetAsideOutcome> {
    const { partition } = position;
    return this.#deps.masters.at(partition, 'drop', { name, partition, id: idOf(position), isWanted });
  }

  async forget(partition: number, all: readonly Forgotten[]): Promise<void> {
    const names = await this.#namesAt({ partition });
    const calls: DeliveryCalls['forget']['args'][] = [];
    for (let from = 0; from < all.length; from += FORGOTTEN_PER_CALL) {
      const items = all.slice(from, from + FORGOTTEN_PER_CALL);
      calls.push(...names.map((name) => ({ name, partition, items })));
    }
    await pLimit(QUEUED_AT_ONCE).map(calls, (args) => this.#deps.masters.at(partition, 'forget', args));
  }

  async redact(position: ItemPosition, text: string): Promise<void> {
    const { partition } = position;
    for (const name of await this.#namesAt(position))
      await this.#deps.masters.at(partition, 'redact', { name, partition, id: idOf(position), text });
  }

  #namesAt({ partition }: Pick<ItemPosition, 'partition'>): Promise<string[]> {
    return this.#deps.masters.at(partition, 'names', { partition });
  }

  async #historyIn(name: string, position: ItemPosition, find: () => Promise<Found>): Promise<ItemDelivery | null> {
    const { partition } = position;
    const history = await this.#deps.masters.at(partition, 'history', { name, partition, id: idOf(position) });
    if (history.length === 0) return null;
    const [state, dueMs, ending, attempts, outdatedBy] = history;
    return {
      subscription: name,
      state: state === 'queued' ? 'waiting' : state,
      outcome: ending.startsWith('{') ? await outcomeUnder(ending, await find()) : outcomeNamed(ending),
      dueMs: dueMs === 0 ? null : dueMs,
      attempts: attempts.map(([atMs, attemptNumber, outcome]) => ({ atMs, attemptNumber, outcome })),
      ...(outdatedBy && { outdatedBy }),
    };
  }
}
