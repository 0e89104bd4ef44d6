// Operations that explain what happened, and what an API key may do.
import { z } from 'zod';
import type { ZodOpenApiPathsObject } from 'zod-openapi';
import { text } from '../../src/http/routes/contract/common-schemas.ts';
import { errorGroupItems, errorGroups, timeline } from '../../src/http/routes/contract/history-schemas.ts';
import { itemId } from '../../src/http/routes/contract/item-schemas.ts';
import { access, outage, status, testNotice } from '../../src/http/routes/contract/service-schemas.ts';
import {
  acceptance,
  checkList,
  clientList,
  clientTraffic,
  discarded,
  rejectionList,
  sourceList,
  sourceTraffic,
  subscriptionTraffic,
  totals,
} from '../../src/http/routes/contract/traffic-schemas.ts';
import { trafficQuery } from '../../src/http/routes/common/responses.ts';
import { acceptBody } from '../../src/http/routes/webhooks/rejected-routes.ts';
import { ATTEMPT_FIGURES, ITEM, jsonOf } from './examples.ts';
import { BODY_CODES } from './item-operations.ts';
import { headersOf } from './headers.ts';
import { problemResponses } from './problem-responses.ts';
import { header, inSubscription, ok, READ_CODES } from './subscription-operations.ts';

const STORE_CODES = ['store-unavailable', 'not-replicated', 'draining'] as const;
const AT = '2025-11-21T08:00:10.000Z';
const OPEN_PROBLEM = {
  kind: 'items-parked',
  name: 'billing',
  summary: 'Subscription billing: 33 items are parked.',
  text: 'Subscription billing: 33 items are parked. Read the errors, then retry or drop.',
  path: '/console/subscriptions/billing',
};
const FAILURE = { error: 'status 500', status: 500, answer: '{"error":"unknown currency"}' };

const TIMELINE = {
  id: ITEM.id,
  deliveries: [
    {
      subscription: 'billing',
      state: 'parked',
      outcome: null,
      isFailing: false,
      dueAt: null,
      parkedBecause: FAILURE.error,
      actions: ['resend', 'drop'],
    },
  ],
  entries: [
    { kind: 'received', at: ITEM.createdAt },
    { kind: 'attempt', at: AT, subscription: 'billing', attempt: 1, result: 'parked', durationMs: 38, ...FAILURE },
  ],
  gap: null,
};

const GROUP = { id: '5f1d3c0a9b8e7d6c', ...FAILURE, failing: 0, parked: 1, lastAt: AT };

const WEBHOOKS = { saved: 84, duplicate: 3, rejected: 1 };

const REJECTION = {
  at: AT,
  reason: 'signature-missing',
  detail: 'the request has no signature in the header stripe-signature',
  status: 401,
  count: 1,
  requestId: 'a1b2c3',
  method: 'POST',
  address: '192.0.2.7',
  userAgent: 'curl/8.14.1',
  contentType: 'application/json',
  bodyBytes: 2_412,
  headerNames: ['host', 'user-agent', 'content-type', 'content-length'],
};

const CHECK = {
  ...REJECTION,
  reason: 'no-event',
  detail: 'the request had no event',
  status: 200,
  method: 'GET',
  contentType: null,
  bodyBytes: null,
  headerNames: ['host', 'user-agent'],
};

const ACCEPTANCE = {
  valid: 212,
  invalid: 2,
  tooLarge: 0,
  saved: 209,
  duplicate: 3,
  erased: 0,
  checks: 0,
  nextCursor: null,
  next: null,
};

const SOURCE = {
  name: 'stripe',
  path: '/v1/sources/stripe',
  sender: 'stripe',
  asksFor: 'signature',
  checks: ['hmac'],
  lastEventAt: AT,
  expectEverySeconds: null,
  retention: { forgetAfterSeconds: 7_776_000, contentSeconds: null, nextErasureAt: AT },
  lastHour: WEBHOOKS,
  savedLateLastHour: 0,
  differingLastDay: null,
  savedPerMinute: { now: 2, peak: 9 },
  lastRejection: REJECTION,
  problems: [],
  kept: {
    count: 0,
    valid: 0,
    expiresAt: null,
    notKept: [{ reason: 'no-signature', count: 1, firstAt: AT, lastAt: AT }],
  },
};
const inSource = { path: z.object({ source: text('The name in the sources file.') }), header };

const INVALID_POST = { ...REJECTION, reason: 'validation-failed', detail: '/content is missing', status: 422 };
const CLIENT = {
  name: 'shop',
  lastEventAt: AT,
  expectEverySeconds: null,
  lastHour: { ...WEBHOOKS, failed: 0 },
  differingLastDay: 0,
  placeholdersLastDay: 0,
  schemaMode: 'reject',
  rateLimit: null,
  warnedLastDay: 0,
  lastWarning: null,
  savedPerMinute: SOURCE.savedPerMinute,
  lastRejection: INVALID_POST,
  problems: [],
};
const inClient = { path: z.object({ client: text('The `name` from the list of clients.') }), header };

const ACCESS = {
  needsKey: true,
  publicUrl: 'https://hooks.example.com',
  now: '2027-01-31T09:30:00.000Z',
  client: 'support',
  keyId: 'k3x9a1b7c2d4',
  space: null,
  spaces: null,
  scopes: ['items:read'],
  subscriptions: null,
  may: { save: false, read: true, erase: false, deliver: false, manage: false, watch: false, setup: false },
};

export const historyOperations: ZodOpenApiPathsObject = {
  '/v1/items/{id}/timeline': {
    get: {
      operationId: 'getItemTimeline',
      tags: ['subscriptions'],
      summary: 'What happened to an item',
      description: 'When it came and came again, each attempt to deliver it, and what people did.',
      requestParams: { path: z.object({ id: itemId }), header },
      responses: {
        200: ok('Its timeline.', timeline, TIMELINE),
        ...problemResponses('item-not-found', ...STORE_CODES),
      },
    },
    delete: {
      operationId: 'eraseItemHistory',
      tags: ['subscriptions'],
      summary: 'Erase the texts in the delivery history of an item',
      description:
        'Erases the errors, the responses and the differences of duplicates. The item and its deliveries stay. It needs the scope `items:delete`.',
      requestParams: { path: z.object({ id: itemId }), header },
      responses: {
        204: { description: 'The texts are erased.', headers: headersOf([]) },
        ...problemResponses('item-not-found', ...STORE_CODES),
      },
    },
  },
  '/v1/subscriptions/{name}/errors': {
    get: {
      operationId: 'listErrorGroups',
      tags: ['subscriptions'],
      summary: 'Failing and parked items, grouped by their last error',
      description: 'Errors that differ only in ids, numbers and times are one group.',
      requestParams: inSubscription,
      responses: {
        200: ok('The largest group first.', errorGroups, {
          groups: [{ ...GROUP, items: [{ id: ITEM.id, state: 'parked' }] }],
          isComplete: true,
        }),
        ...problemResponses(...READ_CODES),
      },
    },
  },
  '/v1/subscriptions/{name}/errors/{group}': {
    get: {
      operationId: 'listItemsOfErrorGroup',
      tags: ['subscriptions'],
      summary: 'All items of a group of errors',
      requestParams: { ...inSubscription, path: inSubscription.path.extend({ group: text('The `id` of the group.') }) },
      responses: {
        200: ok('Newest first. The list is empty if none is left.', errorGroupItems, {
          items: [{ id: ITEM.id, state: 'parked' }],
        }),
        ...problemResponses(...READ_CODES),
      },
    },
  },
  '/v1/subscriptions/{name}/traffic': {
    get: {
      operationId: 'getSubscriptionTraffic',
      tags: ['subscriptions'],
      summary: 'Attempts over time',
      requestParams: { ...inSubscription, query: trafficQuery },
      responses: {
        200: ok('The counts.', subscriptionTraffic, {
          stepSeconds: 60,
          points: [{ at: AT, delivered: 41, failed: 2, medianMs: 120, p95Ms: 450 }],
        }),
        ...problemResponses('validation-failed', ...READ_CODES),
      },
    },
  },
  '/v1/traffic': {
    get: {
      operationId: 'getTraffic',
      tags: ['subscriptions'],
      summary: 'Webhooks, posted items and attempts over time',
      description:
        'The sums of all sources, clients and subscriptions that your API key can use, and the totals of each. In the sums, a posted item counts like a webhook.',
      requestParams: { header, query: trafficQuery },
      responses: {
        200: ok('The counts.', totals, {
          stepSeconds: 60,
          points: [{ at: AT, ...WEBHOOKS, delivered: 39, failed: 1, posts: { failed: 0, medianMs: 4, p95Ms: 9 } }],
          sources: [{ name: 'stripe', ...WEBHOOKS }],
          clients: [],
          subscriptions: [{ name: 'billing', ...ATTEMPT_FIGURES }],
        }),
        ...problemResponses('validation-failed', ...STORE_CODES),
      },
    },
  },
  '/v1/sources': {
    get: {
      operationId: 'listSources',
      tags: ['sources'],
      summary: 'List the sources of your space',
      requestParams: { header },
      responses: {
        200: ok('Ordered by name.', sourceList, { sources: [SOURCE] }),
        ...problemResponses(...STORE_CODES),
      },
    },
  },
  '/v1/sources/{source}/rejections': {
    get: {
      operationId: 'listRejections',
      tags: ['sources'],
      summary: 'Recent rejected webhooks, with their reasons',
      description: 'They have no body, no query and no credentials.',
      requestParams: inSource,
      responses: {
        200: ok('Up to 20, newest first.', rejectionList, {
          rejections: [REJECTION],
        }),
        ...problemResponses(...READ_CODES),
      },
    },
  },
  '/v1/sources/{source}/checks': {
    get: {
      operationId: 'listAddressChecks',
      tags: ['sources'],
      summary: 'Recent requests that got a success and were no event',
      description: 'Bodies, queries and credentials are not kept.',
      requestParams: inSource,
      responses: {
        200: ok('Up to 20, newest first.', checkList, { checks: [CHECK] }),
        ...problemResponses(...READ_CODES),
      },
    },
  },
  '/v1/sources/{source}/kept/accept': {
    post: {
      operationId: 'acceptKeptWebhooks',
      tags: ['sources'],
      summary: 'Save the rejected webhooks that are valid now',
      description:
        'Verifies each rejected webhook that can be recovered with the present secrets as of its arrival, and saves the valid ones, oldest first. A request works for about two seconds; repeat it with `cursor` until `nextCursor` is null. Sending it again saves nothing twice. The API key must not be limited to some subscriptions.',
      requestParams: inSource,
      requestBody: { required: true, content: jsonOf(acceptBody, { accept: {}, count: { dryRun: true } }) },
      responses: {
        200: ok('The numbers of this request.', acceptance, ACCEPTANCE),
        ...problemResponses(...BODY_CODES, ...READ_CODES, 'storage-full'),
      },
    },
  },
  '/v1/sources/{source}/kept': {
    delete: {
      operationId: 'discardKeptWebhooks',
      tags: ['sources'],
      summary: 'Delete the rejected webhooks that are kept',
      description: 'Also the valid ones, and the counts of those that were not kept. The source may have been removed.',
      requestParams: inSource,
      responses: {
        200: ok('They are deleted.', discarded, { discarded: 2 }),
        ...problemResponses('bad-request', ...READ_CODES),
      },
    },
  },
  '/v1/sources/{source}/traffic': {
    get: {
      operationId: 'getSourceTraffic',
      tags: ['sources'],
      summary: 'Webhooks over time',
      requestParams: { ...inSource, query: trafficQuery },
      responses: {
        200: ok('The counts.', sourceTraffic, { stepSeconds: 60, points: [{ at: AT, ...WEBHOOKS }] }),
        ...problemResponses('validation-failed', ...READ_CODES),
      },
    },
  },
  '/v1/clients': {
    get: {
      operationId: 'listClients',
      tags: ['items'],
      summary: 'List the API clients of your space that post items',
      description:
        'An API key that may read the status gets all of them. Others get their own client, and those that have saved an item in the last week.',
      requestParams: { header },
      responses: {
        200: ok('Ordered by name.', clientList, { clients: [CLIENT], isComplete: true }),
        ...problemResponses(...STORE_CODES),
      },
    },
  },
  '/v1/clients/{client}/rejections': {
    get: {
      operationId: 'listClientRejections',
      tags: ['items'],
      summary: 'Recent rejected posts of a client, with their reasons',
      description: 'They have no content and no credentials. Other clients do not get the IP address.',
      requestParams: inClient,
      responses: {
        200: ok('Up to 20, newest first.', rejectionList, {
          rejections: [INVALID_POST],
        }),
        ...problemResponses(...READ_CODES),
      },
    },
  },
  '/v1/clients/{client}/traffic': {
    get: {
      operationId: 'getClientTraffic',
      tags: ['items'],
      summary: 'The posted items of a client over time',
      requestParams: { ...inClient, query: trafficQuery },
      responses: {
        200: ok('The counts.', clientTraffic, { stepSeconds: 60, points: [{ at: AT, ...WEBHOOKS, failed: 0 }] }),
        ...problemResponses('validation-failed', ...READ_CODES),
      },
    },
  },
  '/v1/access': {
    get: {
      operationId: 'getAccess',
      tags: ['operation'],
      summary: 'What your API key is and may do',
      requestParams: { header },
      responses: { 200: ok('Its rights.', access, ACCESS), ...problemResponses('store-unavailable', 'draining') },
    },
  },
  '/v1/notices/test': {
    post: {
      operationId: 'sendTestNotice',
      tags: ['operation'],
      summary: 'Save a test notice',
      description:
        'It needs the same API key as the status, and no body. The timeline of the item shows whether it has arrived. 404 if no subscription would get it.',
      requestParams: { header },
      responses: {
        201: ok('It is saved, and these subscriptions get it.', testNotice, {
          id: ITEM.id,
          subscriptions: ['ops'],
        }),
        ...problemResponses(
          'not-found',
          'malformed-json',
          'payload-too-large',
          'unsupported-media-type',
          ...STORE_CODES,
          'storage-full',
        ),
      },
    },
  },
  '/v1/notices/outage': {
    get: {
      operationId: 'getOutage',
      tags: ['operation'],
      summary: 'Problems that cannot be saved as notices now',
      description:
        'The push workers ask for them, and post them without Redis. Others need the same API key as for the status.',
      requestParams: { header },
      responses: {
        200: ok('What this instance knows. The list is empty while notices can be saved.', outage, {
          problems: [],
          consoleOrigin: 'https://hooks.example.com',
        }),
        ...problemResponses('store-unavailable', 'draining'),
      },
    },
  },
  '/v1/status': {
    get: {
      operationId: 'getStatus',
      tags: ['operation'],
      summary: 'The figures of the status page',
      description:
        'An API key needs `subscriptions:manage` for all subscriptions, and no space. The first request takes up to two seconds, or nine if Redis is slow. Fields other than `version`, `commit`, `openProblems`, `holding` and `backup` are for the console, and may change.',
      requestParams: { header },
      responses: {
        200: ok('The latest figures.', status, {
          version: '1.2.3',
          commit: '0a1b2c3',
          openProblems: [OPEN_PROBLEM],
          holding: { webhooks: 0, since: null },
          backup: { at: null, drillAt: null },
        }),
        ...problemResponses('store-unavailable', 'draining'),
      },
    },
  },
};
