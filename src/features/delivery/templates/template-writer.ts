// Fills the URL, the headers and the body of a push with the values of an item, for the push workers and for the preview.
import { bodyWriter } from './body-writer.ts';
import { isBlank } from './chat-text.ts';
import { typeHeaderOf } from './content-type.ts';
import { type Filling, type NotSent, valuesFor } from './placeholder-values.ts';
import { piecesOf } from './placeholders.ts';
import type { RequestTemplate } from './request-template.ts';
import { urlWriter } from './url-template.ts';

/** Of all headers together. Most servers take 8 KB, and the service adds some of its own. */
const MAX_HEADER_BYTES = 6_000;
const TOO_LONG = `Not sent: with the values of the item, push.headers has more than ${MAX_HEADER_BYTES} bytes.`;
const NOT_IN_HEADER = /[\p{Cc}\u2028-\u202e\u2066-\u2069]+/gu;
/** By these, ntfy reads the body as Markdown. */
const MARKDOWN_HEADER = /^(?:x-markdown|markdown|md)$/i;

type Headers = Readonly<Record<string, string>>;

/** `headers` are by names in lower case. `body` is null if the push has none of its own. */
export type Filled = { readonly url: URL; readonly headers: Headers; readonly body: string | null };

export type TemplateWriter = {
  /** The Content-Type of its own body. */
  readonly type: string | null;
  readonly warnings: readonly string[];
  readonly write: (filling: Filling) => Filled | NotSent;
};

/** `template` has passed `checkRequest`, and `url` has no mistakes. */
export function templateWriter(template: RequestTemplate, url: URL): TemplateWriter {
  const { headers = {}, defaults = {} } = template;
  const ofChat = new URL(url);
  const isMarkdown = /^text\/markdown/i.test(typeHeaderOf(template) ?? '');
  if (isMarkdown || Object.keys(headers).some((name) => MARKDOWN_HEADER.test(name)))
    ofChat.searchParams.set('markdown', 'yes');
  const ofBody = template.body === undefined ? null : bodyWriter(template, ofChat);
  const typed = Object.entries(headers).map(
    ([name, text]) => [name, /^content-type$/i.test(name) ? (ofBody?.type ?? text) : text] as const,
  );
  const [writeUrl, writeHeaders] = [urlWriter(url, defaults), headersWriter(Object.fromEntries(typed), defaults)];
  function write(filling: Filling): Filled | NotSent {
    const ofSender = template.as === 'original' ? filling.item.original?.method : undefined;
    const filledUrl = writeUrl(filling, template.method ?? ofSender);
    if ('error' in filledUrl) return filledUrl;
    const filled = writeHeaders(filling);
    if ('error' in filled) return filled;
    const { body = null, error = null } = ofBody?.write(filling) ?? {};
    return error === null ? { url: filledUrl, headers: filled.headers, body } : { error };
  }
  return { type: ofBody?.type ?? null, warnings: ofBody?.warnings ?? [], write };
}

function headersWriter(headers: Headers, defaults: Readonly<Record<string, unknown>>) {
  const templates = Object.entries(headers).map(([name, text]) => [name.toLowerCase(), piecesOf(text)] as const);
  const uses = templates.flatMap(([, pieces]) =>
    pieces.flatMap((at) => (typeof at === 'string' ? [] : { at, takesNull: false })),
  );
  const rules = { field: 'headers', defaults, isEmpty: isBlank, maxLength: 2 * MAX_HEADER_BYTES };
  return (filling: Filling): { readonly headers: Headers } | NotSent => {
    const values = valuesFor(uses, filling, rules);
    if ('error' in values) return values;
    const lines = templates.map(([name, pieces]) => {
      const text = pieces.map((piece) => (typeof piece === 'string' ? piece : (values.get(piece.key)?.text ?? '')));
      return [name, text.join('').toWellFormed().replaceAll(NOT_IN_HEADER, ' ').trim()] as const;
    });
    const isTooLong = Buffer.byteLength(lines.flat().join('')) > MAX_HEADER_BYTES;
    return isTooLong ? { error: TOO_LONG } : { headers: Object.fromEntries(lines) };
  };
}
