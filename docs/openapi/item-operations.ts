// The operations on single items: save, read, list, look up, erase.
import type { ZodOpenApiPathsObject } from 'zod-openapi';
import { z } from 'zod';
import {
  contentDiffers,
  expiredItem,
  item,
  itemId,
  itemPage,
  lookupResult,
  outdated,
  versionPage,
} from '../../src/http/routes/contract/item-schemas.ts';
import { lookupExpired, lookupMiss, warnings } from '../../src/http/routes/contract/problem-schemas.ts';
import { keyOnly, newItem } from '../../src/http/routes/items/item-body.ts';
import { historyQuery, objectQuery, objectsQuery } from '../../src/http/routes/items/object-routes.ts';
import { listQuery, lookupQuery } from '../../src/http/server/request/queries.ts';
import type { ProblemCode } from '../../src/http/server/response/problems.ts';
import { CURSOR, IDENTITY, ITEM, jsonOf, OTHER_ITEM } from './examples.ts';
import { headersOf, LENIENT, prefer, RANDOM_KEY, REQUEST_HEADERS } from './headers.ts';
import { problemResponses } from './problem-responses.ts';

export const BODY_CODES = [
  'malformed-json',
  'payload-too-large',
  'unsupported-media-type',
  'validation-failed',
] as const satisfies readonly ProblemCode[];
const SAVE_CODES = [
  'store-unavailable',
  'not-replicated',
  'draining',
  'storage-full',
] as const satisfies readonly ProblemCode[];

const { 'X-Request-Id': requestId, 'If-None-Match': ifNoneMatch, 'Idempotency-Key': key } = REQUEST_HEADERS;
export const NOT_MODIFIED = {
  description: 'Not changed since the ETag in If-None-Match.',
  headers: headersOf(['ETag', 'Cache-Control']),
};
const POSTED = {
  required: true,
  content: jsonOf(newItem, { string: { content: ITEM.content }, json: { content: OTHER_ITEM.content } }),
};

/** A problem that also says what the content is compared by. */
const lookupProblem = (code: ProblemCode, description: string, schema: z.ZodType) => ({
  description: `\`${code}\`: ${description}`,
  headers: headersOf([]),
  content: { 'application/problem+json': { schema } },
});

const VERSION = { ...ITEM, versionOf: 'SKU-1', versionNumber: 1 };
const READ_HEADERS = z.object({ 'X-Request-Id': requestId, 'If-None-Match': ifNoneMatch });
const VERSION_PAGE = {
  200: {
    description: 'A page of versions. It can be short or empty, and still have a next one.',
    headers: headersOf(['ETag', 'Cache-Control']),
    content: jsonOf(versionPage, { last: { items: [VERSION], nextCursor: null } }),
  },
  304: NOT_MODIFIED,
  ...problemResponses('validation-failed', 'store-unavailable'),
};

const objectOperations: ZodOpenApiPathsObject = {
  '/v1/objects': {
    get: {
      operationId: 'listObjects',
      tags: ['items'],
      summary: 'List the newest version of each object',
      description:
        'The objects of one source, in no useful order. If you follow the cursors, you get each object that existed all the time, once.',
      requestParams: { query: objectsQuery, header: READ_HEADERS },
      responses: VERSION_PAGE,
    },
  },
  '/v1/objects/newest': {
    get: {
      operationId: 'getNewestVersion',
      tags: ['items'],
      summary: 'Read the newest version of an object',
      requestParams: { query: objectQuery, header: READ_HEADERS },
      responses: {
        200: {
          description: 'The item.',
          headers: headersOf(['ETag', 'Cache-Control']),
          content: jsonOf(item, { item: VERSION }),
        },
        304: NOT_MODIFIED,
        ...problemResponses('validation-failed', 'item-not-found', 'content-expired', 'store-unavailable'),
      },
    },
  },
  '/v1/objects/history': {
    get: {
      operationId: 'listVersions',
      tags: ['items'],
      summary: 'List the versions of an object',
      description:
        'The newest comes first. Erased versions are missing, and the list ends with the first whose content has expired.',
      requestParams: { query: historyQuery, header: READ_HEADERS },
      responses: VERSION_PAGE,
    },
  },
};

export const itemOperations: ZodOpenApiPathsObject = {
  '/v1/items': {
    post: {
      operationId: 'saveItem',
      tags: ['items'],
      summary: 'Save an item',
      description:
        'Saves the item unless it exists. After a 201 or a 409 `duplicate-item`, the item is on every replica that could become master.',
      requestParams: {
        header: z.object({ 'X-Request-Id': requestId, 'Idempotency-Key': key, Prefer: prefer(LENIENT, RANDOM_KEY) }),
      },
      requestBody: POSTED,
      responses: {
        201: {
          description: 'Saved by this request, or by an earlier one with the same Idempotency-Key.',
          headers: headersOf(['Location', 'ETag'], ['Idempotent-Replayed']),
          content: jsonOf(z.union([item, item.extend({ contentDiffers, warnings })]), { saved: ITEM }),
        },
        200: {
          description: 'A duplicate, with `Prefer: handling=lenient`. Returns the original item.',
          headers: headersOf(['Location', 'ETag', 'Preference-Applied']),
          content: jsonOf(
            z.union([item.extend({ contentDiffers, outdated }), expiredItem.extend({ contentDiffers, outdated })]),
            { original: ITEM },
          ),
        },
        ...problemResponses(
          ...BODY_CODES,
          ...SAVE_CODES,
          'duplicate-item',
          'save-in-progress',
          'idempotency-key-reused',
        ),
      },
    },
    get: {
      operationId: 'listItems',
      tags: ['items'],
      summary: 'List items',
      description:
        'Lists items in the order in which they were saved. If you follow the cursors, you get each item once, even while others are saved. To process items, use the feed: a page can show an item that a failover removes.',
      requestParams: {
        query: listQuery,
        header: z.object({ 'X-Request-Id': requestId, 'If-None-Match': ifNoneMatch }),
      },
      responses: {
        200: {
          description: 'A page of items.',
          headers: headersOf(['ETag', 'Cache-Control'], ['Link']),
          content: jsonOf(itemPage, {
            first: { items: [ITEM, OTHER_ITEM], nextCursor: CURSOR },
            last: { items: [OTHER_ITEM], nextCursor: null },
          }),
        },
        304: NOT_MODIFIED,
        ...problemResponses('validation-failed', 'store-unavailable'),
      },
    },
  },
  '/v1/items/{id}': {
    get: {
      operationId: 'getItem',
      tags: ['items'],
      summary: 'Read an item',
      requestParams: {
        path: z.object({ id: itemId }),
        header: z.object({ 'X-Request-Id': requestId, 'If-None-Match': ifNoneMatch }),
      },
      responses: {
        200: {
          description: 'The item.',
          headers: headersOf(['ETag', 'Cache-Control']),
          content: jsonOf(item, { item: ITEM }),
        },
        304: NOT_MODIFIED,
        ...problemResponses('item-not-found', 'content-expired', 'store-unavailable'),
      },
    },
    delete: {
      operationId: 'eraseItem',
      tags: ['items'],
      summary: 'Erase an item',
      description: 'Erases the item on all replicas. The same item can then be saved again.',
      requestParams: { path: z.object({ id: itemId }), header: z.object({ 'X-Request-Id': requestId }) },
      responses: {
        204: { description: 'Erased.', headers: headersOf([]) },
        ...problemResponses('item-not-found', 'store-unavailable', 'not-replicated', 'draining'),
      },
    },
  },
  '/v1/items/lookup': {
    post: {
      operationId: 'lookUpItem',
      tags: ['items'],
      summary: 'Look up an item by its content or deduplication key',
      description:
        'Tells whether a save would be a duplicate, and what the service compares. With only a `dedupKey`, the response has only the item. Saves nothing.',
      requestParams: { query: lookupQuery, header: z.object({ 'X-Request-Id': requestId }) },
      requestBody: {
        required: true,
        content: jsonOf(z.union([newItem, keyOnly]), {
          content: { content: ITEM.content },
          key: { dedupKey: 'order 17' },
        }),
      },
      responses: {
        200: {
          description: 'The item exists. Unless it is a webhook, a save would be its duplicate.',
          headers: headersOf([]),
          content: jsonOf(z.union([lookupResult, z.strictObject({ item })]), { found: { item: ITEM, ...IDENTITY } }),
        },
        ...problemResponses(...BODY_CODES, 'store-unavailable'),
        404: lookupProblem('item-not-found', 'The item does not exist, so a save would create it.', lookupMiss),
        410: lookupProblem('content-expired', 'The item exists, and its content has expired.', lookupExpired),
      },
    },
  },
  ...objectOperations,
};
