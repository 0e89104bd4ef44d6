// Decides who may post to a source.
import type { FastifyRequest } from 'fastify';
import { PUSH_HEADER } from '../../access/keyring.ts';
import type { Source } from '../../sources/source-file.ts';
import type { Webhook } from '../../sources/webhook.ts';
import type { AppDeps } from '../app-deps.ts';
import { spaceIn } from '../server/authentication.ts';
import { ProblemError } from '../server/problems.ts';
import { bodyOf } from './webhook-body.ts';

const noSource = (): ProblemError => new ProblemError('not-found', 'there is no source with this name');

export const findSource = ({ params }: FastifyRequest, { sources }: AppDeps): Source | undefined =>
  sources.get((params as { readonly source: string }).source);

/** The source of the request. Throws a `not-found` problem if there is none, or if the API key is of another space. */
export function visibleSource(request: FastifyRequest, deps: AppDeps): Source {
  const source = findSource(request, deps);
  if (source === undefined) throw noSource();
  if (request.caller !== null && spaceIn(request) !== (source.space ?? '')) throw noSource();
  return source;
}

/** Rejects our own pushes, unknown sources and requests from other websites, before their body is read. */
export function checkOrigin(request: FastifyRequest, deps: AppDeps): void {
  // With `"dedupKey": "delivery"`, one event would go round for ever.
  const mark = request.headers[PUSH_HEADER];
  if (mark !== undefined && mark === deps.subscriptions?.pushMark)
    throw new ProblemError('bad-request', 'a subscription pushes its items to this service itself');

  const asksFor = findSource(request, deps)?.asksFor;
  if (asksFor === undefined && request.method !== 'OPTIONS') throw noSource();

  // Without a key or secret, any website could make the browser of a user post here.
  const isOpen = asksFor === 'nothing' || (asksFor === 'api-key' && deps.keys?.areRequired() !== true);
  if (isOpen && isForeign(request, deps.corsOrigins))
    throw new ProblemError('bad-request', 'this source accepts no requests from other websites; see CORS_ORIGINS');
}

/** Whether another website made a browser send this. Origins in CORS_ORIGINS may. */
const isForeign = ({ headers }: FastifyRequest, origins: AppDeps['corsOrigins']): boolean =>
  headers['sec-fetch-site'] === 'cross-site' && origins !== '*' && origins?.includes(headers.origin ?? '') !== true;

/** The secret that the webhook proves to know; empty if it needs none. Throws an `unauthorized` problem. */
export function provenSecret(source: Source, webhook: Webhook, request: FastifyRequest): string {
  const { sent, unpacked } = bodyOf(request);
  let secret = source.secretOf(webhook, Date.now());
  // Some senders sign the body before they compress it.
  if (secret === null && sent !== unpacked) secret = source.secretOf({ ...webhook, body: unpacked }, Date.now());
  if (secret === null) throw request.server.failedLogin(request, forged(source), source.name);
  return secret;
}

const forged = ({ authScheme }: Source): ProblemError =>
  new ProblemError('unauthorized', 'the signature, password or token of this delivery is missing or wrong', {
    headers: { 'www-authenticate': `${authScheme} realm="items"` },
  });
