// The query parameter `space`, by which an admin acts in any space. Routes learn of it only through `spaceIn` and `sourceOf`.
import type { FastifyInstance, FastifyRequest } from 'fastify';
import { z } from 'zod';
import { commandName } from '../../../features/auth/command-name.ts';
import { clientName, ERASE_ANYWHERE_SCOPE, SETUP_SCOPE } from '../../../features/auth/key-file.ts';
import type { SubscriptionDeps } from '../../../features/delivery/ports.ts';
import { MANY_SPACES, SERVICE_SPACE, spaceOf } from '../../../model/space.ts';
import type { Check } from '../../server/checks.ts';
import { checksQuery } from '../../server/request/known-parameters.ts';
import { parseQuery } from '../../server/request/validation.ts';
import { ProblemError } from '../../server/response/problems.ts';
import { audit } from './audit.ts';
import { type AuthenticationDeps, hasScope, sourceOf, spaceIn } from './authentication.ts';
import { forbidden, type SetupAccessDeps, whyNotSetup } from './setup-access.ts';

export type SpaceDeps = SetupAccessDeps & {
  /** All names that the `source` of an item can have, with their spaces. */
  readonly senders: () => readonly string[];
  /** Null turns subscriptions off. */
  readonly subscriptions: SubscriptionDeps | null;
};

export const spaceQuery = z.object({
  space: clientName.optional().meta({
    description: 'Acts in this space. Only for an admin API key, which has the scopes `setup` and `items:read`.',
  }),
});

/** For a path of the OpenAPI document. An entry of the configuration names its space itself. */
export const takesSpace = (path: string): boolean => checksQuery(path) && !path.startsWith('/v1/setup');

/** Whether the request may act in any space. These are the rights that export all spaces. */
export const isAdmin = (request: FastifyRequest, deps: SetupAccessDeps): boolean =>
  hasScope(request, 'items:read') && whyNotSetup(request, deps) === null;

/** Whether the request may erase in the space that it acts in. */
export const mayErase = (request: FastifyRequest): boolean =>
  hasScope(request, 'items:delete') && (request.chosenSpace === undefined || hasScope(request, ERASE_ANYWHERE_SCOPE));

/** Whether overviews include all spaces: for an admin who names none. */
export const seesAllSpaces = (request: FastifyRequest, deps: SetupAccessDeps): boolean =>
  request.chosenSpace === undefined && isAdmin(request, deps);

/** Those that an API key, a source or a subscription names, in order. Others can still have items. */
export function knownSpaces({ senders, subscriptions }: SpaceDeps): string[] {
  const ofSubscriptions = [...(subscriptions?.subscriptionConfigs().values() ?? [])].map(({ space = '' }) => space);
  const all = new Set([...senders().map(spaceOf), ...ofSubscriptions]);
  return [...all].filter((space) => !['', SERVICE_SPACE, MANY_SPACES].includes(space)).toSorted();
}

export function invalidSpace(detail: string): ProblemError {
  return new ProblemError('validation-failed', `space ${detail}`, { errors: [{ parameter: 'space', detail }] });
}

/** Call it after `authenticate`. It takes the parameter out of the query. */
export function chooseSpace(app: FastifyInstance, deps: SpaceDeps & Pick<AuthenticationDeps, 'auditLog'>): Check {
  keepSpaceInHeaders(app);
  return (request) => {
    const query = request.query as Record<string, unknown>;
    if (query['space'] === undefined) return;
    const { url = '', config } = request.routeOptions;
    // The query of a webhook belongs to its sender.
    if (config.isSigned !== undefined || !takesSpace(url)) return;
    const { space } = parseQuery(spaceQuery, query);
    delete query['space'];
    if (space === spaceIn(request)) return;
    if (!isAdmin(request, deps)) {
      audit(deps.auditLog, request, { event: 'authentication', outcome: 'forbidden' });
      const why = request.caller === null ? ` ${whyNotSetup(request, deps)}` : '';
      throw forbidden(`To act in another space, an API key needs the scopes ${SETUP_SCOPE} and items:read.${why}`);
    }
    request.chosenSpace = space;
    const erases = [config.scope].flat().includes('items:delete') && !['GET', 'HEAD'].includes(request.method);
    if (erases && !mayErase(request)) {
      audit(deps.auditLog, request, { event: 'authentication', outcome: 'forbidden' });
      throw forbidden(
        `To erase in another space, an API key needs the scopes items:delete and ${ERASE_ANYWHERE_SCOPE}.`,
      );
    }
    // Only saves, because the items of a removed partner must still be read and erased.
    if (config.scope === 'items:write') checkSave(request, deps);
  };
}

function checkSave(request: FastifyRequest, deps: SpaceDeps): void {
  if (!knownSpaces(deps).includes(spaceIn(request)))
    throw invalidSpace(
      `is not that of any API key, source or subscription; correct it, or begin a new space with "${commandName('key')} create NAME --space SPACE"`,
    );
  // Both would share their items, deduplication keys and idempotency keys.
  if (deps.senders().includes(sourceOf(request)))
    throw invalidSpace(`has its own client or source ${sourceOf(request)}; use an API key with another client name`);
}

/** So that clients can follow Location and Link. */
function keepSpaceInHeaders(app: FastifyInstance): void {
  app.addHook('onSend', ({ chosenSpace }, reply, _payload, done) => {
    if (chosenSpace === undefined) return done();
    const withSpace = (url: string): string => `${url}${url.includes('?') ? '&' : '?'}space=${chosenSpace}`;
    for (const name of ['location', 'link']) {
      const value = reply.getHeader(name);
      if (typeof value === 'string') void reply.header(name, value.replace(/(?<=^<?)\/[^>]*/, withSpace));
    }
    done();
  });
}
