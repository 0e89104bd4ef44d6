// Sends any number of lines, one request at a time, each with the lines that were read during the previous one.
import { readReported, readResultLine, type ReportedResult, resultsOfRefusal } from './batch-results.ts';
import { UnreachableError } from './errors.ts';
import type { Connection } from './exchange.ts';
import { MAX_MESSAGE_BYTES } from './limits.ts';
import { joined, LineSplitter } from './line-splitter.ts';
import { type ImportOptions, queryOf } from './moving.ts';
import { type OutLine, ReadAhead } from './read-ahead.ts';
import {
  DEFAULT_RETRY,
  isRetryable,
  MAX_VERSION_RETRY_MS,
  maxRetryMs,
  passesByItself,
  pause,
  pauseMs,
} from './retry.ts';
import { randomKey } from './send.ts';
import { streamed } from './streamed.ts';

/** A content that causes a 500 this many times counts as failed, so that it does not stop the stream. */
const MAX_FAULTS_OF_A_LINE = 3;
/** A stream then takes a new random key, so that the service still remembers it during the last retry. */
const RANDOM_KEY_USE_MS = 600_000;
const LINE_FEED = new Uint8Array([10]);

export type LineStreamOptions = {
  /** The service recognizes repeated lines by this key and their numbers. Random by default. */
  readonly idempotencyKey: string | undefined;
  /** The number of the first line. */
  readonly first: number;
  /** The webhook source whose events the lines are. */
  readonly source?: string | undefined;
  /** Sends the lines as an import, whose results have a `report`. */
  readonly importing?: ImportOptions | undefined;
  readonly headers: Readonly<Record<string, string>>;
  readonly maxLines: number;
  readonly maxBytes: number;
  readonly signal: AbortSignal | undefined;
  /** Called with the reason for a broken request, and the pause before the next one. */
  readonly onInterruption: ((error: Error, pauseMs: number) => void) | undefined;
};

/** `number` is the number of the line in the service; for an unsent line, that of the next sent one. */
export type LineResult<T> = { readonly tag: T; readonly number: number; readonly result: ReportedResult | null };

/**
 * Yields the result of each line in order; null for one without bytes. Lines without a result are sent again with the same
 * numbers, so nothing is lost or counted twice. Throws after the retry deadline without progress, and throws errors of the
 * source and the signal's reason.
 */
export async function* sendLines<T>(
  connection: Connection,
  source: AsyncIterable<OutLine<T>>,
  options: LineStreamOptions,
): AsyncGenerator<LineResult<T>, void, undefined> {
  const { signal, onInterruption } = options;
  const retry = connection.retry ?? DEFAULT_RETRY;
  const ahead = new ReadAhead(source, options);
  const stop = (): void => ahead.stop();
  signal?.addEventListener('abort', stop, { once: true });
  let number = options.first;
  let failures = 0;
  let troubleSinceMs = 0;
  let faultsOfLine = 0;
  const isKeyRandom = options.idempotencyKey === undefined;
  let key = { text: options.idempotencyKey ?? randomKey(), sinceMs: performance.now() };
  /** When the lines without a result were first sent. */
  let sentMs: number | null = null;
  try {
    for (let lines = await ahead.take(); lines.length > 0;) {
      signal?.throwIfAborted();
      if (sentMs === null && isKeyRandom && performance.now() - key.sinceMs > RANDOM_KEY_USE_MS)
        key = { text: randomKey(), sinceMs: performance.now() };
      sentMs ??= performance.now();
      const { results, error } = await send(connection, lines, number, key.text, options);
      let fault = error;
      let done = 0;
      for (const { bytes, tag } of lines) {
        const result = bytes === null ? null : results.shift();
        if (result === undefined) break;
        if (result?.kind === 'failed' && passesByItself(result.status, result.code)) {
          if (result.status !== 500 || ++faultsOfLine < MAX_FAULTS_OF_A_LINE) {
            fault = new UnreachableError(`${result.code}: ${result.detail}`);
            break;
          }
        }
        done++;
        faultsOfLine = 0;
        failures = 0;
        yield { tag, number, result };
        if (result !== null) number++;
      }
      if (done === lines.length) sentMs = null;
      lines = done === lines.length ? await ahead.take() : lines.slice(done);
      if (fault === null) continue;
      if (!isRetryable(fault) || connection.retry === null) throw fault;
      if (failures++ === 0) troubleSinceMs = performance.now();
      const waitMs = pauseMs(failures, fault, retry);
      if (performance.now() + waitMs - troubleSinceMs >= retry.deadlineMs) throw fault;
      const ageMs = sentMs === null ? 0 : performance.now() + waitMs - sentMs;
      if (isTooOld(lines, ageMs, isKeyRandom)) throw fault;
      onInterruption?.(fault, waitMs);
      await pause(waitMs, signal);
    }
    signal?.throwIfAborted();
    ahead.throwIfFailed();
  } finally {
    signal?.removeEventListener('abort', stop);
    ahead.stop();
  }
}

const isTooOld = (lines: readonly OutLine<unknown>[], ageMs: number, isKeyRandom: boolean): boolean =>
  ageMs >= MAX_VERSION_RETRY_MS.randomKey &&
  lines.some(({ bytes }) => bytes !== null && ageMs >= maxRetryMs(new TextDecoder().decode(bytes), isKeyRandom));

/** The results that have arrived, and why there are no others; `error` is null if each line has one. */
async function send(
  connection: Connection,
  lines: readonly OutLine<unknown>[],
  first: number,
  idempotencyKey: string,
  options: LineStreamOptions,
): Promise<{ readonly results: ReportedResult[]; readonly error: Error | null }> {
  const { headers, source, importing, signal } = options;
  const sent = lines.flatMap(({ bytes }) => (bytes === null ? [] : [bytes, LINE_FEED]));
  const results: ReportedResult[] = [];
  if (sent.length === 0) return { results, error: null };
  const path = `/v1/items/batch${importing === undefined ? '' : '/import'}?${queryOf({ first, source, ...importing })}`;
  const request = {
    method: 'POST',
    headers: { ...headers, 'content-type': 'application/x-ndjson', 'idempotency-key': idempotencyKey },
    body: joined(
      sent,
      sent.reduce((sum, { length }) => sum + length, 0),
    ) as Uint8Array<ArrayBuffer>,
  };
  const { attemptTimeoutMs } = connection.retry ?? DEFAULT_RETRY;
  const count = sent.length / 2;
  const splitter = new LineSplitter(MAX_MESSAGE_BYTES);
  try {
    for await (const chunk of streamed(connection, path, request, attemptTimeoutMs, signal)) {
      for (const { bytes } of splitter.push(chunk)) results.push(readResultLine(bytes, connection.parse, importing));
    }
    if (results.length === count) return { results, error: null };
    // The service breaks off a response that is incomplete. Here, nothing says which result belongs to which line.
    return { results: [], error: new UnreachableError('invalid response: not one result for each line') };
  } catch (error) {
    signal?.throwIfAborted();
    const refused = resultsOfRefusal(error);
    if (refused?.length === count) return { results: refused.map((one) => readReported(one, importing)), error: null };
    return { results: results.length > count ? [] : results, error: error as Error };
  }
}
