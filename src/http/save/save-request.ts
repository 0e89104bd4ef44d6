// What all routes that save have in common: the request to the save queue, and the records of its outcome.
import type { FastifyReply, FastifyRequest, preHandlerHookHandler } from 'fastify';
import type { Caller } from '../../access/keyring.ts';
import { type Identity, identityOf, type NewItem } from '../../items/content.ts';
import { withoutOrigin } from '../../items/item.ts';
import type { SaveOutcome, SaveRequest, SaveTrace, Waiter } from '../../items/save.ts';
import type { RequestToken } from '../../items/request-token.ts';
import type { SAVE_MODES, SaveMetricOutcome } from '../../observability/metrics.ts';
import type { AppDeps } from '../app-deps.ts';
import { audit } from '../server/audit.ts';
import { sourceOf } from '../server/authentication.ts';
import { ProblemError } from '../server/problems.ts';
import { attemptIdOf, idempotencyKeyOf } from '../server/request-headers.ts';
import { saveTraceOf } from '../server/request-trace.ts';
import type { SentItem } from './item-body.ts';

/**
 * Lets the handler wait until all requests of this turn of the event loop have been read. It then runs for many in a row, while
 * its code is in the cache of the CPU. Only after the body: Node discards an unread one when the client closes its connection.
 */
export const afterOtherRequests: preHandlerHookHandler = (_request, _reply, done) => void setImmediate(done);

/** The client and the ids that identify a retry. Throws a `bad-request` problem for an invalid header. */
export function readRequestIds(request: FastifyRequest, deps: AppDeps) {
  return {
    source: sourceOf(request.caller),
    idempotencyKey: idempotencyKeyOf(request.headers),
    attemptId: proxyAttemptOf(request, deps),
  };
}

/** The id of this request for all retries of the proxy, or undefined. */
export const proxyAttemptOf = ({ socket, headers }: FastifyRequest, { isTrustedProxy }: AppDeps): string | undefined =>
  isTrustedProxy(socket.remoteAddress) ? attemptIdOf(headers) : undefined;

export function saveRequest(
  identity: Identity,
  item: NewItem,
  source: string,
  { token, tokenKind }: RequestToken,
  deps: AppDeps,
  trace?: SaveTrace,
  formerToken?: string,
): SaveRequest {
  return {
    identity,
    item,
    source,
    token,
    tokenKind,
    formerToken,
    deadlineMs: deps.nowMs() + deps.saveDeadlineMs,
    trace,
  };
}

/** Throws the problem of an item that cannot be saved, unless it is saved already. */
export async function rejectIfNew(item: SentItem, source: string, { store }: AppDeps): Promise<void> {
  if (item.problem !== undefined && (await store.lookup(identityOf(item, source))) === null) throw item.problem;
}

/** The outcome as this client may see it: without `items:read`, it learns nothing about those who saved a duplicate first. */
export function visibleTo(caller: Caller | null, outcome: SaveOutcome): SaveOutcome {
  if (outcome.kind !== 'duplicate' || 'contentExpired' in outcome.item) return outcome;
  const mayRead = caller === null || caller.scopes.has('items:read') || outcome.item.source === caller.client;
  return mayRead ? outcome : { ...outcome, item: withoutOrigin(outcome.item) };
}

export const outcomeOf = (result: SaveOutcome | Error): SaveMetricOutcome =>
  result instanceof Error ? 'failed' : result.kind;

/** Saves one item, and records its outcome in the metrics and the audit log. `client` is the name of a webhook source. */
export function saveAndRecord(
  save: SaveRequest,
  mode: (typeof SAVE_MODES)[number],
  request: FastifyRequest,
  { submit, nowMs, metrics, auditLog }: AppDeps,
  waiter: Waiter,
  client?: string,
): void {
  const startedMs = nowMs();
  submit(save, (result) => {
    const outcome = outcomeOf(result);
    if (auditLog !== null) {
      const itemId = 'item' in result ? result.item.id : undefined;
      audit(auditLog, request, { digest: save.identity.hex, outcome, client, event: 'save', itemId });
    }
    metrics.itemSaves.inc({ outcome, mode });
    metrics.itemSaveDuration.observe({ outcome }, (nowMs() - startedMs) / 1_000);
    waiter(result);
  });
}

/** One item of a request. `client` is the name of a webhook source. */
type ItemToSave = {
  readonly identity: Identity;
  readonly item: NewItem;
  readonly source: string;
  readonly token: RequestToken;
  readonly mode: 'single' | 'source';
  readonly client?: string;
};

/** Saves one item, and records its outcome for metrics, logs and traces. Throws `ServiceFailure`. */
export async function saveItem(toSave: ItemToSave, request: FastifyRequest, deps: AppDeps): Promise<SaveOutcome> {
  const { identity, item, source, token, mode, client } = toSave;
  const wanted = saveRequest(identity, item, source, token, deps, saveTraceOf(request));
  const result = await new Promise<SaveOutcome | Error>((resolve) =>
    saveAndRecord(wanted, mode, request, deps, resolve, client),
  );
  request.trace?.saved();
  request.saveLog = {
    outcome: outcomeOf(result),
    digest: identity.hex,
    ...(client !== undefined && { source: client }),
  };
  if (result instanceof Error) throw result;
  return result;
}

/** Responds to a result. Errors, also those of `respond`, go to the error handlers, as if the route had thrown them. */
export function respondTo<T>(result: T | Error, reply: FastifyReply, respond: (result: T) => unknown): void {
  try {
    if (result instanceof Error) void reply.send(result);
    else respond(result);
  } catch (error) {
    void reply.send(error);
  }
}

export const unsavedProblem = (kind: 'busy' | 'key_reused'): ProblemError =>
  kind === 'busy'
    ? new ProblemError('save-in-progress', 'another request is saving this item')
    : new ProblemError('idempotency-key-reused', 'this Idempotency-Key was used for another item');
