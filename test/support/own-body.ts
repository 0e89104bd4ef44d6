// Fills the body of a push, as a push worker does.
import type { Item } from '../../src/model/item.ts';
import { bodyWriter } from '../../src/features/delivery/templates/body-writer.ts';
import { linkTo } from '../../src/features/delivery/templates/placeholder-values.ts';
import { pushTarget } from '../../src/features/delivery/push-target.ts';

/** A text is the JSON of the content. */
export const itemWith = (content: object | string): Item => ({
  id: '5-0-0',
  source: 'acme/shop',
  createdAt: new Date(5).toISOString(),
  content: { kind: 'json', text: typeof content === 'string' ? content : JSON.stringify(content) },
  details: {},
});

/** `event` is an item, or its content. */
export function writtenFor(push: object, event: object | string) {
  const target = pushTarget.parse({ url: 'https://a.example', ...push });
  const item = typeof event === 'object' && 'details' in event ? (event as Item) : itemWith(event);
  const { type, write } = bodyWriter(target, target.url ?? null);
  return { type, ...write({ item, link: linkTo(item, 'https://items.example'), nowMs: 7 }) };
}

export function bodyOf(push: object, event: object | string): string {
  const { body, error } = writtenFor(push, event);
  if (body === null) throw new Error(error);
  return body;
}
