// Routes that erase: one item, many items, and what is recorded about a client.
import type { FastifyInstance, FastifyRequest } from 'fastify';
import pLimit from 'p-limit';
import { z } from 'zod';
import { clientName } from '../../../features/auth/key-file.ts';
import {
  LATELY_LOSING,
  LATELY_REJECTED,
  seriesOfClient,
  warningsOfClient,
} from '../../../features/sender-health/known-clients.ts';
import { ServiceFailure } from '../../../model/errors.ts';
import { formatItemId, type ItemPosition, parseItemId } from '../../../model/log-id.ts';
import type { EraseOutcome } from '../../../model/ports.ts';
import { inSpace } from '../../../model/space.ts';
import { audit } from '../../admission/access/audit.ts';
import { hasScope, spaceIn } from '../../admission/access/authentication.ts';
import { ifCertainlyOwn, onlyClientOf } from '../../admission/access/own-items.ts';
import { forbidden } from '../../admission/access/setup-access.ts';
import { readBody } from '../../server/request/json-body.ts';
import { itemPosition } from '../../server/request/queries.ts';
import { toProblem } from '../../server/response/error-handler.ts';
import { ProblemError } from '../../server/response/problems.ts';
import { sendFresh } from '../common/responses.ts';
import type * as schemas from '../contract/erasure-schemas.ts';
import type { ItemRouteDeps } from './deps.ts';

export const MAX_ERASED_IDS = 1_000;
/** Each can have megabytes. */
const READ_AT_ONCE = 8;

export const eraseBody = z.strictObject(
  {
    ids: z
      .array(itemPosition, 'must be a list of ids')
      .min(1, 'must have at least one id')
      .max(MAX_ERASED_IDS, `must have at most ${MAX_ERASED_IDS} ids`),
  },
  'must be an object',
);

type Result = EraseOutcome | Error;

export function eraseRoutes(app: FastifyInstance, deps: ItemRouteDeps): void {
  const options = { config: { scope: 'items:delete' } } as const;

  app.delete<{ Params: { id: string } }>('/v1/items/:id', options, async (request, reply) => {
    const position = parseItemId(request.params.id);
    // Do not log an invalid id: the client could have written anything.
    if (position === null) record(request, undefined, 'absent', deps);
    const [result = 'absent'] = position === null ? [] : (await erase(request, [position], deps)).values();
    if (result instanceof Error) throw result;
    if (result === 'absent') throw new ProblemError('item-not-found', 'no item has this id');
    return reply.code(204).send();
  });

  app.post('/v1/items/erase', options, async (request, reply) => {
    const { ids } = await readBody(eraseBody, request.body);
    const results = await erase(request, ids, deps);
    const idsThatAre = (outcome: EraseOutcome) => [...results.keys()].filter((id) => results.get(id) === outcome);
    const fields = { erased: idsThatAre('erased'), absent: idsThatAre('absent') };
    const failures = [...results.values()].filter((result) => result instanceof Error);
    const failure = failures.find((error) => !(error instanceof ServiceFailure)) ?? failures[0];
    if (failure === undefined) return sendFresh<typeof schemas.erasedItems>(reply, fields);
    if (!(failure instanceof ServiceFailure)) throw failure;
    const { code, message } = toProblem(failure);
    throw new ProblemError(code, message, { fields }, { cause: failure });
  });

  // Also for a name that no API key has any more, because a partner loses its keys first.
  app.delete<{ Params: { client: string } }>('/v1/clients/:client/history', options, async (request, reply) => {
    const { data: name } = clientName.safeParse(request.params.client);
    if (name === undefined) throw new ProblemError('not-found', 'no client can have this name');
    const source = inSpace(spaceIn(request), name);
    if (!hasScope(request, 'items:read')) throw forbidden('This API key also needs the scope items:read.');
    audit(deps.auditLog, request, { event: 'erase', outcome: 'history', source });
    const series = [source, seriesOfClient(source).name, warningsOfClient(source)];
    await deps.history.store.eraseSeries(series, { lists: [LATELY_REJECTED, LATELY_LOSING], reason: source });
    return reply.code(204).send();
  });
}

/** By id, in the order of the request. */
async function erase(
  request: FastifyRequest,
  asked: readonly ItemPosition[],
  deps: ItemRouteDeps,
): Promise<Map<string, Result>> {
  const positions = new Map(asked.map((position) => [formatItemId(position), position]));
  const results = new Map<string, Result>([...positions.keys()].map((id) => [id, 'absent']));
  try {
    const allowed = await allowedOf(request, [...positions.values()], deps);
    const outcomes = await deps.erasure.eraseAll(allowed, spaceIn(request));
    for (const [i, position] of allowed.entries()) results.set(formatItemId(position), outcomes[i] as Result);
  } catch (error) {
    for (const id of results.keys()) results.set(id, error as Error);
  }
  for (const [id, result] of results) record(request, id, result, deps);
  return results;
}

/** An API key that reads only its own items erases no others. */
async function allowedOf(request: FastifyRequest, positions: ItemPosition[], { store }: ItemRouteDeps) {
  if (onlyClientOf(request) === undefined) return positions;
  const limit = pLimit(READ_AT_ONCE);
  const areOwn = await limit
    .map(positions, async (position) => ifCertainlyOwn(request, await store.find(position)) !== null)
    .finally(() => limit.clearQueue());
  return positions.filter((_, i) => areOwn[i]);
}

function record(request: FastifyRequest, itemId: string | undefined, result: Result, deps: ItemRouteDeps): void {
  const outcome = result instanceof Error ? 'failed' : result;
  deps.metrics.itemErasures.inc({ outcome });
  audit(deps.auditLog, request, { event: 'erase', outcome, itemId });
}
