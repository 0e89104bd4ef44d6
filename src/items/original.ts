// The request that an item came with.
import { typeOfText } from './body/body.ts';
import { EncodedContent, type NewItem, type Original } from './content.ts';
import { nameIn } from './space.ts';

export type OriginalRequest = Omit<
  Original,
  'body' | 'around' | 'secretSpans' | 'hasKeyOfRule' | 'receivedMs' | 'firstReceivedMs'
> & {
  readonly body: Buffer;
};

/** For an item of a client or of an earlier release, what is known: its content, a fitting type and its stored headers. */
export function requestOf({ content, details, original }: NewItem): OriginalRequest {
  const text = (): Buffer => content.bytes ?? Buffer.from(content.text);
  if (original === undefined) {
    const type = content.kind === 'json' ? 'application/json' : typeOfText(content.text);
    return { method: 'POST', query: '', headers: { ...details.headers, 'content-type': type }, body: text() };
  }
  const {
    body,
    around,
    secretSpans: _spans,
    hasKeyOfRule: _rule,
    receivedMs: _,
    firstReceivedMs: __,
    ...request
  } = original;
  if (around === undefined) return { ...request, body: body ?? text() };
  return { ...request, body: Buffer.concat([Buffer.from(around[0]), text(), Buffer.from(around[1])]) };
}

/** About the memory that a stored item takes. Its request can be much larger than its content. */
export function sizeOf({ content, original }: NewItem): number {
  const { body, around = [], query = '', headers = {} } = original ?? {};
  const texts = [content.bytes ?? content.text, body ?? '', query, ...around, ...Object.values(headers)];
  return texts.reduce((sum, { length }) => sum + length, 0);
}

export const LARGE_CONTENT_BYTES = 1_048_576;

/** For an item that a request keeps while it waits. As a string, a content can take twice its size, all of it in the heap. */
export function compact<Found extends NewItem | { readonly contentExpired: true } | null>(item: Found): Found {
  if (item === null || !('content' in item)) return item;
  const { kind, bytes } = item.content;
  if (bytes !== undefined || item.content.text.length <= LARGE_CONTENT_BYTES) return item;
  return { ...item, content: new EncodedContent(kind, Buffer.from(item.content.text)) };
}

/** The event with the client that has posted it to its source. */
export const withPoster = <T extends NewItem>(item: T, client: string): T =>
  item.original === undefined ? item : { ...item, original: { ...item.original, postedBy: nameIn(client) } };

/** As JSON, with the body in base64. Empty without an original. */
export function originalText(original: Original | undefined): string {
  if (original === undefined) return '';
  const { body } = original;
  return JSON.stringify(body === undefined ? original : { ...original, body: body.toString('base64') });
}

export function originalIn(text: string): Original {
  const { body, ...request } = JSON.parse(text) as Omit<Original, 'body'> & { body?: string };
  return body === undefined ? request : { ...request, body: Buffer.from(body, 'base64') };
}
