// Keeps other websites from making a browser change subscriptions or send forms.
import type { FastifyRequest } from 'fastify';
import { ProblemError } from '../../server/response/problems.ts';
import type { CorsOrigins } from './cors.ts';

const isNamed = (origin: string | undefined, origins: CorsOrigins): boolean =>
  origins !== '*' && origins?.includes(origin ?? '') === true;
const notAllowed = (): ProblemError =>
  new ProblemError('bad-request', 'other websites may not do this, unless CORS_ORIGINS names them');

/**
 * Throws `bad-request`, unless the request has a key, or CORS_ORIGINS names its origin. No browser sends an API key by itself,
 * so this matters only without keys, and above all if CORS_ORIGINS is `*`: otherwise the preflight fails already.
 */
export function rejectOtherWebsites({ caller, headers }: FastifyRequest, origins: CorsOrigins): void {
  const { origin, 'sec-fetch-site': site } = headers;
  if (caller !== null || isNamed(origin, origins)) return;
  // Browsers send Sec-Fetch-Site only over HTTPS and to localhost.
  const isForeign = site === undefined ? origins === '*' && isOtherOrigin(headers) : site !== 'same-origin';
  if (isForeign) throw notAllowed();
}

/** The same for a form. It needs no preflight, and the browser adds the password of a page, so a key is no proof. */
export function rejectFormsOfOtherWebsites({ headers }: FastifyRequest, origins: CorsOrigins): void {
  const { origin, 'sec-fetch-site': site } = headers;
  // `none` is the user, who reloads the page.
  const isForeign = site === undefined ? isOtherOrigin(headers) : site !== 'same-origin' && site !== 'none';
  if (isForeign && !isNamed(origin, origins)) throw notAllowed();
}

function isOtherOrigin({ origin, host }: FastifyRequest['headers']): boolean {
  if (origin === undefined) return false;
  const url = URL.parse(origin);
  // A proxy can drop the port.
  return url === null || (url.host !== host && url.hostname !== host);
}
