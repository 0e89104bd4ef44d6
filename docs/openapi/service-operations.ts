// Documentation pages, health checks and metrics.
import type { ZodOpenApiOperationObject, ZodOpenApiPathsObject } from 'zod-openapi';
import { z } from 'zod';
import { itemId } from '../../src/http/routes/contract/item-schemas.ts';
import { problemCodes } from '../../src/http/routes/contract/problem-schemas.ts';
import { ROLES } from '../../src/features/site/site-watch.ts';
import { bodyOf, jsonOf } from './examples.ts';
import { headersOf, REQUEST_HEADERS } from './headers.ts';
import { problemResponses, responseOf } from './problem-responses.ts';

const { 'X-Request-Id': requestId, 'If-None-Match': ifNoneMatch } = REQUEST_HEADERS;
const CACHED = headersOf(['ETag']);
const NOT_MODIFIED = { description: 'Not changed since the ETag in If-None-Match.', headers: CACHED };

const site = z
  .strictObject({
    role: z.enum(ROLES).meta({ description: 'Any other site than the `active` one takes only webhooks.' }),
    standbyLagSeconds: z.int().min(0).nullable().meta({ description: 'Null if there is no standby.' }),
    seesClaims: z.boolean().meta({
      description:
        'False while it cannot read `HOLD_URL`. Another site may then have taken over, whatever `role` says.',
    }),
  })
  .meta({ description: 'Only with `SITE`, see docs/second-site.md.' });

function noSuchPage() {
  const { id: _, content, ...problem } = responseOf(['not-found']);
  return { ...problem, content: { ...content, ...bodyOf('text/html', z.string(), { page: '<!doctype html>…' }) } };
}

const page = (operationId: string, summary: string, path?: z.ZodObject): ZodOpenApiOperationObject => ({
  operationId,
  tags: ['documents'],
  summary,
  requestParams: {
    ...(path && { path }),
    header: z.object({ 'X-Request-Id': requestId, 'If-None-Match': ifNoneMatch }),
  },
  responses: {
    200: {
      description: 'An HTML page.',
      headers: CACHED,
      content: bodyOf('text/html', z.string(), { page: '<!doctype html>…' }),
    },
    304: NOT_MODIFIED,
    ...problemResponses(),
    ...(path && { 404: noSuchPage() }),
  },
});

/** Needs no JavaScript. */
const itemPage = (operationId: string, summary: string, path?: z.ZodObject): ZodOpenApiOperationObject => {
  const html = {
    headers: headersOf(['Cache-Control']),
    content: bodyOf('text/html', z.string(), { page: '<!doctype html>…' }),
  };
  return {
    operationId,
    tags: ['documents'],
    summary,
    requestParams: { ...(path && { path }), header: z.object({ 'X-Request-Id': requestId }) },
    responses: {
      200: { description: 'An HTML page.', ...html },
      404: { description: 'An HTML page: there is no such item.', ...html },
      ...problemResponses('store-unavailable', 'not-replicated', 'draining'),
    },
  };
};

const probe = { requestParams: { header: z.object({ 'X-Request-Id': requestId }) }, tags: ['operation'] };

export const serviceOperations: ZodOpenApiPathsObject = {
  '/openapi.json': {
    get: {
      ...page('getOpenApi', 'This document'),
      responses: {
        200: {
          description: 'The document, as OpenAPI 3.1.',
          headers: CACHED,
          content: jsonOf(z.looseObject({ openapi: z.string(), info: z.looseObject({}), paths: z.looseObject({}) }), {
            document: { openapi: '3.1.1', info: {}, paths: {} },
          }),
        },
        304: NOT_MODIFIED,
        ...problemResponses(),
      },
    },
  },
  '/': { get: page('getFrontPage', 'The console, which is also at every path below /console') },
  '/docs': { get: page('getDocs', 'This document as an HTML page') },
  '/item': {
    get: itemPage('getSubscriptionsPage', 'How far subscriptions are'),
    post: {
      ...itemPage('findItem', 'Find an item by its id, its deduplication key or any text in it'),
      requestBody: {
        content: bodyOf('application/x-www-form-urlencoded', z.object({ text: z.string() }), {
          key: { text: 'evt_17' },
        }),
      },
    },
  },
  '/item/{id}': {
    get: itemPage('getItemPage', 'How often an item was sent, and who got it', z.object({ id: itemId })),
  },
  '/manual': { get: page('getManual', 'The manual of this version') },
  '/problems': { get: page('listProblems', 'List of all problems') },
  '/problems/{slug}': {
    get: page('getProblem', 'Explanation of a problem', z.object({ slug: z.enum(problemCodes) })),
  },
  '/livez': {
    get: {
      ...probe,
      operationId: 'getLiveness',
      summary: 'Liveness check',
      responses: {
        200: {
          description: 'The process is running. This does not check Redis.',
          headers: headersOf(['Cache-Control']),
          content: jsonOf(z.strictObject({ status: z.literal('alive') }), { alive: { status: 'alive' } }),
        },
        ...problemResponses(),
      },
    },
  },
  '/readyz': {
    get: {
      ...probe,
      operationId: 'getReadiness',
      summary: 'Readiness check',
      responses: {
        200: {
          description: 'The instance accepts traffic.',
          headers: headersOf(['Cache-Control']),
          content: jsonOf(
            z.strictObject({ status: z.literal('ready'), storeReachable: z.boolean(), site: site.optional() }),
            {
              ready: { status: 'ready', storeReachable: true },
            },
          ),
        },
        ...problemResponses('not-ready'),
      },
    },
  },
  '/metrics': {
    get: {
      ...probe,
      operationId: 'getMetrics',
      summary: 'Prometheus metrics',
      description:
        'Not available through nginx. With `METRICS_PORT`, only on that port. Without it, an API key with `items:read` and without a space is required once there are spaces.',
      responses: {
        200: {
          description: 'The metrics in the Prometheus text format.',
          headers: headersOf([]),
          content: bodyOf('text/plain', z.string(), {
            counter: 'item_saves_total{outcome="saved",mode="single"} 120\n',
          }),
        },
        ...problemResponses('not-found', 'unauthorized', 'forbidden'),
      },
    },
  },
};
