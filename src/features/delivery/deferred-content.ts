// A push worker pulls a large item without its content, and fetches that once it has the memory for it.
import type { Item } from '../../model/item.ts';

/** A pull with this header accepts such items. */
export const DEFERS_HEADER = 'item-integration-defers';

/** The JSON of the whole item, and the body of the request that it came with. */
export const CONTENT_PARTS = ['item', 'body'] as const;
export type ContentPart = (typeof CONTENT_PARTS)[number];
export type DeferredBytes = Readonly<Record<ContentPart, number>>;

/** Up to this size, `concurrency` is limit enough. */
const MAX_INLINE_BYTES = 65_536;

export function isDeferred({ content, original }: Item): boolean {
  const parts = [content.bytes ?? content.text, original?.body ?? '', ...(original?.around ?? [])];
  return parts.reduce((sum, { length }) => sum + length, 0) > MAX_INLINE_BYTES;
}
