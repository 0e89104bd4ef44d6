// Without API keys, a proxy or tunnel that was opened for webhooks must not publish the items, too.
import type { FastifyRequest } from 'fastify';
import { commandName } from '../../../features/auth/command-name.ts';
import { SETUP_SCOPE } from '../../../features/auth/key-file.ts';
import type { Check } from '../../server/checks.ts';
import { ProblemError } from '../../server/response/problems.ts';
import { hasHeaderOfProxy, hopsOf } from './forwarded.ts';
import { isKnownHost } from './known-hosts.ts';
import { isNearby } from '../../../lib/trusted-proxy.ts';
import type { KeyCheck } from '../../../features/auth/keyring.ts';

/** It has no scope, but names the sources, the subscriptions and their problems. */
const STATUS_EVENTS = '/status/events';

export type LocalOnlyDeps = {
  readonly keys: KeyCheck | null;
  readonly publicUrl: string | null;
  /** While there are no API keys, only webhooks may come through a proxy or tunnel. */
  readonly isLocalWithoutKeys: boolean;
};

const isFromAfar = (request: FastifyRequest): boolean => !hopsOf(request).slice(1).every(isNearby);

/** Call it after `authenticate`, which recognises the push workers. */
export function keepLocal({ isLocalWithoutKeys, keys, publicUrl }: LocalOnlyDeps): Check | null {
  if (!isLocalWithoutKeys) return null;
  const { hostname = '' } = URL.parse(publicUrl ?? '') ?? {};
  const isPublic = ({ headers: { host = '' } }: FastifyRequest): boolean =>
    !isKnownHost(host, []) && isKnownHost(host, [hostname]);
  return (request) => {
    if (request.caller !== null || keys?.areRequired() === true) return;
    // Only the routes of webhooks have `isSigned`. The configuration has a stricter check of its own.
    const { scope, isSigned } = request.routeOptions.config;
    const isForAll = scope === undefined && request.routeOptions.url !== STATUS_EVENTS;
    if (isForAll || scope === SETUP_SCOPE || isSigned !== undefined) return;
    if (!hasHeaderOfProxy(request) && !isPublic(request) && !isFromAfar(request)) return;
    throw new ProblemError(
      'unauthorized',
      `Without API keys, only webhooks are accepted through a proxy or tunnel. Create an API key with "${commandName('key')} create", or set AUTH=off to let everybody read, save and erase items.`,
      { headers: { 'www-authenticate': 'Bearer realm="items"' } },
    );
  };
}
