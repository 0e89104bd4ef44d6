// Reaches endpoints through an HTTP proxy, as HTTPS_PROXY and NO_PROXY say.
import { request as httpRequest } from 'node:http';
import { request as httpsRequest } from 'node:https';
import { isIP, type Socket } from 'node:net';
import { unescape } from 'node:querystring';
import ipaddr from 'ipaddr.js';
import { addressIn } from '../features/delivery/push-target.ts';
import { NotConnected } from './failure-reasons.ts';

export type Proxy = {
  /** Null if HTTPS_PROXY is invalid. That stops only the endpoints that need it. */
  readonly url: URL | null;
  /** The entries of NO_PROXY, in lower case. */
  readonly except: readonly string[];
};

const INVALID = String.raw`HTTPS_PROXY must be like http://proxy.example:3128; in a user or password, write \ as %5C, / as %2F, ? as %3F and # as %23`;

/** `address` is like `http://user:password@host:port`; as with curl, the scheme can be left out. */
export function proxyIn(address = '', exceptions = ''): Proxy | null {
  if (address === '') return null;
  const parsed = addressIn(address.includes('://') ? address : `http://${address.trim()}`);
  // A / ? or # in the login ends the host early, so the user name would be taken for the proxy.
  const url = parsed && (parsed.pathname + parsed.search + parsed.hash).includes('@') ? null : parsed;
  return { url, except: exceptions.toLowerCase().match(/[^\s,]+/g) ?? [] };
}

/** The proxy for an endpoint, or null. Plain HTTP only goes to private networks, and never through a proxy. */
export function proxyFor(endpoint: URL, proxy: Proxy | null): Proxy | null {
  if (proxy === null || endpoint.protocol !== 'https:') return null;
  return proxy.except.some((entry) => covers(entry, endpoint)) ? null : proxy;
}

/** An entry is `*`, a range, an address, or a name with all below it. The last two can have a port. */
function covers(entry: string, { hostname, port }: URL): boolean {
  const host = hostname.replace(/^\[|\]$/g, '');
  if (entry === '*' || entry === host) return true;
  if (ipaddr.isValidCIDR(entry)) {
    const range = ipaddr.parseCIDR(entry);
    const address = isIP(host) === 0 ? null : ipaddr.parse(host);
    return address?.kind() === range[0].kind() && address.match(range);
  }
  const [, name, onlyPort] = /^(?:\*?\.)?(.*?)(?::(\d+))?$/.exec(entry) ?? [];
  if (onlyPort !== undefined && onlyPort !== (port || '443')) return false;
  return hostname === name || (isIP(host) === 0 && hostname.endsWith(`.${name}`));
}

/** Lets the proxy connect to the endpoint. It gets the name, because its own rules are usually about names. */
export async function openTunnel({ url: proxy }: Proxy, endpoint: URL, timeoutSeconds: number): Promise<Socket> {
  if (proxy === null) throw new NotConnected(INVALID);
  const authority = `${endpoint.hostname}:${endpoint.port || 443}`;
  const host = proxy.hostname.replace(/^\[|\]$/g, '');
  const send = proxy.protocol === 'https:' ? httpsRequest : httpRequest;
  return await new Promise((resolve, reject) => {
    const request = send({
      host,
      port: proxy.port,
      // Otherwise Node would expect the certificate of the proxy to have the name in the header Host.
      servername: isIP(host) === 0 ? host : '',
      method: 'CONNECT',
      path: authority,
      headers: { host: authority, ...loginOf(proxy) },
      agent: false,
    });
    // Before the time limit of the request, so that the failure names the proxy.
    const timer = setTimeout(
      () => request.destroy(new NotConnected('the proxy does not answer')),
      timeoutSeconds * 900,
    );
    request.on('connect', ({ statusCode = 0 }, socket) => {
      clearTimeout(timer);
      if (statusCode >= 200 && statusCode < 300) return resolve(socket);
      socket.destroy();
      reject(new NotConnected(refusalOf(statusCode)));
    });
    request.on('error', (error: NodeJS.ErrnoException) => {
      clearTimeout(timer);
      reject(error instanceof NotConnected ? error : new NotConnected(`no connection to the proxy (${error.code})`));
    });
    request.end();
  });
}

function loginOf({ username, password }: URL): Record<string, string> {
  if (username === '' && password === '') return {};
  return { 'proxy-authorization': `Basic ${Buffer.from(unescape(`${username}:${password}`)).toString('base64')}` };
}

const refusalOf = (status: number): string =>
  status === 407
    ? 'the proxy wants another user or password in HTTPS_PROXY (status 407)'
    : `the proxy does not connect to the endpoint (status ${status})`;
