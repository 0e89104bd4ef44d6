// What an API key sees that may read only the items of its own client.
import type { FastifyRequest } from 'fastify';
import { OWN_SCOPE } from '../../../features/auth/key-file.ts';
import { readsOnlyOwn } from '../../../features/auth/keyring.ts';
import { type ExpiredItem, isSavedBy, type Item } from '../../../model/item.ts';
import { spaceOf } from '../../../model/space.ts';

type Asking = Pick<FastifyRequest, 'caller'>;

/** The scopes of a route that leaves out what belongs to other clients. All other routes reject such a key. */
export const READ_OWN = ['items:read', OWN_SCOPE] as const;

/** The client whose items the request is limited to, with its space; undefined if it may read all of its space. */
export const onlyClientOf = ({ caller }: Asking): string | undefined =>
  caller !== null && readsOnlyOwn(caller.scopes) ? caller.client : undefined;

/** Null for an item of another client. Nothing is left of an expired one but what its id says. */
export function unlessOfOthers<T extends Item | ExpiredItem>(request: Asking, item: T | null): T | null {
  const client = onlyClientOf(request);
  return client === undefined || item === null || 'contentExpired' in item || isSavedBy(item, client) ? item : null;
}

/** Also null for an item whose content has expired, because nobody knows any more who has saved it. */
export const ifCertainlyOwn = <T extends Item | ExpiredItem>(request: Asking, item: T | null): T | null =>
  onlyClientOf(request) !== undefined && item !== null && 'contentExpired' in item
    ? null
    : unlessOfOthers(request, item);

/**
 * Names the part of the items that the request sees: its space, or its client. Unless that is empty, cursors are encrypted
 * for it and times are rounded, because they would show when others saved.
 */
export function viewOf(request: Pick<FastifyRequest, 'caller' | 'chosenSpace'>): string {
  const client = onlyClientOf(request);
  return client === undefined ? (request.chosenSpace ?? spaceOf(request.caller?.client ?? '')) : `client ${client}`;
}

/** Whether the request may see the duplicates of an item. Only a client itself can repeat its own deduplication key. */
export function seesRepeatsOf(request: Asking, item: Item | ExpiredItem): boolean {
  const client = onlyClientOf(request);
  return client === undefined || ('source' in item && item.source === client && item.details.dedupKey !== undefined);
}
