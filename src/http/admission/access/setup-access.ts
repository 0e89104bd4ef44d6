// Decides who may set up: a key with the scope, or without API keys somebody at this machine.
import type { FastifyRequest } from 'fastify';
import { commandName } from '../../../features/auth/command-name.ts';
import { SETUP_SCOPE } from '../../../features/auth/key-file.ts';
import { type KeyCheck, PUSH_HEADER } from '../../../features/auth/keyring.ts';
import { hasHeaderOfProxy, hopsOf } from './forwarded.ts';
import { trustedProxies } from '../../../lib/trusted-proxy.ts';
import type { SetupDeps } from '../../../features/setup/ports.ts';
import { ProblemError } from '../../server/response/problems.ts';

const LOCAL_HOST = /^(?:(?:[a-z\d-]+\.)*localhost|127(?:\.\d{1,3}){3}|\[::1\])(?::\d{1,5})?$/i;

const isLoopback = trustedProxies(['loopback']);
/** Docker forwards a published port from its gateway. */
const isLoopbackOrGateway = trustedProxies(['loopback', 'private']);

const CURE = `create an API key for it: ${commandName('key')} create --client NAME --scopes ${SETUP_SCOPE},items:read,subscriptions:manage`;

export type SetupAccessDeps = { readonly setup: SetupDeps; readonly keys: KeyCheck | null };

/** Why this request may not read or change the configuration, and what to do; or null. */
export function whyNotSetup(request: FastifyRequest, { setup, keys }: SetupAccessDeps): string | null {
  const { caller, headers } = request;
  if (caller !== null || keys?.areRequired() === true)
    return caller?.scopes.has(SETUP_SCOPE) === true ? null : `This API key does not have the scope ${SETUP_SCOPE}.`;
  if (setup.reach === 'network')
    return `Other machines can reach this service, so changing its configuration needs an API key. To change it, ${CURE}`;
  const { origin, host = '', 'sec-fetch-site': site = 'none' } = headers;
  const isOwnPage =
    ['none', 'same-origin'].includes(site) && (origin === undefined || URL.parse(origin)?.host === host);
  if (!isOwnPage) return `Without API keys, no other website may use the configuration. Use the console, or ${CURE}`;
  const hops = hopsOf(request);
  // At most our own nginx and its client.
  const isNear = hops.length <= 2 && hops.every(setup.reach === 'container' ? isLoopbackOrGateway : isLoopback);
  if (isNear && LOCAL_HOST.test(host) && !hasHeaderOfProxy(request) && !(PUSH_HEADER in headers)) return null;
  return `Without API keys, the configuration can be changed only at localhost, and not through a tunnel or proxy. Open http://localhost with the port of the service, or ${CURE}`;
}

export const forbidden = (detail: string): ProblemError =>
  new ProblemError('forbidden', detail, { headers: { 'www-authenticate': 'Bearer realm="items"' } });
