// Responses with stored items. Escapes can make a content six times as long, so a large one is escaped while it is sent.
import { createHash } from 'node:crypto';
import { Readable } from 'node:stream';
import type { FastifyReply } from 'fastify';
import { type ExpiredItem, fewerPieces, type Item, itemPieces, joinPieces } from '../../../model/item.ts';
import { inJsonString } from '../../../model/long-text.ts';
import { yieldIfDue, type Steps } from '../../../lib/slices.ts';
import { RESPONSE_TIMEOUT_MS } from '../limits.ts';
import type { MemoryShare } from '../memory-share.ts';

type Text = string | Buffer;
/** It must work for any part of a text, without knowing the others. */
type Escape = (part: string) => string;
export type Piece = Text | { readonly text: Text; readonly escape: Escape };

/** So much is escaped at once. */
const PART_BYTES = 65_536;
const NO_CONTENT = { kind: 'json', text: '', bytes: Buffer.alloc(0) } as const;

const isPlain = (piece: Piece): piece is Text => typeof piece === 'string' || Buffer.isBuffer(piece);
const textIn = (piece: Piece): Text => (isPlain(piece) ? piece : piece.text);

/** Before escapes, and with a byte for each character. */
export const lengthOf = (pieces: readonly Piece[]): number =>
  pieces.reduce((sum, piece) => sum + textIn(piece).length, 0);

const chained =
  (first: Escape, second: Escape): Escape =>
  (part) =>
    second(first(part));

export const escapedWith = (escape: Escape, pieces: readonly Piece[]): Piece[] =>
  pieces.map((piece) => ({ text: textIn(piece), escape: isPlain(piece) ? escape : chained(piece.escape, escape) }));

export const stringPieces = (text: Text): Piece[] => ['"', { text, escape: inJsonString }, '"'];

/** The same as `itemJson`. */
export function jsonPieces(item: Item | ExpiredItem): Piece[] {
  if ('contentExpired' in item) return itemPieces(item);
  const [before = '', , after = ''] = itemPieces({ ...item, content: NO_CONTENT });
  const text = item.content.bytes ?? item.content.text;
  return [before, ...(item.content.kind === 'json' ? [text] : stringPieces(text)), after];
}

export function separated(elements: readonly (readonly Piece[])[]): Piece[] {
  const all: Piece[] = [];
  for (const pieces of elements) all.push(',', ...pieces);
  return all.slice(1);
}

export const escapedAtOnce = (piece: Piece): Text => (isPlain(piece) ? piece : piece.escape(piece.text.toString()));

/** A strong ETag, for which nothing has to be escaped. */
export function etagOfPieces(pieces: readonly Piece[]): string {
  const digest = createHash('sha256');
  for (const text of fewerPieces(pieces.map(textIn))) digest.update(text);
  // Otherwise a content could pass for the end of its item.
  digest.update(pieces.map((piece) => textIn(piece).length).join());
  return `"${digest.digest('base64url').slice(0, 22)}"`;
}

const isBreak = (byte?: number): boolean => byte === 0x0a || byte === 0x0d;

/** Cuts neither a character nor a run of line breaks, which an escape can replace as a whole. */
function endOfPart(bytes: Buffer, start: number): number {
  let end = Math.min(bytes.length, start + PART_BYTES);
  while (((bytes[end] ?? 0) & 0xc0) === 0x80 || (isBreak(bytes[end]) && isBreak(bytes[end - 1]))) end++;
  return end;
}

function* escapedParts(pieces: readonly Piece[]): Generator<Text, void, void> {
  for (const piece of pieces) {
    if (isPlain(piece)) yield piece;
    else {
      const bytes = typeof piece.text === 'string' ? Buffer.from(piece.text) : piece.text;
      for (let start = 0; start < bytes.length;)
        yield piece.escape(bytes.toString('utf8', start, (start = endOfPart(bytes, start))));
    }
  }
}

/** The pieces, which must be UTF-8, for a caller that needs them whole. Throws `overloaded` before it takes their memory. */
export function* bytesOf(pieces: readonly Piece[], share: MemoryShare): Steps<Buffer> {
  let length = 0;
  for (const part of escapedParts(pieces)) {
    share.rejectWhenFull((length += Buffer.byteLength(part)));
    yield;
  }
  const bytes = Buffer.allocUnsafe(length);
  let at = 0;
  for (const part of escapedParts(pieces)) {
    at += typeof part === 'string' ? bytes.write(part, at) : part.copy(bytes, at);
    yield;
  }
  return bytes;
}

async function* chunksOf(pieces: readonly { readonly bytes: Buffer; readonly escape: Escape | null }[]) {
  let chunk = '';
  for (const { bytes, escape } of pieces) {
    for (let start = 0, end; start < bytes.length; start = end) {
      end = endOfPart(bytes, start);
      const part = bytes.toString('utf8', start, end);
      chunk += escape?.(part) ?? part;
      if (chunk.length < PART_BYTES) continue;
      yield Buffer.from(chunk);
      chunk = '';
      await yieldIfDue();
    }
  }
  yield Buffer.from(chunk);
}

/** The pieces, which must be UTF-8. They count as an unread response until the stream closes. Throws `overloaded`. */
export function streamOf(reply: FastifyReply, pieces: readonly Piece[]): Readable {
  const { responseShare } = reply.server;
  responseShare.rejectWhenFull(lengthOf(pieces));
  // As bytes, because a string can take two for each character, and the heap is the smaller part of the memory.
  const held = pieces.map((piece) => {
    const text = textIn(piece);
    return { bytes: typeof text === 'string' ? Buffer.from(text) : text, escape: isPlain(piece) ? null : piece.escape };
  });
  const stream = Readable.from(chunksOf(held), { objectMode: false });
  return closedInTime(
    stream,
    reply,
    held.reduce((sum, { bytes }) => sum + bytes.length, 0),
  );
}

function closedInTime(stream: Readable, { server, raw: response }: FastifyReply, bytes: number): Readable {
  if (response.destroyed) return Readable.from([]);
  server.responseShare.hold(bytes, stream);
  const close = (): void => void stream.destroy();
  const timer = setTimeout(() => response.destroy(), RESPONSE_TIMEOUT_MS).unref();
  response.once('close', close);
  return stream.once('close', () => {
    clearTimeout(timer);
    response.off('close', close);
  });
}

/** What `reply.send` gets. Throws `overloaded`, so call it before setting headers that describe the body. */
export function bodyOf(reply: FastifyReply, pieces: readonly Piece[]): Buffer | Readable {
  if (lengthOf(pieces.filter((piece) => !isPlain(piece))) > PART_BYTES) return streamOf(reply, pieces);
  if (lengthOf(pieces) > PART_BYTES) reply.server.responseShare.rejectWhenFull(lengthOf(pieces));
  return joinPieces(pieces.map(escapedAtOnce));
}
