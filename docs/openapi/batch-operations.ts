// The operations on many items at a time: batches, the feed, the totals.
import type { ZodOpenApiPathsObject } from 'zod-openapi';
import { z } from 'zod';
import { batchAnswer, batchBody } from '../../src/http/routes/contract/batch-schemas.ts';
import { item, stats } from '../../src/http/routes/contract/item-schemas.ts';
import { MAX_HELD_RESULTS_BYTES, STREAM_UNREAD_MS } from '../../src/http/server/limits.ts';
import { batchQuery, feedQuery } from '../../src/http/server/request/queries.ts';
import { BATCH_PROBLEMS } from './batch-problems.ts';
import { bodyOf, ITEM, jsonOf, OTHER_ITEM } from './examples.ts';
import { CHANGES, headersOf, LENIENT, MINIMAL, PER_ITEM, prefer, REQUEST_HEADERS, WHILE_SENDING } from './headers.ts';
import { problemResponses } from './problem-responses.ts';

const { 'X-Request-Id': requestId, 'Idempotency-Key': key, 'Last-Event-ID': lastEventId } = REQUEST_HEADERS;

const SAVED = { status: 201, item: ITEM };
const DUPLICATE = { status: 409, code: 'duplicate-item', item: OTHER_ITEM };
export const FAILED = {
  status: 422,
  code: 'validation-failed',
  detail: 'the item has invalid fields',
  errors: [{ pointer: '/content', detail: 'must not be empty' }],
};
export const lines = (...values: readonly object[]) => values.map((value) => `${JSON.stringify(value)}\n`).join('');
export const NDJSON = z.string().meta({ description: 'One JSON value per line. Each line ends with a line feed.' });
/** Generated clients would send a plain string as one JSON value. */
export const SENT_NDJSON = z.string().meta({ ...NDJSON.meta(), format: 'binary' });

export const batchOperations: ZodOpenApiPathsObject = {
  '/v1/items/batch': {
    post: {
      operationId: 'saveItems',
      tags: ['items'],
      summary: 'Save many items',
      description: [
        'Each item has its own result. The results are in the order of the request.',
        'The status is 503 or 507 if a retry could save an item that is not saved, and 422 if every item is rejected. That problem has the `results`.',
        'As `application/json`: up to 1,000 items.',
        'As `application/x-ndjson`: any number of items, one `NewItem` per line. The response has one `BatchResult` per line. ' +
          'An invalid line fails alone. If the connection breaks, retry the request with the same `Idempotency-Key`, or send only the rest.',
        `The status and the results arrive after the last line. After ${MAX_HELD_RESULTS_BYTES / 2 ** 20} MiB of results, the response lists only failed, outdated, differing and uncompared lines, with their \`number\`, and the totals (\`BatchTotals\`). With \`Prefer: return=minimal\`, it lists only these from the start.`,
        `With \`Prefer: respond=while-sending\`, all results arrive while you send. Read them at the same time: after ${STREAM_UNREAD_MS / 1_000} seconds unread, the response ends with a \`request-timeout\`, and further lines are not saved.`,
      ].join('\n\n'),
      requestParams: {
        query: batchQuery,
        header: z.object({
          'X-Request-Id': requestId,
          'Idempotency-Key': key,
          Prefer: prefer(LENIENT, MINIMAL, CHANGES, PER_ITEM, WHILE_SENDING),
        }),
      },
      requestBody: {
        required: true,
        content: {
          ...jsonOf(batchBody, { two: { items: [{ content: ITEM.content }, { content: OTHER_ITEM.content }] } }),
          ...bodyOf('application/x-ndjson', SENT_NDJSON, {
            two: lines({ content: ITEM.content }, { content: OTHER_ITEM.content }),
          }),
        },
      },
      responses: {
        200: {
          description:
            'Every item is saved, replayed or a duplicate. A stream can have invalid lines, and with `Prefer: status=per-item` or `respond=while-sending` any failure.',
          headers: headersOf([], ['Preference-Applied']),
          content: {
            ...jsonOf(batchAnswer, {
              saved: { results: [SAVED, DUPLICATE], saved: 1, replayed: 0, duplicates: 1, failed: 0 },
              minimal: { results: [{ status: 201, id: ITEM.id }], saved: 1, replayed: 0, duplicates: 0, failed: 0 },
            }),
            ...bodyOf('application/x-ndjson', NDJSON, {
              mixed: lines(SAVED, { ...SAVED, replayed: true }, DUPLICATE, FAILED),
            }),
          },
        },
        207: {
          description: 'Some items of a JSON batch have failed, and at least one is saved, replayed or a duplicate.',
          headers: headersOf([], ['Preference-Applied']),
          content: {
            ...jsonOf(batchAnswer, {
              failed: { results: [SAVED, FAILED], saved: 1, replayed: 0, duplicates: 0, failed: 1 },
            }),
          },
        },
        ...BATCH_PROBLEMS,
      },
    },
  },
  '/v1/items/feed': {
    get: {
      operationId: 'followItems',
      tags: ['items'],
      summary: 'Follow new items',
      description:
        'Server-sent events, one for each acknowledged item. `id` is the cursor to resume after the item, `data` is an `Item`. Its line can have about 50 MB. Items of one partition are in order. Without new items, a comment is sent every 15 seconds: `nothing new` if you have everything, else `still reading`. If items after the cursor have expired, the response is `cursor-expired`.',
      requestParams: {
        query: feedQuery,
        header: z.object({
          'X-Request-Id': requestId,
          'Last-Event-ID': lastEventId,
        }),
      },
      responses: {
        200: {
          description: 'The feed. It ends when the client disconnects or the instance stops.',
          headers: headersOf([], ['Cache-Control']),
          // Generators take this schema for the data of one event.
          content: bodyOf('text/event-stream', item, { data: ITEM }),
        },
        ...problemResponses('cursor-expired', 'validation-failed', 'store-unavailable', 'draining'),
      },
    },
  },
  '/v1/stats': {
    get: {
      operationId: 'getStats',
      tags: ['items'],
      summary: 'Read the totals',
      requestParams: { header: z.object({ 'X-Request-Id': requestId }) },
      responses: {
        200: {
          description: 'Totals since the first item.',
          headers: headersOf([], ['Cache-Control', 'ETag']),
          content: jsonOf(stats, {
            stats: { saved: 120, duplicates: 480, replayed: 3, deleted: 2, stored: 118, expired: 0 },
          }),
        },
        ...problemResponses('store-unavailable'),
      },
    },
  },
};
