// What the sources file may contain.
import { z } from 'zod';
import { readBy, writtenAs } from '../access/json-file.ts';
import { ANONYMOUS, clientName } from '../access/key-file.ts';
import { type FieldSelector, HEADER_NAME } from '../items/field-selector.ts';
import { pathOf } from '../items/json/json-pointer.ts';
import { keyPlace } from './dedup-key.ts';
import { Preset, SENDER_NAMES, withKnownEntry } from './known-entries.ts';
import { addressCheck, response } from './response-schema.ts';
import { placeIn, templateOf } from './signing/template.ts';

export const MAX_SOURCES = 200;

const headerName = readBy((text) => (HEADER_NAME.test(text) ? text.toLowerCase() : null), 'the name of a header');
const UNITS = { s: 1_000, m: 60_000, h: 3_600_000, d: 86_400_000 };
const durationMs = (text: string): number | null => {
  const [, count, unit] = /^([1-9]\d{0,3})([smhd])$/.exec(text) ?? [];
  return unit === undefined ? null : Number(count) * UNITS[unit as keyof typeof UNITS];
};
const secretFile = z.string().min(1);
const tokenPlace = (text: string) => {
  const place = placeIn(text);
  return place?.place === 'body' ? null : place;
};
const itemsPath = (text: string) => (text === 'none' ? text : text.startsWith('body:') ? pathOf(text.slice(5)) : null);
const place = readBy(placeIn, 'like header:x-signature or body:/signature');

const signature = {
  secretFile,
  /** The header of the signature, or another place. */
  header: headerName.optional(),
  in: place.optional(),
  prefix: z.string().max(100).default(''),
  encoding: z.enum(['hex', 'base64']),
  algorithm: z.enum(['sha1', 'sha256', 'sha512']).default('sha256'),
  signs: readBy(
    (text) => (text.length <= 1_000 ? templateOf(text) : null),
    'like {header:x-timestamp}.{body}',
  ).optional(),
  url: z.url({ protocol: /^https?$/ }).optional(),
  tolerance: readBy(durationMs, 'a duration like 5m').optional(),
};
const hasPlace = ({ header, in: at }: { header?: string | undefined; in?: FieldSelector | undefined }): boolean =>
  (header === undefined) !== (at === undefined);
const ONE_PLACE = 'needs either header or in, where the signature is';

const verify = z.discriminatedUnion(
  'scheme',
  [
    z.strictObject({ scheme: z.enum(['standard-webhooks', 'microsoft-graph']), secretFile }),
    z
      .strictObject({
        scheme: z.literal('hmac'),
        ...signature,
        secretEncoding: z.enum(['text', 'hex', 'base64']).default('text'),
      })
      .refine(hasPlace, ONE_PLACE),
    z.strictObject({ scheme: z.literal('public-key'), ...signature }).refine(hasPlace, ONE_PLACE),
    z.strictObject({ scheme: z.literal('basic'), secretFile }),
    z.strictObject({
      scheme: z.literal('token'),
      secretFile,
      in: readBy(tokenPlace, 'like query:token or header:x-token'),
    }),
    z.strictObject({ scheme: z.literal('none') }),
  ],
  {
    error: ({ input }) =>
      typeof input === 'object'
        ? `must be hmac, public-key, basic, token, none, or one of these senders: ${SENDER_NAMES.join(', ')}`
        : undefined,
  },
);
export type Verify = z.output<typeof verify>;

/** A well-known sender needs only its secret, and can have any member of its scheme. */
const writtenVerify = z.union([z.literal('none'), verify, z.looseObject({ scheme: z.enum(SENDER_NAMES), secretFile })]);

const source = z.strictObject({
  space: clientName.optional(),
  dedupKey: z
    .union([z.string(), z.array(z.string())], 'must be a text or a list of texts')
    .transform((given) => [given].flat())
    .pipe(
      z
        .array(readBy(keyPlace, 'delivery, body, path, or like body:/order/id, header:x-request-id or query:id'))
        .min(1)
        .max(8),
    )
    .optional(),
  ignore: z.array(readBy(pathOf, 'a JSON pointer like /sentAt')).min(1).max(32).optional(),
  headers: z.array(headerName).max(16).optional(),
  parameters: z.array(z.string().min(1).max(100)).max(16).optional(),
  items: readBy(itemsPath, 'like body:/* or body:/events, or none').optional(),
  hold: z.boolean().optional(),
  keepRejected: z.boolean().optional(),
  response: response.optional(),
  checks: z.array(addressCheck).max(16).optional(),
  timeout: readBy(durationMs, 'a duration like 10s').optional(),
  expectEvery: readBy(durationMs, 'a duration like 1h').optional(),
  echo: z
    .union([
      place.transform((from) => ({ from, to: undefined })),
      z.strictObject({ from: place, to: place.optional() }),
    ])
    .optional(),
  verify: writtenAs(
    writtenVerify,
    z.preprocess((given) => (given === 'none' ? { scheme: 'none' } : given), verify),
  ).optional(),
  preset: z.instanceof(Preset, { error: 'is not a member of a source' }).optional(),
});
export type SourceEntry = z.output<typeof source>;

export const sourceFile = z.strictObject({
  sources: z
    .record(
      // Its events would be compared with the items of all clients without a key.
      clientName.refine((name) => name !== ANONYMOUS, `must not be ${ANONYMOUS}`),
      z.preprocess(withKnownEntry, source),
    )
    .refine((sources) => Object.keys(sources).length <= MAX_SOURCES, `must be at most ${MAX_SOURCES}`),
});
