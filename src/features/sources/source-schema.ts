// What the sources file may contain.
import { isDeepStrictEqual } from 'node:util';
import { z } from 'zod';
import { ANONYMOUS, clientName } from '../auth/key-file.ts';
import { durationMs, UNITS } from '../../lib/json-file/duration.ts';
import { ipRange } from '../../lib/json-file/ip-range.ts';
import { readBy, writtenAs } from '../../lib/json-file/json-file.ts';
import { rateEntry } from '../../lib/json-file/rate-rule.ts';
import {
  type FieldSelector,
  HEADER_NAME,
  type ItemSelector,
  parseSelector,
  SUB_PATH,
} from '../../model/field-selector.ts';
import { pathOf } from '../../model/json/json-pointer.ts';
import { keyPart } from './dedup-key.ts';
import { Preset, SENDER_NAMES, withKnownEntry } from './known-entries.ts';
import { addressCheck, response } from './response-schema.ts';
import { SENDER_KEYS } from './sender-keys.ts';
import { selectorIn, templateOf } from './signing/template.ts';

export const MAX_SOURCES = 200;

const headerName = readBy((text) => (HEADER_NAME.test(text) ? text.toLowerCase() : null), 'the name of a header');
/** Senders retry for days, and the retry of a forgotten event would be a new one. */
const MIN_FORGET_AFTER_MS = 7 * UNITS.d;
const forgetAfterMs = (text: string): number | null => {
  const ms = durationMs(text);
  return ms !== null && ms >= MIN_FORGET_AFTER_MS ? ms : null;
};
const secretFile = z
  .string()
  .min(1)
  .describe(
    'The file with the secret, relative to the sources file. To rotate the secret, add the new one on a second line. With `public-key`, the file has the public key or certificate.',
  );
const tokenField = (text: string) => {
  const selector = selectorIn(text);
  return selector?.place === 'body' ? null : selector;
};
const itemsPath = (text: string) => (text === 'none' ? text : text.startsWith('body:') ? pathOf(text.slice(5)) : null);
const selector = readBy(selectorIn, 'like header:x-signature or body:/signature');

const A_FIELD = 'path, or like body:/sku, header:x-order-id or query:id';
const fieldIn = (text: string): ItemSelector | null => (text === 'path' ? SUB_PATH : parseSelector(text));
const oneOrMore = <Part extends z.ZodType<unknown, string>>(part: Part) =>
  z
    .union([z.string(), z.array(z.string())], 'must be a text or a list of texts')
    .transform((given) => [given].flat())
    .pipe(z.array(part).min(1).max(8) as z.ZodType<z.output<Part>[], string[]>);

const SCHEME =
  'The name of a sender with a preset, see docs/reference/senders.md. For other senders: `hmac`, `public-key` (Ed25519, ECDSA or RSA), `token`, `basic` (Basic authentication, whose secret is `user:password`), or `none`.';
const IN =
  'With `token`: where the token is, as `header:NAME` or `query:NAME`. With `hmac` and `public-key`: where the signature is, instead of `header`, as `query:NAME` or `body:/POINTER`.';

const signature = {
  secretFile,
  header: headerName.optional().describe('With `hmac` and `public-key`: the header that has the signature.'),
  in: selector.optional().describe(IN),
  prefix: z.string().max(100).default('').describe('The text in front of the signature, such as `v1=`.'),
  encoding: z.enum(['hex', 'base64']).describe('The encoding of the signature. `hmac` and `public-key` require it.'),
  algorithm: z.enum(['sha1', 'sha256', 'sha512']).default('sha256').describe('The hash function of the signature.'),
  signs: readBy((text) => (text.length <= 1_000 ? templateOf(text) : null), 'like {header:x-timestamp}.{body}')
    .optional()
    .describe(
      'The signed text, if it is not just the body. It can contain `{body}`, `{url}`, `{method}`, `{header:NAME}`, `{query:NAME}`, `{body:/POINTER}`, `{t}` (the part `t=…` of the signature header), `{form}` (all names and values of a form) and `{crc32}` (the checksum of the body). With `{secret}`, the signature is a plain hash instead of an HMAC.',
    ),
  url: z
    .url({ protocol: /^https?$/ })
    .optional()
    .describe(
      'The URL that you gave to the sender, if the signature covers it and it does not begin with `PUBLIC_URL`.',
    ),
  tolerance: readBy(durationMs, 'a duration like 5m')
    .optional()
    .describe('How old a signed timestamp may be, such as `10m`. Unset: `5m`, or the value of the preset.'),
};
const hasSignatureField = ({
  header,
  in: at,
}: {
  header?: string | undefined;
  in?: FieldSelector | undefined;
}): boolean => (header === undefined) !== (at === undefined);
const ONE_FIELD = 'needs either header or in, where the signature is';

const verify = z.discriminatedUnion(
  'scheme',
  [
    z.strictObject({ scheme: z.enum(['standard-webhooks', 'microsoft-graph']).describe(SCHEME), secretFile }),
    z
      .strictObject({
        scheme: z.literal('hmac').describe(SCHEME),
        ...signature,
        secretEncoding: z
          .enum(['text', 'hex', 'base64'])
          .default('text')
          .describe('With `hmac`: how the secret is encoded in its file.'),
      })
      .refine(hasSignatureField, ONE_FIELD),
    z
      .strictObject({ scheme: z.literal('public-key').describe(SCHEME), ...signature })
      .refine(hasSignatureField, ONE_FIELD),
    z.strictObject({ scheme: z.literal('basic').describe(SCHEME), secretFile }),
    z.strictObject({
      scheme: z.literal('token').describe(SCHEME),
      secretFile,
      in: readBy(tokenField, 'like query:token or header:x-token').describe(IN),
    }),
    z.strictObject({ scheme: z.literal('none').describe(SCHEME) }),
  ],
  {
    error: ({ input }) =>
      typeof input === 'object'
        ? `must be hmac, public-key, basic, token, none, or one of these senders: ${SENDER_NAMES.join(', ')}`
        : undefined,
  },
);
export type Verify = z.output<typeof verify>;

/** A well-known sender needs only its secret, and can have any field of its scheme. */
const writtenVerify = z.union([
  z.literal('none'),
  verify,
  z.looseObject({ scheme: z.enum(SENDER_NAMES).describe(SCHEME), secretFile }),
]);

const source = z.strictObject({
  space: clientName.optional().describe('The space (tenant) of the items. Only clients of this space see them.'),
  dedupKey: oneOrMore(readBy(keyPart, 'delivery, body, path, or like body:/order/id, header:x-request-id or query:id'))
    .optional()
    .describe(
      'The deduplication key: webhooks with the same value are duplicates. It is `body:/POINTER`, `header:NAME`, `query:NAME`, `path` (the URL path below the source), `body` (the whole body), or a list of up to 8 of these. With `delivery`, every webhook is new. Unset: the rule of the preset, or else the id in the headers of Standard Webhooks or CloudEvents, or else the path, query and body.',
    ),
  versionOf: oneOrMore(readBy(fieldIn, A_FIELD))
    .optional()
    .describe(
      'The key of the object that an event is a version of: `body:/POINTER`, `header:NAME`, `query:NAME`, `path`, or a list of up to 8 of these. An event is then compared only with the newest version of its object. See docs/webhooks.md#versions-of-an-object.',
    ),
  version: readBy(fieldIn, A_FIELD)
    .optional()
    .describe(
      "With `versionOf`: where an event has the sender's own version, which is a whole number or a time, such as `body:/updated_at`. An event with a lower one than its object has had is not saved.",
    ),
  ignore: z
    .array(readBy(pathOf, 'a JSON pointer like /sentAt'))
    .min(1)
    .max(32)
    .optional()
    .describe(
      'Fields that do not count when bodies are compared, as JSON pointers such as `/attempt`. `*` is every element of a list.',
    ),
  headers: z
    .array(headerName)
    .max(16)
    .optional()
    .describe(
      'Headers to include in the JSON of the item. The others, except credentials, are in its original request.',
    ),
  parameters: z
    .array(z.string().min(1).max(100))
    .max(16)
    .optional()
    .describe(
      'Query parameters to store although their names look like credentials, such as `code`. Everybody who reads items sees them.',
    ),
  items: readBy(itemsPath, 'like body:/* or body:/events, or none')
    .optional()
    .describe(
      'Where the events are if one webhook has several, such as `body:/*` or `body:/value`. `body:/*` also splits JSON lines. Each event becomes an item of its own. `none` saves the whole list as one item, even if the preset would split it.',
    ),
  hold: z
    .boolean()
    .optional()
    .describe(
      'Whether a webhook is held (buffered on disk) and acknowledged if Redis has not confirmed it after a second. With `false`, each acknowledged webhook has an id, and one that Redis cannot save gets 503. Unset: `true`.',
    ),
  keepRejected: z
    .boolean()
    .optional()
    .describe(
      'Whether webhooks with a wrong signature are stored, so that you can recover them after you correct the secret. Unset: `true`.',
    ),
  response: response
    .optional()
    .describe(
      'What the sender gets for an event that is saved or held. A string is sent as the body, with status 200, and `""` is an empty body. An object describes any other response.',
    ),
  checks: z
    .array(addressCheck)
    .max(16)
    .optional()
    .describe(
      'Verification handshakes: requests that get a response and are not saved. A request is a handshake only if it has a value for each placeholder of the response, and carries no other data.',
    ),
  timeout: readBy(durationMs, 'a duration like 10s')
    .optional()
    .describe(
      'How long the sender waits for a response, such as `10s`. A webhook that is neither saved nor held gets 503 up to a second before this time ends. Unset: `5s`, or the value of the preset.',
    ),
  maxBytes: z
    .int()
    .min(1_024)
    .max(8_388_608)
    .optional()
    .describe(
      'The largest event that the source accepts, in bytes, up to `8388608` (8 MiB). Unset: 8 MiB for GitHub and GitLab, and otherwise `MAX_CONTENT_BYTES`.',
    ),
  senderRetries: z
    .boolean()
    .optional()
    .describe(
      'Whether the sender retries a webhook that has failed, which without a preset includes a 429. With `false`, the source is refused last in an overload, and notices say that its refused webhooks are lost. Unset: the value of the preset, or else unknown.',
    ),
  allow: z
    .array(ipRange)
    .min(1)
    .max(1_000)
    .refine(
      (ranges) => !ranges.some(([address, bits]) => /^::ffff:/i.test(address) && bits < 96),
      'a range like ::ffff:192.0.2.0/24 would admit every IPv4 address; write it without ::ffff:',
    )
    .optional()
    .describe(
      'The IP addresses and ranges of the sender, such as `192.0.2.0/24`. A request from any other address gets 403, and cannot be recovered. Behind a proxy of yours, it needs `TRUST_PROXY`. Unset: all addresses.',
    ),
  clients: z
    .array(clientName)
    .min(1)
    .max(1_000)
    .optional()
    .describe(
      'The API clients that may post, such as `["acme"]`. Other API keys get 403, unless they have the scope `setup`. Only without `verify`. Unset: every client of the space with the scope `items:write`.',
    ),
  rateLimit: rateEntry('webhooks')
    .optional()
    .describe(
      'A limit for a sender in a loop. Webhooks over it get 429 or 503, depending on the preset, with `Retry-After`, and are not saved. Only verified webhooks count, a list counts as one, and each instance counts by itself.',
    ),
  expectEvery: readBy(durationMs, 'a duration like 1h')
    .optional()
    .describe('If no webhook arrives for this long, such as `1h` or `1d`, you get a notice and an alert.'),
  forgetAfter: readBy(forgetAfterMs, 'a number of days from 7d to 9999d, like 30d')
    .optional()
    .describe(
      'Events that are older than this, such as `30d`, are erased for good, also undelivered ones. At least `7d`. Erasing begins a day after you set or shorten it, and a later duplicate is a new event; see docs/erasure.md#keep-the-events-of-one-source-for-a-shorter-time.',
    ),
  echo: z
    .union([
      selector.transform((from) => ({ from, to: undefined })),
      z.strictObject({
        from: selector.describe('Where the request has the value: `body:/POINTER`, `header:NAME` or `query:NAME`.'),
        to: selector.optional().describe('Where the response has the value, such as `body:/verification`.'),
      }),
    ])
    .optional()
    .describe(
      'A value of the request that the sender expects back in a verification handshake, such as `body:/challenge` or `header:NAME`.',
    ),
  verify: writtenAs(
    writtenVerify,
    z.preprocess((given) => (given === 'none' ? { scheme: 'none' } : given), verify),
  )
    .optional()
    .describe(
      'How the service verifies that a webhook comes from the sender. `"none"` lets everybody post. Unset: the sender needs an API key with the scope `items:write`.',
    ),
  preset: z.instanceof(Preset, { error: 'is not a field of a source' }).optional(),
});
export type SourceEntry = z.output<typeof source>;

/** The rule of a preset can add to its key. */
const isKeyOfObject = ({ dedupKey, versionOf = [], preset }: SourceEntry): boolean =>
  dedupKey?.every((part) => versionOf.some((other) => isDeepStrictEqual(part, other))) === true &&
  !(preset?.compares === true && preset.name in SENDER_KEYS);

export const sourceFile = z.strictObject({
  sources: z
    .record(
      // Its events would be compared with the items of all clients without a key.
      clientName.refine((name) => name !== ANONYMOUS, `must not be ${ANONYMOUS}`),
      z.preprocess(
        withKnownEntry,
        source
          .refine((entry) => entry.clients === undefined || entry.verify === undefined, {
            path: ['clients'],
            error: 'cannot be used with verify, because such a source takes no API key; remove one of the two',
          })
          .refine((entry) => entry.version === undefined || entry.versionOf !== undefined, {
            path: ['version'],
            error: 'needs versionOf, which names the object',
          })
          .refine((entry) => entry.versionOf === undefined || !isKeyOfObject(entry), {
            path: ['dedupKey'],
            error:
              'must name the event and not its object, or each change would be a duplicate; remove it, or set it to "body"',
          }),
      ),
    )
    .refine((sources) => Object.keys(sources).length <= MAX_SOURCES, `must be at most ${MAX_SOURCES}`),
});
