// Sends a long stream to an instance, and measures speed and memory.
import { once } from 'node:events';
import { type IncomingMessage, request } from 'node:http';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { cpuOf } from './compare.ts';

const PIECE_BYTES = 65_536;

export type LineStream = {
  /** The URL for the stream. */
  readonly url: string;
  /** The measured processes by role. `api` is the instance. */
  readonly pids: Readonly<Record<string, readonly number[]>>;
  readonly lines: number;
  readonly lineBytes: number;
  /** One of this many lines is a new item. */
  readonly newEvery: number;
  /** The beginning of every content; at most 9 letters. */
  readonly seed?: string;
};

export type LineStreamResult = {
  readonly status: number | undefined;
  readonly complete: boolean;
  readonly lines: number;
  readonly saved: number;
  readonly duplicates: number;
  readonly failed: number;
  readonly seconds: number;
  /** By role. */
  readonly cpuMicrosecondsPerLine: Readonly<Record<string, number>>;
};

export async function sendLines(stream: LineStream): Promise<LineStreamResult> {
  const { url, pids } = stream;
  const cpuBefore = cpuOf(pids);
  const startedMs = performance.now();
  const outgoing = request(`${url}/v1/items/batch`, {
    method: 'POST',
    headers: { 'content-type': 'application/x-ndjson', prefer: 'return=minimal, results=each, respond=while-sending' },
  });
  const answered = once(outgoing, 'response') as Promise<[IncomingMessage]>;
  const sending = pipeline(Readable.from(body(stream)), outgoing);
  const [answer] = await answered;
  const totals = await count(answer);
  await sending;
  const seconds = (performance.now() - startedMs) / 1_000;
  return {
    status: answer.statusCode,
    complete: answer.complete,
    ...totals,
    seconds,
    cpuMicrosecondsPerLine: Object.fromEntries(
      Object.entries(cpuOf(pids)).map(([role, used]) => [role, ((used - (cpuBefore[role] ?? 0)) / totals.lines) * 1e6]),
    ),
  };
}

/** All lines have the same filling, up to the required length. */
function* body({ lines, lineBytes, newEvery, seed = '' }: LineStream): Generator<string> {
  const filling = 'x'.repeat(Math.max(0, lineBytes - `{"content":"${seed}000000000 "}\n`.length));
  let piece = '';
  for (let n = 0; n < lines; n++) {
    piece += `{"content":"${seed}${String(Math.floor(n / newEvery)).padStart(9, '0')} ${filling}"}\n`;
    if (piece.length < PIECE_BYTES) continue;
    yield piece;
    piece = '';
  }
  yield piece;
}

type Totals = Pick<LineStreamResult, 'lines' | 'saved' | 'duplicates' | 'failed'>;

/** Counts results by status. */
async function count(results: IncomingMessage): Promise<Totals> {
  const totals = { lines: 0, saved: 0, duplicates: 0, failed: 0 };
  let rest = '';
  results.setEncoding('latin1');
  for await (const piece of results as AsyncIterable<string>) {
    const lines = (rest + piece).split('\n');
    rest = lines.pop() ?? '';
    for (const line of lines) {
      totals.lines++;
      if (line.startsWith('{"status":201')) totals.saved++;
      else if (line.startsWith('{"status":409,"code":"duplicate-item"')) totals.duplicates++;
      else if (totals.failed++ === 0) console.log(`The first failure: ${line.slice(0, 300)}`);
    }
  }
  return totals;
}
