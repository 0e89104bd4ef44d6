// The erasure of many items and of a client's history, and the status of an erasure, in the OpenAPI document.
import type { ZodOpenApiPathsObject } from 'zod-openapi';
import { z } from 'zod';
import { erasedItems, status } from '../../src/http/routes/contract/erasure-schemas.ts';
import { pascalCase, problemWith } from '../../src/http/routes/contract/problem-schemas.ts';
import { eraseBody } from '../../src/http/routes/items/erase-routes.ts';
import { erasureQuery } from '../../src/http/routes/items/erasure-route.ts';
import { jsonOf } from './examples.ts';
import { headersOf } from './headers.ts';
import { BODY_CODES } from './item-operations.ts';
import { problemResponses, responsesOf } from './problem-responses.ts';
import { header, ok } from './subscription-operations.ts';

const STATUS = {
  at: '2025-11-21T08:00:10.000Z',
  checkedAt: '2025-11-21T08:05:00.000Z',
  space: null,
  isComplete: false,
  locations: [
    { kind: 'archive', name: null, state: 'done', detail: 'Its files no longer have the erased events.', dueAt: null },
    {
      kind: 'redis-node',
      name: 'redis-1:6379',
      state: 'pending',
      detail: 'The bytes are on disk until the next daily rewrite of the files.',
      dueAt: '2025-11-22T08:00:10.000Z',
    },
  ],
};

const IDS = ['1763712000000-0-7', '1763712000412-0-3'];
const FAILURE_CODES = ['store-unavailable', 'not-replicated', 'overloaded', 'draining', 'storage-full'] as const;
const ERASE_PROBLEMS = responsesOf([...BODY_CODES, ...FAILURE_CODES], {
  name: 'Erase',
  schemas: Object.fromEntries(
    FAILURE_CODES.map((code) => [
      code,
      problemWith(code, `Erase${pascalCase(code)}Problem`, erasedItems.partial().shape),
    ]),
  ),
});

export const erasureOperations: ZodOpenApiPathsObject = {
  '/v1/items/erase': {
    post: {
      operationId: 'eraseItems',
      tags: ['items'],
      summary: 'Erase many items',
      description:
        'Erases each item as `DELETE /v1/items/{id}` does. A 503 can have `erased` and `absent`, too: repeat the request with the other ids, whose items may or may not be erased.',
      requestParams: { header },
      requestBody: { required: true, content: jsonOf(eraseBody, { two: { ids: IDS } }) },
      responses: {
        200: ok('None of the items exists any more.', erasedItems, { erased: IDS.slice(0, 1), absent: IDS.slice(1) }),
        ...ERASE_PROBLEMS,
      },
    },
  },
  '/v1/clients/{client}/history': {
    delete: {
      operationId: 'eraseClientHistory',
      tags: ['items'],
      summary: 'Erase the rejections and counts of a client',
      description:
        'Also those of a webhook source with this name, and also if the client has no API key any more. Its items stay. It needs the scopes `items:delete` and `items:read`.',
      requestParams: { path: z.object({ client: z.string().meta({ example: 'acme' }) }), header },
      responses: {
        204: { description: 'Erased, or there were none.', headers: headersOf([]) },
        ...problemResponses('not-found', 'store-unavailable', 'not-replicated', 'draining'),
      },
    },
  },
  '/v1/erasure': {
    get: {
      operationId: 'getErasureStatus',
      tags: ['items'],
      summary: 'Where erased items may still be',
      description:
        'Ask without `at` after your last erasure, and later with the `at` of that response. It needs the scope `items:delete`. The service stores nothing about the request.',
      requestParams: { header, query: erasureQuery },
      responses: {
        200: ok('The state of each location.', status, STATUS),
        ...problemResponses('validation-failed', 'store-unavailable', 'draining'),
      },
    },
  },
};
