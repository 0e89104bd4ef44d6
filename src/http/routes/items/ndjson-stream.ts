// Saves lines while they arrive, and sends a result for each: in order, in bounded memory, at the pace of the slower end.
import type { Readable, Writable } from 'node:stream';
import { yieldIfDue, inSlices } from '../../../lib/slices.ts';
import { MAX_BODY_BYTES, STREAM_IDLE_MS, STREAM_UNREAD_MS } from '../../server/limits.ts';
import { ProblemError } from '../../server/response/problems.ts';
import {
  type BatchAdmission,
  type LineReservation,
  LONG_LINE_BYTES,
  MAX_RESERVATION_WAIT_MS,
  MIN_LINE_BYTES,
} from '../../admission/limits/batch-admission.ts';
import type { BatchSave } from './batch-save.ts';
import { type ContentLimits, type LineFormat, readItem } from './item-body.ts';
import { type Line, NdjsonLines } from './ndjson-lines.ts';
import type { NdjsonResults } from './ndjson-results.ts';
import { readLine } from './read-line.ts';

type NdjsonStreamOptions = {
  readonly items: Pick<BatchSave, 'save' | 'counts' | 'isDelayed'>;
  readonly results: NdjsonResults;
  /** Whether results are sent only after the input has ended. */
  readonly respondsAtEnd: boolean;
  /** Whether to send white space while there is no result to send. */
  readonly hasHeartbeat?: boolean;
  /** Whether a proxy would stop forwarding the input at the first byte of the output. */
  readonly isHalfDuplex?: boolean;
  readonly admission: Pick<BatchAdmission, 'windowBytes' | 'reserveLine'>;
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
 * `crowded`: a long line got no reservation in time. In all cases, started lines are finished.
 */
export type StreamEnd = 'complete' | 'rejected' | 'failed' | 'stopped' | 'idle' | 'gone' | 'crowded';

export const isWhole = (end: StreamEnd): boolean => end === 'complete' || end === 'rejected';

/** How often to send a byte before the results. Our client gives up after 30 s of silence, and many proxies after a minute. */
const HEARTBEAT_MS = 15_000;
/** The size of a write. With larger ones, a slow reader would look idle. */
const WRITE_BYTES = 65_536;
/** A stream that sends no whole line and less than this is idle. While others can wait for its reservation, it must send `LONG_LINE_BYTES`. */
export const MIN_PROGRESS_BYTES = 1_024;

const UNREAD =
  'the results were not read in time: read them while you send, or leave out Prefer: respond=while-sending; later lines were not saved';
const NO_LINES =
  'the stream has no lines, so nothing was saved; a retry must send its body again, and a stream that is empty on purpose can have Content-Length: 0';

export class NdjsonStream {
  readonly #input: Readable;
  readonly #output: Writable;
  readonly #options: NdjsonStreamOptions;
  readonly #format: LineFormat;
  readonly #lines: NdjsonLines;
  #arrived: Iterator<Line, void> = [].values();
  /** Only while a long line is read or saved. */
  #reservation: LineReservation | null = null;
  #reservationWait: NodeJS.Timeout | undefined;
  /** What was read since the stream last made progress. */
  #newBytes = 0;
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
    this.#format = options.format ?? {
      maxBytes: MAX_BODY_BYTES,
      read: (line) => inSlices(readItem(line, options.limits)),
    };
    this.#lines = new NdjsonLines(this.#format.maxBytes);
    this.#idle = setTimeout(() => this.#idled(), STREAM_IDLE_MS).unref();
    input.on('readable', () => this.#wake());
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
      const isWindowOpen = this.#openBytes <= admission.windowBytes / 2;
      const line = mayGoOn && isWindowOpen ? this.#next() : undefined;
      if (line !== undefined) {
        lacksLine = false;
        answered = this.#savePart(line, answered);
      } else if (!mayGoOn) this.#finish('failed');
      else if (isWindowOpen && this.#input.readableEnded) this.#finish('complete');
      else await this.#event.promise;
    }
    clearInterval(heartbeat);
    await answered;
    this.#freeReservation();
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
    const ofPart = await saved;
    if (part.bytes > LONG_LINE_BYTES && this.#lines.keptBytes <= LONG_LINE_BYTES) this.#freeReservation();
    await yieldIfDue();
    this.#unsent += results.add(ofPart);
    if (!respondsAtEnd) await this.#send();
    this.#openBytes -= part.bytes;
    this.#happened();
  }

  /** Ends early if the client is over its rate limit, because a part gets its results together. */
  *#linesOf(part: { bytes: number }, first: Line): Generator<Line, void> {
    const { items, admission } = this.#options;
    const maxBytes = admission.windowBytes / 2;
    for (let line: Line | undefined = first; line !== undefined; line = this.#next()) {
      yield line;
      part.bytes += line instanceof ProblemError ? MIN_LINE_BYTES : Math.max(MIN_LINE_BYTES, line.length);
      if (part.bytes >= maxBytes || items.isDelayed) return;
    }
  }

  /** The next line that has arrived. */
  #next(): Line | undefined {
    for (;;) {
      const { value } = this.#arrived.next();
      if (value !== undefined) return value;
      if (this.#input.readableEnded) return (this.#arrived = this.#lines.end()).next().value ?? undefined;
      const chunk = this.#mayRead() ? (this.#input.read() as Buffer | null) : null;
      if (chunk === null) return undefined;
      this.#hasRead = true;
      this.#newBytes += chunk.length;
      const isProgress = this.#newBytes >= (this.#reservation === null ? MIN_PROGRESS_BYTES : LONG_LINE_BYTES);
      if (isProgress || chunk.includes('\n')) this.#madeProgress();
      this.#arrived = this.#lines.push(chunk);
    }
  }

  /** A long line goes on when it has a reservation. Its client is slowed down meanwhile. */
  #mayRead(): boolean {
    if (this.#lines.keptBytes > LONG_LINE_BYTES) return (this.#reservation ??= this.#reserve()).isGranted;
    this.#freeReservation();
    return true;
  }

  #reserve(): LineReservation {
    this.#reservationWait = setTimeout(() => this.#finish('crowded'), MAX_RESERVATION_WAIT_MS).unref();
    return this.#options.admission.reserveLine(this.#format.maxBytes, () => {
      clearTimeout(this.#reservationWait);
      this.#happened();
    });
  }

  #freeReservation(): void {
    clearTimeout(this.#reservationWait);
    this.#reservation?.free();
    this.#reservation = null;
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
    this.#madeProgress();
    this.#wake();
  }

  #madeProgress(): void {
    this.#newBytes = 0;
    this.#idle.refresh();
  }

  #wake(): void {
    this.#event.resolve();
    this.#event = Promise.withResolvers();
  }

  #idled(): void {
    if (this.#isFull) this.#finish('gone');
    // With unanswered lines, we wait for the store, which has its own deadline.
    else if (this.#openBytes === 0 && this.#reservation?.isGranted !== false) this.#finish('idle');
    else this.#idle.refresh();
  }
}
