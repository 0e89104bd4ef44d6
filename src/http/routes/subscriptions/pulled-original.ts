// The request that an item came with, for workers that pass it on.
import type { FastifyRequest } from 'fastify';
import { PUSH_CALLER } from '../../../features/auth/keyring.ts';
import { type Item, itemJson, itemPieces, withField } from '../../../model/item.ts';
import { requestOf } from '../../../model/original.ts';
import type { PulledOriginal } from '../../../features/push-request/pulled-items.ts';
import type { DeferredBytes } from '../../../features/delivery/deferred-content.ts';
import { sourceOfItem } from '../../../features/sources/shown-item.ts';
import type { SubscriptionDeps } from '../../../features/delivery/ports.ts';
import type { SourceLookup } from '../../../features/sources/source.ts';

/**
 * Only a push of the original request gets it as it was stored, because its handler checks the secrets in it. Without PUSH_KEY
 * and API keys, nothing tells the push workers from other clients.
 */
export const isOfPushWorker = ({ caller }: FastifyRequest, { pushMark }: SubscriptionDeps): boolean =>
  caller === PUSH_CALLER || (caller === null && pushMark === null);

export function pulledOriginalOf(item: Item, sources: SourceLookup, hasBody = true): PulledOriginal {
  const { body, ...head } = requestOf(item);
  const { signer, senderName } = sourceOfItem(item, sources) ?? {};
  return {
    ...head,
    ways: signer?.ways ?? [],
    ...(senderName && { sender: senderName }),
    bodyBase64: hasBody ? body.toString('base64') : '',
  };
}

/** The JSON of an item with the sizes of its parts in place of its content. */
export function deferredJson(item: Item): string {
  const bytes: DeferredBytes = {
    item: itemPieces(item).reduce((sum, piece) => sum + Buffer.byteLength(piece), 0),
    body: requestOf(item).body.length,
  };
  return withField(
    itemJson({ ...item, content: { kind: 'json', text: 'null' } }),
    'deferredBytes',
    JSON.stringify(bytes),
  );
}
