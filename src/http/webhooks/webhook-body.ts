// Reads the body of a webhook, or its query if it is delivered with GET.
import { MIMEType } from 'node:util';
import type { FastifyRequest } from 'fastify';
import { hasMoreValues } from '../../items/json/json-scan.ts';
import type { WebhookBody } from '../../sources/webhook-items.ts';
import type { Source } from '../../sources/source-file.ts';
import { isCalledUtf8, JSON_TYPES, textOf } from '../server/body-parser.ts';
import { ProblemError } from '../server/problems.ts';
import { MAX_BATCH_VALUES } from '../save/item-body.ts';

/** The received bytes, and the decompressed ones. */
export type Body = { readonly sent: Buffer; readonly unpacked: Buffer };

const EMPTY = Buffer.alloc(0);
const NO_BODY: Body = { sent: EMPTY, unpacked: EMPTY };

export const bodyOf = (request: FastifyRequest): Body => (request.body as Body | undefined) ?? NO_BODY;

const tooLarge = (maxBytes: number): ProblemError =>
  new ProblemError('payload-too-large', `an item must have at most ${maxBytes} bytes in UTF-8`);

export function readBody({ unpacked }: Body, { mediaType, headers }: FastifyRequest): WebhookBody {
  const { 'content-type': type = '' } = headers;
  return { kind: kindOf(mediaType), type, text: textIn(unpacked, charsetOf(type)) };
}

/** Throws a `payload-too-large` problem for an item. */
export function checkItemSize(text: string, maxBytes: number): void {
  if (Buffer.byteLength(text) > maxBytes) throw tooLarge(maxBytes);
}

/** Throws a `payload-too-large` problem for a body that has several items. */
export function checkItemCount(text: string): void {
  if (hasMoreValues(text, MAX_BATCH_VALUES))
    throw new ProblemError('payload-too-large', `the body must have at most ${MAX_BATCH_VALUES} values`);
}

/** Bytes that are not in their charset become one character each, as in browsers. So nothing is lost. */
function textIn(bytes: Buffer, charset: string): string {
  if (charset === 'utf-8') return textOf(bytes) ?? bytes.toString('latin1');
  try {
    return new TextDecoder(charset, { fatal: true }).decode(bytes);
  } catch {
    return bytes.toString('latin1');
  }
}

function kindOf(mediaType = 'application/json'): WebhookBody['kind'] {
  if (JSON_TYPES.test(mediaType)) return 'json';
  if (mediaType === 'application/x-www-form-urlencoded') return 'form';
  return mediaType === 'multipart/form-data' ? 'multipart' : 'text';
}

/** The charset of the type, or UTF-8 if it is missing or unknown. */
function charsetOf(type: string): string {
  if (isCalledUtf8(type)) return 'utf-8';
  try {
    return new TextDecoder(new MIMEType(type).params.get('charset') ?? undefined).encoding;
  } catch {
    return 'utf-8';
  }
}

/** The query as a form, without the secret. Null if it has no fields, or if the source takes no events there. */
export function eventInQuery(url: string, source: Source | undefined): WebhookBody | null {
  const start = url.indexOf('?');
  if (start === -1 || source?.takesQueries !== true) return null;
  const { secretParameter } = source;
  const isEvent = (field: string): boolean =>
    field !== '' && (secretParameter === null || !new URLSearchParams(field).has(secretParameter));
  const fields = url
    .slice(start + 1)
    .split('&')
    .filter(isEvent);
  return fields.length === 0 ? null : { kind: 'form', type: '', text: fields.join('&') };
}
