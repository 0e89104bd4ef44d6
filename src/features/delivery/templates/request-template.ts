// How a push describes its method, URL and headers, and which mistakes they can have together with its body.
import { z } from 'zod';
import { isCredentialName } from '../../../model/credentials.ts';
import { HEADER_NAME } from '../../../model/field-selector.ts';
import { bodyFields, checkBody, namesInBody } from './body-template.ts';
import { mistakesIn, namesIn, withoutFormat } from './placeholders.ts';
import { mistakesInUrl, namesInUrl } from './url-template.ts';

/** The push workers set these. */
const OWN_HEADER =
  /^(host|connection|content-length|transfer-encoding|upgrade|expect|te|trailer|keep-alive|webhook-(id|timestamp|signature)|item-integration-(push|id))$/i;
const IS_OWN = 'is a header that the service sets';
export const MAX_HEADERS = 16;

export const headerName = z
  .string()
  .regex(HEADER_NAME, 'must be the name of a header')
  .refine((name) => !OWN_HEADER.test(name), IS_OWN);

export const requestFields = {
  method: z
    .enum(['POST', 'PUT', 'PATCH', 'DELETE', 'GET'])
    .optional()
    .describe(
      'The HTTP method. Unset: `POST`, or with `original` that of the sender. `GET` and `DELETE` do not send the item, so name it in the URL.',
    ),
  headers: z
    .record(
      headerName,
      z
        .string()
        .max(2_000)
        .regex(/^\P{Cc}*$/u, 'must be one line, without control characters'),
    )
    .refine((given) => Object.keys(given).length <= MAX_HEADERS, `must be at most ${MAX_HEADERS}`)
    .optional()
    .describe(
      'Up to 16 headers that are no secret. They can have placeholders: `{ "Title": "Order {body:/order}" }`. See docs/templates.md.',
    ),
  ...bodyFields,
};

export type RequestTemplate = z.output<z.ZodObject<typeof requestFields>> & {
  readonly as: string;
  /** Undefined if it is a secret. */
  readonly url?: URL | undefined;
};

/** The names of all placeholders, also repeated and unknown ones. */
export const placeholderNamesOf = ({ url, headers = {}, body }: RequestTemplate): string[] => [
  ...namesInUrl(url),
  ...Object.values(headers).flatMap(namesIn),
  ...namesInBody(body),
];

/** Many servers reject a GET or a DELETE that has a body. */
export const sendsNoBody = ({ method, as, body }: RequestTemplate): boolean =>
  (method === 'GET' || method === 'DELETE') && as === 'item' && body === undefined;

/** Adds an issue for each mistake. */
export function checkRequest(template: RequestTemplate, context: z.RefinementCtx): void {
  const fail = (message: string, ...path: string[]): void => context.addIssue({ code: 'custom', message, path });
  const { url, method, headers = {}, defaults } = template;
  const known = context.issues.length;
  checkBody(template, context);
  // The body may be too deep to read.
  if (context.issues.length > known) return;
  if (method === 'GET' && !sendsNoBody(template)) fail('GET has no body; remove "body" and "as"', 'method');
  for (const mistake of url === undefined ? [] : mistakesInUrl(url)) fail(mistake, 'url');
  for (const [name, text] of Object.entries(headers))
    for (const mistake of mistakesInHeader(name, text)) fail(mistake, 'headers', name);
  // A secret URL can have placeholders, too.
  if (defaults === undefined || url === undefined) return;
  const used = placeholderNamesOf(template);
  if (used.length === 0 && template.body === undefined)
    return fail('needs body, or a placeholder in url or headers', 'defaults');
  for (const name of Object.keys(defaults).filter((one) => !used.includes(one))) {
    const advice = 'write it as there, without the braces, like body:/coupon';
    fail(`is no placeholder of body, url or headers; ${advice}`, 'defaults', name);
  }
}

function mistakesInHeader(name: string, text: string): string[] {
  if (/^item[-_.]integration[-_.]/i.test(name)) return [IS_OWN];
  if (isCredentialName(name) && namesIn(text).length === 0)
    return ['looks like a credential, and "headers" is no secret; use headerFiles, or the secrets of the API'];
  return mistakesIn(text);
}

const IN_EVERY_NOTICE = ['kind', 'state', 'since', 'problem', 'text', 'url'].map((field) => `body:/${field}`);

const named = (names: readonly string[]): string => [...new Set(names)].map((name) => `{${name}}`).join(', ');

/** Why a notice could be parked with this request, or null. Nobody would be notified of that. */
export function lackingInNotices(template: RequestTemplate): string | null {
  const { defaults = {} } = template;
  const lacking = placeholderNamesOf(template).filter(
    (name) =>
      withoutFormat(name).includes(':') &&
      !IN_EVERY_NOTICE.includes(withoutFormat(name)) &&
      !Object.hasOwn(defaults, name),
  );
  return lacking.length === 0
    ? null
    : `not every notice has a value for ${named(lacking)}; add defaults, or use ${named(IN_EVERY_NOTICE)}`;
}
