// Saves items: one, a batch, or a stream.
import { isItemId, readResult, resultsOfRefusal } from './batch-results.ts';
import type { Connection } from './connection.ts';
import type { BatchOutcome, BatchResult, Content, Item, SaveOutcome } from './contract.ts';
import { type Exchange, exchange, type Fields } from './exchange.ts';
import { type LineResult, sendLines } from './line-stream.ts';
import type { ImportOptions } from './moving.ts';
import type { OutLine } from './read-ahead.ts';
import { passesByItself, pause, pauseMs } from './retry.ts';
import { randomKey } from './send.ts';

type Call = { readonly signal?: AbortSignal };
export type RepeatableCall = Call & {
  /** A later call with the same key is a retry of this one. A new random key by default. */
  readonly idempotencyKey?: string;
};
/** A number is the same key as its text. */
type DedupKey = string | number | bigint;
export type KeyedCall = {
  /** Identifies the item among those of your API key, whatever its content. By default the content identifies it. */
  readonly dedupKey?: DedupKey;
};
export type SaveCall = RepeatableCall & KeyedCall;
export type BatchCall<C extends Content = Content> = RepeatableCall & {
  /** Results hold ids instead of items. */
  readonly minimal?: boolean;
  /** Returns the deduplication key of each item, see `SaveCall`. */
  readonly dedupKey?: (content: C) => DedupKey;
};
export type StreamCall<C extends Content = Content> = BatchCall<C> & {
  /** The number of the first content, to continue an interrupted stream under the same `idempotencyKey` (1). */
  readonly first?: number;
  /** Saves the contents as events of this webhook source, so that only those that it missed are added. */
  readonly source?: string | undefined;
  /** Limits of what is read from the source and has no result yet: lines (4,000) and bytes (4 MiB). */
  readonly maxLines?: number;
  readonly maxBytes?: number;
  /** Called before each retry. */
  readonly onInterruption?: (error: Error, pauseMs: number) => void;
};
/** @internal */
export type LinesCall = Omit<StreamCall, 'dedupKey'> & { readonly importing?: ImportOptions | undefined };

export async function saveOne(
  connection: Connection,
  body: string,
  { idempotencyKey, signal }: RepeatableCall,
): Promise<SaveOutcome> {
  // `lenient`, because a duplicate is an expected outcome here. The service needs no memory for a key that is random.
  const prefer = idempotencyKey === undefined ? 'handling=lenient, idempotency-key=random' : 'handling=lenient';
  const headers = saveHeaders(idempotencyKey ?? randomKey(), prefer);
  const answer = await exchange(
    connection,
    { method: 'POST', path: '/v1/items', headers, body, expected: [200, 201], isAnswer: isItem },
    signal,
  );
  const isReplayed = answer.headers.get('idempotent-replayed') === 'true';
  const kind = answer.status === 200 ? 'duplicate' : isReplayed ? 'replayed' : 'saved';
  const { contentDiffers, warnings, ...item } = answer.body as Item & Pick<SaveOutcome, 'contentDiffers' | 'warnings'>;
  return { kind, item, ...(contentDiffers !== undefined && { contentDiffers }), ...(warnings && { warnings }) };
}

export async function saveBatch<C extends Content>(
  connection: Connection,
  contents: readonly C[],
  call: BatchCall<C>,
): Promise<BatchOutcome> {
  const { idempotencyKey = randomKey(), minimal = false, signal } = call;
  const asked: Exchange = {
    method: 'POST',
    // `first` asks an instance of 1.3.1 for the same as `PER_ITEM`.
    path: '/v1/items/batch?first=1',
    headers: saveHeaders(idempotencyKey, minimal ? `${PER_ITEM}, return=minimal` : PER_ITEM),
    body: `{"items":[${contents.map((content) => bodyOf(content, call.dedupKey?.(content))).join()}]}`,
    expected: [200, 207],
    isAnswer: ({ results }) => Array.isArray(results) && results.length === contents.length,
  };
  const { retry } = connection;
  const endMs = performance.now() + (retry?.deadlineMs ?? 0);
  let outcome: BatchOutcome | null = null;
  for (let attempt = 1; ; attempt++) {
    const left = retry && { ...retry, deadlineMs: endMs - performance.now() };
    try {
      const { body } = await exchange({ ...connection, retry: left }, asked, signal);
      const batch = body as Omit<BatchOutcome, 'results'> & { results: unknown[] };
      outcome = { ...batch, results: batch.results.map(readResult) };
    } catch (error) {
      signal?.throwIfAborted();
      // What an earlier attempt has saved must not get lost.
      if (outcome !== null) return outcome;
      const results = resultsOfRefusal(error);
      if (results?.length !== contents.length) throw error;
      return { results: results.map(readResult), saved: 0, replayed: 0, duplicates: 0, failed: results.length };
    }
    const waitMs = retry === null ? Infinity : pauseMs(attempt, null, retry);
    if (!outcome.results.some(failedForNow) || performance.now() + waitMs >= endMs) return outcome;
    await pause(waitMs, signal);
  }
}

/** @internal */
export function saveLines<T>(
  connection: Connection,
  lines: AsyncIterable<OutLine<T>>,
  call: LinesCall,
): AsyncGenerator<LineResult<T>, void, undefined> {
  return sendLines(connection, lines, {
    idempotencyKey: call.idempotencyKey ?? randomKey(),
    first: call.first ?? 1,
    source: call.source,
    importing: call.importing,
    headers: { prefer: call.minimal === true ? `${PER_ITEM}, return=minimal, results=each` : PER_ITEM },
    // The results of an import are longer, and the service holds only 6 MiB of them.
    maxLines: call.maxLines ?? (call.importing === undefined ? 4_000 : 1_000),
    maxBytes: call.maxBytes ?? 4_194_304,
    signal: call.signal,
    onInterruption: call.onInterruption,
  });
}

const isItem = (body: Fields): boolean => isItemId(body['id']) && 'createdAt' in body;

const failedForNow = (result: BatchResult): boolean =>
  result.kind === 'failed' && passesByItself(result.status, result.code);

/** We read every result, and would lose them with an error status for a part of them. */
const PER_ITEM = 'status=per-item';

const saveHeaders = (idempotencyKey: string, prefer: string): Record<string, string> => ({
  'content-type': 'application/json',
  'idempotency-key': idempotencyKey,
  prefer,
});

export const bodyOf = (content: Content | undefined, dedupKey: DedupKey | undefined): string =>
  JSON.stringify({ content, dedupKey: typeof dedupKey === 'string' ? dedupKey : dedupKey?.toString() });

/** @internal */
export async function* linesOf<C extends Content>(
  contents: AsyncIterable<C> | Iterable<C>,
  dedupKey: ((content: C) => DedupKey) | undefined,
): AsyncGenerator<OutLine<null>> {
  const encoder = new TextEncoder();
  for await (const content of contents) {
    yield { bytes: encoder.encode(bodyOf(content, dedupKey?.(content))), tag: null };
  }
}
