// Log entries for tests without Redis.
import type { NewItem } from '../../src/model/content.ts';
import { originalText } from '../../src/model/original.ts';
import { detailsText, type EntryFields, kindCode } from '../../src/redis/data/stream-entry.ts';

/** The fields that save-items.lua writes for this item. */
export function entryFieldsOf({ content, details, original }: NewItem, source: string, token: string): EntryFields {
  const fields = ['c', content.text, 'm', `${kindCode(content)} ${source} ${token}`];
  const detailsJson = detailsText(details);
  if (original !== undefined) return [...fields, 'd', detailsJson || '{}', 'o', originalText(original)];
  return detailsJson === '' ? fields : [...fields, 'd', detailsJson];
}
