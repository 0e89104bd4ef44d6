// What clients get of a stored item.
import type { Item } from '../../model/item.ts';
import type { SaveOutcome } from '../../model/save.ts';
import { nameIn, spaceOf } from '../../model/space.ts';
import { withoutSecrets } from './item-secrets.ts';
import { withoutCredentials } from './original.ts';
import type { Source, SourceLookup } from './source.ts';

/** Undefined if the file no longer has it, or has it in another space. */
export function sourceOfItem(item: Item, sources: SourceLookup): Source | undefined {
  const source = sources.get(nameIn(item.source));
  return (source?.space ?? '') === spaceOf(item.source) ? source : undefined;
}

export function shownItem(item: Item, sources: SourceLookup): Item {
  const source = sourceOfItem(item, sources);
  return withoutSecrets(withoutCredentials(item, source), source);
}

/** An import into a source, or a post in old data, can meet a stored event. */
export function shownOutcome(outcome: SaveOutcome, sources: SourceLookup): SaveOutcome {
  if (!('item' in outcome) || 'contentExpired' in outcome.item) return outcome;
  const item = shownItem(outcome.item, sources);
  return item === outcome.item ? outcome : { ...outcome, item };
}
