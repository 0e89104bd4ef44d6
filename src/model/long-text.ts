// Converts texts of many megabytes in steps.
import { StringDecoder } from 'node:string_decoder';
import type { Steps } from '../lib/slices.ts';

const PART_LENGTH = 65_536;

/** The same as `bytes.toString()`. */
export function* decoded(bytes: Buffer): Steps<string> {
  if (bytes.length <= PART_LENGTH) return bytes.toString();
  const decoder = new StringDecoder();
  let text = '';
  for (let at = 0; at < bytes.length; at += PART_LENGTH, yield)
    text += decoder.write(bytes.subarray(at, at + PART_LENGTH));
  return text + decoder.end();
}

const isHighSurrogate = (unit: number): boolean => unit >> 10 === 0x36;

/** The text in UTF-8, in parts that end with whole characters. `escape` gets each before it is encoded. */
export function* encodedParts(text: string, escape = (part: string) => part): Steps<Buffer[]> {
  const parts: Buffer[] = [];
  for (let start = 0, end; start < text.length; start = end) {
    if (start > 0) yield;
    end = start + PART_LENGTH;
    if (isHighSurrogate(text.charCodeAt(end - 1))) end--;
    parts.push(Buffer.from(escape(text.slice(start, end))));
  }
  return parts;
}

/** The same as `Buffer.from(text)`. */
export function* encoded(text: string): Steps<Buffer> {
  return text.length <= PART_LENGTH ? Buffer.from(text) : yield* joined(yield* encodedParts(text));
}

export const inJsonString = (part: string): string => JSON.stringify(part).slice(1, -1);

/** The same as `Buffer.concat`. New memory takes time when it is first written. */
export function* joined(parts: readonly (string | Buffer)[]): Steps<Buffer> {
  const bytes = Buffer.allocUnsafe(parts.reduce((sum, part) => sum + Buffer.byteLength(part), 0));
  let at = 0;
  for (const part of parts) {
    if (at > PART_LENGTH) yield;
    at += typeof part === 'string' ? bytes.write(part, at) : part.copy(bytes, at);
  }
  return bytes;
}
