// Keeps other websites from making a browser change subscriptions. No browser sends an API key by itself, so this matters
// only without keys, and above all if CORS_ORIGINS is `*`: otherwise the preflight fails already.
import type { FastifyRequest } from 'fastify';
import type { AppDeps } from '../app-deps.ts';
import { ProblemError } from '../response/problems.ts';

/** Throws `bad-request`, unless the request has a key, or CORS_ORIGINS names its origin. */
export function rejectOtherWebsites({ caller, headers }: FastifyRequest, origins: AppDeps['corsOrigins']): void {
  const { origin, 'sec-fetch-site': site } = headers;
  if (caller !== null || (origins !== '*' && origins?.includes(origin ?? '') === true)) return;
  // Browsers send Sec-Fetch-Site only over HTTPS and to localhost.
  const isForeign = site === undefined ? origins === '*' && isOtherOrigin(headers) : site !== 'same-origin';
  if (isForeign)
    throw new ProblemError('bad-request', 'other websites may not do this, unless CORS_ORIGINS names them');
}

function isOtherOrigin({ origin, host }: FastifyRequest['headers']): boolean {
  if (origin === undefined) return false;
  const url = URL.parse(origin);
  // A proxy can drop the port.
  return url === null || (url.host !== host && url.hostname !== host);
}
