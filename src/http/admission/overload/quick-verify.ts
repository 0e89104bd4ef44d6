// Rejects a wrong signature before Fastify sees the request. That is cheap enough to find a real sender within a flood.
import type { IncomingMessage } from 'node:http';
import { inSpace } from '../../../model/space.ts';
import { isSignature } from '../../../features/sources/signing/auth-scheme.ts';
import { hasSlot } from '../../../features/sources/signing/template.ts';
import { verify } from '../../../features/sources/signing/verify.ts';
import type { Source } from '../../../features/sources/source.ts';
import { bodyOf, type Webhook } from '../../../features/sources/webhook.ts';
import type { Described } from '../../../features/rejected/describe-request.ts';
import type { RejectedWebhooks } from '../../../features/rejected/rejected-queue.ts';
import { queryOf } from '../../server/request/sub-path.ts';
import { noteRefusal } from '../rejections/rejections.ts';
import type { Floods } from './floods.ts';

export type QuickVerifyDeps = { readonly floods: Floods; readonly rejected: RejectedWebhooks };

/** Null if only the route can tell. The body stays unread, and the route verifies it again. */
export function isVerified(
  source: Source,
  request: IncomingMessage,
  client: Described,
  deps: QuickVerifyDeps,
): boolean | null {
  const { signer, space, name } = source;
  const { headers, complete, url = '' } = request;
  if (
    signer === null ||
    source.lacksSecret !== undefined ||
    !complete ||
    request.destroyed ||
    'content-encoding' in headers
  )
    return null;
  if (request.readableLength === 0 || signer.ways.some((way) => isSignature(way) && hasSlot(way.signs, 'url')))
    return null;
  const bytes = request.read(request.readableLength) as Buffer;
  request.unshift(bytes);
  try {
    const webhook: Webhook = {
      ...client,
      query: queryOf({ url }),
      urls: () => [],
      bytes,
      unpacked: bytes,
      body: bodyOf(bytes, headers),
    };
    if (verify(signer, webhook, Date.now()) !== 'wrong') return true;
    noteRefusal(client, 'wrong', source, webhook);
  } catch {
    // Here, an error would end the process. The route has a handler for it.
    return null;
  }
  deps.floods.failed(source, client);
  if (source.keepsRejected) deps.rejected.queue.countNotKept(inSpace(space, name), 'overloaded', Date.now());
  return false;
}
