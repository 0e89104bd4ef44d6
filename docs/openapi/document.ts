// The OpenAPI document, created from the schemas.
import { createDocument, type ZodOpenApiObject, type ZodOpenApiPathsObject } from 'zod-openapi';
import { spaceQuery, takesSpace } from '../../src/http/admission/access/chosen-space.ts';
import { checksQuery } from '../../src/http/server/request/known-parameters.ts';
import { batchResult, batchTotals } from '../../src/http/routes/contract/batch-schemas.ts';
import { batchOperations } from './batch-operations.ts';
import { erasureOperations } from './erasure-operations.ts';
import { eventOperations } from './event-operations.ts';
import { historyOperations } from './history-operations.ts';
import { itemOperations } from './item-operations.ts';
import { movingOperations, movingSchemas } from './moving-operations.ts';
import { problemResponses, responseOf } from './problem-responses.ts';
import { sentRequestOperation } from './sent-request-operation.ts';
import { serviceOperations } from './service-operations.ts';
import { setupOperations } from './setup-operations.ts';
import { sourceOperations } from './source-operations.ts';
import { subscriptionOperations } from './subscription-operations.ts';

const DESCRIPTION = `\
Saves each item exactly once and keeps every acknowledged item.

- After a 201, a 200 or a 409 \`duplicate-item\`, the item stays saved. A webhook that is held (buffered on disk) gets its 200 before it is saved, and is saved when Redis is back.
- Every error is an RFC 9457 problem with a stable \`code\`. Its \`type\` links to a page that says what to do.
- After a timeout or a response with \`Retry-After\`, retry the request. This never saves an item twice.
- HEAD works wherever GET does. OPTIONS gets 204 and \`Allow\`; an unsupported method gets 405 and \`Allow\`.
- A query parameter gets 422 if this API has its name, but not for that operation. Other names are ignored.
- Every response has an \`X-Request-Id\`.
- If the operators require API keys, send yours to all paths below /v1: \`Authorization: Bearer <key>\`.`;

type OpenApiDocument = ReturnType<typeof createDocument>;

const KEY = 'apiKey';
const KEY_HEADER = 'apiKeyHeader';
const SPACE = spaceQuery.shape.space.meta({ param: { name: 'space', in: 'query' } });

/** Adds the API key, its choice of a space and its problems to all paths below /v1, and to pages with items. */
function withKeys(paths: ZodOpenApiPathsObject): ZodOpenApiPathsObject {
  const rejections = problemResponses('unauthorized', 'forbidden');
  const invalid = problemResponses('validation-failed');
  return Object.fromEntries(
    Object.entries(paths).map(([path, operations]) => [
      path,
      /^\/(v1|item)\b/.test(path)
        ? Object.fromEntries(
            Object.entries(operations).map(([method, operation]) => [
              method,
              {
                ...operation,
                ...(takesSpace(path) && { parameters: [...(operation.parameters ?? []), SPACE] }),
                security: [{ [KEY]: [] }, { [KEY_HEADER]: [] }, {}],
                responses: { ...rejections, ...(checksQuery(path) && invalid), ...operation.responses },
              },
            ]),
          )
        : operations,
    ]),
  );
}

export function openApiDocument(version: string): OpenApiDocument {
  const document: ZodOpenApiObject = {
    openapi: '3.1.1',
    info: {
      title: 'Item integration',
      version,
      description: DESCRIPTION,
      license: { name: 'MIT', identifier: 'MIT' },
    },
    // The host that served this document.
    servers: [{ url: '/' }],
    tags: [
      { name: 'items', description: 'Save and read items.' },
      { name: 'sources', description: 'Webhooks of senders that you cannot change.' },
      { name: 'subscriptions', description: 'Deliver saved items to your own systems.' },
      { name: 'setup', description: 'Create and change sources and subscriptions.' },
      { name: 'events', description: 'Find an item, and see what became of it.' },
      { name: 'documents', description: 'Documentation.' },
      { name: 'operation', description: 'Health checks and metrics.' },
    ],
    security: [],
    paths: withKeys({
      ...itemOperations,
      ...batchOperations,
      ...movingOperations,
      ...erasureOperations,
      ...sourceOperations,
      ...subscriptionOperations,
      ...setupOperations,
      ...eventOperations,
      ...historyOperations,
      ...sentRequestOperation,
      ...serviceOperations,
    }),
    components: {
      securitySchemes: {
        [KEY]: { type: 'http', scheme: 'bearer', description: 'An API key, if the operators require one.' },
        [KEY_HEADER]: {
          type: 'apiKey',
          in: 'header',
          name: 'X-API-Key',
          description: 'The same API key, for a proxy that uses Authorization for a password of its own.',
        },
      },
      schemas: { BatchResult: batchResult, BatchTotals: batchTotals, ...movingSchemas },
      // Responses to unknown paths and methods, which belong to no operation.
      responses: { NotFound: responseOf(['not-found']), MethodNotAllowed: responseOf(['method-not-allowed']) },
    },
  };
  // Responses may get more fields later. Generated clients must accept them.
  return createDocument(document, {
    override({ jsonSchema, io }) {
      if (io === 'output' && jsonSchema.additionalProperties === false) delete jsonSchema.additionalProperties;
    },
  });
}
