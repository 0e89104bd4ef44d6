// Records what became of a webhook in the metrics, the watch of its source and the log line.
import type { FastifyRequest } from 'fastify';
import type { StoredOutcome } from '../../../model/save.ts';
import { inSpace } from '../../../model/space.ts';
import type { Source } from '../../../features/sources/source.ts';
import type { SourceWatch } from '../../../features/sources/source-watch.ts';
import type { Metrics } from '../../../lib/observability/metrics.ts';
import type { HistoryAccess } from '../../../features/history/recorder.ts';
import { isFailureOfService } from '../../server/response/error-handler.ts';
import { wasPassedOn } from './passed-on.ts';

const testEvents = new WeakSet<FastifyRequest>();

type Deps = {
  readonly sourceWatch: SourceWatch;
  readonly metrics: Metrics;
  readonly history: HistoryAccess;
};

/** The service signs a test event itself, so it says nothing about the sender or the secret. Call it before the save. */
export const noteTestEvent = (request: FastifyRequest): void => void testEvents.add(request);

export function recordStored(
  stored: readonly StoredOutcome[],
  source: Source,
  request: FastifyRequest,
  { sourceWatch }: Deps,
): void {
  const found = stored.map((one) => ({
    id: one.item.id,
    isDuplicate: one.kind === 'duplicate',
    differs: one.kind === 'duplicate' && one.contentDiffers === true,
  }));
  const duplicates = found.filter(({ isDuplicate }) => isDuplicate).length;
  const saved = stored.length - duplicates;
  if (!testEvents.has(request)) sourceWatch.accepted(source, request, found);
  if (stored.length > 1) request.saveLog = { mode: 'source', source: source.name, saved, duplicates };
}

/** It is counted for its source when it is saved. */
export function recordHeld(source: Source, request: FastifyRequest, { sourceWatch }: Deps): void {
  if (!testEvents.has(request)) sourceWatch.accepted(source, request, []);
  request.saveLog = { outcome: 'held', source: source.name };
}

/** For a webhook whose items were not all confirmed. */
export function recordFailed({ name }: Source, request: FastifyRequest, { metrics }: Deps): void {
  request.saveLog ??= { outcome: 'failed', source: name };
  if (!wasPassedOn(request)) metrics.sourceWebhooks.inc({ source: name, outcome: 'failed' });
}

/** For a webhook whose items were confirmed after its 503. It also stays among the rejected ones. */
export function recordSavedLate(
  stored: readonly StoredOutcome[],
  { space, name }: Source,
  request: FastifyRequest,
  { history }: Deps,
): void {
  const counts = stored.every(({ kind }) => kind === 'duplicate') ? [0, 1, 0, 1] : [1, 0, 0, 1];
  history.recorder.count({ kind: 'source', name: inSpace(space, name) }, counts, !testEvents.has(request));
}

/** For a webhook that ended before its items were saved. */
export function recordRejected(
  error: Error,
  { name }: Source,
  request: FastifyRequest,
  { metrics, sourceWatch }: Deps,
): void {
  const outcome = isFailureOfService(error) ? 'failed' : 'invalid';
  if (outcome === 'invalid') sourceWatch.rejected(name);
  request.saveLog = { outcome, source: name };
  metrics.itemSaves.inc({ outcome, mode: 'source' });
  metrics.sourceWebhooks.inc({ source: name, outcome });
}
