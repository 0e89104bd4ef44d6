// The list of events and the search.
import { z } from 'zod';
import type { ZodOpenApiPathsObject } from 'zod-openapi';
import { event, eventPage, matches, searchPage } from '../../src/http/routes/contract/event-schemas.ts';
import { itemId } from '../../src/http/routes/contract/item-schemas.ts';
import { eventSearchBody, eventsQuery, matchesBody } from '../../src/http/routes/events/event-requests.ts';
import { CURSOR, ITEM, jsonOf } from './examples.ts';
import { headersOf, REQUEST_HEADERS } from './headers.ts';
import { BODY_CODES } from './item-operations.ts';
import { problemResponses } from './problem-responses.ts';

const header = z.object({ 'X-Request-Id': REQUEST_HEADERS['X-Request-Id'] });

const FAILURE = { status: 422, error: 'status 422', at: ITEM.createdAt, attempts: 1, nextAttemptAt: null };
const EVENT = {
  id: ITEM.id,
  createdAt: ITEM.createdAt,
  source: 'shop',
  type: 'orders/paid',
  dedupKey: 'b54557e4-bdd9-4b37-8a5f-bf7d70bcd043',
  sizeBytes: 8_872,
  preview: 'order_number: 4711 · email: jo@example.com · total_price: 59.90',
  isBinary: false,
  hasDifferingRepeat: false,
  deliveries: [{ subscription: 'billing', state: 'parked', outcome: null, isFailing: false, failure: FAILURE }],
};
const FOUND = { ...EVENT, snippet: { place: 'content', before: '"name":"#', text: '4711', after: '","note":null' } };
const PAGE = { nextCursor: CURSOR, reachedAt: ITEM.createdAt, unreadable: [] };
const LIMITED =
  'A request does limited work, so a page can have fewer events than `limit`, or none. Continue until `nextCursor` is null.';
const NO_STORE = headersOf(['Cache-Control']);

export const eventOperations: ZodOpenApiPathsObject = {
  '/v1/events': {
    get: {
      operationId: 'listEvents',
      tags: ['events'],
      summary: 'List events',
      description: `Lists items, newest first, with their type and their state in each subscription. ${LIMITED}`,
      requestParams: { query: eventsQuery, header },
      responses: {
        200: {
          description: 'A page of events.',
          headers: NO_STORE,
          content: jsonOf(eventPage, { first: { events: [EVENT], newerCursor: CURSOR, filteredBy: [], ...PAGE } }),
        },
        ...problemResponses('not-found', 'validation-failed', 'store-unavailable'),
      },
    },
  },
  '/v1/events/{id}': {
    get: {
      operationId: 'getEvent',
      tags: ['events'],
      summary: 'Get one row of the list',
      description: 'The content is at `/v1/items/{id}`.',
      requestParams: { path: z.object({ id: itemId }), header },
      responses: {
        200: { description: 'The event.', headers: NO_STORE, content: jsonOf(event, { parked: EVENT }) },
        ...problemResponses('item-not-found', 'content-expired', 'store-unavailable'),
      },
    },
  },
  '/v1/events/matches': {
    post: {
      operationId: 'tryFilter',
      tags: ['events'],
      summary: 'Try a filter on recent events',
      description:
        'Shows which recent events a subscription with this filter would take, and what a push with a body of its own would send for them. It looks at the newest 1,000 events, or as many as it can read in two seconds, and changes nothing.',
      requestParams: { header },
      requestBody: {
        required: true,
        content: jsonOf(matchesBody, {
          paid: { sources: ['shop'], where: { 'header:x-shopify-topic': 'orders/paid' } },
        }),
      },
      responses: {
        200: {
          description: 'What the filter takes, and what it leaves out.',
          headers: NO_STORE,
          content: jsonOf(matches, {
            one: { examined: 1, matching: 1, taken: [EVENT], leftOut: [], reachedAt: null, warnings: [] },
          }),
        },
        ...problemResponses(...BODY_CODES, 'store-unavailable'),
      },
    },
  },
  '/v1/events/search': {
    post: {
      operationId: 'searchEvents',
      tags: ['events'],
      summary: 'Find any text in any event',
      description: `Searches contents, deduplication keys, headers and queries, newest first, also in the archive. It finds the events with all words, in any fields. Letter case, escapes and the grouping of digits do not matter. Of JSON, it finds the events with all its fields. ${LIMITED} To stop a search, send no further request.`,
      requestParams: { header },
      requestBody: { required: true, content: jsonOf(eventSearchBody, { order: { text: '4711' } }) },
      responses: {
        200: {
          description: 'What this part of the search has found.',
          headers: NO_STORE,
          content: jsonOf(searchPage, {
            first: {
              events: [FOUND],
              match: 'whole',
              nextMatch: 'whole',
              progress: 0.4,
              remainingSeconds: null,
              archiveBytes: 0,
              expiredUntil: null,
              ...PAGE,
            },
          }),
        },
        ...problemResponses(...BODY_CODES, 'not-found', 'store-unavailable'),
      },
    },
  },
};
