// The receipts of the erasures in this browser. The service stores none. They have ids, and never the searched text.
import type { Receipt } from '../../../client/erase-person.ts';
import { ROOT } from '../root.ts';
import { withStorage } from '../session.ts';

/** It is stored before the first request, because afterwards no search finds the ids of the erased events. */
export type Begun = { readonly chosen: readonly string[]; readonly excluded: readonly string[] };
export type KeptReceipt = { readonly begunAt: string } & ({ readonly receipt: Receipt } | { readonly begun: Begun });

export const RECEIPTS_CHANGED = 'receipts-changed';

/** Each has an entry of its own, so that two tabs do not overwrite each other's. */
const prefixOf = (space: string | null): string => `items-receipt${ROOT} ${space ?? ''} `;

function change(write: () => void): boolean {
  const isDone = withStorage(write) !== null;
  dispatchEvent(new Event(RECEIPTS_CHANGED));
  return isDone;
}

/** False if the storage of the browser is full or blocked. */
export const keepReceipt = (space: string | null, kept: KeptReceipt): boolean =>
  change(() => localStorage.setItem(prefixOf(space) + kept.begunAt, JSON.stringify(kept)));

export const removeReceipt = (space: string | null, { begunAt }: KeptReceipt): void =>
  void change(() => localStorage.removeItem(prefixOf(space) + begunAt));

/** Newest first. */
export const keptReceipts = (space: string | null): KeptReceipt[] =>
  (withStorage(() => Object.entries<string>(localStorage)) ?? [])
    .filter(([key]) => key.startsWith(prefixOf(space)))
    .map(([, text]) => JSON.parse(text) as KeptReceipt)
    .toSorted((a, b) => b.begunAt.localeCompare(a.begunAt));
