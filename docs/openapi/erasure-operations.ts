// The status of an erasure in the OpenAPI document.
import type { ZodOpenApiPathsObject } from 'zod-openapi';
import { status } from '../../src/http/routes/contract/erasure-schemas.ts';
import { erasureQuery } from '../../src/http/routes/items/erasure-route.ts';
import { problemResponses } from './problem-responses.ts';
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

export const erasureOperations: ZodOpenApiPathsObject = {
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
