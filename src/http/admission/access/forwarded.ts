// Where a client has reached the service, and in which attempt, according to PUBLIC_URL and trusted proxies.
import type { FastifyInstance, FastifyRequest } from 'fastify';
import type { IsTrustedProxy } from '../../../lib/trusted-proxy.ts';
import { attemptIdOf } from '../../server/request/request-headers.ts';

export type ProxyDeps = {
  readonly isTrustedProxy: IsTrustedProxy;
  /** PUBLIC_URL, without a slash at the end. */
  readonly publicUrl: string | null;
};

/** It goes into links and headers, and two slashes would lead to another host. */
const PREFIX = /^(?:\/(?!\.\.?(?:\/|$))[\w.~%-]{1,100}){1,10}$/;

/** Who has sent the X-Forwarded-* headers of a request. */
export type Forwarder = { readonly address: string; readonly isTrusted: boolean };

/** Null if that is our own nginx. If it got such headers itself, it says from whom in X-Forwarded-By. */
export function forwarderOf(
  { socket, headers }: FastifyRequest,
  { isTrustedProxy }: Pick<ProxyDeps, 'isTrustedProxy'>,
): Forwarder | null {
  if (!isTrustedProxy(socket.remoteAddress)) return { address: socket.remoteAddress ?? '', isTrusted: false };
  const by = headers['x-forwarded-by'];
  if (by === undefined) return null;
  const [trust, address = ''] = String(by).split('=');
  return { address, isTrusted: trust === 'trusted' };
}

/** Our nginx replaces X-Forwarded-For and X-Forwarded-Proto, and reports those that it got in X-Forwarded-Before. */
const OF_PROXY =
  /^(?:forwarded|via|x-forwarded-(?!for$|proto$).*|x-original-.*|(?:.*-)?(?:real|client|connecting)-ip|(?:cf|ngrok|tailscale)-.*)$/;

/** Whether a tunnel or a proxy other than our nginx has left its mark, even if it has rewritten Host. */
export const hasHeaderOfProxy = ({ headers }: FastifyRequest): boolean =>
  Object.keys(headers).some((name) => OF_PROXY.test(name));

/** The IP address of the peer, and then those in X-Forwarded-For. */
export const hopsOf = ({ socket, headers }: FastifyRequest): (string | undefined)[] => [
  socket.remoteAddress,
  ...String(headers['x-forwarded-for'] ?? '')
    .split(/[\s,]+/)
    .filter(Boolean),
];

/** In a chain of proxies, the first entry is from the one that the client has reached. */
export const firstOf = (header: string | string[] | undefined): string =>
  String(header ?? '')
    .split(',')[0]
    ?.trim() ?? '';

/** The host with its port, and the path that a proxy has removed. */
export function reachedAt(request: FastifyRequest, deps: ProxyDeps): { host: string; prefix: string } {
  const { headers } = request;
  const isTrusted = forwarderOf(request, deps)?.isTrusted !== false;
  const forwarded = (name: string): string => (isTrusted ? firstOf(headers[`x-forwarded-${name}`]) : '');
  const name = forwarded('host') || (headers.host ?? String(headers[':authority'] ?? ''));
  const port = forwarded('port');
  const host = /^(?!80$|443$)\d{1,5}$/.test(port) && !/:\d+$/.test(name) ? `${name}:${port}` : name;
  const prefix = forwarded('prefix').replace(/\/$/, '');
  return { host, prefix: PREFIX.test(prefix) ? prefix : publicPathAt(host, deps.publicUrl) };
}

/** Clients that use another host, as inside a VPN, do not pass the proxy that removes the path. */
function publicPathAt(host: string, publicUrl: string | null): string {
  if (publicUrl === null) return '';
  const url = new URL(publicUrl);
  // A proxy can drop the port.
  return [url.host, url.hostname].includes(host.toLowerCase()) ? url.pathname.replace(/\/$/, '') : '';
}

/** Puts the path that a proxy removes before the paths in Location and Link, so that clients can follow them. */
export function keepPathInHeaders(app: FastifyInstance, deps: ProxyDeps): void {
  const hasPath = deps.publicUrl !== null && new URL(deps.publicUrl).pathname !== '/';
  app.addHook('onSend', (request, reply, _payload, done) => {
    if (!hasPath && request.headers['x-forwarded-prefix'] === undefined) return done();
    for (const name of ['location', 'link']) {
      const value = reply.getHeader(name);
      if (typeof value === 'string')
        void reply.header(name, value.replace(/^<?(?=\/)/, `$&${reachedAt(request, deps).prefix}`));
    }
    done();
  });
}

/** The id of this request for all retries of the proxy, or undefined. */
export function proxyAttemptOf(
  { socket, headers }: FastifyRequest,
  { isTrustedProxy }: Pick<ProxyDeps, 'isTrustedProxy'>,
): string | undefined {
  // A connection that has ended has no address. The proxy may have given up on it, and its retry must find the same id.
  // Other clients gain nothing by that: they get no response, and their own retry does not count as one.
  const address = socket.remoteAddress;
  return address === undefined || isTrustedProxy(address) ? attemptIdOf(headers) : undefined;
}
