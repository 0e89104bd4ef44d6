// Schemas of stored sources and subscriptions.
import { z } from 'zod';
import { ENTRY_PROBLEMS } from '../../../features/setup/open-entry.ts';
import { ACTIONS, KINDS } from '../../../features/setup/stored-entry.ts';
import { count, text, time, nextPage } from './common-schemas.ts';

export const definition = z.record(z.string(), z.unknown()).meta({
  description:
    'The entry as sources.json or subscriptions.json has it, without `push.allow` and the fields that name files. At most 64 KiB.',
});

const fields = {
  kind: z.enum(KINDS),
  name: z.string(),
  origin: z.enum(['stored', 'file']).meta({ description: 'Entries of files are read-only.' }),
  entry: definition,
  etag: text('For If-Match; also in the header ETag. This and the next three are null for a file.').nullable(),
  changedAt: time.nullable(),
  changedBy: text('The client of the API key; `anonymous` without API keys.').nullable(),
  secrets: z
    .strictObject({
      count: count('The secrets that verify a source, or sign a push.'),
      urlOrigin: text('The protocol and host of a secret URL.').nullable(),
      hasAuthorization: z.boolean(),
      headerNames: z.array(z.string()),
      hasClientSecret: z.literal(true).optional().meta({ description: 'Only if it has one, for `push.oauth2`.' }),
    })
    .nullable(),
  problem: z
    .strictObject({ code: z.enum(ENTRY_PROBLEMS), detail: text('Why it does not work, and what to do.') })
    .nullable(),
};
const verificationTokens = z
  .array(z.strictObject({ token: z.string(), at: time, address: text('The IP address that posted it.') }))
  .optional()
  .meta({
    description:
      'Only for a source that has got a handshake of Notion within a day: their tokens, newest first. Anybody can post one.',
  });
export const entry = z.strictObject({ ...fields, verificationTokens }).meta({ id: 'SetupEntry' });
export const result = z
  .strictObject({
    ...fields,
    outcome: z.enum(['created', 'changed', 'unchanged', 'deleted']),
    dryRun: z.boolean(),
    warnings: z.array(z.string()).meta({ description: 'How the change could lose or double events.' }),
    generatedSecret: text('A signing secret that the service has made. No later response has it.').nullable(),
  })
  .meta({ id: 'SetupResult' });

export const testEvent = z
  .strictObject({ id: text('Of the item.').nullable(), type: text('The type of the event.') })
  .meta({ id: 'TestEvent' });

export const list = z.strictObject({
  available: z.boolean(),
  unavailable: z
    .strictObject({ reason: z.enum(['no-key', 'not-local']), detail: text('Why, and what to do.') })
    .nullable()
    .meta({ description: 'With `not-local`, the lists are empty.' }),
  problems: z.array(z.string()),
  sources: z.array(entry),
  subscriptions: z.array(entry),
  senders: z.array(z.string()).meta({ description: 'The senders with a preset, which `verify.scheme` can name.' }),
});

const change = z.strictObject({
  id: z.string(),
  at: time,
  by: z.string(),
  keyId: z.string().nullable(),
  kind: z.enum(KINDS),
  name: z.string(),
  action: z.enum(ACTIONS),
  before: definition.nullable(),
  after: definition.nullable(),
});

export const historyPage = z.strictObject({ changes: z.array(change), ...nextPage(z.string()) });

export const rekeyed = z.strictObject({
  rekeyed: count('The entries that had an earlier encryption key.'),
  locked: z.array(z.string()).meta({ description: 'Those that no encryption key decrypts, like `sources/shop`.' }),
});

export const sealed = z.strictObject({ version: z.string(), records: z.array(z.looseObject({})).nullable() });
