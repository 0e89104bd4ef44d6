// The request that an item came with, for workers that pass it on.
import type { Item } from '../../items/item.ts';
import { type OriginalRequest, requestOf } from '../../items/original.ts';
import type { AuthScheme } from '../../sources/signing/auth-scheme.ts';
import type { AppDeps } from '../app-deps.ts';
import { shownItem, sourceOfItem } from '../webhooks/shown-item.ts';

export type PulledOriginal = Omit<OriginalRequest, 'body'> & {
  /** How its source checks signatures, so that a worker can sign with a secret of its own. */
  readonly ways: readonly AuthScheme[];
  readonly bodyBase64: string;
};

/**
 * It contains no secret of the source. Only a push gets the credentials that an earlier release has stored, because its
 * handler got them from that release.
 */
export function pulledOriginalOf(item: Item, sources: AppDeps['sources'], isForPush = false): PulledOriginal {
  const { body, ...head } = requestOf(isForPush ? item : shownItem(item, sources));
  const signer = sourceOfItem(item, sources)?.signer;
  return { ...head, ways: signer?.ways ?? [], bodyBase64: body.toString('base64') };
}
