// The request that an item came with.
import { inSlices, type Steps } from '../lib/slices.ts';
import { typeOfText } from './body/body.ts';
import { EncodedContent, type NewItem, type Original } from './content.ts';
import { parseInSteps } from './json/parse-in-steps.ts';
import { encoded, encodedParts, inJsonString, joined } from './long-text.ts';
import { nameIn } from './space.ts';

export type OriginalRequest = Omit<
  Original,
  'body' | 'around' | 'secretSpans' | 'hasKeyOfRule' | 'receivedMs' | 'arrivedMs' | 'firstReceivedMs'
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
    arrivedMs: _arrived,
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

const preparedBytes = new WeakMap<Original, Buffer>();

/** The same as `originalText`, as a commit sends it. */
export const storedOriginal = (original: Original | undefined): string | Buffer =>
  (original && preparedBytes.get(original)) ?? originalText(original);

/** Afterwards, `storedOriginal` takes no time, whatever the size of the request. */
export function prepareOriginal({ original }: NewItem): Promise<void> | undefined {
  if (original === undefined) return undefined;
  const { body, around } = original;
  if ((body?.length ?? 0) + (around ? around[0].length + around[1].length : 0) <= LARGE_CONTENT_BYTES) return undefined;
  return inSlices(originalBytes(original)).then((bytes) => void preparedBytes.set(original, bytes));
}

/** A multiple of three, so that only the last part is padded. */
const BASE64_PART_BYTES = 196_608;

function* originalBytes({ body, around, ...head }: Original): Steps<Buffer> {
  const parts: (string | Buffer)[] = [JSON.stringify(head).slice(0, -1)];
  if (around !== undefined) {
    const [before, after] = [
      yield* encodedParts(around[0], inJsonString),
      yield* encodedParts(around[1], inJsonString),
    ];
    parts.push(',"around":["', ...before, '","', ...after, '"]');
  }
  if (body !== undefined) {
    parts.push(',"body":"');
    for (let at = 0; at < body.length; at += BASE64_PART_BYTES, yield)
      parts.push(body.toString('base64', at, at + BASE64_PART_BYTES));
    parts.push('"');
  }
  return yield* joined([...parts, '}']);
}

type WrittenOriginal = Omit<Original, 'body'> & { readonly body?: string };

const withDecodedBody = ({ body, ...request }: WrittenOriginal): Original =>
  body === undefined ? request : { ...request, body: Buffer.from(body, 'base64') };

export const originalIn = (text: string): Original => withDecodedBody(JSON.parse(text) as WrittenOriginal);

/** The same as `originalIn`. */
export function* readOriginal(text: string): Steps<Original> {
  if (text.length <= LARGE_CONTENT_BYTES) return originalIn(text);
  return withDecodedBody((yield* parseInSteps(yield* encoded(text))) as WrittenOriginal);
}
