// Rejects requests with an unknown Host, which protects local services against DNS rebinding.
import { isIP } from 'node:net';
import type { IncomingHttpHeaders } from 'node:http';
import type { Check } from '../../server/checks.ts';
import { ProblemError } from '../../server/response/problems.ts';

declare module 'fastify' {
  interface FastifyContextConfig {
    /** Whether a request must have its own signature, password or token, which no browser sends by itself. */
    isSigned?: (request: FastifyRequest) => boolean;
  }
}

/** Endings that nobody can register (RFC 6761, RFC 6762, ICANN; `svc` is from Kubernetes). */
const PRIVATE_ENDINGS = ['localhost', 'local', 'internal', 'test', 'svc'];
const HOST = /^(?:\[([0-9a-f:.]+)\]|([^:[\]]*))(?::\d*)?$/i;

/**
 * Whether this Host is safe: an IP address, a name without a dot or with a private ending, or one of `allowed` (in
 * lower case, `*` for all).
 */
export function isKnownHost(host: string, allowed: readonly string[]): boolean {
  if (allowed.includes('*')) return true;
  const parts = HOST.exec(host);
  if (parts === null) return false;
  const [, address, text = ''] = parts;
  if (address !== undefined) return isIP(address) === 6;
  const name = text.toLowerCase().replace(/\.$/, '');
  if (isIP(name) === 4 || !name.includes('.') || allowed.includes(name)) return true;
  return PRIVATE_ENDINGS.some((ending) => name.endsWith(`.${ending}`));
}

/** Applies only while `isOpen` returns true: if an API key is required, other websites cannot read anything. */
export function checkHost(allowed: readonly string[], isOpen = (): boolean => true): Check {
  // Most requests have the same one.
  let lastKnown: string | undefined;
  return (request) => {
    const host = hostIn(request.raw.headers);
    if (host === undefined || host === lastKnown || !isOpen()) return;
    if (isKnownHost(host, allowed)) lastKnown = host;
    else if (request.routeOptions.config.isSigned?.(request) !== true)
      throw new ProblemError('bad-request', 'this Host is not allowed; operators can add it to ALLOWED_HOSTS');
  };
}

/** HTTP/2 uses `:authority`. Browsers always send a host. */
const hostIn = (headers: IncomingHttpHeaders): string | undefined => headers.host ?? headers[':authority']?.toString();
