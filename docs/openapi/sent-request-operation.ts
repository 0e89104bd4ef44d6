// The operation that shows what a push has sent.
import type { ZodOpenApiPathsObject } from 'zod-openapi';
import { sentRequest } from '../../src/http/routes/contract/history-schemas.ts';
import { itemId } from '../../src/http/routes/contract/item-schemas.ts';
import { sentRequestQuery } from '../../src/http/routes/subscriptions/sent-request-route.ts';
import { HIDDEN } from '../../src/features/push-request/written-secrets.ts';
import { ITEM } from './examples.ts';
import { problemResponses } from './problem-responses.ts';
import { inSubscription, ok, READ_CODES } from './subscription-operations.ts';

const SENT_REQUEST = {
  configuration: 'same',
  request: {
    method: 'PUT',
    url: 'https://billing.example.com/orders/4711',
    headers: [
      { name: 'content-type', value: 'application/json' },
      { name: 'webhook-id', value: ITEM.id },
      { name: 'authorization', value: HIDDEN },
    ],
    body: '{"paid":true}',
  },
  error: null,
  notes: [],
};

export const sentRequestOperation: ZodOpenApiPathsObject = {
  '/v1/subscriptions/{name}/requests/{id}': {
    get: {
      operationId: 'getSentRequest',
      tags: ['subscriptions'],
      summary: 'What a push has sent for an item',
      description:
        'Requests are not stored. The service makes this one again from the item and the configuration, and sends nothing. The body and the headers from the configuration are shown only with the scope `setup`.',
      requestParams: { ...inSubscription, path: inSubscription.path.extend({ id: itemId }), query: sentRequestQuery },
      responses: {
        200: ok('The request of the attempt.', sentRequest, SENT_REQUEST),
        ...problemResponses(...READ_CODES, 'item-not-found', 'content-expired', 'validation-failed'),
      },
    },
  },
};
