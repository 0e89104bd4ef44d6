// How the sources file describes a response, and the checks of an address.
import { z } from 'zod';
import { readBy, writtenAs } from '../../lib/json-file/json-file.ts';
import { messageOf } from '../../lib/json-file/schema-messages.ts';
import { type FieldSelector, HEADER_NAME, parseSelector, PLACEHOLDER } from '../../model/field-selector.ts';
import type { AddressCheck } from './address-check.ts';
import {
  isField,
  type Placeholder,
  placeholdersOf,
  type ResponseTemplate,
  type TextTemplate,
} from './response-template.ts';

const MAX_TEXT_LENGTH = 4_000;
const MAX_HEADERS = 16;
/** They describe the message or the connection, or are commands for nginx. */
const OWN_HEADERS =
  /^(?:content-(?:type|length|encoding|security-policy)|transfer-encoding|connection|keep-alive|upgrade|trailer|cache-control|x-content-type-options|x-request-id|x-accel-.*)$/i;

const IN_RESPONSE = ['url', 'nowMs', 'hash', 'hmac'] as const;

/** Null if the text is too long, or has an unknown placeholder. */
function parseText(text: string, words: readonly Exclude<Placeholder, FieldSelector>['place'][]): TextTemplate | null {
  const pieces = text.split(PLACEHOLDER).map((piece, i): string | Placeholder | null => {
    const place = words.find((word) => word === piece);
    return i % 2 === 0 ? piece : place === undefined ? parseSelector(piece) : { place };
  });
  return text.length > MAX_TEXT_LENGTH || pieces.includes(null) ? null : pieces.filter((piece) => piece !== null);
}

const aText = (words: readonly string[]): string =>
  `a text of at most ${MAX_TEXT_LENGTH} characters, whose placeholders are {header:NAME}, {query:NAME}, {body:/POINTER}${words.map((word) => `, {${word}}`).join('')}`;
const textWith = (words: Parameters<typeof parseText>[1]) => readBy((text) => parseText(text, words), aText(words));

const digestOf = (of: ReturnType<typeof textWith>) =>
  z
    .strictObject({
      of: of.describe(
        'The text that is hashed. It can contain `{header:NAME}`, `{query:NAME}` and `{body:/POINTER}`, and in `hash` also `{url}` and `{secret}`.',
      ),
      algorithm: z.enum(['sha1', 'sha256', 'sha512']).default('sha256').describe('The hash function.'),
      encoding: z.enum(['hex', 'base64']).describe('The encoding of the result.'),
    })
    .optional();

const shape = {
  status: z
    .literal([200, 201, 202, 204], 'must be 200, 201, 202 or 204')
    .default(200)
    .describe('The status code of the response.'),
  type: z
    .string()
    .max(200)
    .regex(/^[\w.+-]+\/[\w.+-]+(?:;[ -~]*)?$/, 'must be a media type like application/json')
    .optional()
    .describe('The `Content-Type` of the response. Unset: plain text or JSON, depending on `body`.'),
  headers: z
    .record(z.string(), textWith(IN_RESPONSE))
    .default({})
    .describe('Up to 16 response headers, by name. Their values can contain the same placeholders as `body`.'),
  body: z
    .union([z.string(), z.array(z.unknown()), z.record(z.string(), z.unknown())], 'must be a text, an object or a list')
    .default('')
    .describe(
      'The response body. An object or list is sent as JSON. It can contain `{header:NAME}`, `{query:NAME}`, `{body:/POINTER}`, `{url}`, `{hash}`, `{hmac}`, and `{nowMs}` for the time in milliseconds.',
    ),
  hash: digestOf(textWith(['url', 'secret'])).describe('Defines the placeholder `{hash}`.'),
  hmac: digestOf(textWith([])).describe('Defines the placeholder `{hmac}`.'),
  secretFile: z
    .string()
    .min(1)
    .optional()
    .describe('The file with the secret for `hmac`, and for `{secret}` in `hash`. Unset: the secret of the source.'),
};
const written = z.strictObject(shape);

function responseFrom(given: z.output<typeof written>, context: z.RefinementCtx): ResponseTemplate {
  const fail = (message: string, ...path: string[]): void =>
    void context.issues.push({ code: 'custom', input: '', message, path });
  const { body: sent } = given;
  // The time is a number where it stands alone.
  const text =
    typeof sent === 'string' ? sent : JSON.stringify(sent).replaceAll(/(?<=[:,[])"\{nowMs\}"(?!:)/g, '{nowMs}');
  const body = parseText(text, IN_RESPONSE);
  const usualType = typeof sent === 'string' ? 'text/plain; charset=utf-8' : 'application/json; charset=utf-8';
  const template = { ...given, type: given.type ?? (given.status === 204 ? undefined : usualType), body: body ?? [] };

  if (body === null) fail(`must be ${aText(IN_RESPONSE)}`, 'body');
  if (given.status === 204 && text !== '') fail('must be empty with the status 204', 'body');
  const names = Object.keys(given.headers);
  if (names.length > MAX_HEADERS) fail(`must be at most ${MAX_HEADERS}`, 'headers');
  for (const name of names) {
    if (!HEADER_NAME.test(name)) fail('must be the name of a header', 'headers', name);
    if (OWN_HEADERS.test(name)) fail('is set by the service; the Content-Type is the field type', 'headers', name);
  }
  for (const kind of ['hash', 'hmac'] as const) {
    const isUsed = placeholdersOf(template).some(({ place }) => place === kind);
    if (isUsed && given[kind] === undefined) fail(`has {${kind}}, and needs the field ${kind}`);
    if (!isUsed && given[kind] !== undefined && body !== null) fail(`needs {${kind}} in the body or a header`, kind);
  }
  return template;
}

export const describedResponse = written.transform(responseFrom);

/** Braces in it are no placeholders. Twilio sends any text that is not declared as XML to the person who wrote the SMS. */
export const textResponse = (text: string): ResponseTemplate => ({
  status: 200,
  type: `text/${/^\s*</.test(text) ? 'xml' : 'plain'}; charset=utf-8`,
  headers: {},
  body: [text],
});

const plainText = z.string('must be a text or an object').max(1_000);

/** The field `response` of a source. Not a union, whose message would not say what is wrong in the object. */
export const response = writtenAs(
  z.union([plainText, written]),
  z.unknown().transform((given, context): string | ResponseTemplate => {
    const isObject = typeof given === 'object' && given !== null && !Array.isArray(given);
    const { data, error } = (isObject ? describedResponse : plainText).safeParse(given, { error: messageOf });
    for (const { message, path } of error?.issues ?? [])
      context.issues.push({ code: 'custom', input: '', message, path });
    return data ?? z.NEVER;
  }),
);

const A_SELECTOR = 'like body:/type, header:x-event or query:mode';

/** An element of the field `checks` of a source. */
export const addressCheck = z
  .strictObject({
    when: z
      .record(
        z.string(),
        z.union([z.string().max(1_000), z.number(), z.boolean()], 'must be a text, a number, true or false'),
      )
      .default({})
      .describe('Values that the handshake must have, such as `{ "body:/type": "ping" }`. `"*"` is any value.'),
    allow: z
      .array(
        readBy(
          (text): FieldSelector | null => (text === 'body' ? { place: 'body', path: [] } : parseSelector(text)),
          `body, or ${A_SELECTOR}`,
        ),
      )
      .max(32)
      .default([])
      .describe(
        'Other data that the handshake may carry, such as `body:/sentAt` or `query:nonce`. `body` allows any body: use it only if `when` rules out every event.',
      ),
    unsigned: z
      .boolean()
      .default(false)
      .describe(
        'Whether the handshake comes without the signature, password or token of the source. A GET never needs one.',
      ),
    ...shape,
  })
  .transform(({ when, allow, unsigned, ...rest }, context): AddressCheck => {
    const fail = (message: string, ...path: string[]): [] => {
      context.issues.push({ code: 'custom', input: '', message, path });
      return [];
    };
    const template = responseFrom(rest, context);
    const conditions = Object.entries(when).flatMap(([text, value]) => {
      const at = parseSelector(text);
      return at === null ? fail(`must be ${A_SELECTOR}`, 'when', text) : { at, text: String(value) };
    });
    const fields = [...conditions.map(({ at }) => at), ...placeholdersOf(template).filter(isField)];
    if (fields.length === 0 && context.issues.length === 0)
      fail('needs when, or a placeholder for a value of the request');
    return { when: conditions, fields, allow, isUnsigned: unsigned, response: template };
  });
