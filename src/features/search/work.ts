// Work on a text of any length, in short steps. A search can pause after each; the archiver does all at once.
import { StringDecoder } from 'node:string_decoder';
import type { YieldToEventLoop } from './pace.ts';

/** Yields wherever it can pause, and returns its result. */
export type Work<Result> = Generator<void, Result, void>;

/** The characters of one step. With the slowest texts, it takes about a millisecond. */
export const STEP_LENGTH = 4_096;
/** The same for native code that only decodes or scans. */
export const NATIVE_STEP_LENGTH = 65_536;

export async function paced<Result>(work: Work<Result>, pace: YieldToEventLoop): Promise<Result> {
  for (;;) {
    const pause = pace();
    if (pause !== undefined) await pause;
    const step = work.next();
    if (step.done === true) return step.value;
  }
}

export function atOnce<Result>(work: Work<Result>): Result {
  for (;;) {
    const step = work.next();
    if (step.done === true) return step.value;
  }
}

/** Like `bytes.toString()`. */
export function* textOf(bytes: Buffer): Work<string> {
  if (bytes.length <= NATIVE_STEP_LENGTH) return bytes.toString();
  const decoder = new StringDecoder();
  const pieces: string[] = [];
  for (let at = 0; at < bytes.length; at += NATIVE_STEP_LENGTH) {
    pieces.push(decoder.write(bytes.subarray(at, at + NATIVE_STEP_LENGTH)));
    yield;
  }
  return [...pieces, decoder.end()].join('');
}

/** Like `text.trim()`. */
export function* trimmed(text: string): Work<string> {
  let [start, end] = [0, text.length];
  for (; end - start > NATIVE_STEP_LENGTH; yield) {
    const first = text.slice(start, start + STEP_LENGTH);
    const last = text.slice(end - STEP_LENGTH, end);
    const [before, after] = [first.length - first.trimStart().length, last.length - last.trimEnd().length];
    if (before + after === 0) return text.slice(start, end);
    start += before;
    end -= after;
  }
  return text.slice(start, end).trim();
}

/** Like `Buffer.byteLength(text)`. */
export function* bytesIn(text: string): Work<number> {
  let bytes = 0;
  for (let at = 0; at < text.length; yield) {
    // The halves of a character stay together.
    const end = at + NATIVE_STEP_LENGTH + ((text.codePointAt(at + NATIVE_STEP_LENGTH - 1) ?? 0) > 0xffff ? 1 : 0);
    bytes += Buffer.byteLength(text.slice(at, end));
    at = end;
  }
  return bytes;
}
