// Saves items: one, a batch, or a stream.
import { isItemId, readResult, resultsOfRefusal } from './batch-results.ts';
import type { Connection } from './connection.ts';
import type { BatchOutcome, BatchResult, Content, Item, SaveOutcome } from './contract.ts';
import { type Exchange, exchange, type Fields } from './exchange.ts';
import { type LineResult, sendLines } from './line-stream.ts';
import type { ImportOptions } from './moving.ts';
import type { OutLine } from './read-ahead.ts';
import { maxRetryMs, passesByItself, pause, pauseMs } from './retry.ts';
import { randomKey } from './send.ts';

type Call = { readonly signal?: AbortSignal };
export type RepeatableCall = Call & {
  /** A later call with the same key is a retry of this one. A new random key by default. */
  readonly idempotencyKey?: string;
};
/** A number is the same key as its text. */
export type Key = string | number | bigint;
/** A whole number or a time. */
type SenderVersion = string | number | bigint | Date;
export type KeyedCall = {
  /** Identifies the item among those of your API key, whatever its content. By default the content identifies it. */
  readonly dedupKey?: Key;
  /** In place of `dedupKey`: the key of an object, such as a SKU. The item is a duplicate only of its newest version. */
  readonly versionOf?: Key;
  /** With `versionOf`: your own version or time of the object. An item with a lower one than before is `outdated`. */
  readonly version?: SenderVersion | undefined;
};
export type SaveCall = RepeatableCall & KeyedCall;
export type BatchCall<C extends Content = Content> = RepeatableCall & {
  /** Results hold ids instead of items. */
  readonly minimal?: boolean;
  /** These three return the value for each item, see `SaveCall`. */
  readonly dedupKey?: (content: C) => Key;
  readonly versionOf?: (content: C) => Key;
  readonly version?: (content: C) => SenderVersion | undefined;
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
export type LinesCall = Omit<StreamCall, keyof KeyedCall> & { readonly importing?: ImportOptions | undefined };

export async function saveOne(
  connection: Connection,
  body: string,
  { idempotencyKey, signal }: RepeatableCall,
): Promise<SaveOutcome> {
  // `lenient`, because a duplicate is an expected outcome here.
  const headers = saveHeaders(idempotencyKey, 'handling=lenient');
  const answer = await exchange(
    { ...connection, retry: retryOf(connection, body, idempotencyKey) },
    { method: 'POST', path: '/v1/items', headers, body, expected: [200, 201], isAnswer: isItem },
    signal,
  );
  const isReplayed = answer.headers.get('idempotent-replayed') === 'true';
  const kind = answer.status === 200 ? 'duplicate' : isReplayed ? 'replayed' : 'saved';
  const { contentDiffers, outdated, warnings, ...item } = answer.body as Item & Omit<SaveOutcome, 'kind' | 'item'>;
  return {
    kind,
    item,
    ...(contentDiffers !== undefined && { contentDiffers }),
    ...(outdated && { outdated }),
    ...(warnings && { warnings }),
  };
}

export async function saveBatch<C extends Content>(
  connection: Connection,
  contents: readonly C[],
  call: BatchCall<C>,
): Promise<BatchOutcome> {
  const { idempotencyKey, minimal = false, signal } = call;
  const sent = `{"items":[${contents.map((content) => bodyIn(content, call)).join()}]}`;
  const asked: Exchange = {
    method: 'POST',
    // `first` asks an instance of 1.3.1 for the same as `PER_ITEM`.
    path: '/v1/items/batch?first=1',
    headers: saveHeaders(idempotencyKey, minimal ? `${PER_ITEM}, return=minimal` : PER_ITEM),
    body: sent,
    expected: [200, 207],
    isAnswer: ({ results }) => Array.isArray(results) && results.length === contents.length,
  };
  const retry = retryOf(connection, sent, idempotencyKey);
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
  const prefer = call.minimal === true ? `${PER_ITEM}, return=minimal, results=each` : PER_ITEM;
  return sendLines(connection, lines, {
    idempotencyKey: call.idempotencyKey,
    first: call.first ?? 1,
    source: call.source,
    importing: call.importing,
    headers: { prefer: preferWith(call.idempotencyKey, prefer) },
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

/** The service needs less memory for a key that is random. */
const preferWith = (givenKey: string | undefined, prefer: string): string =>
  givenKey === undefined ? `${prefer}, idempotency-key=random` : prefer;

const retryOf = ({ retry }: Connection, body: string, givenKey: string | undefined): Connection['retry'] =>
  retry && { ...retry, deadlineMs: Math.min(retry.deadlineMs, maxRetryMs(body, givenKey === undefined)) };

const saveHeaders = (givenKey: string | undefined, prefer: string): Record<string, string> => ({
  'content-type': 'application/json',
  'idempotency-key': givenKey ?? randomKey(),
  prefer: preferWith(givenKey, prefer),
});

type Keys = { readonly [Name in keyof KeyedCall]?: KeyedCall[Name] | undefined };

export const bodyOf = (content: Content | undefined, { dedupKey, versionOf, version }: Keys): string =>
  JSON.stringify({
    content,
    dedupKey: dedupKey?.toString(),
    versionOf: versionOf?.toString(),
    version: typeof version === 'bigint' ? version.toString() : version,
  });

/** An item for which `versionOf` finds nothing gets the empty key, and so fails. Without a key, it would be saved as no version. */
const bodyIn = <C extends Content>(content: C, { dedupKey, versionOf, version }: BatchCall<C>): string =>
  bodyOf(content, {
    dedupKey: dedupKey?.(content),
    versionOf: versionOf && (versionOf(content) ?? ''),
    version: version?.(content),
  });

/** @internal */
export async function* linesOf<C extends Content>(
  contents: AsyncIterable<C> | Iterable<C>,
  call: BatchCall<C>,
): AsyncGenerator<OutLine<null>> {
  const encoder = new TextEncoder();
  for await (const content of contents) {
    yield { bytes: encoder.encode(bodyIn(content, call)), tag: null };
  }
}
