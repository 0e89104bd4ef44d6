// Operations for webhooks of senders that cannot be changed, and for the requests that items came with.
import { z } from 'zod';
import type { ZodOpenApiPathsObject, ZodOpenApiResponseObject } from 'zod-openapi';
import { itemId } from '../../src/http/routes/contract/item-schemas.ts';
import {
  delivered,
  deliveredItems,
  forEventGrid,
  forOthers,
  forZoom,
  held,
  request,
} from '../../src/http/routes/contract/webhook-schemas.ts';
import { ITEM, jsonOf } from './examples.ts';
import { headersOf, REQUEST_HEADERS } from './headers.ts';
import { NOT_MODIFIED } from './item-operations.ts';
import { problemResponses, responseOf } from './problem-responses.ts';

const requestParams = {
  path: z.object({ source: z.string().meta({ description: 'The name of the source in the sources file.' }) }),
  header: z.object({ 'X-Request-Id': REQUEST_HEADERS['X-Request-Id'] }),
};

const ownText = { 'text/plain': { schema: z.string() }, 'text/xml': { schema: z.string() } };

const { id: _id, ...unauthorized } = responseOf(['unauthorized']);

const responses = {
  201: {
    description: 'Saved. A source can also ask for this status with a body of its own.',
    headers: headersOf([], ['Location']),
    content: jsonOf(z.union([delivered, deliveredItems]), { delivered: { id: ITEM.id, isDuplicate: false } }),
  },
  200: {
    description: 'Saved earlier, or held. Or the response that the sender expects.',
    headers: headersOf([], ['Location']),
    content: {
      ...jsonOf(z.union([delivered, deliveredItems, held, forZoom, forEventGrid, forOthers]), {
        delivered: { id: ITEM.id, isDuplicate: true },
        held: { isHeld: true },
      }),
      ...ownText,
    },
  },
  202: {
    description: 'Like 200, if the source asks for this status.',
    headers: headersOf([], ['Location']),
    content: { 'application/json': { schema: forOthers }, ...ownText },
  },
  204: { description: 'Like 200, if the source asks for this status.', headers: headersOf([], ['Location']) },
  401: {
    ...unauthorized,
    description: `${unauthorized.description}\n\nXero gets an empty text, because it accepts no body.`,
    content: { ...unauthorized.content, 'text/plain': { schema: z.string() } },
  },
  ...problemResponses(
    'not-found',
    'payload-too-large',
    'unsupported-media-type',
    'store-unavailable',
    'not-replicated',
    'draining',
    'secrets-locked',
    'storage-full',
  ),
};

const delivering = {
  tags: ['sources'],
  requestParams,
  requestBody: { required: false, content: { '*/*': { schema: z.unknown() } } },
  responses,
};
const LIKE_POST = 'For senders that use this method. It is treated like POST.';

const reading = (found: ZodOpenApiResponseObject) => ({
  tags: ['items'],
  requestParams: {
    path: z.object({ id: itemId }),
    header: z.object({
      'X-Request-Id': REQUEST_HEADERS['X-Request-Id'],
      'If-None-Match': REQUEST_HEADERS['If-None-Match'],
    }),
  },
  responses: {
    200: { headers: headersOf(['ETag', 'Cache-Control']), ...found },
    304: { ...NOT_MODIFIED, headers: found.headers ?? NOT_MODIFIED.headers },
    ...problemResponses('item-not-found', 'content-expired', 'store-unavailable'),
  },
});

export const sourceOperations: ZodOpenApiPathsObject = {
  '/v1/sources/{source}': {
    post: {
      operationId: 'deliver',
      summary: 'Deliver an event',
      description:
        'Accepts any body, such as JSON, a form or XML. Without a body, the query is the event, unless the sender signs only the body. The sources file defines the deduplication key and the required signature, password or token. Without these, an API key may be required.\n\nWith every method, a path of up to 1,000 characters can follow the name of the source, such as `/v1/sources/shop/orders/paid`. It is kept with the item. The other operations below a source have priority.',
      ...delivering,
    },
    put: { operationId: 'deliverByPut', summary: 'Deliver an event with PUT', description: LIKE_POST, ...delivering },
    patch: {
      operationId: 'deliverByPatch',
      summary: 'Deliver an event with PATCH',
      description: LIKE_POST,
      ...delivering,
    },
    get: {
      operationId: 'deliverInQuery',
      tags: ['sources'],
      summary: 'Deliver an event in the query, or verify the URL',
      description:
        'For senders that can only use GET. The query is saved like a form, without the token. Nothing is saved if there are no further parameters, because some senders verify a URL first, or if the signature of the sender does not cover the URL. Such a request is listed among the verification handshakes (`checks`) of the source. With a signature or a body, it gets 400.',
      requestParams,
      responses,
    },
  },
  '/v1/items/{id}/original': {
    get: {
      operationId: 'getOriginalBody',
      summary: 'Read the body that an item came with',
      description:
        'The body of its webhook byte for byte, also if it was compressed. If the webhook had several items, the body without the others. For other items, the content.',
      ...reading({
        description: 'The bytes, as an attachment that no browser runs. `/v1/items/{id}/request` has their true type.',
        headers: headersOf(['ETag', 'Cache-Control', 'Content-Disposition']),
        content: { 'application/octet-stream': { schema: z.unknown() } },
      }),
    },
  },
  '/v1/items/{id}/request': {
    get: {
      operationId: 'getOriginalRequest',
      summary: 'Read the method, query and headers that an item came with',
      ...reading({
        description: 'The request without its body.',
        content: { 'application/json': { schema: request } },
      }),
    },
  },
};
