// Items without details, for tests and benchmarks.
import { type Content, type Identity, identityOf, type NewItem, NO_DETAILS } from '../../src/model/content.ts';

/** An item with this text, or this content. */
export const newItem = (what: string | Content): NewItem => ({
  content: typeof what === 'string' ? { kind: 'string', text: what } : what,
  details: NO_DETAILS,
});

/** The identity of an item with this content. */
export const identityOfContent = (what: string | Content): Identity => identityOf(newItem(what), 'anonymous');
