// Keeps the requests that were neither an event nor a rejected webhook, so that people see if an event was taken for a check.
import type { FastifyRequest } from 'fastify';
import { inSpace } from '../../../model/space.ts';
import type { Source } from '../../../features/sources/source.ts';
import { describeRequest } from '../../../features/rejected/describe-request.ts';
import type { WebhookRouteDeps } from './deps.ts';

const DETAILS = {
  challenge: 'the sender verified the URL, and got the response that it expects',
  'no-event': 'the request had no event',
  'query-ignored': 'this source takes no events from the query of such a request',
  options: 'the sender asked what the URL accepts',
  'signature-test':
    'the handshake had a wrong signature, which this sender sends on purpose. If none has a right one, compare the public key',
};

const checks = new WeakSet<FastifyRequest>();
export const wasCheck = (request: FastifyRequest): boolean => checks.has(request);

/** Checks are kept like the rejections of a source, in a list of their own. No source has a colon in its name. */
export const checkListOf = ({ space, name }: Source): string => `${inSpace(space, name)}:checks`;

export function recordCheck(
  reason: keyof typeof DETAILS,
  status: number,
  source: Source,
  request: FastifyRequest,
  { history }: WebhookRouteDeps,
): void {
  checks.add(request);
  history.recorder.rejected(checkListOf(source), reason, () => ({
    detail: DETAILS[reason],
    status,
    ...describeRequest(request, source),
  }));
}
