// An item with its space and its request, as a line of a complete export. Reading the line gives the same bytes again.
import { z } from 'zod';
import { clientName } from '../../../features/auth/key-file.ts';
import { checkJsonSteps } from '../../../model/body/json-check.ts';
import {
  type Content,
  EncodedContent,
  type ItemDetails,
  MAX_CONTENT_LEVELS,
  type NewItem,
  type Original,
} from '../../../model/content.ts';
import { onOneLine } from '../../../model/item.ts';
import { canonicalSteps } from '../../../model/json/canonical-json.ts';
import { decoded, encoded } from '../../../model/long-text.ts';
import { inSpace } from '../../../model/space.ts';
import type { Steps } from '../../../lib/slices.ts';
import { MAX_RESTORED_BYTES, withSecretsOf } from '../../../features/sources/item-secrets.ts';
import { fitsStore, MAX_STORED_BODY_BYTES, OF_CONNECTION, withBody } from '../../../features/sources/original.ts';
import { prepareFrame } from '../../../lib/zstd.ts';
import { MAX_BODY_BYTES, MAX_HEADER_BYTES } from '../../server/limits.ts';
import type { ProblemError } from '../../server/response/problems.ts';
import { faultOfSubPath } from '../../server/request/sub-path.ts';
import {
  checkedItem,
  contentOf,
  detailsOf,
  invalid,
  itemFields,
  readFields,
  type SentItem,
  versionFields,
} from './item-body.ts';
import type { SentJson } from '../../server/request/sent-json.ts';
import type { ItemRouteDeps } from './deps.ts';

/** UTF-8 can take three bytes for one of another charset. */
const MAX_GROWTH_BY_DECODING = 3;
/** No webhook has more, see `Outline`: `[],` counts twice. The canonical form takes memory for each. */
const MAX_VALUES = Math.ceil((2 / 3) * MAX_BODY_BYTES);

// A push sends these texts, so they can have only what a real request can have.
const A_NAME = 'must be the name of a header';
export const headerName = z.string(A_NAME).regex(/^[\w!#$%&'*+.^`|~-]+$/, A_NAME);
const headerValue = z
  .string('must be a text')
  .regex(/^[\t -~\u0080-\u00ff]*$/, 'has a character that no header can have');
const storedHeaders = z
  .record(headerName.regex(/^[^A-Z]*$/, 'must be in lower case'), headerValue)
  .refine(fitsRequest, `must have at most ${MAX_HEADER_BYTES} bytes`);
const inUrl = z
  .string('must be a text')
  .max(MAX_HEADER_BYTES)
  .regex(/^[!-~\u0080-\u00ff]*$/, 'has a character that no URL can have');
const time = z.iso.datetime('must be a time like 2027-01-31T00:00:00Z');
const flag = z.literal(true, 'must be true or missing').optional();

export function fitsRequest(headers: Readonly<Record<string, string>>): boolean {
  return Object.entries(headers).flat().join('').length <= MAX_HEADER_BYTES;
}

const proof = z.strictObject({
  way: z.string().max(1_000),
  secret: z.int().min(0).optional(),
  several: z.strictObject({ isFirst: z.boolean(), separator: headerValue.max(MAX_HEADER_BYTES) }).optional(),
  isBearer: flag,
  isOfUnpacked: flag,
});

const request = z
  .strictObject({
    receivedAt: time.optional().meta({ description: 'When the webhook first arrived. An import keeps this time.' }),
    method: z.enum(['GET', 'POST', 'PUT', 'PATCH'], 'must be GET, POST, PUT or PATCH'),
    path: inUrl
      .regex(/^\/[^?]+$/, 'must begin with a slash, and have no query')
      .refine((path) => faultOfSubPath(path) === null, { error: ({ input }) => faultOfSubPath(String(input)) ?? '' })
      .optional()
      .meta({ description: 'What followed the name of the source in the URL.' }),
    query: inUrl.meta({ description: 'Without the question mark.' }),
    headers: storedHeaders.meta({ description: 'Names are in lower case.' }),
    spelling: z.array(headerName.max(MAX_HEADER_BYTES)).optional().meta({
      description: 'The names that the sender did not write like `Content-Type`. Missing if all were in lower case.',
    }),
    withheld: z
      .array(z.string().max(MAX_HEADER_BYTES))
      .optional()
      .meta({ description: 'The credentials that were not stored, such as `header:authorization`.' }),
    proof: proof
      .optional()
      .meta({ description: 'How the webhook was verified. A push needs it to re-sign the request. It has no secret.' }),
    postedBy: clientName.optional().meta({ description: 'As in `Item`.' }),
    isPartial: flag.meta({
      description: 'The event was one of very many in its webhook, and lacks the envelope and headers.',
    }),
    body: z.string('must be a text').optional().meta({ description: 'The body, if it is UTF-8.' }),
    bodyBase64: z
      .string('must be a text')
      .optional()
      .meta({ description: 'Any other body, such as a compressed one.' }),
  })
  .refine(
    ({ body, bodyBase64 }) => (body === undefined) !== (bodyBase64 === undefined),
    'must have body or bodyBase64',
  );

export const exportedItem = z
  .strictObject(
    {
      id: z.string().max(100).optional().meta({ description: 'An import gives the item a new id.' }),
      space: clientName.nullable().meta({ description: 'Null for the default space.' }),
      source: clientName.meta({ description: 'The webhook source or API client.' }),
      dedupKey: itemFields.dedupKey,
      ...versionFields,
      versionNumber: z
        .int()
        .optional()
        .meta({ description: 'As in `Item`. An import ignores it, and numbers the versions itself.' }),
      previousId: z.string().max(100).optional().meta({ description: 'As in `Item`. An import does not keep it.' }),
      firstSavedAt: time.optional().meta({
        description:
          'As in `Item`; by default `savedAt` or `createdAt`. A version is outdated if its object has one from a later time.',
      }),
      hasRawBytes: flag.meta({ description: 'As in `Item`.' }),
      headers: storedHeaders.optional().meta({ description: 'As in `Item`.' }),
      noDelivery: flag.meta({ description: 'As in `Item`.' }),
      savedAt: time.optional().meta({ description: 'As in `Item`. An import does not keep it.' }),
      createdAt: time.optional().meta({ description: 'As in `Item`. An import does not keep it.' }),
      content: itemFields.content,
      contentText: z.string('must be a text').optional().meta({
        description:
          'The exact text of a JSON content, with its line breaks. Missing if `content` or the body of the request is that text.',
      }),
      request: request
        .nullable()
        .meta({ description: 'Null for items of API clients, and for old webhooks whose request was not kept.' }),
    },
    'must be an item of a complete export',
  )
  .meta({ id: 'ExportedItem', description: 'An item with all that another deployment needs to save the same one.' });

/** `text` if it is the same JSON as `shown`. So it is also found after a tool such as jq has rewritten the line. */
export function* spellingIn(text: string | undefined, shown: string): Steps<string | undefined> {
  if (text === undefined || text === shown) return text;
  if (!text.isWellFormed()) return undefined;
  const bytes = yield* encoded(text);
  const outline = yield* checkJsonSteps(bytes, 0);
  if (typeof outline === 'number' || outline.values > MAX_VALUES) return undefined;
  if ((yield* onOneLineSteps(text)).trim() === shown) return text;
  const one = yield* canonicalSteps(bytes);
  const other = one && (yield* canonicalSteps(Buffer.from(shown)));
  return one !== null && other !== null && one.equals(other) ? text : undefined;
}

const STEP_LENGTH = 65_536;
const LINE_BREAKS = /[\r\n]*/y;

function* onOneLineSteps(text: string): Steps<string> {
  let result = '';
  for (let start = 0; start < text.length; yield) {
    // A run of line breaks becomes one space, so it stays in one piece.
    LINE_BREAKS.lastIndex = Math.min(start + STEP_LENGTH, text.length);
    LINE_BREAKS.test(text);
    result += onOneLine(text.slice(start, (start = LINE_BREAKS.lastIndex)));
  }
  return result;
}

type Limits = Pick<ItemRouteDeps, 'maxContentBytes' | 'maxContentLevels' | 'sources'>;

const LONG_TEXTS = ['/contentText', '/request/body', '/request/bodyBase64'];

/** Reads a line. Throws a `malformed-json` or `validation-failed` problem. */
export function* readExported(line: Buffer, limits: Limits): Steps<SentItem & { readonly source: string }> {
  const { fields, content: shown } = yield* readFields(exportedItem, line, LONG_TEXTS);
  const { space, source: name, dedupKey, hasRawBytes, headers, noDelivery, contentText, request: sent } = fields;
  // A source can include any header in its items. A push sends those only if the item has no request.
  if (sent === null) rejectOfConnection(headers ?? {}, '/headers');
  else rejectOfConnection(sent.headers, '/request/headers');
  const details = withoutUndefined({ dedupKey, ...versionIn(fields), hasRawBytes, headers, noDelivery });
  const source = inSpace(space ?? '', name);
  const configured = limits.sources.get(name);
  const isOfSource = configured !== undefined && inSpace(configured.space, name) === source;
  if (sent === null) {
    const content = yield* exactContent(shown, contentText, undefined, limits.maxContentBytes);
    return { ...checkedItem({ content, details }, shown.levels, limits), source, isEvent: isOfSource };
  }

  const { receivedAt, body: _text, bodyBase64: _base64, ...head } = sent;
  const body = yield* bodyIn(sent);
  // A source that is not configured yet may allow any size.
  const maxBytes = configured === undefined ? MAX_BODY_BYTES : (configured.maxBytes ?? limits.maxContentBytes);
  const maxContentBytes = body.length > maxBytes ? maxBytes : MAX_GROWTH_BY_DECODING * maxBytes;
  const content = yield* exactContent(shown, contentText, sent.body, maxContentBytes);
  const item = checkedItem({ content, details }, shown.levels, {
    maxContentBytes,
    maxContentLevels: MAX_CONTENT_LEVELS,
  });
  const firstReceivedMs = receivedAt === undefined ? undefined : Date.parse(receivedAt);
  const known = withoutUndefined({ ...head, firstReceivedMs }) as Original;
  yield;
  const bytes = content.bytes ?? (yield* encoded(content.text));
  const original = yield* withBody(known, body, bytes);
  if (original === null) throw tooLargeBody();
  yield;
  const marked = { ...item, content: new EncodedContent(content.kind, bytes), original, source };
  const whole = withSecretsOf(marked, isOfSource ? configured : undefined);
  if (whole === null)
    throw invalid({ pointer: '/request', detail: `must have at most ${MAX_RESTORED_BYTES} bytes of withheld secrets` });
  if (whole !== marked && !(yield* fitsStore(whole.original))) throw tooLargeBody();
  return whole;
}

/** An event of a source can have a deduplication key as well, unlike a post. */
function versionIn({ versionOf, version, ...fields }: z.output<typeof exportedItem>): ItemDetails {
  const details = detailsOf({ versionOf, version });
  const savedAt = fields.firstSavedAt ?? fields.savedAt ?? fields.createdAt;
  if (versionOf === undefined || savedAt === undefined) return details;
  // A time in the future would make each held webhook of the object outdated.
  return { ...details, firstSavedAt: new Date(Math.min(Date.parse(savedAt), Date.now())).toISOString() };
}

/**
 * When a version of an export counts as having arrived, see `SaveRequest`. It is just before its save, so that in a second
 * import it does not replace a version of the same millisecond.
 */
export const exportedArrivalMs = ({ details: { firstSavedAt } }: NewItem): number | undefined =>
  firstSavedAt === undefined ? undefined : Date.parse(firstSavedAt) - 0.5;

const tooLargeBody = (): ProblemError =>
  invalid({
    pointer: '/request',
    detail: `must have a body of at most ${MAX_STORED_BODY_BYTES} bytes beside the content, as JSON or in base64`,
  });

/** Throws a `validation-failed` problem. A received webhook can have such a length only after decoding, and compresses well. */
export async function rejectUnstorable({ content: { bytes } }: SentItem): Promise<void> {
  if (bytes === undefined || bytes.length <= MAX_STORED_BODY_BYTES) return;
  if ((await prepareFrame(bytes)).length <= MAX_STORED_BODY_BYTES) return;
  throw invalid({ pointer: '/content', detail: `must have at most ${MAX_STORED_BODY_BYTES} bytes when compressed` });
}

function rejectOfConnection(headers: Readonly<Record<string, string>>, at: string): void {
  const name = Object.keys(headers).find((one) => OF_CONNECTION.has(one));
  if (name !== undefined)
    throw invalid({ pointer: `${at}/${name}`, detail: 'belongs to the connection, and is not stored' });
}

/** U+0085 becomes an escape. */
const MAX_GROWTH_ON_ONE_LINE = 3;

/** It compares no content that is too large anyway. */
function* exactContent(
  shown: SentJson,
  contentText: string | undefined,
  body: string | undefined,
  maxBytes: number,
): Steps<Content> {
  if (shown.values > MAX_VALUES)
    throw invalid({ pointer: '/content', detail: `must have at most ${MAX_VALUES} values` });
  const content = yield* contentOf(shown.bytes, maxBytes);
  const written = contentText ?? body;
  if (written === undefined || (content.kind === 'json' && shown.bytes.length > MAX_GROWTH_ON_ONE_LINE * maxBytes))
    return content;
  const text = content.kind === 'json' ? yield* spellingIn(written, yield* decoded(shown.bytes)) : undefined;
  if (text !== undefined) return new EncodedContent('json', Buffer.from(text));
  if (contentText === undefined) return content;
  throw invalid({ pointer: '/contentText', detail: 'is not the same JSON as the content; remove it, or change both' });
}

function* bodyIn({ body, bodyBase64 = '' }: z.output<typeof request>): Steps<Buffer> {
  const pointer = body === undefined ? '/request/bodyBase64' : '/request/body';
  const bytes = body === undefined ? Buffer.from(bodyBase64, 'base64') : yield* encoded(body);
  yield;
  // Node skips what is not base64.
  if (body === undefined ? bytes.toString('base64') !== bodyBase64 : !body.isWellFormed())
    throw invalid({ pointer, detail: body === undefined ? 'must be base64' : 'must have no lone surrogate' });
  if (bytes.length > MAX_GROWTH_BY_DECODING * MAX_BODY_BYTES)
    throw invalid({ pointer, detail: 'is too large for a webhook' });
  return bytes;
}

const withoutUndefined = <T extends object>(fields: T) =>
  Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined)) as {
    [Name in keyof T]?: Exclude<T[Name], undefined>;
  };
