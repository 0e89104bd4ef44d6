// Keeps a webhook with a wrong signature, so that it can be accepted when the secret is corrected.
import { hash } from 'node:crypto';
import type { NotKeptReason } from './rejected-store.ts';
import { inSpace } from '../../model/space.ts';
import { packWebhook } from '../sources/rejected-webhook.ts';
import { otherFormatOf, ownSignatureOf } from '../sources/signature-format.ts';
import { isPresent } from '../sources/signing/signed-text.ts';
import { looksSigned, type Verifier } from '../sources/signing/verify.ts';
import { isSignature } from '../sources/signing/auth-scheme.ts';
import { isAlwaysNew, type Source } from '../sources/source.ts';
import type { Webhook } from '../sources/webhook.ts';
import { MAX_BODY_BYTES } from '../../model/body/limits.ts';
import type { RejectedWebhooks } from './rejected-queue.ts';

/** Also for a source with a lower limit, which can be raised before the webhook is accepted. */
const ALWAYS_KEPT_BYTES = 1_048_576;
/** 96 bits. */
const ID_LENGTH = 16;

export type KeepDeps = { readonly rejected: RejectedWebhooks; readonly maxContentBytes: number };

/** Returns at once whether it is kept. What is not kept is counted. */
export function keepRejected(
  webhook: Webhook,
  source: Source,
  receivedMs: number,
  { rejected, maxContentBytes }: KeepDeps,
): boolean {
  if (!source.keepsRejected || source.signer === null) return false;
  const name = inSpace(source.space, source.name);
  const bodyBytes = Math.max(webhook.bytes.length, webhook.unpacked.length);
  const reason =
    lackOfSignature(source, source.signer, webhook, receivedMs) ??
    // The sender's own retry would be saved as a second event.
    (isAlwaysNew(source) ? 'always-new' : bodyBytes > maxKeptBytes(source, maxContentBytes) ? 'too-large' : null);
  if (reason !== null) {
    rejected.queue.countNotKept(name, reason, receivedMs);
    return false;
  }
  return rejected.queue.keep({
    source: name,
    id: hash('sha256', `${name} ${webhook.id}`, 'base64url').slice(0, ID_LENGTH),
    atMs: receivedMs,
    bodyBytes,
    pack: () => packWebhook({ webhook, receivedMs }, source),
  });
}

/** In a list, the limit of the source applies to each event; see `checkedElements`. */
const maxKeptBytes = ({ items, keepsEnvelope, maxBytes }: Source, maxContentBytes: number): number =>
  items !== null && !keepsEnvelope ? MAX_BODY_BYTES : Math.max(ALWAYS_KEPT_BYTES, maxBytes ?? maxContentBytes);

/** A wrong password or token is not kept: it may be the right one of tomorrow, or that of another service. */
function lackOfSignature(source: Source, signer: Verifier, webhook: Webhook, nowMs: number): NotKeptReason | null {
  if (looksSigned(signer, webhook, nowMs)) return null;
  // It can be accepted when the format in the source is corrected.
  const own = ownSignatureOf(source);
  const other = own && otherFormatOf(own, webhook);
  if (other !== undefined && looksSigned({ ...signer, ways: [other] }, webhook, nowMs)) return null;
  return signer.ways.some((way) => !isSignature(way) && isPresent(way, webhook)) ? 'password' : 'no-signature';
}
