// The items in a response, in the form of the journal.
import { itemWrittenDown } from './content-form.ts';
import { eventOf, isWebhook, type Keyed, keyOf } from './webhooks.ts';

export type ItemJson = Keyed & { readonly id: string; readonly content: unknown };

export type ShownItem = {
  readonly id: string;
  readonly content: string;
  /** A webhook whose content is not the event that was sent, byte for byte. */
  readonly isAltered?: boolean;
};

/**
 * `items` are those of `text`, in its order. The text is needed because parsing loses the notation of a content. `asShown`
 * is for responses that change it on purpose.
 */
export function itemsShownIn(
  text: string,
  items: readonly ItemJson[],
  asShown = (event: string) => event,
): ShownItem[] {
  let at = 0;
  return items.map(({ id, content: value, ...keyed }) => {
    const content = itemWrittenDown(value, keyOf(keyed));
    if (!isWebhook(content)) return { id, content };
    const head = `{"id":"${id}","content":`;
    at = text.indexOf(head, at) + head.length;
    return { id, content, isAltered: !text.startsWith(`${asShown(eventOf(content))},`, at) };
  });
}
