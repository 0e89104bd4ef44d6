// What all routes that save have in common: the request to the save queue, and the records of its outcome.
import type { FastifyRequest } from 'fastify';
import { type Caller, readsOnlyOwn } from '../../../features/auth/keyring.ts';
import type { NewItem } from '../../../model/content.ts';
import { hiddenItem, isSavedBy, withoutOrigin } from '../../../model/item.ts';
import type { RequestToken } from '../../../model/request-token.ts';
import type { SaveOutcome, SaveRequest, StoredOutcome, Submit, Waiter } from '../../../model/save.ts';
import type { Metrics, SAVE_MODES, SaveMetricOutcome } from '../../../lib/observability/metrics.ts';
import { audit } from '../../admission/access/audit.ts';
import { sourceOf } from '../../admission/access/authentication.ts';
import { idempotencyKeyOf } from '../../server/request/request-headers.ts';
import { ProblemError } from '../../server/response/problems.ts';
import { saveTraceOf } from '../../server/request-trace.ts';
import { type LookupDeps, storedPost } from '../../../features/old-digests/lookups.ts';
import { noteDifferences } from '../../../features/history/note-differences.ts';
import type { AuditLog } from '../../../lib/observability/audit-log.ts';
import type { HistoryAccess } from '../../../features/history/recorder.ts';
import { proxyAttemptOf, type ProxyDeps } from '../../admission/access/forwarded.ts';
import type { ClientRecords } from '../../admission/rejections/client-records.ts';
import type { SentItem } from './item-body.ts';

export type SaveDeps = {
  readonly submit: Submit;
  readonly saveDeadlineMs: number;
  readonly nowMs: () => number;
  readonly metrics: Metrics;
  readonly auditLog: AuditLog | null;
  readonly history: HistoryAccess;
  readonly clients: ClientRecords;
};

/** The client and the ids that identify a retry. Throws a `bad-request` problem for an invalid header. */
export function readRequestIds(request: FastifyRequest, deps: Pick<ProxyDeps, 'isTrustedProxy'>) {
  return {
    source: sourceOf(request),
    idempotencyKey: idempotencyKeyOf(request.headers),
    attemptId: proxyAttemptOf(request, deps),
  };
}

/** Throws the problem of an item that cannot be saved, unless it is saved already. */
export async function rejectIfNew(item: SentItem, source: string, deps: LookupDeps): Promise<void> {
  if (item.problem === undefined) return;
  // A version that is unchanged now could be new when it is saved.
  if (item.details.versionOf !== undefined || (await storedPost(item, source, deps)) === null) throw item.problem;
}

/**
 * The outcome as this client may see it: without `items:read`, it learns nothing about those who saved a duplicate first.
 * `sent` is the item of the request, if it is the client's own and no event of a source.
 */
export function visibleTo<Outcome extends SaveOutcome>(
  caller: Caller | null,
  outcome: Outcome,
  sent?: NewItem,
): Outcome | StoredOutcome {
  if (outcome.kind !== 'duplicate' || caller === null || caller.scopes.has('items:read')) return outcome;
  const { item } = outcome;
  const isOwn =
    'contentExpired' in item
      ? (sent?.details.dedupKey ?? sent?.details.versionOf) !== undefined
      : isSavedBy(item, caller.client);
  if (isOwn) return outcome;
  if (readsOnlyOwn(caller.scopes)) return { kind: 'duplicate', item: hiddenItem(sent?.content) };
  return 'contentExpired' in item ? outcome : { ...outcome, item: withoutOrigin(item) };
}

export const outcomeOf = (result: SaveOutcome | Error): SaveMetricOutcome =>
  result instanceof Error ? 'failed' : result.kind;

/** One item of a request. */
type ItemToSave = Pick<
  SaveRequest,
  | 'identity'
  | 'item'
  | 'source'
  | 'sender'
  | 'formerToken'
  | 'isWithdrawn'
  | 'instead'
  | 'upload'
  | 'arrivedMs'
  | 'eventToken'
  | 'trace'
> & {
  readonly token: RequestToken;
  readonly mode: (typeof SAVE_MODES)[number];
  /** The name of a webhook source. */
  readonly client?: string;
};

/** Saves the item of a request, and records its outcome. Throws `ServiceFailure`. */
export async function saveItem(toSave: ItemToSave, request: FastifyRequest, deps: SaveDeps): Promise<SaveOutcome> {
  const { promise, resolve } = Promise.withResolvers<SaveOutcome | Error>();
  const trace = saveTraceOf(request);
  submitItem(trace === undefined ? toSave : { ...toSave, trace }, request, deps, resolve);
  const result = await promise;
  request.trace?.saved();
  const { identity, client } = toSave;
  const [outcome, digest] = [outcomeOf(result), identity.hex];
  request.saveLog = client === undefined ? { outcome, digest } : { outcome, digest, source: client };
  if (result instanceof Error) throw result;
  return result;
}

/** Gives an item to the save queue, and records its outcome in the metrics and the audit log. Batches and streams call this directly. */
export function submitItem(toSave: ItemToSave, request: FastifyRequest, deps: SaveDeps, waiter: Waiter): void {
  const { identity, item, source, sender, formerToken, isWithdrawn, instead, upload, arrivedMs, trace } = toSave;
  const { eventToken, mode, client } = toSave;
  const { token, tokenKind } = toSave.token;
  const { submit, nowMs, metrics, auditLog } = deps;
  const startedMs = nowMs();
  const deadlineMs = startedMs + deps.saveDeadlineMs;
  submit(
    {
      identity,
      item,
      source,
      sender,
      token,
      tokenKind,
      formerToken,
      deadlineMs,
      isWithdrawn,
      instead,
      upload,
      arrivedMs,
      eventToken,
      trace,
    },
    (result) => {
      // Whoever has taken the item over records it.
      if (isWithdrawn?.() === true) return waiter(result);
      const outcome = outcomeOf(result);
      if (auditLog !== null) {
        const itemId = 'item' in result ? result.item.id : undefined;
        audit(auditLog, request, { digest: identity.hex, outcome, client, event: 'save', itemId });
      }
      metrics.itemSaves.inc({ outcome, mode });
      metrics.itemSaveDuration.observe({ outcome }, (nowMs() - startedMs) / 1_000);
      if (outcome === 'duplicate' || outcome === 'replayed') noteDifferences(result, item, deps);
      if (mode !== 'source' && 'item' in result) deps.clients.examine(request, item, result);
      waiter(result);
    },
  );
}

export const unsavedProblem = (kind: 'busy' | 'key_reused'): ProblemError =>
  kind === 'busy'
    ? new ProblemError('save-in-progress', 'another request is saving this item')
    : new ProblemError('idempotency-key-reused', 'this Idempotency-Key was used for another item');
