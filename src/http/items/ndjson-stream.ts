// Saves lines while they arrive, and sends a result for each: in order, in bounded memory, at the pace of the slower end.
import { isUtf8 } from 'node:buffer';
import type { Readable, Writable } from 'node:stream';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { MAX_BODY_BYTES, STREAM_IDLE_MS, STREAM_UNREAD_MS } from '../limits/limits.ts';
import { withoutByteOrderMark } from '../request/body-parser.ts';
import { notUtf8 } from '../request/malformed.ts';
import { ProblemError } from '../response/problems.ts';
import { type BatchAdmission, MIN_LINE_BYTES } from './batch-admission.ts';
import type { BatchSave } from './batch-save.ts';
import { type ContentLimits, type LineFormat, NoContent, readItem, type SentItem } from './item-body.ts';
import { type Line, NdjsonLines, tooLong } from './ndjson-lines.ts';
import type { NdjsonResults } from './ndjson-results.ts';

type NdjsonStreamOptions = {
  readonly items: Pick<BatchSave, 'save' | 'counts' | 'isDelayed'>;
  readonly results: NdjsonResults;
  /** Whether results are sent only after the input has ended. */
  readonly respondsAtEnd: boolean;
  /** Whether to send white space while there is no result to send. */
  readonly hasHeartbeat?: boolean;
  /** Whether a proxy would stop forwarding the input at the first byte of the output. */
  readonly isHalfDuplex?: boolean;
  readonly admission: Pick<BatchAdmission, 'windowBytes'>;
  readonly limits: ContentLimits;
  /** By default, each line is a posted item. */
  readonly format?: LineFormat | undefined;
  /** Whether an input without any line gets a failure. */
  readonly needsLine?: boolean;
  /** Whether the client will have to send everything again, so that further lines would only delay its response. */
  readonly hasFailed?: () => boolean;
  /** Is called unless the client is gone. It can return a text that is sent in place of the remaining results. */
  readonly conclude?: (ending: Ending) => string | null;
};

export type Ending = {
  readonly end: StreamEnd;
  /** The results that are not sent yet. */
  readonly unsent: string;
  /** Why further lines were rejected. */
  readonly fault: ProblemError | null;
};

/**
 * `complete`: every line has a result. `rejected`: the rest of the input was rejected. `failed`: see `hasFailed`.
 * `stopped`: the instance shuts down. `idle`: the client sent nothing more. `gone`: it disconnected, or read nothing more.
 * In all cases, started lines are finished.
 */
export type StreamEnd = 'complete' | 'rejected' | 'failed' | 'stopped' | 'idle' | 'gone';

export const isWhole = (end: StreamEnd): boolean => end === 'complete' || end === 'rejected';

/** How often to send a byte before the results. Our client gives up after 30 s of silence, and many proxies after a minute. */
const HEARTBEAT_MS = 15_000;
/** The size of a write. With larger ones, a slow reader would look idle. */
const WRITE_BYTES = 65_536;
/**
 * Invalid lines in one turn of the event loop. Without a limit, 16 streams of empty lines, packed into 135 bytes each,
 * delayed all other requests by 0.3 s.
 */
const MAX_INVALID_AT_ONCE = 10;

const UNREAD =
  'the results were not read in time: read them while you send, or leave out Prefer: respond=while-sending; later lines were not saved';
const NO_LINES =
  'the stream has no lines, so nothing was saved; a retry must send its body again, and a stream that is empty on purpose can have Content-Length: 0';
const SEVERAL_VALUES = 'a line must have one value, and with curl, --data-binary keeps the line feeds that -d removes';

export class NdjsonStream {
  readonly #input: Readable;
  readonly #output: Writable;
  readonly #options: NdjsonStreamOptions;
  readonly #format: LineFormat;
  readonly #lines: NdjsonLines;
  #arrived = [].values() as ArrayIterator<Line>;
  /** Results that are not sent yet. */
  #unsent = '';
  /** The size of unanswered lines. */
  #openBytes = 0;
  #isFull = false;
  /** Since the last heartbeat was due. */
  #hasRead = false;
  /** Why no further line is started. */
  #end: StreamEnd | null = null;
  #fault: ProblemError | null = null;
  #isAbandoned = false;
  /** Resolves when something happens to the streams. */
  #event = Promise.withResolvers<void>();
  readonly #idle: NodeJS.Timeout;
  /** Resolves when all results are sent. Does not end or destroy the streams. */
  readonly over: Promise<StreamEnd>;

  constructor(input: Readable, output: Writable, options: NdjsonStreamOptions) {
    this.#input = input;
    this.#output = output;
    this.#options = options;
    this.#format = options.format ?? { maxBytes: MAX_BODY_BYTES, read: (line) => readItem(line, options.limits) };
    this.#lines = new NdjsonLines(this.#format.maxBytes);
    this.#idle = setTimeout(() => this.#idled(), STREAM_IDLE_MS).unref();
    input.on('readable', () => this.#happened());
    input.on('end', () => this.#happened());
    // The output also closes when the connection is lost.
    input.on('error', (error) => (error instanceof ProblemError ? this.#reject(error) : this.#finish('gone')));
    output.on('error', () => this.#finish('gone'));
    output.on('close', () => this.#finish('gone'));
    output.on('drain', () => {
      this.#isFull = false;
      this.#happened();
    });
    this.over = this.#run();
  }

  /** Whether the client went away before all its lines were read. */
  get isAbandoned(): boolean {
    return this.#isAbandoned;
  }

  /** Starts no further line. */
  stop(): void {
    this.#finish('stopped');
  }

  /** A stream is a sequence of parts, which take up to half of the window. While the store saves one, the next one is read. */
  async #run(): Promise<StreamEnd> {
    const { results, items, hasHeartbeat, admission, hasFailed, conclude } = this.#options;
    const heartbeat = hasHeartbeat === true ? setInterval(() => this.#beat(), HEARTBEAT_MS).unref() : undefined;
    let lacksLine = this.#options.needsLine === true;
    let answered = Promise.resolve();
    while (this.#end === null) {
      const mayGoOn = hasFailed?.() !== true;
      const hasRoom = this.#openBytes <= admission.windowBytes / 2;
      const line = mayGoOn && hasRoom ? this.#next() : undefined;
      if (line !== undefined) {
        lacksLine = false;
        const { failed } = items.counts;
        answered = this.#savePart(line, answered);
        // Invalid lines do not wait for the store, but other requests must get their turn.
        if (items.counts.failed > failed) await nextTurn();
      } else if (!mayGoOn) this.#finish('failed');
      else if (hasRoom && this.#input.readableEnded) this.#finish('complete');
      else await this.#event.promise;
    }
    clearInterval(heartbeat);
    await answered;
    if (this.#end === 'complete' && lacksLine)
      this.#fault = new ProblemError('validation-failed', NO_LINES, {
        errors: [{ pointer: '', detail: 'has no lines' }],
      });
    const ending = { end: this.#end, unsent: this.#unsent, fault: this.#fault };
    const instead = ending.end === 'gone' ? null : conclude?.(ending);
    if (typeof instead === 'string') this.#unsent = instead;
    else if (isWhole(ending.end)) this.#unsent += results.end(items.counts, this.#fault);
    await this.#send();
    clearTimeout(this.#idle);
    return this.#end;
  }

  /** Proxies do not count the time in which they send. They may have sent all if we are the slow end and read nothing. */
  #beat(): void {
    const isSending = this.#hasRead || this.#openBytes === 0;
    if (this.#options.isHalfDuplex !== true || !isSending) this.#output.write(' ');
    this.#hasRead = false;
  }

  /** Saves this line and those that have arrived after it, and sends their results after those of the previous part. */
  async #savePart(first: Line, previous: Promise<void>): Promise<void> {
    const { items, results, respondsAtEnd } = this.#options;
    const part = { bytes: 0 };
    const saved = items.save(this.#linesOf(part, first), (line) => readLine(line, this.#format));
    this.#openBytes += part.bytes;
    await previous;
    this.#unsent += results.add(await saved);
    if (!respondsAtEnd) await this.#send();
    this.#openBytes -= part.bytes;
    this.#happened();
  }

  /** Ends early if the client is over its rate limit, because a part gets its results together. */
  *#linesOf(part: { bytes: number }, first: Line): Generator<Line, void> {
    const { items, admission } = this.#options;
    const maxBytes = admission.windowBytes / 2;
    const maxFailed = items.counts.failed + MAX_INVALID_AT_ONCE;
    for (let line: Line | undefined = first; line !== undefined; line = this.#next()) {
      yield line;
      part.bytes += line instanceof ProblemError ? MIN_LINE_BYTES : Math.max(MIN_LINE_BYTES, line.length);
      if (part.bytes >= maxBytes || items.counts.failed >= maxFailed || items.isDelayed) return;
    }
  }

  /** The next line that has arrived. */
  #next(): Line | undefined {
    for (;;) {
      const { value } = this.#arrived.next();
      if (value !== undefined) return value;
      const chunk = this.#input.read() as Buffer | null;
      this.#hasRead ||= chunk !== null;
      const lines = chunk !== null ? this.#lines.push(chunk) : this.#input.readableEnded ? this.#lines.end() : [];
      if (chunk === null && lines.length === 0) return undefined;
      this.#arrived = lines.values();
    }
  }

  async #send(): Promise<void> {
    const bytes = Buffer.from(this.#unsent);
    this.#unsent = '';
    for (let at = 0; at < bytes.length && this.#end !== 'gone'; at += WRITE_BYTES) {
      this.#isFull = !this.#output.write(bytes.subarray(at, at + WRITE_BYTES));
      if (!this.#isFull) continue;
      const unread = setTimeout(() => {
        if (!this.#input.readableEnded) this.#reject(new ProblemError('request-timeout', UNREAD));
      }, STREAM_UNREAD_MS).unref();
      while (this.#isFull) await this.#event.promise;
      clearTimeout(unread);
    }
  }

  #reject(fault: ProblemError): void {
    if (this.#end !== null) return;
    this.#fault = fault;
    this.#finish('rejected');
    // Discard the rest of the input: some clients read the response only after sending everything.
    this.#input.removeAllListeners('readable').on('data', () => this.#idle.refresh());
  }

  #finish(end: StreamEnd): void {
    if (this.#end === null) this.#isAbandoned = end === 'gone';
    if (this.#end === null || end === 'gone') this.#end = end;
    if (end === 'gone') this.#isFull = false;
    this.#happened();
  }

  #happened(): void {
    this.#idle.refresh();
    this.#event.resolve();
    this.#event = Promise.withResolvers();
  }

  #idled(): void {
    if (this.#isFull) this.#finish('gone');
    // With unanswered lines, we wait for the store, which has its own deadline.
    else if (this.#openBytes === 0) this.#finish('idle');
    else this.#idle.refresh();
  }
}

function readLine(line: Line, { maxBytes, read }: LineFormat): SentItem {
  if (line instanceof ProblemError) throw line;
  if (line.length > maxBytes) throw tooLong(maxBytes);
  // Files that were joined can each begin with a byte order mark.
  let json = line;
  while (withoutByteOrderMark(json) !== json) json = withoutByteOrderMark(json);
  try {
    if (!isUtf8(line)) throw notUtf8(line);
    return read(json);
  } catch (error) {
    if (!(error instanceof ProblemError) || error.code !== 'malformed-json') throw error;
    if (json.toString().trim() === '') throw new NoContent('malformed-json', 'the line is empty');
    const where = error.message.replace('the body', 'the line');
    const detail = line.includes('}{') && isUtf8(line) ? `${where}; ${SEVERAL_VALUES}` : where;
    throw new (line.includes('"content"') ? ProblemError : NoContent)('malformed-json', detail);
  }
}
