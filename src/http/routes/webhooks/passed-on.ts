// Recognises a webhook that nginx has passed on to another instance. That one answers and counts it.
import type { FastifyReply, FastifyRequest } from 'fastify';
import type { Source } from '../../../features/sources/source.ts';
import type { IsTrustedProxy } from '../../../lib/trusted-proxy.ts';
import { proxyAttemptOf } from '../../admission/access/forwarded.ts';

/** `proxy_read_timeout` of /v1/sources/ in nginx.conf. */
export const PROXY_TIMEOUT_MS = 4_500;
/** If an instance is too busy to keep within this, the webhook counts twice. That is better than an uncounted loss. */
const TOLERANCE_MS = 400;

const passedOn = new WeakSet<FastifyRequest>();

type Deps = { readonly isTrustedProxy: IsTrustedProxy; readonly nowMs: () => number };

export const wasPassedOn = (request: FastifyRequest): boolean => passedOn.has(request);

/** nginx also closes the connection when the sender hangs up. Only the time tells the two apart. */
export function watchProxy(request: FastifyRequest, { raw }: FastifyReply, source: Source, deps: Deps): void {
  const mayBePassedOn = source.timeoutMs > PROXY_TIMEOUT_MS && request.headers['x-last-attempt'] === undefined;
  if (!mayBePassedOn || proxyAttemptOf(request, deps) === undefined) return;
  const timeoutMs = deps.nowMs() + PROXY_TIMEOUT_MS;
  raw.once('close', () => {
    if (!raw.writableEnded && Math.abs(deps.nowMs() - timeoutMs) < TOLERANCE_MS) passedOn.add(request);
  });
}
