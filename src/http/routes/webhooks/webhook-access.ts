// Decides who may post to a source.
import type { FastifyRequest } from 'fastify';
import { PUSH_HEADER } from '../../../features/auth/keyring.ts';
import type { Proof } from '../../../model/content.ts';
import type { Steps } from '../../../lib/slices.ts';
import { answerToCheck } from '../../../features/sources/echo.ts';
import { exceededLimit } from '../../../features/sources/signing/signed-text.ts';
import { type Refusal, verifySteps } from '../../../features/sources/signing/verify.ts';
import { mayPost, type Source } from '../../../features/sources/source.ts';
import type { Webhook } from '../../../features/sources/webhook.ts';
import { ProblemError } from '../../server/response/problems.ts';
import { recordCheck } from './checks.ts';
import { keepRejected } from '../../../features/rejected/keep-rejected.ts';
import { isLarge } from '../../../features/intake/read-large.ts';
import { noteAddress, noteRefusal } from '../../admission/rejections/rejections.ts';
import { noSource, findSource } from '../../admission/access/source-access.ts';
import type { CorsOrigins } from '../../admission/access/cors.ts';
import type { WebhookRouteDeps } from './deps.ts';

/** Rejects our own pushes, unknown sources, other IP addresses and requests from other websites, before their body is read. */
export function checkOrigin(request: FastifyRequest, deps: WebhookRouteDeps): void {
  // With `"dedupKey": "delivery"`, one event would go round for ever.
  const mark = request.headers[PUSH_HEADER];
  if (mark !== undefined && mark === deps.subscriptions?.pushMark)
    throw new ProblemError('bad-request', 'a subscription pushes its items to this service itself');

  const source = findSource(request, deps);
  const asksFor = source?.asksFor;
  if (asksFor === undefined && request.method !== 'OPTIONS') throw noSource();

  if (source?.allow !== undefined && !mayPost(source, request.ip ?? '')) {
    noteAddress(request);
    // The API has promised this header for every 403.
    const headers = { 'www-authenticate': 'Bearer realm="items"' };
    throw new ProblemError('forbidden', 'this source accepts no requests from this IP address', { headers });
  }

  // Without a key or secret, any website could make the browser of a user post here.
  const isOpen = asksFor === 'nothing' || (asksFor === 'api-key' && deps.keys?.areRequired() !== true);
  if (isOpen && isForeign(request, deps.corsOrigins))
    throw new ProblemError('bad-request', 'this source accepts no requests from other websites; see CORS_ORIGINS');
}

/** Whether another website made a browser send this. Origins in CORS_ORIGINS may. */
const isForeign = ({ headers }: FastifyRequest, origins: CorsOrigins): boolean =>
  headers['sec-fetch-site'] === 'cross-site' && origins !== '*' && origins?.includes(headers.origin ?? '') !== true;

/** How the webhook proves who sent it; undefined if its source asks for no proof. Throws an `unauthorized` problem. */
export function* proofOf(
  webhook: Webhook,
  source: Source,
  request: FastifyRequest,
  deps: WebhookRouteDeps,
): Steps<Proof | undefined> {
  const { signer, name } = source;
  if (signer === null) return undefined;
  const nowMs = Date.now();
  const result = yield* verifySteps(signer, webhook, nowMs);
  if (typeof result !== 'string') return result;
  if (isLarge(webhook.unpacked)) yield;
  if (result === 'wrong' && isSignatureTest(webhook, source)) {
    recordCheck('signature-test', 401, source, request, deps);
  } else {
    noteRefusal(request, source.lacksSecret ?? result, source, webhook);
    // Also if the response is 429: a sender with a wrong secret soon reaches that limit.
    const isKept = keepRejected(webhook, source, nowMs, deps);
    deps.floods.failed(source, request, { isKept });
  }
  if (source.lacksSecret === 'locked') throw new ProblemError('secrets-locked', REFUSALS.locked);
  // RFC 9110, section 11.3.
  const headers = { 'www-authenticate': `${signer.ways[0]?.kind === 'basic' ? 'Basic' : 'Bearer'} realm="items"` };
  const limit =
    result === 'wrong' && source.lacksSecret === undefined ? exceededLimit(signer.ways, webhook.body) : null;
  const detail = limit === null ? REFUSALS[source.lacksSecret ?? result] : `the signature cannot be checked: ${limit}`;
  throw request.server.failedLogin(request, new ProblemError('unauthorized', detail, { headers }), name);
}

const isSignatureTest = (webhook: Webhook, source: Source): boolean =>
  source.sender.testsSignatures === true &&
  source.lacksSecret === undefined &&
  answerToCheck(source, webhook, '') !== undefined;

const REFUSALS: Readonly<Record<Refusal | 'missing' | 'locked', string>> = {
  missing: 'this source has no secret yet, and accepts nothing until it gets one',
  locked: 'the encryption key is missing or wrong; it must be restored, or all secrets must be entered again',
  wrong: 'the signature, password or token of this delivery is missing or wrong',
  stale: 'the signature of this delivery is right, but its time is missing or not recent; compare the clocks',
};
