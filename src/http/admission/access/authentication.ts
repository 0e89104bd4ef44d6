// Authenticates requests by API key and checks the scope of the route.
import type { FastifyInstance, FastifyRequest } from 'fastify';
import { ANONYMOUS, type Scope } from '../../../features/auth/key-file.ts';
import { type Caller, type KeyCheck, PUSH_CALLER } from '../../../features/auth/keyring.ts';
import { ServiceFailure } from '../../../model/errors.ts';
import type { ExpiredItem, Item } from '../../../model/item.ts';
import type { ItemPosition } from '../../../model/log-id.ts';
import { compact } from '../../../model/original.ts';
import { inSpace, SERVICE_SPACE, spaceOf } from '../../../model/space.ts';
import type { Metrics } from '../../../lib/observability/metrics.ts';
import type { AuditLog } from '../../../lib/observability/audit-log.ts';
import type { ItemStore } from '../../../model/ports.ts';
import type { Check } from '../../server/checks.ts';
import { MAX_TRACKED_CLIENTS } from '../../server/limits.ts';
import { networkOf, tooMany } from '../limits/rate-limit.ts';
import { TokenBuckets } from '../limits/token-buckets.ts';
import { ProblemError } from '../../server/response/problems.ts';
import { audit } from './audit.ts';
import { unlessOfOthers } from './own-items.ts';

/** Wrong keys, passwords and tokens from one address that get 401. Further ones get 429. */
export const FAILURES_PER_SECOND = 5;
export const FAILURES_BURST = 50;
const TOO_MANY_FAILURES = `too many wrong API keys, passwords or tokens (over ${FAILURES_BURST} at once, or ${FAILURES_PER_SECOND} a second)`;

declare module 'fastify' {
  interface FastifyInstance {
    /**
     * Counts and audits a request with a wrong key, password or token. Returns its problem, or `rate-limited`. Call it after
     * the check: otherwise one client could lock out others with the same address.
     */
    failedLogin: (request: FastifyRequest, problem: ProblemError, client?: string) => ProblemError;
  }
  interface FastifyRequest {
    /** The client that the API key belongs to; null without authentication. */
    caller: Caller | null;
    /** The space that an admin has named, see chosen-space.ts. `caller` stays who it is, for limits, metrics and logs. */
    chosenSpace: string | undefined;
  }
  interface FastifyContextConfig {
    /** The scope that the route requires, or several of which one is enough. Routes without one need no key. */
    scope?: Scope | readonly Scope[] | ((request: FastifyRequest) => Scope | null);
    /** A page for people: browsers send the API key as the password of Basic authentication. */
    isPage?: boolean;
  }
}

// The same for every reason, so that an attacker learns nothing (RFC 6750, section 3).
const CHALLENGE = { 'www-authenticate': 'Bearer realm="items"' };

export type AuthenticationDeps = {
  /** Null turns authentication off. */
  readonly keys: KeyCheck | null;
  readonly metrics: Metrics;
  /** Monotonic. */
  readonly nowMs: () => number;
  /** Null turns the audit log off. */
  readonly auditLog: AuditLog | null;
};

export const unauthorized = (): ProblemError =>
  new ProblemError('unauthorized', 'a valid API key is required: Authorization: Bearer <key>', { headers: CHALLENGE });

/** Authenticates requests, unless `keys` is null. Call it after the checks that need no key. */
export function authenticate(
  app: FastifyInstance,
  { keys, metrics: { httpAuthentications }, nowMs, auditLog }: AuthenticationDeps,
): Check | null {
  app.decorateRequest('caller', null);
  app.decorateRequest('chosenSpace', undefined);
  const failures = new TokenBuckets({
    perSecond: FAILURES_PER_SECOND,
    burst: FAILURES_BURST,
    maxKeys: MAX_TRACKED_CLIENTS,
  });
  app.decorate('failedLogin', (request, problem, client) => {
    const { waitMs } = failures.take(networkOf(request.ip), nowMs());
    // Not audited: an attacker could fill the disk.
    if (waitMs > 0) return tooMany(TOO_MANY_FAILURES, Math.ceil(waitMs / 1_000));
    audit(auditLog, request, { event: 'authentication', outcome: 'rejected', client });
    return problem;
  });
  if (keys === null) return null;
  return (request) => {
    const { authorization } = request.headers;
    // Without API keys, this is every request.
    if (authorization === undefined && !keys.areRequired() && keys.isUndecided?.() !== true) return;
    const { scope: given, isPage = false } = request.routeOptions.config;
    const needed = (typeof given === 'function' ? given(request) : given) ?? [];
    const scopes = typeof needed === 'string' ? [needed] : needed;
    if (scopes.length === 0 || !keys.areRequired()) {
      // Also without API keys, subscriptions can have a space.
      if (authorization !== undefined && keys.callerOf(authorization) === PUSH_CALLER) request.caller = PUSH_CALLER;
      if (scopes.length > 0 && keys.isUndecided?.() === true)
        throw new ServiceFailure('store-unavailable', 'it is not known yet whether API keys are required');
      return;
    }
    const apiKey = request.headers['x-api-key'];
    // A proxy or gateway may use either header for its own login.
    request.caller =
      keys.callerOf(isPage ? bearerIn(authorization) : authorization) ??
      (apiKey === undefined ? null : keys.callerOf(`Bearer ${String(apiKey)}`));
    if (request.caller === null) {
      httpAuthentications.inc({ outcome: 'rejected' });
      throw app.failedLogin(request, isPage ? PASSWORD_NEEDED : unauthorized());
    }
    if (scopes.some((scope) => request.caller?.scopes.has(scope))) {
      httpAuthentications.inc({ outcome: 'accepted' });
      return;
    }
    httpAuthentications.inc({ outcome: 'forbidden' });
    audit(auditLog, request, { event: 'authentication', outcome: 'forbidden' });
    const challenge = `${CHALLENGE['www-authenticate']}, error="insufficient_scope", scope="${scopes[0]}"`;
    throw new ProblemError('forbidden', `this API key does not have the scope ${scopes.join(' or ')}`, {
      headers: { 'www-authenticate': challenge },
    });
  };
}

const PASSWORD_NEEDED = new ProblemError('unauthorized', 'enter a valid API key as the password', {
  headers: { 'www-authenticate': 'Basic realm="items", charset="UTF-8"' },
});

/** Other routes do not accept this, because browsers would also send it for other websites. */
function bearerIn(authorization = ''): string {
  const [, packed] = /^Basic ([\w+/=-]+)$/i.exec(authorization) ?? [];
  return packed === undefined
    ? authorization
    : `Bearer ${Buffer.from(packed, 'base64')
        .toString()
        .replace(/^[^:]*:/, '')}`;
}

/** Who asks, and where. */
export type Asking = Pick<FastifyRequest, 'caller' | 'chosenSpace'>;

/** The `source` of saved items. Idempotency keys are valid for one source. */
export const sourceOf = ({ caller, chosenSpace }: Asking): string => inSpace(chosenSpace, caller?.client ?? ANONYMOUS);

/** The space that the request acts in: that of its client, or the one that an admin has named. Empty for the default one. */
export const spaceIn = (request: Asking): string => spaceOf(sourceOf(request));

/** Whether the API key itself has a space, and so must learn nothing of others. */
export const isConfined = ({ caller }: Pick<FastifyRequest, 'caller'>): boolean => spaceOf(caller?.client ?? '') !== '';

/** The scope of a route that also serves the push workers before Redis has said whether API keys are required. */
export const unlessPush =
  (keys: KeyCheck | null, scope: Scope) =>
  ({ headers }: FastifyRequest): Scope | null =>
    keys?.callerOf(headers.authorization) === PUSH_CALLER ? null : scope;

/** Whether it manages all subscriptions, and has no space. Without API keys, everybody does. */
export const isOperator = ({ caller }: Pick<FastifyRequest, 'caller'>): boolean =>
  caller === null ||
  (caller.scopes.has('subscriptions:manage') && !isConfined({ caller }) && caller.subscriptions === undefined);

/** The item at this position, if it is in the client's space. Operators also find the service's own. */
export async function findInSpace(
  request: FastifyRequest,
  store: ItemStore,
  position: ItemPosition,
): Promise<Item | ExpiredItem | null> {
  const item = await store.find(position, spaceIn(request)).then(compact);
  return item === null && isOperator(request) ? store.find(position, SERVICE_SPACE) : item;
}

/** The same, if the API key may read it. */
export const findVisible: typeof findInSpace = async (request, store, position) =>
  unlessOfOthers(request, await findInSpace(request, store, position));

/** Throws `forbidden` for clients in a space. */
export function rejectInSpace(request: FastifyRequest): void {
  if (spaceIn(request) === '') return;
  throw new ProblemError('forbidden', 'the totals include other spaces', { headers: CHALLENGE });
}

/** Whether the request has this scope. Without API keys, it has all. */
export const hasScope = ({ caller }: FastifyRequest, scope: Scope): boolean => caller?.scopes.has(scope) !== false;

/** The status and the notices name Redis nodes, and the sources and subscriptions of all spaces. */
export function rejectUnlessOperator(request: FastifyRequest): void {
  if (isOperator(request)) return;
  const headers = { 'www-authenticate': 'Bearer realm="items"' };
  throw new ProblemError('forbidden', 'the status includes all spaces and subscriptions', { headers });
}
