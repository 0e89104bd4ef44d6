// Where people reach the console, for the links in notices. Strangers choose the Host of their requests, so none of theirs counts.
import { isIP } from 'node:net';

const LOOPBACK = /^(localhost|127\.[\d.]+|\[::1\])$/;
const PRIVATE_NAME = /^[^.]*$|\.(localhost|local|internal|test|svc)$/;

export const isLoopbackOrigin = (origin: string): boolean => LOOPBACK.test(new URL(origin).hostname);

/** A link should work on as many machines as possible. */
function reachOf(origin: string): number {
  const { hostname } = new URL(origin);
  if (isLoopbackOrigin(origin)) return 0;
  return PRIVATE_NAME.test(hostname) || isIP(hostname) !== 0 ? 1 : 2;
}

/** The first of those that reach furthest. */
export const bestOrigin = (...origins: readonly (string | null)[]): string | null =>
  origins.filter((one) => one !== null).toSorted((a, b) => reachOf(b) - reachOf(a))[0] ?? null;

/** Null if `host` is more than a host and port. A proxy that ends TLS may not say so, but a public name without a port has it. */
export function originAt(host: string, isSecure: boolean): string | null {
  const url = /^[\w.:[\]-]{1,260}$/.test(host) ? URL.parse(`http://${host}`) : null;
  if (url === null) return null;
  return isSecure || (url.port === '' && reachOf(url.origin) === 2) ? new URL(`https://${host}`).origin : url.origin;
}
