// An item as a subscription has it.
import type { Subscription } from '../../../features/delivery/deliveries.ts';
import { mayHoldSpace } from '../../../features/delivery/taken-spaces.ts';
import { type ExpiredItem, type Item, withField } from '../../../model/item.ts';
import type { ItemPosition } from '../../../model/log-id.ts';
import type { ItemStore } from '../../../model/ports.ts';
import { MANY_SPACES, spaceOf } from '../../../model/space.ts';
import { jsonPieces, type Piece } from '../../server/response/long-response.ts';

type InSpace = Pick<Subscription, 'space'>;

/** The field `space` of an item. Only a subscription of many spaces has it. */
export const spaceShown = ({ space }: InSpace, { source }: Item): string | null | undefined =>
  space === MANY_SPACES ? spaceOf(source) || null : undefined;

/** Adds that field to the JSON of an item, or to its end. It is in the item, so that the signature of a push covers it. */
export function withSpace(json: string, subscription: InSpace, item: Item): string {
  const space = spaceShown(subscription, item);
  return space === undefined ? json : withField(json, 'space', JSON.stringify(space));
}

export function deliveredPieces(subscription: InSpace, item: Item): Piece[] {
  const pieces = jsonPieces(item);
  return [...pieces.slice(0, -1), withSpace(pieces.at(-1) as string, subscription, item)];
}

/** The item at this position, if the subscription can have it. The API key must be one that may use the subscription. */
export async function findFor(
  subscription: InSpace,
  store: ItemStore,
  position: ItemPosition,
): Promise<Item | ExpiredItem | null> {
  const { space = '' } = subscription;
  const item = await store.find(position, space === MANY_SPACES ? undefined : space);
  return item === null || 'contentExpired' in item || mayHoldSpace(subscription, spaceOf(item.source)) ? item : null;
}
