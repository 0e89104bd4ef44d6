// The spaces and sources whose items a subscription takes.
import { inSpace, MANY_SPACES, nameIn, SERVICE_SPACE, spaceOf } from '../../model/space.ts';
import type { Subscription } from './deliveries.ts';

export type Reach = Pick<Subscription, 'space' | 'spaces' | 'sources'>;

/** `other` is empty for the default space. */
export function takesSpace({ space = '', spaces }: Reach, other: string): boolean {
  if (spaces === undefined) return other === space;
  return spaces === 'all' ? other !== SERVICE_SPACE : spaces.includes(other);
}

/** `source` has its space. */
export const takesSource = (reach: Reach, source: string): boolean =>
  takesSpace(reach, spaceOf(source)) &&
  reach.sources?.includes(reach.spaces === undefined ? source : inSpace(MANY_SPACES, nameIn(source))) !== false;

/** Whether it can have an item of this space. Items of a space that has left `spaces` can still be waiting. */
export const mayHoldSpace = ({ space = '' }: Reach, other: string): boolean =>
  space === MANY_SPACES ? other !== SERVICE_SPACE : other === space;

/** The options of a list that has all its items, and perhaps others. */
export const listOptionsFor = ({ space = '' }: Reach): { space: string; withOtherSpaces?: true } =>
  space === MANY_SPACES ? { space: '', withOtherSpaces: true } : { space };
