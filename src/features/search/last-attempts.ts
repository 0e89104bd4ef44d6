// How the last attempt of an event has ended, and the events whose handler gave a certain status.
import type { Item } from '../../model/item.ts';
import { type ItemPosition, parseItemId } from '../../model/log-id.ts';
import type { Deliveries } from '../delivery/deliveries.ts';
import type { ItemState, Trouble } from '../delivery/item-delivery.ts';

/** `503`, `5xx`, or `none` for a failure without a status. */
export const STATUS_FILTER = /^(?:[1-9](?:\d\d|xx)|none)$/;

/** `error` is null after a success. */
export type LastAttempt = { readonly status: number | null; readonly error: string | null; readonly atMs: number };

/** For each item; null if its attempt is no longer known. See `features/history/last-attempts.ts`. */
export type LastAttempts = {
  ofTroubled(subscription: string, troubles: readonly Trouble[]): Promise<(LastAttempt | null)[]>;
  ofFinished(subscription: string, positions: readonly ItemPosition[]): Promise<(LastAttempt | null)[]>;
};

type Deps = { readonly deliveries: Pick<Deliveries, 'troublesOf'>; readonly lastAttempts: LastAttempts };

/** Of a failing or parked event. `attempts` are those that have ended and count. */
export type Failed = { readonly attempts: number; readonly last: LastAttempt | null };

export function hasStatus(attempt: LastAttempt | null | undefined, wanted: string): boolean {
  if (attempt === null || attempt === undefined) return false;
  const { status, error } = attempt;
  if (status === null) return wanted === 'none' && error !== null;
  return wanted === `${status}` || wanted === `${Math.floor(status / 100)}xx`;
}

export const failuresOf = (deps: Deps, items: readonly Item[], states: readonly (readonly ItemState[])[]) =>
  readWhere(
    items,
    states,
    ({ state, isFailing }) => isFailing || state === 'parked',
    async (name, positions): Promise<(Failed | null)[]> => {
      const troubles = await deps.deliveries.troublesOf(name, positions);
      const known = troubles.filter((trouble) => trouble !== null);
      const last = await deps.lastAttempts.ofTroubled(name, known);
      return troubles.map((one) => one && { attempts: one.attempts, last: last[known.indexOf(one)] ?? null });
    },
  );

/** The last attempt for each of the states. */
export async function lastAttemptsOf(
  deps: Deps,
  items: readonly Item[],
  states: readonly (readonly ItemState[])[],
): Promise<Map<ItemState, LastAttempt | null>> {
  const [failed, finished] = await Promise.all([
    failuresOf(deps, items, states),
    readWhere(
      items,
      states,
      ({ state, outcome }) => state === 'finished' && outcome !== 'filtered',
      (name, positions) => deps.lastAttempts.ofFinished(name, positions),
    ),
  ]);
  return new Map([...finished, ...[...failed].map(([state, { last }]) => [state, last] as const)]);
}

/** Reads something for the chosen states, once for each subscription. `states` has a list for each item. */
async function readWhere<T>(
  items: readonly Item[],
  states: readonly (readonly ItemState[])[],
  isChosen: (state: ItemState) => boolean,
  read: (subscription: string, positions: ItemPosition[]) => Promise<(T | null)[]>,
): Promise<Map<ItemState, T>> {
  const chosen = items.flatMap(({ id }, i) =>
    (states[i] ?? []).filter(isChosen).map((state) => ({ state, position: parseItemId(id) as ItemPosition })),
  );
  const found = new Map<ItemState, T>();
  const readIn = async ([name, some]: [string, typeof chosen]): Promise<void> => {
    const positions = some.map(({ position }) => position);
    const values = await read(name, positions);
    some.forEach(({ state }, i) => values[i] && found.set(state, values[i]));
  };
  await Promise.all([...Map.groupBy(chosen, ({ state }) => state.subscription)].map(readIn));
  return found;
}
