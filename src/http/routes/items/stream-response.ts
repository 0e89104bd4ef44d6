// The HTTP side of a stream: when its status leaves, which one it is, and whether the response ends or breaks off.
import { constants, Http2ServerResponse } from 'node:http2';
import type { Readable } from 'node:stream';
import type { FastifyReply, FastifyRequest } from 'fastify';
import { allowLongBody } from '../../server/body-timeout.ts';
import { LINGER_MS, MAX_HELD_RESULTS_BYTES, STREAM_IDLE_MS } from '../../server/limits.ts';
import { ProblemError, PROBLEMS } from '../../server/response/problems.ts';
import { UNBUFFERED } from '../../server/response/responses.ts';
import { recordRequest } from '../../server/request-log.ts';
import { MAX_RESERVATION_WAIT_MS } from '../../admission/limits/batch-admission.ts';
import type { BatchSave, BatchSaveOptions } from './batch-save.ts';
import { refusalHeaders, refusalJson } from './batch-status.ts';
import { NdjsonResults } from './ndjson-results.ts';
import { type Ending, isWhole, NdjsonStream, type StreamEnd } from './ndjson-stream.ts';
import type { ItemRouteDeps } from './deps.ts';

export const NDJSON = 'application/x-ndjson';

/** Why later lines were not read. */
const UNREAD: Partial<Record<StreamEnd, ProblemError>> = {
  stopped: new ProblemError('draining', 'this instance is shutting down; retry the request'),
  crowded: new ProblemError(
    'overloaded',
    `a long line has waited ${MAX_RESERVATION_WAIT_MS / 1_000} s for those of other streams; retry the request`,
  ),
  idle: new ProblemError(
    'request-timeout',
    `the stream sent no whole line and too few bytes for ${STREAM_IDLE_MS / 1_000} s, and was ended`,
  ),
};

const ABANDONED = new ProblemError(
  'bad-request',
  'the stream broke off, and its later lines are not saved; send it again, and read the response to its end',
);

export class StreamResponse {
  readonly #request: FastifyRequest;
  readonly #reply: FastifyReply;
  readonly #items: BatchSave;
  readonly #options: BatchSaveOptions;
  readonly #deps: ItemRouteDeps;
  readonly #results: NdjsonResults;
  /** The problem in the status of the response. */
  #refusal: ProblemError | null = null;

  constructor(
    request: FastifyRequest,
    reply: FastifyReply,
    items: BatchSave,
    options: BatchSaveOptions,
    deps: ItemRouteDeps,
  ) {
    this.#request = request;
    this.#reply = reply;
    this.#items = items;
    this.#options = options;
    this.#deps = deps;
    const { form, first } = options;
    const isMinimal = form.minimal && !form.each;
    const maxBytes = isMinimal ? 0 : form.whileSending ? Infinity : MAX_HELD_RESULTS_BYTES;
    this.#results = new NdjsonResults(first, maxBytes, form);
  }

  /** From here on, Fastify no longer controls the response. */
  begin(input: Readable): NdjsonStream {
    const [request, reply] = [this.#request, this.#reply];
    const { form, importing, status } = this.#options;
    const respondsAtEnd = !form.whileSending;
    reply.hijack();
    allowLongBody(request);
    this.#setHeaders({ ...reply.getHeaders(), 'content-type': NDJSON, ...UNBUFFERED } as Record<string, string>);
    // The hook that does this for other responses does not run.
    if (this.#deps.readiness.isDraining && request.raw.httpVersionMajor === 1)
      this.#setHeaders({ connection: 'close' });
    // Clients that read while they send may wait for the headers. For the others, the status waits for the results.
    if (!respondsAtEnd) reply.raw.flushHeaders();
    return new NdjsonStream(input, reply.raw, {
      items: this.#items,
      results: this.#results,
      respondsAtEnd,
      // The first heartbeat sends a 200, on which other clients would stop sending and forget their items.
      hasHeartbeat: status.readsResults && (respondsAtEnd || (form.minimal && !form.each)),
      isHalfDuplex: respondsAtEnd && isThroughOtherProxy(request),
      admission: this.#deps.admission,
      limits: this.#deps,
      format: importing?.lines,
      // A library that retries a used-up generator sends no length. An empty file has one.
      needsLine: request.headers['content-length'] === undefined,
      hasFailed: () => status.hasFailed,
      conclude: (ending) => this.#conclude(ending),
    });
  }

  /** Records the request, and ends its response or breaks it off. */
  finish(end: StreamEnd, isAbandoned: boolean): void {
    const [request, reply, refusal] = [this.#request, this.#reply, this.#refusal];
    const { counts, bug } = this.#items;
    if (this.#options.importing?.isDryRun !== true) request.saveLog = { mode: 'stream', end, ...counts };
    request.failure = bug ?? refusal;
    this.#countBreak(isAbandoned ? ABANDONED : UNREAD[end]);
    recordRequest(request, reply, this.#deps.logger, this.#deps.metrics);
    // Discard the rest of the request. Unread data would reset the connection before the client reads the response.
    request.raw.removeAllListeners('readable').resume();
    if (end === 'gone' || (refusal === null && !isWhole(end))) return cutOff(request, reply, end);
    reply.raw.end();
    if (!isWhole(end)) closeIfEndless(request);
  }

  /** The lines that were not read count as one rejected item. A client that gives up in an outage has its failures already. */
  #countBreak(problem: ProblemError | undefined): void {
    const { events, importing, status } = this.#options;
    if (problem !== undefined && events === null && importing?.isDryRun !== true && status.setback === null)
      this.#deps.clients.rejected(this.#request, problem);
  }

  #conclude({ end, unsent, fault }: Ending): string | null {
    const [request, { raw }, { counts }] = [this.#request, this.#reply, this.#items];
    if (fault !== null) this.#deps.clients.rejected(request, fault);
    const { status } = this.#options;
    const problem = raw.headersSent ? null : status.refusal(UNREAD[end] ?? fault);
    if (problem === null) {
      // Clients that read each result continue after the last one of a response that breaks off.
      if (!raw.headersSent && !isWhole(end)) raw.flushHeaders();
      return null;
    }
    this.#refusal = problem;
    const results = unsent + this.#results.failures(fault);
    raw.statusCode = PROBLEMS[problem.code].status;
    raw.removeHeader('preference-applied');
    this.#setHeaders(refusalHeaders(problem));
    return refusalJson(request, problem, results.split('\n').slice(0, -1), this.#results.totals(counts));
  }

  #setHeaders(headers: Readonly<Record<string, string>>): void {
    for (const [name, value] of Object.entries(headers)) this.#reply.raw.setHeader(name, value);
  }
}

/** Over HTTP/1.1, nginx, Caddy and Traefik stop forwarding a request when its response begins. Our own nginx uses HTTP/2. */
const isThroughOtherProxy = ({ headers, raw }: FastifyRequest): boolean =>
  headers[raw.httpVersionMajor === 1 ? 'x-forwarded-for' : 'x-forwarded-by'] !== undefined;

/** Many clients read their response only after they have sent everything. But the rest of a stream can be endless. */
function closeIfEndless({ raw }: FastifyRequest): void {
  if (raw.complete) return;
  const timer = setTimeout(() => raw.complete || raw.destroy(), STREAM_IDLE_MS).unref();
  raw.once('close', () => clearTimeout(timer));
}

/** Closes the connection or HTTP/2 stream without ending the response, which shows that it is incomplete. */
function cutOff({ raw: input }: FastifyRequest, { raw: output }: FastifyReply, end: StreamEnd): void {
  if (output instanceof Http2ServerResponse) {
    const { stream } = output;
    // After all data was sent, because a reset discards unsent data.
    if (end !== 'gone' && stream.writable) stream.write('', () => stream.close(constants.NGHTTP2_INTERNAL_ERROR));
    else stream.close(constants.NGHTTP2_INTERNAL_ERROR);
  } else if (end === 'gone') {
    input.socket.destroy();
  } else {
    input.socket.end();
    setTimeout(() => input.socket.destroy(), LINGER_MS).unref();
  }
}
