// Saves a webhook without its request: one that was held, or that was rejected and is valid now.
import { identityOfEvent, type NewItem } from '../../model/content.ts';
import type { LateItem, LateWebhook } from '../../model/late-webhook.ts';
import { saveConfirmed, type SaveRequest, type StoredOutcome, type Submit } from '../../model/save.ts';
import { inSpace, nameIn, sourceCalled } from '../../model/space.ts';
import { insteadOf } from '../sources/same-event.ts';
import { TEST_TYPE } from '../sources/test-event.ts';
import type { AuditLog } from '../../lib/observability/audit-log.ts';
import type { Metrics } from '../../lib/observability/metrics.ts';
import { eventsToSave, formToSave, type LookupDeps } from '../old-digests/lookups.ts';
import { saveEach } from './save-each.ts';
import { noteDifferences } from '../history/note-differences.ts';
import type { HistoryAccess } from '../history/recorder.ts';
import { countStored } from './count-stored.ts';

export type LateSaveDeps = LookupDeps & {
  readonly submit: Submit;
  readonly auditLog: AuditLog | null;
  readonly history: HistoryAccess;
  readonly metrics: Metrics;
  readonly nowMs: () => number;
  /** How many events of a list may be unconfirmed at once. */
  readonly admission: { readonly batchWindow: number };
};

type LateSaveOptions = Pick<SaveRequest, 'isWithdrawn'> & {
  readonly betweenParts?: ((events: number) => Promise<void>) | undefined;
};

/**
 * Returns the outcomes in the order of the items, and counts the webhook for its source. An item that was erased since the
 * webhook arrived is a duplicate with `isErased`. Throws if one is not confirmed; calling it again is safe.
 */
export async function saveLater(
  webhook: LateWebhook,
  deps: LateSaveDeps,
  { betweenParts, isWithdrawn }: LateSaveOptions = {},
): Promise<readonly StoredOutcome[]> {
  const stored = await saveEach(
    await eventsToSave(webhook.items, webhook.source, deps),
    deps.admission.batchWindow,
    (item) => saveOne(item, webhook, deps, isWithdrawn),
    betweenParts,
  );
  const source = deps.sources.get(nameIn(webhook.source));
  // A source that was removed has no metrics.
  if (source === undefined || inSpace(source.space, source.name) !== webhook.source) return stored;
  countStored(stored, source, deps);
  // A test event can be held, too.
  const isOfSender = webhook.items[0]?.item.content.text.includes(TEST_TYPE) !== true;
  if (isOfSender) deps.history.recorder.count({ kind: 'source', name: webhook.source }, [], true, webhook.receivedMs);
  return stored;
}

async function saveOne(
  late: LateItem,
  webhook: LateWebhook,
  deps: LateSaveDeps,
  isWithdrawn?: () => boolean,
): Promise<StoredOutcome> {
  const { source, receivedMs, request } = webhook;
  const item = withArrival(await formToSave(late, source, deps), receivedMs);
  const identity = identityOfEvent(item, source);
  const deadlineMs = deps.nowMs() + deps.saveDeadlineMs;
  const outcome = await saveConfirmed(deps.submit, {
    identity,
    item,
    source,
    token: late.token,
    tokenKind: 'attempt',
    eventToken: late.eventToken,
    deadlineMs,
    isWithdrawn,
    instead: insteadOf(sourceCalled(source, deps.sources), item, late.item),
  });
  // To its sender, a webhook that finds its own first save was saved once.
  const kind = outcome.kind === 'duplicate' ? 'duplicate' : 'saved';
  deps.metrics.itemSaves.inc({ outcome: kind, mode: 'source' });
  const client = request.client ?? nameIn(source);
  deps.auditLog?.record({
    ...request,
    client,
    event: 'save',
    outcome: kind,
    digest: identity.hex,
    itemId: outcome.item.id,
  });
  noteDifferences(outcome, item, deps);
  return outcome;
}

const withArrival = (item: NewItem, receivedMs: number): NewItem =>
  item.original === undefined ? item : { ...item, original: { ...item.original, receivedMs } };
