// What clients get of the request of a stored item.
import type { Item } from '../../items/item.ts';
import { nameIn, spaceOf } from '../../items/space.ts';
import { withoutCredentials } from '../../sources/original.ts';
import type { Source } from '../../sources/source.ts';
import type { AppDeps } from '../app-deps.ts';

/** Undefined if the file no longer has it, or has it in another space. */
export function sourceOfItem(item: Item, sources: AppDeps['sources']): Source | undefined {
  const source = sources.get(nameIn(item.source));
  return (source?.space ?? '') === spaceOf(item.source) ? source : undefined;
}

export const shownItem = (item: Item, sources: AppDeps['sources']): Item =>
  withoutCredentials(item, sourceOfItem(item, sources));
