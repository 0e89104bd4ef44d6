// Operations that create and change sources and subscriptions.
import { z } from 'zod';
import type { ZodOpenApiOperationObject, ZodOpenApiPathsObject } from 'zod-openapi';
import { text } from '../../src/http/routes/contract/common-schemas.ts';
import {
  definition,
  entry,
  historyPage,
  list,
  rekeyed,
  result,
  sealed,
  testEvent,
} from '../../src/http/routes/contract/setup-schemas.ts';
import { sealedQuery } from '../../src/http/routes/setup/sealed-route.ts';
import { changeQuery, historyQuery } from '../../src/http/routes/setup/setup-routes.ts';
import { newSecrets } from '../../src/features/setup/next-secrets.ts';
import type { Kind } from '../../src/features/setup/stored-entry.ts';
import { TEST_TYPE } from '../../src/features/sources/test-event.ts';
import { ITEM, jsonOf } from './examples.ts';
import { headersOf } from './headers.ts';
import { BODY_CODES } from './item-operations.ts';
import { problemResponses } from './problem-responses.ts';
import { header, ok, READ_CODES } from './subscription-operations.ts';

const tags = ['setup'];
const WHO = 'Needs the scope `setup`. Without API keys, it works only at localhost.';
const AT = '2026-01-12T08:00:00.000Z';
const STORE_CODES = ['store-unavailable', 'not-replicated'] as const;
const CHANGE_CODES = [
  ...READ_CODES,
  ...STORE_CODES,
  'read-only-entry',
  'setup-key-missing',
  'precondition-failed',
] as const;

const DEFINITIONS = {
  sources: { verify: { scheme: 'stripe' } },
  subscriptions: { sources: ['stripe'], push: { url: 'https://shop.example/hooks/stripe' } },
};
const exampleOf = (kind: Kind) => ({
  kind,
  name: kind === 'sources' ? 'stripe' : 'shop',
  origin: 'stored',
  entry: DEFINITIONS[kind],
  etag: '"Zk3x9a1b7c2d4e5f"',
  changedAt: AT,
  changedBy: 'admin',
  secrets: { count: 1, urlOrigin: null, hasAuthorization: false, headerNames: [] },
  problem: null,
});

const path = z.object({ name: text('1 to 64 of a-z, 0-9, `_` and `-`. A source can also have a dot.') });
const changeParams = {
  path,
  query: changeQuery,
  header: header.extend({
    'If-Match': text('The ETag that the entry must still have.').optional(),
    'If-None-Match': text('With `*`, the entry must not exist.').optional(),
    'Idempotency-Key': text('Lets a retry within ten minutes get the response of its first attempt.').optional(),
  }),
};

const okWithEtag: typeof ok = (...described) => ({
  ...ok(...described),
  headers: headersOf(['Cache-Control'], ['ETag']),
});

const operation = (operationId: string, summary: string, description: string): Partial<ZodOpenApiOperationObject> => ({
  operationId,
  tags,
  summary,
  description: `${description} ${WHO}`,
  requestParams: changeParams,
});

const FORGET_AFTER =
  ' To set or shorten `forgetAfter`, an API key also needs the scope `items:delete`. A warning then says how many events it will erase.';

function operationsOf(kind: Kind, noun: string, deletion: string): ZodOpenApiPathsObject {
  const one = noun.toLowerCase();
  const changed = (description: string, outcome: string) =>
    okWithEtag(description, result, {
      ...exampleOf(kind),
      outcome,
      dryRun: false,
      warnings: [],
      generatedSecret: null,
    });
  return {
    [`/v1/setup/${kind}/{name}`]: {
      get: {
        ...operation(`get${noun}Setup`, `Read the configuration of a ${one}`, 'Never with its secrets.'),
        requestParams: { path, header },
        responses: { 200: okWithEtag('The entry.', entry, exampleOf(kind)), ...problemResponses(...READ_CODES) },
      },
      put: {
        ...operation(
          `put${noun}Setup`,
          `Create or change a ${one}`,
          'It is confirmed like an item, and in force everywhere within two seconds. Its secrets stay, unless a warning says otherwise.' +
            (kind === 'sources' ? FORGET_AFTER : ''),
        ),
        requestBody: { required: true, content: jsonOf(definition, { [one]: DEFINITIONS[kind] }) },
        responses: {
          200: changed('It is changed or was so already, or this is a dry run.', 'changed'),
          201: changed('It is created.', 'created'),
          ...problemResponses(...BODY_CODES, ...CHANGE_CODES),
        },
      },
      delete: {
        ...operation(`delete${noun}Setup`, `Delete a stored ${one}`, deletion),
        responses: {
          200: changed('It is deleted, or this is a dry run.', 'deleted'),
          ...problemResponses(...CHANGE_CODES, ...(kind === 'sources' ? [] : (['subscription-in-use'] as const))),
        },
      },
    },
    [`/v1/setup/${kind}/{name}/secrets`]: {
      put: {
        ...operation(
          `put${noun}Secrets`,
          `Set the secrets of a ${one}`,
          'What is left out stays. Null removes `url`, `authorization`, `headers` or `clientSecret`, and an empty list removes `secrets`.',
        ),
        requestBody: {
          required: true,
          content: jsonOf(newSecrets, {
            set: { secrets: ['whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw'] },
            endRotation: { keep: 1 },
          }),
        },
        responses: {
          200: changed('They are stored, or this is a dry run.', 'changed'),
          ...problemResponses(...BODY_CODES, ...CHANGE_CODES),
        },
      },
    },
  };
}

const CHANGE = { id: '1768204800000-0', at: AT, by: 'admin', keyId: 'k3x9a1b7c2d4', kind: 'sources', name: 'stripe' };

export const setupOperations: ZodOpenApiPathsObject = {
  '/v1/setup': {
    get: {
      operationId: 'listSetup',
      tags,
      summary: 'List all sources and subscriptions',
      description: `Also those of files. ${WHO}`,
      requestParams: { header },
      responses: {
        200: ok('The entries by name, and whether they can be changed from here.', list, {
          available: true,
          unavailable: null,
          problems: [],
          sources: [exampleOf('sources')],
          subscriptions: [exampleOf('subscriptions')],
          senders: ['github', 'stripe'],
        }),
        ...problemResponses('store-unavailable'),
      },
    },
  },
  ...operationsOf('sources', 'Source', 'Its items stay.'),
  ...operationsOf('subscriptions', 'Subscription', 'Its position and its waiting and parked items go with it.'),
  '/v1/setup/history': {
    get: {
      operationId: 'getSetupHistory',
      tags,
      summary: 'See who changed what',
      description: `The last 2,000 changes, newest first. Of secrets it says only that they changed. ${WHO}`,
      requestParams: { query: historyQuery, header },
      responses: {
        200: ok('One page.', historyPage, {
          changes: [{ ...CHANGE, action: 'created', before: null, after: DEFINITIONS.sources }],
          nextCursor: null,
          next: null,
        }),
        ...problemResponses('validation-failed', 'store-unavailable'),
      },
    },
  },
  '/v1/setup/sources/{name}/test': {
    post: {
      operationId: 'sendTestEvent',
      tags,
      summary: 'Send a signed test event',
      description: `Signs an event with the secret of the source, and verifies and saves it like a webhook. It becomes a real item, which subscriptions deliver. The source can be of a file. ${WHO}`,
      requestParams: { path: z.object({ name: z.string() }), header },
      responses: {
        200: ok('It is held until Redis is back.', testEvent, { id: null, type: TEST_TYPE }),
        201: ok('It is saved.', testEvent, { id: ITEM.id, type: TEST_TYPE }),
        ...problemResponses(...BODY_CODES, ...READ_CODES, 'cannot-sign', 'overloaded', 'storage-full'),
      },
    },
  },
  '/v1/setup/rekey': {
    post: {
      operationId: 'rekeySetup',
      tags,
      summary: 'Encrypt all secrets with the newest encryption key',
      description: `That is the last line of SETUP_KEY_FILE. ${WHO}`,
      requestParams: { header },
      responses: {
        200: ok('No secret needs an earlier encryption key, except those of `locked`.', rekeyed, {
          rekeyed: 2,
          locked: [],
        }),
        ...problemResponses(...BODY_CODES, ...STORE_CODES, 'setup-key-missing'),
      },
    },
  },
  '/v1/setup/sealed': {
    get: {
      operationId: 'getSealedSetup',
      tags,
      summary: 'Follow the configuration in Redis',
      description: 'Only for the push workers of the service. The secrets are encrypted.',
      requestParams: { query: sealedQuery, header },
      responses: {
        200: ok('`records` is null if nothing has changed within 15 s.', sealed, {
          version: '47DEQpj8HBSa-_TImW-5JCeuQeRkm5NMpJWZG3hSuFU',
          records: [],
        }),
        ...problemResponses('validation-failed', 'store-unavailable'),
      },
    },
  },
};
