// The request that an item came with.
import { typeOfText } from './body/body.ts';
import type { NewItem, Original } from './content.ts';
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
