// Many items of a subscription at once: their states, and which are failing or parked.
import type { ExpiredItem, Item } from '../../../model/item.ts';
import {
  comparePositions,
  idOf,
  type ItemPosition,
  parseItemId,
  positionOf,
  type StreamPosition,
} from '../../../model/log-id.ts';
import {
  type CountedTrouble,
  type ItemState,
  type Outcome,
  OUTCOMES,
  type StoredReason,
  type Trouble,
} from '../item-delivery.ts';
import { outcomeUnder } from '../selection.ts';
import type { ScriptState } from './delivery-calls.ts';
import type { DeliveryMasters } from './delivery-masters.ts';

/** Each costs the script about six commands. */
const ITEMS_AT_ONCE = 100;

export const outcomeNamed = (name: string): Outcome | null => OUTCOMES.find((outcome) => outcome === name) ?? null;

export class ItemStates {
  readonly #masters: DeliveryMasters;

  constructor(masters: DeliveryMasters) {
    this.#masters = masters;
  }

  /** See `Deliveries.statesOf`. */
  async statesOf(names: readonly string[], items: readonly (Item | ExpiredItem)[]): Promise<ItemState[][]> {
    const placed = items.map((item, index) => ({ item, index, position: parseItemId(item.id) as ItemPosition }));
    const partitions = [...Map.groupBy(placed, ({ position }) => position.partition)];
    const inSubscription = async (name: string): Promise<ItemState[]> => {
      const states: ItemState[] = [];
      const reads = partitions.map(async ([partition, some]) => {
        const positions = some.map(({ position }) => position);
        const found = await this.#read(name, partition, positions);
        for (const [i, { item, index }] of some.entries()) {
          const state = found[i];
          if (state !== undefined) states[index] = await stateFrom(name, state, item);
        }
      });
      await Promise.all(reads);
      return states;
    };
    const all = await Promise.all(names.map(inSubscription));
    return items.map((_item, index) => all.flatMap((states) => states[index] ?? []));
  }

  /** See `Deliveries.newestIn`. */
  newestIn(
    name: string,
    state: Trouble['state'],
    partition: number,
    before: StreamPosition | null,
    limit: number,
  ): Promise<Trouble[]> {
    return state === 'parked'
      ? this.#parked(name, partition, before, limit)
      : this.#failing(name, partition, before, limit);
  }

  /** See `Deliveries.troublesOf`. */
  async troublesOf(name: string, positions: readonly ItemPosition[]): Promise<(CountedTrouble | null)[]> {
    const found = new Map<ItemPosition, CountedTrouble>();
    const readIn = async ([partition, all]: [number, ItemPosition[]]): Promise<void> => {
      for (let from = 0; from < all.length; from += ITEMS_AT_ONCE) {
        const some = all.slice(from, from + ITEMS_AT_ONCE);
        const replies = await this.#masters.at(partition, 'troubles', { name, partition, ids: some.map(idOf) });
        some.forEach((position, i) => {
          const [state, attempts = 0, atMs, reason = ''] = replies[i] ?? [];
          const failure = atMs === undefined ? null : { atMs, reason };
          if (state !== undefined) found.set(position, { position, state, attempts, failure });
        });
      }
    };
    await Promise.all([...Map.groupBy(positions, ({ partition }) => partition)].map(readIn));
    return positions.map((position) => found.get(position) ?? null);
  }

  /** See `Deliveries.reasonsIn`. */
  async reasonsIn(partition: number): Promise<StoredReason[]> {
    const masters = this.#masters;
    const reasons: StoredReason[] = [];
    for (const name of await masters.at(partition, 'names', { partition })) {
      for (const [id, , reason] of await masters.at(partition, 'failures', { name, partition }))
        reasons.push({ subscription: name, position: positionOf(id, partition), reason });
      for (const { position, failure } of await this.#parked(name, partition, null, Infinity))
        reasons.push({ subscription: name, position, reason: failure?.reason ?? '' });
    }
    return reasons;
  }

  async #parked(name: string, partition: number, before: StreamPosition | null, limit: number): Promise<Trouble[]> {
    const found: Trouble[] = [];
    while (found.length < limit) {
      const last = found.at(-1)?.position ?? before;
      const most = Math.min(ITEMS_AT_ONCE, limit - found.length);
      const args = { name, partition, before: last === null ? undefined : idOf(last), limit: most };
      const records = await this.#masters.at(partition, 'newestParked', args);
      for (const [id, atMs, reason] of records)
        found.push({ position: positionOf(id, partition), state: 'parked', failure: { atMs, reason } });
      if (records.length < most) break;
    }
    return found;
  }

  async #failing(name: string, partition: number, before: StreamPosition | null, limit: number): Promise<Trouble[]> {
    const candidates = (await this.#openIn(name, partition))
      .filter((position) => before === null || comparePositions(position, { ...before, partition }) < 0)
      .toSorted((a, b) => comparePositions(b, a));
    const failing: ItemPosition[] = [];
    for (let from = 0; from < candidates.length && failing.length < limit; from += ITEMS_AT_ONCE) {
      const some = candidates.slice(from, from + ITEMS_AT_ONCE);
      const states = await this.#read(name, partition, some);
      failing.push(...some.filter((_position, i) => states[i]?.[3] === 1));
    }
    if (failing.length === 0) return [];
    const noted = await this.#masters.at(partition, 'failures', { name, partition });
    const failures = new Map(noted.map(([id, atMs, reason]) => [id, { atMs, reason }]));
    return failing
      .slice(0, limit)
      .map((position) => ({ position, state: 'failing', failure: failures.get(idOf(position)) ?? null }));
  }

  async #openIn(name: string, partition: number): Promise<ItemPosition[]> {
    const ids = new Set<string>();
    let cursor = '0';
    do {
      const [next, some] = await this.#masters.at(partition, 'open', { name, partition, cursor });
      for (const id of some) ids.add(id);
      cursor = next;
    } while (cursor !== '0');
    return [...ids].map((id) => positionOf(id, partition));
  }

  /** Empty if the store does not know the subscription. */
  async #read(name: string, partition: number, positions: readonly ItemPosition[]): Promise<ScriptState[]> {
    const states: ScriptState[] = [];
    for (let from = 0; from < positions.length; from += ITEMS_AT_ONCE) {
      const ids = positions.slice(from, from + ITEMS_AT_ONCE).map(idOf);
      states.push(...(await this.#masters.at(partition, 'states', { name, partition, ids })));
    }
    return states;
  }
}

async function stateFrom(subscription: string, found: ScriptState, item: Item | ExpiredItem): Promise<ItemState> {
  const [state, dueMs, ending, isFailing, outdatedBy] = found;
  return {
    subscription,
    state: state === 'queued' ? 'waiting' : state,
    outcome: ending.startsWith('{') ? await outcomeUnder(ending, item) : outcomeNamed(ending),
    dueMs: dueMs === 0 ? null : dueMs,
    isFailing: isFailing === 1,
    isQueued: state === 'queued',
    ...(outdatedBy && { outdatedBy }),
  };
}
