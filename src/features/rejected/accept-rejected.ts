// Verifies rejected webhooks with the present secrets, and saves the valid ones. No other way leads from them to an item.
import { oldFormsIn } from '../old-digests/forms.ts';
import type { RejectedRecord } from './rejected-store.ts';
import { setMark } from '../history/marks.ts';
import { type LateWebhook, prepareLate } from '../../model/late-webhook.ts';
import { eventTokenOf, itemTokens, requestToken } from '../../model/request-token.ts';
import { inSpace } from '../../model/space.ts';
import { yieldIfDue, inSlices, type Steps } from '../../lib/slices.ts';
import { answerToCheck } from '../sources/echo.ts';
import { type RejectedWebhook, unpackWebhook } from '../sources/rejected-webhook.ts';
import { verifySteps } from '../sources/signing/verify.ts';
import { isSignature } from '../sources/signing/auth-scheme.ts';
import type { Source } from '../sources/source.ts';
import { eachItemOf, type OldForms, type WebhookItem } from '../sources/webhook-items.ts';
import type { Webhook } from '../sources/webhook.ts';
import { isNotion, verificationTokenIn } from '../sources/verification-token.ts';
import { type LateSaveDeps, saveLater } from '../intake/late-save.ts';
import { withEventInQuery } from '../sources/query-event.ts';
import { isLarge, readEarly } from '../intake/read-large.ts';
import { checkedElements } from '../intake/webhook-limits.ts';
import type { RejectedWebhooks } from './rejected-queue.ts';

/** nginx waits 4.5 s for the routes of sources. */
const WORK_MS = 1_500;
const HOUR_MS = 3_600_000;

/** `items` is empty for a sender's check of the address. */
type Valid = RejectedWebhook & { readonly items: (oldForms?: OldForms) => Iterable<WebhookItem> };

export type RejectedDeps = { readonly maxContentBytes: number; readonly publicUrl: string | null };

/** A missing or wrong PUBLIC_URL may be why it was rejected. Its last URL is the one without the path of a proxy. */
function withPublicUrl(webhook: Webhook, publicUrl: string | null): Webhook {
  const urls = webhook.urls();
  const path = urls.at(-1)?.replace(/^https?:\/\/[^/]*/, '');
  return publicUrl === null || path === undefined ? webhook : { ...webhook, urls: () => [publicUrl + path, ...urls] };
}

/** As of its arrival, because a signed time is old by now. */
export function* verifyRejected(
  { record }: RejectedRecord,
  source: Source,
  { maxContentBytes, publicUrl }: RejectedDeps,
): Steps<Valid | 'invalid' | 'tooLarge'> {
  yield;
  const rejected = record && unpackWebhook(record);
  if (rejected === null || source.signer === null) return 'invalid';
  const { receivedMs } = rejected;
  const webhook = withPublicUrl(rejected.webhook, publicUrl);
  if (isLarge(webhook.unpacked)) yield* readEarly(webhook.body, source);
  const proof = yield* verifySteps(
    { ...source.signer, ways: source.signer.ways.filter(isSignature) },
    webhook,
    receivedMs,
  );
  if (typeof proof === 'string') return 'invalid';
  const isCheck = answerToCheck(source, webhook, source.signer.secrets[proof.secret ?? 0] ?? '') !== undefined;
  if (isCheck || verificationTokenIn(webhook.unpacked, isNotion(source)) !== null)
    return { ...rejected, items: () => [] };
  const event = withEventInQuery(webhook, source);
  const elements = yield* checkedElements(source, event, maxContentBytes);
  if ('tooLarge' in elements) return 'tooLarge';
  return { ...rejected, items: (oldForms) => eachItemOf(source, event, proof, elements, oldForms) };
}

export type AcceptDeps = RejectedDeps & LateSaveDeps & { readonly rejected: RejectedWebhooks };

type Outcome = 'saved' | 'duplicate' | 'erased' | 'checks';
/** `next` is null at the end. */
export type Acceptance = Record<'valid' | 'invalid' | 'tooLarge' | Outcome, number> & { next: number | null };
type Wanted = { readonly after: number; readonly isDryRun: boolean; readonly by: LateWebhook['request'] };

/** Goes on from `after` for a short time. One after the other, so that items get the order of their arrival. */
export async function acceptRejected(
  source: Source,
  { after, isDryRun, by }: Wanted,
  deps: AcceptDeps,
): Promise<Acceptance> {
  const counts = { valid: 0, saved: 0, duplicate: 0, erased: 0, checks: 0, invalid: 0, tooLarge: 0 };
  const endMs = deps.nowMs() + WORK_MS;
  let last = after;
  for (;;) {
    const { webhooks, newest } = await deps.rejected.store.read(inSpace(source.space, source.name), last);
    for (const rejected of webhooks) {
      if (last !== after && deps.nowMs() > endMs) return { ...counts, next: last };
      const verified = await inSlices(verifyRejected(rejected, source, deps));
      counts[typeof verified === 'string' ? verified : 'valid']++;
      if (typeof verified !== 'string' && !isDryRun) counts[await acceptOne(verified, rejected, source, by, deps)]++;
      last = rejected.position;
    }
    if (newest === null || newest <= last) return { ...counts, next: null };
  }
}

/** The copy is removed only when all its items are confirmed. Until then, trying again is safe. */
async function acceptOne(
  { webhook, receivedMs, items }: Valid,
  { position }: RejectedRecord,
  { space, name }: Source,
  request: LateWebhook['request'],
  deps: AcceptDeps,
): Promise<Outcome> {
  const source = inSpace(space, name);
  const late: LateWebhook['items'][number][] = [];
  const numbered = itemTokens({ source, attemptId: webhook.id });
  for (const { item, earlier, whole, eventId } of items(oldFormsIn(deps.store))) {
    const { token } =
      item.details.versionOf === undefined
        ? requestToken({ source, attemptId: `${webhook.id} ${late.length}` })
        : numbered(late.length);
    late.push({ item, earlier, whole, token, eventToken: eventTokenOf(source, item, eventId) });
    await yieldIfDue();
  }
  const accepted = { source, receivedMs, request, items: late };
  await prepareLate(accepted);
  const stored = late.length === 0 ? [] : await saveLater(accepted, deps);
  // Of two requests that accept it at once, both find their token in the item.
  const isFirst = await deps.rejected.store.remove(source, position);
  setMark(deps.history.recorder, { kind: 'source', name: source }, 'recovered');
  // It stays among the rejected ones of the last hour, which would look as if it were lost.
  if (isFirst && stored.length > 0 && Date.now() - receivedMs < HOUR_MS)
    deps.history.recorder.count({ kind: 'source', name: source }, [0, 0, 0, 1]);
  if (stored.length === 0) return 'checks';
  if (stored.every((one) => one.kind === 'duplicate' && one.isErased === true)) return 'erased';
  return isFirst && stored.some(({ kind }) => kind !== 'duplicate') ? 'saved' : 'duplicate';
}
