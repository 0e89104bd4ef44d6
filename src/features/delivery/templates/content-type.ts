// The one Content-Type of a push's own body, which decides its header, its encoding and how its values are escaped.
import { type Encoding, encodingOf, isFlat, typeOf } from './body-template.ts';
import { piecesOf } from './placeholders.ts';
import { type RequestTemplate, sendsNoBody } from './request-template.ts';

export type ContentType = { readonly type: string; readonly encoding: Encoding; readonly warning?: string };

const UNFIT =
  'push.headers: the body cannot be written in this Content-Type, so it is sent as JSON. A form needs an object without inner objects, and XML needs a text';
const UNKNOWN =
  'push.headers: values are not escaped for this Content-Type. That works only for JSON, forms, XML and HTML';
const NOT_UTF8 = 'push.headers: Content-Type names another charset, but the body is sent in UTF-8';
const STILL_JSON =
  'push.headers: this Content-Type does not convert what is sent, which stays JSON. Write a body that fits it';

export const typeHeaderOf = ({ headers = {} }: RequestTemplate): string | undefined =>
  Object.entries(headers).find(([name]) => name.toLowerCase() === 'content-type')?.[1];

const encodingNamedBy = (header: string): Encoding | null => encodingOf(header.replace(/;.*/, '').trim());

/** A body that is one placeholder passes on a whole document, which escaping would destroy. An escaped text is still HTML. */
const isDocument = (body: string, type: string): boolean =>
  piecesOf(body.trim()).length === 1 && /^[^;]*(?:xml|urlencoded|ndjson)/i.test(type) && !/html/i.test(type);

/** A header wins over `type`. One that does not fit the body is no error, because a configuration that works must still start. */
export function contentTypeOf(template: RequestTemplate): ContentType {
  const { as, body } = template;
  const own = { type: typeOf(template), encoding: encodingOf(typeOf(template)) ?? 'text' };
  const type = typeHeaderOf(template);
  if (type === undefined) return own;
  const named = encodingNamedBy(type);
  const found = { type, ...(/charset=(?!"?utf-?8)/i.test(type) && { warning: NOT_UTF8 }) };
  if (typeof body === 'string') {
    if (named === null)
      return { ...own, ...found, ...(own.encoding === 'text' && as === 'item' && { warning: UNKNOWN }) };
    if (isDocument(body, type)) return { ...own, ...found };
    return { ...found, encoding: named === 'text' && template.type !== undefined ? own.encoding : named };
  }
  // Some APIs take JSON as plain text, or under a name of their own.
  if (named === 'text' || (named === null && !/^multipart\//i.test(type))) {
    const isMislabeled = named === null && own.encoding === 'json' && !/json/i.test(type);
    return { ...own, ...found, ...(isMislabeled && { warning: STILL_JSON }) };
  }
  const fits = named === 'json' || (named === 'form' && isFlat(body) && (as === 'item' || as === 'text'));
  return fits ? { ...found, encoding: named } : { type: 'application/json', encoding: 'json', warning: UNFIT };
}

export function typeWarningsOf(template: RequestTemplate | undefined): string[] {
  if (template === undefined) return [];
  if (template.body !== undefined) return [contentTypeOf(template).warning ?? []].flat();
  const named = encodingNamedBy(typeHeaderOf(template) ?? '');
  const sendsJson = template.as !== 'original' && template.as !== 'text' && !sendsNoBody(template);
  return sendsJson && (named === 'form' || named === 'xml') ? [STILL_JSON] : [];
}
