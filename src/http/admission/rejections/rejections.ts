// Keeps why a webhook was rejected, for those who may read its source. They learn more than the sender.
import { cut } from '../../../features/history/store.ts';
import { inSpace } from '../../../model/space.ts';
import { LOST_KEY } from '../../../features/setup/open-entry.ts';
import type { Refusal } from '../../../features/sources/signing/verify.ts';
import type { Source } from '../../../features/sources/source.ts';
import type { Webhook } from '../../../features/sources/webhook.ts';
import { trustedProxies } from '../../../lib/trusted-proxy.ts';
import {
  MAX_VALUE_LENGTH,
  MAX_DETAIL_LENGTH,
  type Described,
  withoutSecrets,
  describeRequest,
} from '../../../features/rejected/describe-request.ts';
import { type Reason, reasonFor } from '../../../features/rejected/signature-reasons.ts';
import type { HistoryAccess } from '../../../features/history/recorder.ts';
import type { SourceWatch } from '../../../features/sources/source-watch.ts';
import { sentProblem, toProblem } from '../../server/response/error-handler.ts';
import { PROBLEMS } from '../../server/response/problems.ts';
import { retriedProblem } from './retried-problem.ts';

/** The response can be a 429, and says the same for a missing and a wrong signature. */
const refusals = new WeakMap<Described, Reason>();

const LACKS = {
  missing: {
    reason: 'secret-missing',
    detail: () => 'the source has no secret yet; enter the one that the sender shows',
  },
  locked: { reason: 'secrets-locked', detail: () => `the secret of the source cannot be decrypted. ${LOST_KEY}` },
};

export type RejectionDeps = { readonly history: HistoryAccess; readonly sourceWatch: SourceWatch };

/** Call it before the problem is thrown. */
export function noteRefusal(
  request: Described,
  refusal: Refusal | NonNullable<Source['lacksSecret']>,
  source: Source,
  webhook: Webhook,
): void {
  const lacksSecret = refusal === 'missing' || refusal === 'locked';
  refusals.set(request, lacksSecret ? LACKS[refusal] : reasonFor(refusal, source, webhook));
}

const isNearby = trustedProxies(['private', 'loopback']);

/** For a request from an IP address that its source does not list. Call it before the problem is thrown. */
export function noteAddress(request: Described): void {
  // A closed connection has none.
  const ip = request.ip ?? '';
  const fix = isNearby(ip)
    ? 'if that is a proxy of yours, name it in TRUST_PROXY, and let it send X-Forwarded-For'
    : 'add it only if the sender publishes it. If it belongs to your platform or CDN, name it in TRUST_PROXY';
  const detail = (source: Source): string =>
    `the IP address ${withoutSecrets(ip, MAX_VALUE_LENGTH, source)} is not in "allow" of the source; ${fix}`;
  refusals.set(request, { reason: 'address-not-allowed', detail });
}

export function recordRejection(error: Error, source: Source, request: Described, deps: RejectionDeps): void {
  const { history, sourceWatch } = deps;
  const problem = toProblem(error);
  const { code, message } = problem;
  const { reason, detail } = refusals.get(request) ?? {
    reason: code,
    detail: () => (code === 'payload-too-large' ? tooLargeDetail(message, request, source) : message),
  };
  if (reason === 'signature-wrong' || reason === 'signature-format') sourceWatch.signatureWasWrong(source.name, reason);
  const acceptedBeforeMs = sourceWatch.acceptedMs(source.name);
  history.recorder.rejected(inSpace(source.space, source.name), reason, () => ({
    detail: cut(detail(source), MAX_DETAIL_LENGTH),
    status: PROBLEMS[sentProblem(retriedProblem(problem, source), request).code].status,
    ...describeRequest(request, source),
    ...(acceptedBeforeMs > 0 && { acceptedBeforeMs }),
  }));
}

/** The sender's id lets an operator find the delivery there. The request may be unverified, so only a plain id is shown. */
function tooLargeDetail(message: string, { headers }: Described, source: Source): string {
  const names = [
    ...[...(source.key ?? []), ...(source.spareKey ?? [])].flatMap((at) => (at.place === 'header' ? at.name : [])),
    'webhook-id',
    'svix-id',
  ];
  const name = names.find(
    (one) => !source.secretFields.has(`header:${one}`) && /^[\w-]{1,100}$/.test(String(headers[one] ?? '')),
  );
  const delivery =
    name === undefined ? '' : ` (${name}: ${withoutSecrets(String(headers[name]), MAX_VALUE_LENGTH, source)})`;
  if (message.startsWith('an item')) return `${message}${delivery}; "maxBytes" in the source raises that limit`;
  return `${message}${delivery}; neither "maxBytes" nor MAX_CONTENT_BYTES can raise that limit`;
}
