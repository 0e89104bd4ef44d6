// The endpoint of a subscription, in the subscriptions file.
import { z } from 'zod';
import { ipRange } from '../../lib/json-file/ip-range.ts';
import { readBy } from '../../lib/json-file/json-file.ts';
import { checkRequest, headerName, MAX_HEADERS, requestFields, sendsNoBody } from './templates/request-template.ts';
import { withoutPlaceholders, withWords } from './templates/url-template.ts';

const SECRET_PARAMETER = /(token|key|secret|pass(word|wd|phrase)?|auth(orization)?|sig(nature)?)$/i;

/** The chats that a push can write notices for, and escape the values of a body for. */
export const CHAT_FORMATS = ['slack', 'discord', 'teams', 'telegram', 'google-chat', 'gotify', 'text'] as const;
export type ChatFormat = (typeof CHAT_FORMATS)[number];
export const isChatFormat = (as: string | undefined): as is ChatFormat => CHAT_FORMATS.some((one) => one === as);

/** Without the spaces and invisible characters that were copied along. `URL` would make them part of the path. */
const VISIBLE_PART = /[^\s\p{Cf}](?:.*[^\s\p{Cf}])?/su;
/** As in `https://DOMAIN\user:password@host`, where `URL` would take the domain for the host. */
const BACKSLASH_IN_LOGIN = /^\w+:\/\/[^/\\]*\\.*@/;

/** An http:// or https:// address. Returns null for any other text. */
export function addressIn(text: string): URL | null {
  const [visible = ''] = VISIBLE_PART.exec(text) ?? [];
  const url = BACKSLASH_IN_LOGIN.test(visible) ? null : URL.parse(visible);
  return url !== null && ['https:', 'http:'].includes(url.protocol) ? url : null;
}

/** The same for the URL of a push, which can have placeholders. */
export const pushUrlIn = (text: string): URL | null => addressIn(withWords(text));

const isOfEvent = (value: string): boolean => value !== '' && withoutPlaceholders(value) === '';

/** An address without secrets, because more people read the file than its secrets. */
function addressWithoutSecret(text: string): URL | null {
  const url = pushUrlIn(text);
  if (url === null || url.username !== '' || url.password !== '') return null;
  return [...url.searchParams].some(([name, value]) => SECRET_PARAMETER.test(name) && !isOfEvent(value)) ? null : url;
}

const file = z.string().min(1);

/** The push workers set these. */
const OWN_PARAMETER = /^(?:grant_type|scope|client_id|client_secret)$/;

const oauth2 = z.strictObject({
  url: readBy(
    (text) => (withWords(text) === text ? addressWithoutSecret(text) : null),
    'an https:// URL without user, password, token or placeholder',
  ).describe('The token endpoint of the authorization server. It must be allowed like the URL of the push.'),
  clientId: z.string().min(1).max(1_000).describe('The client ID.'),
  secretFile: file.describe('A file with the client secret.'),
  scope: z.string().min(1).max(2_000).optional().describe('The scopes to ask for, with spaces between them.'),
  parameters: z
    .record(
      z
        .string()
        .min(1)
        .max(100)
        .refine((name) => !OWN_PARAMETER.test(name), 'is a parameter that the service sets'),
      z.string().max(2_000),
    )
    .refine((given) => Object.keys(given).length <= MAX_HEADERS, `must be at most ${MAX_HEADERS}`)
    .optional()
    .describe(
      'Up to 16 further parameters of the token request, such as `audience` or `resource`. They are no secret.',
    ),
  credentialsIn: z
    .enum(['header', 'body'])
    .default('header')
    .describe(
      'Whether the client ID and secret are sent as Basic authentication (`client_secret_basic`), or in the form (`client_secret_post`).',
    ),
});

export const pushTarget = z
  .strictObject({
    url: readBy(
      addressWithoutSecret,
      'an https:// URL without user, password or token; put such a URL into a file, and name it in urlFile',
    )
      .optional()
      .describe(
        'The URL of the endpoint. Its path and query can have placeholders, such as `{id}`. It must not contain a password, or a parameter such as `token` or `sig`. A push needs either `url` or `urlFile`.',
      ),
    urlFile: file
      .optional()
      .describe(
        'A file with the URL, if the URL contains a secret, as those of Slack and Teams do. `user:password@` in it is sent as Basic authentication.',
      ),
    as: z
      .enum(['item', 'original', ...CHAT_FORMATS])
      .default('item')
      .describe(
        'What is sent: `item` is the item as JSON, and `original` the request of the sender, re-signed. The chat formats `slack`, `discord`, `teams`, `telegram`, `google-chat`, `gotify` and `text` escape the values in `body`, and write notices without one.',
      ),
    ...requestFields,
    appendPath: z
      .boolean()
      .optional()
      .describe(
        'With `original`: appends the URL path below the source to the URL of the endpoint. It is off by default, because whoever posts the webhook chooses that path.',
      ),
    secretFile: file
      .optional()
      .describe(
        'A file with the secret that signs the requests (Standard Webhooks): at least 24 random bytes in base64. No source or other subscription may have the same secret. It is required only if the item is sent as JSON.',
      ),
    authorizationFile: file
      .optional()
      .describe('A file with the value of the `Authorization` header, such as `Bearer …`.'),
    oauth2: oauth2
      .optional()
      .describe(
        'Gets the token for the `Authorization` header with the client credentials grant of OAuth 2. See docs/push.md#oauth-2.',
      ),
    headerFiles: z
      .record(headerName, file)
      .refine((given) => Object.keys(given).length <= MAX_HEADERS, `must be at most ${MAX_HEADERS}`)
      .default({})
      .describe('Up to 16 further headers, each with a file that has its value: `{ "x-api-key": "gateway.key" }`.'),
    caFile: file
      .optional()
      .describe(
        'A PEM file with the certificate authorities that may sign the certificate of the endpoint. They replace the public ones.',
      ),
    certFile: file
      .optional()
      .describe('A PEM file with a client certificate and its chain, for mutual TLS. It needs `keyFile`.'),
    keyFile: file.optional().describe('A PEM file with the private key of `certFile`, without a passphrase.'),
    accept: z
      .array(z.int().min(200).max(599))
      .max(32)
      .default([])
      .describe(
        'Status codes besides 2xx that count as delivered. Google Apps Script needs `[302]`. A redirect is never followed.',
      ),
    timeoutSeconds: z
      .int()
      .min(1)
      .max(300)
      .default(15)
      .describe('The time limit for the DNS lookup, the connection and the response headers together.'),
    concurrency: z
      .int()
      .min(1)
      .max(1_000)
      .default(10)
      .describe('The maximum number of concurrent requests, over all push workers. Each of them sends at most 100.'),
    perSecond: z
      .number()
      .min(0.0001)
      .max(10_000)
      .optional()
      .describe(
        'The maximum number of requests per second, over all push workers. It can be a fraction. Unset: no limit.',
      ),
    perMinute: z
      .int()
      .min(1)
      .max(600_000)
      .optional()
      .describe(
        'The same limit per minute, in place of `perSecond`. With 12, there is one request every five seconds.',
      ),
    allow: z
      .array(ipRange)
      .max(16)
      .default([])
      .describe(
        'Private networks that the endpoint may be in, such as `10.2.0.0/16`. Only in files: for the console and the API, use the setting `PUSH_TARGETS`.',
      ),
  })
  .refine(
    (push) => push.as !== 'item' || push.body !== undefined || sendsNoBody(push) || push.secretFile !== undefined,
    {
      path: ['secretFile'],
      message: 'is missing; only "as": "original", the formats of chats and a push with body need none',
    },
  )
  .refine(({ as, appendPath }) => as === 'original' || appendPath !== true, {
    path: ['appendPath'],
    message: 'needs "as": "original"',
  })
  .refine(({ perSecond, perMinute }) => perSecond === undefined || perMinute === undefined, {
    path: ['perMinute'],
    message: 'cannot be combined with perSecond; remove one of them',
  })
  .refine(({ url, urlFile }) => (url === undefined) !== (urlFile === undefined), 'needs either url or urlFile')
  .refine(
    ({ certFile, keyFile }) => (certFile === undefined) === (keyFile === undefined),
    'needs both certFile and keyFile; they can name the same file',
  )
  .refine(({ authorizationFile, headerFiles, headers = {} }) => {
    const names = [
      ...Object.keys(headers),
      ...Object.keys(headerFiles),
      ...(authorizationFile === undefined ? [] : ['authorization']),
    ];
    return new Set(names.map((name) => name.toLowerCase())).size === names.length;
  }, 'names a header twice, in headers, headerFiles or authorizationFile')
  .refine(
    (push) =>
      push.oauth2 === undefined ||
      (push.authorizationFile === undefined &&
        !Object.keys({ ...push.headers, ...push.headerFiles }).some((name) => /^authorization$/i.test(name))),
    {
      path: ['oauth2'],
      message: 'sets the header Authorization itself; remove the other Authorization of this push first',
    },
  )
  .superRefine(checkRequest);

export type PushTarget = z.output<typeof pushTarget>;
