// POST /v1/items/batch: saves many items, as one JSON body or as a stream of lines. …/import takes a stream.
import { Readable } from 'node:stream';
import type { FastifyError, FastifyInstance, FastifyReply, FastifyRequest, RouteShorthandOptions } from 'fastify';
import { ServiceFailure } from '../../../model/errors.ts';
import { inSlices } from '../../../lib/slices.ts';
import type { Source } from '../../../features/sources/source-file.ts';
import { waitAtMost } from '../../../lib/timeout.ts';
import { spaceIn } from '../../admission/access/authentication.ts';
import type * as schemas from '../contract/batch-schemas.ts';
import type { RestOf } from '../contract/body-of.ts';
import { MAX_BODY_BYTES } from '../../server/limits.ts';
import { MemoryShare } from '../../server/memory-share.ts';
import { clientOf } from '../../admission/limits/rate-limit.ts';
import { awaitTurn, senderOfClient } from '../../admission/overload/senders.ts';
import { rejectOtherCharsets } from '../../server/request/body-parser.ts';
import { contentCodingOf } from '../../server/request/content-coding.ts';
import { unpackedLines } from '../../server/request/packed-stream.ts';
import { preferenceApplied, readPreferences } from '../../server/request/prefer.ts';
import { batchQuery } from '../../server/request/queries.ts';
import { parseQuery } from '../../server/request/validation.ts';
import { isFailureOfService } from '../../server/response/error-handler.ts';
import { ProblemError, PROBLEMS } from '../../server/response/problems.ts';
import { JSON_TYPE } from '../../server/response/responses.ts';
import { checkClient } from '../../admission/access/source-access.ts';
import { type BatchResult, joinedResults, listedAs } from './batch-result.ts';
import { BatchSave } from './batch-save.ts';
import { BatchStatus, refusalHeaders, refusalJson } from './batch-status.ts';
import { importingFor } from './import-request.ts';
import { readBatch } from './item-body.ts';
import type { NdjsonStream } from './ndjson-stream.ts';
import { NDJSON, StreamResponse } from './stream-response.ts';
import type { ItemRouteDeps } from './deps.ts';

/** The total size of concurrent JSON batches. Parsing takes several times their size. */
export const MAX_BATCH_BODIES_BYTES = 67_108_864;

/** All common names of NDJSON. nginx.conf has the same ones. */
const NDJSON_TYPES =
  /^(?:application\/stream\+json|(?:application|text)\/(?:x-)?(?:ndjson|ldjson|jsonl|jsonlines|json-lines))(?:;|$)/;

/** A result with the id for each line. */
const IMPORT_FORM = { lenient: false, minimal: true, each: true, changes: false };

/** A stream is read while it arrives. */
type Body = Buffer | undefined | Readable;

export async function batchRoute(app: FastifyInstance, deps: ItemRouteDeps): Promise<void> {
  const { admission } = deps;
  const bodies = new MemoryShare(MAX_BATCH_BODIES_BYTES);
  const streams = new Set<NdjsonStream>();
  app.addContentTypeParser(NDJSON_TYPES, (request, body: Readable, done) => {
    rejectOtherCharsets(request);
    const coding = contentCodingOf(request);
    done(null, coding === null ? body : unpackedLines(body, coding));
  });
  let isClosed = false;
  const untilNone = async (): Promise<void> => {
    for (const { over } of streams) await over;
  };
  // The server waits for its requests, and a stream can be endless.
  app.addHook('preClose', async () => {
    await waitAtMost(untilNone(), deps.streamGraceMs);
    isClosed = true;
    for (const stream of streams) stream.stop();
    await untilNone();
  });
  const routeOptions: RouteShorthandOptions = {
    config: {
      bodyShareOf: (request) => (isNdjson(request) ? null : bodies),
      scope: 'items:write',
    },
    errorHandler(error, request, reply) {
      const problem = batchProblem(error);
      deps.clients.rejected(request, problem);
      if (!isFailureOfService(error) && error.code !== 'overloaded') {
        request.saveLog = { outcome: 'invalid' };
        deps.metrics.itemSaves.inc({ outcome: 'invalid', mode: isNdjson(request) ? 'stream' : 'batch' });
      }
      void reply.removeHeader('preference-applied');
      throw problem;
    },
  };
  app.post<{ Body: Body }>('/v1/items/batch', routeOptions, (request, reply) => receive(request, reply, false));
  // A path of its own, because the other one ignores unknown parameters, such as a misspelled `dryRun`.
  // Proxies stream all below /v1/items/batch.
  app.post<{ Body: Body }>('/v1/items/batch/import', routeOptions, (request, reply) => receive(request, reply, true));

  async function receive(
    request: FastifyRequest<{ Body: Body }>,
    reply: FastifyReply,
    isImport: boolean,
  ): Promise<FastifyReply> {
    const { body } = request;
    const mode = body instanceof Readable ? 'stream' : 'batch';
    if (isImport && mode === 'batch') throw new ProblemError('unsupported-media-type', `the body must be ${NDJSON}`);
    const form = { ...readPreferences(request.headers), ...(isImport && IMPORT_FORM) };
    const { first } = parseQuery(firstQuery, request.query);
    const events = namedSource(request, deps);
    const importing = isImport ? await importingFor(request, events, deps) : undefined;
    const status = new BatchStatus(form);
    const options = { mode, form, first, events, importing, status } as const;
    const items = new BatchSave(request, deps, options);
    const applied = isImport ? '' : preferenceApplied(form);
    if (applied !== '') void reply.header('preference-applied', applied);
    if (!(body instanceof Readable)) {
      const results: BatchResult[] = [];
      const sender = senderOfClient(request);
      await awaitTurn(deps.scheduler, sender, body?.length ?? 0, reply);
      const reads = await inSlices(readBatch(body, deps));
      while (results.length < reads.length) {
        const part = reads.slice(results.length, results.length + admission.batchWindow);
        await deps.scheduler.goOn(sender, part.length, { isFirst: true });
        results.push(...(await items.save(part, inSlices)));
      }
      const listed = form.changes
        ? results.flatMap((one, i) => (listedAs(one, form) === null ? [] : { number: first + i, ...one }))
        : results;
      return respond(request, reply, listed, items, status.refusal());
    }
    if (isClosed) throw new ServiceFailure('draining', 'this instance is shutting down and accepts no new stream');
    const leave = admission.admitStream(clientOf(request));
    const response = new StreamResponse(request, reply, items, options, deps);
    const stream = response.begin(body);
    request.isRecordedByRoute = true;
    streams.add(stream);
    const end = await stream.over;
    streams.delete(stream);
    leave();
    response.finish(end, stream.isAbandoned);
    return reply;
  }
}

async function respond(
  request: FastifyRequest,
  reply: FastifyReply,
  results: readonly BatchResult[],
  { counts, bug }: BatchSave,
  refusal: ProblemError | null,
): Promise<FastifyReply> {
  request.saveLog = { mode: 'batch', ...counts };
  request.failure = bug ?? refusal;
  if (refusal !== null) {
    const joined = await inSlices(joinedResults(results));
    return reply
      .code(PROBLEMS[refusal.code].status)
      .removeHeader('preference-applied')
      .headers(refusalHeaders(refusal))
      .send(refusalJson(request, refusal, [joined.toString()], counts));
  }
  const totals = JSON.stringify(counts satisfies RestOf<typeof schemas.batchAnswer, 'results'>);
  const body = await inSlices(joinedResults(results, '{"results":[', `],${totals.slice(1)}`));
  return reply
    .code(counts.failed === 0 ? 200 : 207)
    .type(JSON_TYPE)
    .send(body);
}

/** The webhook source that a client fills, or null. Throws if the client may not do that. */
function namedSource(request: FastifyRequest, { sources }: ItemRouteDeps): Source | null {
  const { caller, chosenSpace } = request;
  const { source: name } = request.query as Readonly<Record<string, unknown>>;
  if (name === undefined) return null;
  const found = typeof name === 'string' ? sources.get(name) : undefined;
  if (
    found === undefined ||
    ((caller !== null || chosenSpace !== undefined) && spaceIn(request) !== (found.space ?? ''))
  ) {
    const errors = [{ parameter: 'source', detail: 'is not the name of a source in the sources file' }];
    throw new ProblemError('validation-failed', 'there is no source with this name', { errors });
  }
  if (caller !== null && !caller.scopes.has('items:delete'))
    throw new ProblemError('forbidden', 'to save events of a source, an API key needs the scope items:delete', {
      headers: { 'www-authenticate': 'Bearer realm="items", error="insufficient_scope", scope="items:delete"' },
    });
  checkClient(request, found);
  return found;
}

const firstQuery = batchQuery.pick({ first: true });

const isNdjson = ({ mediaType = '' }: FastifyRequest): boolean => NDJSON_TYPES.test(mediaType);

/** This route accepts more media types than the others. */
function batchProblem(error: FastifyError): Error {
  switch (error.code) {
    case 'FST_ERR_CTP_BODY_TOO_LARGE':
      return new ProblemError(
        'payload-too-large',
        `the body must have at most ${MAX_BODY_BYTES} bytes; more can be sent as ${NDJSON}`,
      );
    case 'FST_ERR_CTP_INVALID_MEDIA_TYPE':
      return new ProblemError('unsupported-media-type', `the body must be application/json or ${NDJSON}`);
    default:
      return error;
  }
}
