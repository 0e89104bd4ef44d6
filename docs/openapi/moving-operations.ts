// The operations behind items export and items import.
import { z } from 'zod';
import type { ZodOpenApiPathsObject } from 'zod-openapi';
import { exportPage, importResult } from '../../src/http/routes/contract/moving-schemas.ts';
import { exportQuery } from '../../src/http/routes/items/export-route.ts';
import { importedEvent, importQuery } from '../../src/http/routes/items/import-request.ts';
import { MAX_EXPORTED_LINE_BYTES } from '../../src/http/server/limits.ts';
import { lines, NDJSON, SENT_NDJSON } from './batch-operations.ts';
import { BATCH_PROBLEMS } from './batch-problems.ts';
import { bodyOf, ITEM, jsonOf } from './examples.ts';
import { headersOf, PER_ITEM, prefer, REQUEST_HEADERS, WHILE_SENDING } from './headers.ts';
import { problemResponses } from './problem-responses.ts';

const { 'X-Request-Id': requestId, 'Idempotency-Key': key } = REQUEST_HEADERS;

/** Lines of streams, which no operation can refer to. */
export const movingSchemas = { ImportedEvent: importedEvent, ImportResult: importResult };

const EXPORTED = {
  id: ITEM.id,
  space: null,
  source: 'erp',
  createdAt: ITEM.createdAt,
  content: { id: 17 },
  request: {
    receivedAt: ITEM.createdAt,
    method: 'POST',
    query: 'tenant=north',
    headers: { 'content-type': 'application/json' },
    body: '{ "id": 17 }',
  },
};

export const movingOperations: ZodOpenApiPathsObject = {
  '/v1/items/export': {
    get: {
      operationId: 'exportItems',
      tags: ['items'],
      summary: 'Export items',
      description:
        'Lists items, oldest first, also with their requests and from all spaces. A page can have fewer items than `limit`, or none. The export ends when `nextCursor` is null.',
      requestParams: { query: exportQuery, header: z.object({ 'X-Request-Id': requestId }) },
      responses: {
        200: {
          description: 'A page of items.',
          headers: headersOf(['Cache-Control']),
          content: jsonOf(exportPage, {
            requests: { items: [EXPORTED], nextCursor: null, lacksSpaces: false, lacksRequests: false },
          }),
        },
        ...problemResponses('validation-failed', 'store-unavailable'),
      },
    },
  },
  '/v1/items/batch/import': {
    post: {
      operationId: 'importItems',
      tags: ['items'],
      summary: 'Import items',
      description: [
        'A stream like that of `POST /v1/items/batch`. Each line is a `NewItem`; with `source`, an `ImportedEvent`; and with `exported`, an `ExportedItem` ' +
          `of up to ${MAX_EXPORTED_LINE_BYTES / 2 ** 20} MiB. The response has one \`ImportResult\` per line. An unknown parameter is an error.`,
        'With `source`, `exported` or `noDelivery`, an API key also needs the scope `items:delete`. To import items of other spaces, of other API clients, or of sources that are not configured, it also needs `setup`.',
      ].join('\n\n'),
      requestParams: {
        query: importQuery,
        header: z.object({
          'X-Request-Id': requestId,
          'Idempotency-Key': key,
          Prefer: prefer(PER_ITEM, WHILE_SENDING),
        }),
      },
      requestBody: {
        required: true,
        content: bodyOf('application/x-ndjson', SENT_NDJSON, {
          event: lines({ content: { action: 'opened' }, dedupKey: '0b989ba4', type: 'pull_request' }),
          exported: lines(EXPORTED),
        }),
      },
      responses: {
        200: {
          description: 'A result for each line, also for those that failed.',
          headers: headersOf([]),
          content: bodyOf('application/x-ndjson', NDJSON, {
            saved: lines({ status: 201, id: ITEM.id, subscriptions: ['reviews'], filteredBy: [] }),
          }),
        },
        ...BATCH_PROBLEMS,
      },
    },
  },
};
