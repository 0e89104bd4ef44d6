// Which fields of an item a post can have.
import { POSTED_FIELDS } from '../contract.ts';
import type { JsonParts } from '../json-parts.ts';

/** An event of a source can have both kinds of key, and a post only one. */
export const postedFieldsOf = (isVersion: boolean) =>
  POSTED_FIELDS.filter((name) => name === 'content' || (name === 'dedupKey') !== isVersion);

/** The body of the post that gives this item. */
export function asPosted(item: JsonParts): string {
  const names = postedFieldsOf(item.has('versionOf')).filter((name) => item.has(name));
  return `{${names.map((name) => `"${name}":${item.get(name)}`).join()}}`;
}
