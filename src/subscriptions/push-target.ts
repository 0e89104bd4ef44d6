// The receiver of a subscription, in the subscriptions file.
import { isIP } from 'node:net';
import { z } from 'zod';
import { readBy } from '../access/json-file.ts';

const SECRET_PARAMETER = /(token|key|secret|pass(word|wd|phrase)?|auth(orization)?|sig(nature)?)$/i;
/** The push workers set these. */
const OWN_HEADER =
  /^(host|connection|content-length|transfer-encoding|upgrade|expect|te|trailer|keep-alive|webhook-(id|timestamp|signature)|item-integration-(push|id))$/i;
const HEADER_NAME = /^[\w.-]{1,100}$/;
const MAX_HEADERS = 16;

/** The forms in which a push writes notices for people. */
export const CHAT_FORMATS = ['slack', 'discord', 'teams', 'text'] as const;
export type ChatFormat = (typeof CHAT_FORMATS)[number];
export const isChatFormat = (as: string | undefined): as is ChatFormat => CHAT_FORMATS.some((one) => one === as);

/** An http:// or https:// address. Returns null for any other text. */
export function addressIn(text: string): URL | null {
  const url = URL.parse(text);
  return url !== null && ['https:', 'http:'].includes(url.protocol) ? url : null;
}

/** An address without secrets, because more people read the file than its secrets. */
function addressWithoutSecret(text: string): URL | null {
  const url = addressIn(text);
  if (url === null || url.username !== '' || url.password !== '') return null;
  return [...url.searchParams.keys()].some((name) => SECRET_PARAMETER.test(name)) ? null : url;
}

/** `10.2.0.0/16` or one address. */
export function rangeIn(text: string): readonly [address: string, bits: number] | null {
  const [, address = '', bits] = /^([^/%]+)(?:\/(\d{1,3}))?$/.exec(text) ?? [];
  const most = isIP(address) === 6 ? 128 : 32;
  const prefix = bits === undefined ? most : Number(bits);
  return isIP(address) === 0 || prefix > most ? null : [address, prefix];
}

const file = z.string().min(1);
const headerName = z
  .string()
  .regex(HEADER_NAME, 'must be the name of a header')
  .refine((name) => !OWN_HEADER.test(name), 'is a header that the service sets');

export const pushTarget = z
  .strictObject({
    url: readBy(
      addressWithoutSecret,
      'an https:// address without user, password or token; put such an address into a file, and name it in urlFile',
    ).optional(),
    /** Contains the address, if that has a secret in it. */
    urlFile: file.optional(),
    /** The item as JSON, the request that it came with, or a notice as a message. */
    as: z.enum(['item', 'original', ...CHAT_FORMATS]).default('item'),
    /** Adds the sub-path of a webhook to the address. Not by default, because whoever posts it chooses that path. */
    appendPath: z.boolean().optional(),
    /** Signs the requests (Standard Webhooks). Original requests have the signature of their sender, and need none. */
    secretFile: file.optional(),
    /** The text of the header Authorization. */
    authorizationFile: file.optional(),
    /** The text of further headers, by their names. */
    headerFiles: z
      .record(headerName, file)
      .refine((given) => Object.keys(given).length <= MAX_HEADERS, `must be at most ${MAX_HEADERS}`)
      .default({}),
    /** The CAs that are trusted instead of the public ones. */
    caFile: file.optional(),
    /** The client certificate and its key. */
    certFile: file.optional(),
    keyFile: file.optional(),
    /** Statuses besides 2xx that mean done. */
    accept: z.array(z.int().min(200).max(599)).max(32).default([]),
    timeoutSeconds: z.int().min(1).max(300).default(15),
    /** Requests at the same time, over all processes. */
    concurrency: z.int().min(1).max(100).default(10),
    /** Requests per second, over all processes. */
    perSecond: z.int().min(1).max(10_000).optional(),
    /** Private networks that the receiver may be in. */
    allow: z.array(readBy(rangeIn, 'an address or a range like 10.2.0.0/16')).max(16).default([]),
  })
  .refine(({ as, secretFile }) => as !== 'item' || secretFile !== undefined, {
    path: ['secretFile'],
    message: 'is missing; only "as": "original" and the formats of notices need none',
  })
  .refine(({ as, appendPath }) => as === 'original' || appendPath !== true, {
    path: ['appendPath'],
    message: 'needs "as": "original"',
  })
  .refine(({ url, urlFile }) => (url === undefined) !== (urlFile === undefined), 'needs either url or urlFile')
  .refine(
    ({ certFile, keyFile }) => (certFile === undefined) === (keyFile === undefined),
    'needs both certFile and keyFile; they can name the same file',
  )
  .refine(({ authorizationFile, headerFiles }) => {
    const names = [...Object.keys(headerFiles), ...(authorizationFile === undefined ? [] : ['authorization'])];
    return new Set(names.map((name) => name.toLowerCase())).size === names.length;
  }, 'names a header twice, in headerFiles or authorizationFile');

export type PushTarget = z.output<typeof pushTarget>;
