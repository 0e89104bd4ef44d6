// Sends one request. fetch would follow a redirect with a GET and without the body, and hand the API key to any origin.
import type { Connection } from './connection.ts';
import { foreignResponse, ProblemError, unreachable, UnreachableError } from './errors.ts';
import type { Reply } from './reply.ts';

/** As in the Fetch standard. */
const MAX_REDIRECTS = 20;
const REDIRECTS: ReadonlySet<number> = new Set([301, 302, 303, 307, 308]);
/** Tells our request ids from those that some proxies put in their place. */
const ID_PREFIX = 'items-client-';

export type Request = Omit<RequestInit, 'headers'> & { readonly headers?: Readonly<Record<string, string>> };

/** A new idempotency key. `crypto.randomUUID` does not exist on pages that were loaded over plain http. */
export function randomKey(): string {
  return Array.from(crypto.getRandomValues(new Uint32Array(4)), (part) => part.toString(16).padStart(8, '0')).join('');
}

/**
 * Follows a redirect only if the request stays the same, and its credentials stay with their origin. Throws a `ProblemError`
 * if the service has another URL, and otherwise an `UnreachableError`.
 */
export async function send(connection: Connection, route: string, request: Request): Promise<Reply> {
  const path = withSpace(route, connection);
  const { fetch, baseUrl, headers: login } = connection;
  const isRead = (request.method ?? 'GET') === 'GET';
  const id = isRead ? null : ID_PREFIX + randomKey();
  const headers = { ...login, ...request.headers, ...(id !== null && { 'x-request-id': id }) };
  let url = baseUrl + path;
  for (let redirects = 0; ; redirects++) {
    const response = await fetch(url, { ...request, headers, redirect: 'manual' }).catch((error: unknown) => {
      throw unreachable(error);
    });
    // Browsers hide the target.
    if (response.type === 'opaqueredirect')
      throw new UnreachableError('invalid response: a proxy redirects the request, perhaps to its login');
    const { status } = response;
    const location = REDIRECTS.has(status) ? response.headers.get('location') : null;
    const answeredId = response.headers.get('x-request-id');
    const isStale = id !== null && answeredId !== id && answeredId?.startsWith(ID_PREFIX) === true;
    if (location === null && !isStale) return response;
    response.body?.cancel().catch(() => {});
    if (location === null) throw new UnreachableError('invalid response: it belongs to another request');

    const [from, to] = [new URL(url), URL.canParse(location, url) ? new URL(location, url) : null];
    const movedBase = to && baseOf(to, path);
    // A login, a captive portal or a maintenance page, which can be over at the next attempt.
    if (to === null || movedBase === null || redirects === MAX_REDIRECTS) throw foreignResponse(response);
    const keepsMethod = isRead || status >= 307;
    const mayLeave = Object.keys(login).length === 0 && [from.protocol, 'https:'].includes(to.protocol);
    if (!keepsMethod || !(to.origin === from.origin || mayLeave)) {
      const detail = `the URL redirects to ${movedBase}; if that is the service, use it as the URL`;
      throw new ProblemError(status, response.headers, { code: 'redirected', detail });
    }
    url = movedBase + path;
  }
}

/** An entry of the configuration names its space itself. */
function withSpace(path: string, { space }: Connection): string {
  if (space === undefined || path.startsWith('/v1/setup')) return path;
  return `${path}${path.includes('?') ? '&' : '?'}space=${encodeURIComponent(space)}`;
}

/** The base URL at which `target` has this path, or null if it has another one. */
function baseOf({ origin, pathname }: URL, path: string): string | null {
  const [route = ''] = path.split('?', 1);
  return pathname.endsWith(route) ? origin + pathname.slice(0, -route.length) : null;
}
