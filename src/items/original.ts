// The request that an item came with.
import { typeOfText } from './body/body.ts';
import type { NewItem, Original } from './content.ts';

export type OriginalRequest = Omit<Original, 'body' | 'around'> & { readonly body: Buffer };

/** For an item of a client or of an earlier release, what is known: its content, a fitting type and its stored headers. */
export function requestOf({ content, details, original }: NewItem): OriginalRequest {
  const text = (): Buffer => content.bytes ?? Buffer.from(content.text);
  if (original === undefined) {
    const type = content.kind === 'json' ? 'application/json' : typeOfText(content.text);
    return { method: 'POST', query: '', headers: { ...details.headers, 'content-type': type }, body: text() };
  }
  const { body, around, ...request } = original;
  if (around === undefined) return { ...request, body: body ?? text() };
  return { ...request, body: Buffer.concat([Buffer.from(around[0]), text(), Buffer.from(around[1])]) };
}
