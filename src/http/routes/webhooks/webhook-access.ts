// Decides who may post to a source.
import type { FastifyRequest } from 'fastify';
import { SETUP_SCOPE } from '../../../features/auth/key-file.ts';
import { PUSH_HEADER } from '../../../features/auth/keyring.ts';
import type { Proof } from '../../../model/content.ts';
import { nameIn } from '../../../model/space.ts';
import type { Steps } from '../../../lib/slices.ts';
import { answerToCheck } from '../../../features/sources/echo.ts';
import { exceededLimit } from '../../../features/sources/signing/signed-text.ts';
import { type Refusal, verifySteps } from '../../../features/sources/signing/verify.ts';
import { mayPost, type Source } from '../../../features/sources/source.ts';
import type { Webhook } from '../../../features/sources/webhook.ts';
import type { AppDeps } from '../../app-deps.ts';
import { sourceOf, spaceIn } from '../../admission/access/authentication.ts';
import { ProblemError } from '../../server/response/problems.ts';
import { forbidden } from '../setup/setup-access.ts';
import { recordCheck } from './checks.ts';
import { keepRejected } from './keep-rejected.ts';
import { isLarge } from './large-webhooks.ts';
import { noteAddress, noteRefusal } from './rejections.ts';

export const noSource = (): ProblemError => new ProblemError('not-found', 'there is no source with this name');

export const findSource = ({ params }: FastifyRequest, { sources }: AppDeps): Source | undefined =>
  sources.get((params as { readonly source: string }).source);

/** The source of the request. Throws a `not-found` problem if there is none, or if the API key is of another space. */
export function visibleSource(request: FastifyRequest, deps: AppDeps): Source {
  const source = findSource(request, deps);
  if (source === undefined) throw noSource();
  if (request.caller !== null && spaceIn(request) !== (source.space ?? '')) throw noSource();
  return source;
}

/** Throws a `forbidden` problem if the source names its clients, and not this one. Whoever may change that list may post. */
export function checkClient({ caller }: FastifyRequest, { name, clients }: Source): void {
  const client = nameIn(sourceOf(caller));
  if (clients?.includes(client) === false && caller?.scopes.has(SETUP_SCOPE) !== true)
    throw forbidden(`the client ${client} is not in "clients" of the source ${name}`);
}

/** Rejects our own pushes, unknown sources, other IP addresses and requests from other websites, before their body is read. */
export function checkOrigin(request: FastifyRequest, deps: AppDeps): void {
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
const isForeign = ({ headers }: FastifyRequest, origins: AppDeps['corsOrigins']): boolean =>
  headers['sec-fetch-site'] === 'cross-site' && origins !== '*' && origins?.includes(headers.origin ?? '') !== true;

/** How the webhook proves who sent it; undefined if its source asks for no proof. Throws an `unauthorized` problem. */
export function* proofOf(
  webhook: Webhook,
  source: Source,
  request: FastifyRequest,
  deps: AppDeps,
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
