// How far a partition has forgotten its items, as Redis, journal files and segments record it.
import { isAfter, NO_ID } from '../../../model/log-id.ts';

/** No rebuild brings back an item up to `last`, whichever files still have it. `items` counts them, without erased ones. */
export type Forgotten = { readonly last: string; readonly items: number };

export const NOTHING_FORGOTTEN: Forgotten = { last: NO_ID, items: 0 };

/** The one that reaches furthest. Of equal ones, the first. */
export const furthest = (...all: readonly (Forgotten | undefined)[]): Forgotten =>
  all.reduce<Forgotten>((a, b) => (b !== undefined && isAfter(b.last, a.last) ? b : a), NOTHING_FORGOTTEN);

/** The field for a file whose range begins after this id. It has none unless items of that range are forgotten. */
export const forgottenAfter = (id: string, forgotten: Forgotten): { readonly forgotten?: Forgotten } =>
  isAfter(forgotten.last, id) ? { forgotten } : {};
