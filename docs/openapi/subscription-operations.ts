// Operations of workers and operators on subscriptions.
import { z } from 'zod';
import type { ZodOpenApiPathsObject } from 'zod-openapi';
import { itemId } from '../../src/http/routes/contract/item-schemas.ts';
import {
  histories,
  history,
  matchCount,
  name,
  parkedPage,
  pulled,
  resent,
  retried,
  setAsideResults,
  settled,
  sharedToken,
  state,
  subscriptionList,
} from '../../src/http/routes/contract/subscription-schemas.ts';
import { matchesQuery, parkedQuery } from '../../src/http/server/request/queries.ts';
import {
  contentBody,
  idsBody,
  pauseBody,
  pullBody,
  endpointBody,
  endpointsBody,
  resendBody,
  retryBody,
  searchBody,
  seekBody,
  settleBody,
} from '../../src/http/routes/subscriptions/subscription-bodies.ts';
import { tokenBody } from '../../src/http/routes/subscriptions/token-route.ts';
import { ATTEMPT_FIGURES, ITEM, jsonOf } from './examples.ts';
import { headersOf, REQUEST_HEADERS } from './headers.ts';
import { BODY_CODES } from './item-operations.ts';
import { problemResponses } from './problem-responses.ts';

export const header = z.object({ 'X-Request-Id': REQUEST_HEADERS['X-Request-Id'] });

export const inSubscription = { path: z.object({ name }), header };

const RECEIPT = '1763712000000-0-7.1_1_1763712001000_5f1d3c0a9b8e7d6c5b4a39281706f5e4';

const STATE = {
  name: 'billing',
  kind: 'pull',
  sources: ['stripe'],
  setup: {
    push: null,
    filter: ['/type is "invoice.paid"'],
    orderKey: null,
    whenParked: null,
    leaseSeconds: 30,
    retryAfterSeconds: [5, 300],
    parkAfter: { attempts: 10 },
  },
  state: 'active',
  problem: null,
  limit: null,
  pausedUntil: null,
  pausedAt: null,
  pausedBy: null,
  warnings: [],
  problems: [],
  oldestUnfinishedAt: ITEM.createdAt,
  behindSeconds: 2,
  unread: 3,
  leased: 1,
  waiting: 0,
  parked: 1,
  missed: 0,
  done: 1_204,
  filtered: 310,
  withoutOrderKey: 0,
  outdated: null,
  estimates: ['unread'],
  lastFailure: { id: ITEM.id, at: ITEM.createdAt, error: 'no such customer' },
  lastHour: ATTEMPT_FIGURES,
};

const PARKED = { id: ITEM.id, parkedAt: ITEM.createdAt, attempts: 5, error: 'no such customer', item: ITEM };

const HISTORY = {
  id: ITEM.id,
  createdAt: ITEM.createdAt,
  repeats: [{ at: '2025-11-21T08:00:10.000Z', count: 1, differing: 0 }],
  deliveries: [
    {
      subscription: 'billing',
      state: 'waiting',
      outcome: null,
      dueAt: '2025-11-21T08:05:00.000Z',
      attempts: [{ attempt: 1, at: ITEM.createdAt, outcome: 'the database is down' }],
    },
  ],
};

export const ok = (description: string, schema: z.ZodType, example: unknown) => ({
  description,
  headers: headersOf(['Cache-Control']),
  content: jsonOf(schema, { example }),
});
export const READ_CODES = ['not-found', 'store-unavailable', 'not-replicated', 'draining'] as const;

const setAside = (verb: 'park' | 'drop', outcome: string, description: string) => ({
  post: {
    operationId: `${verb}Items`,
    tags: ['subscriptions'],
    summary: verb === 'park' ? 'Park items' : 'Drop items',
    description,
    requestParams: inSubscription,
    requestBody: { required: true, content: jsonOf(idsBody, { some: { ids: [ITEM.id] } }) },
    responses: {
      200: ok(`For each item \`${outcome}\` if it is so now, or else why it was left as it is.`, setAsideResults, {
        results: [{ id: ITEM.id, outcome }],
      }),
      ...problemResponses(...BODY_CODES, ...READ_CODES),
    },
  },
});

const switching = (verb: 'pause' | 'resume', summary: string, description: string, example: object, more = {}) => ({
  post: {
    operationId: `${verb}Subscription`,
    tags: ['subscriptions'],
    summary,
    description,
    requestParams: inSubscription,
    ...more,
    responses: { 200: ok('Its state.', state, example), ...problemResponses(...BODY_CODES, ...READ_CODES) },
  },
});

export const subscriptionOperations: ZodOpenApiPathsObject = {
  '/v1/subscriptions': {
    get: {
      operationId: 'listSubscriptions',
      tags: ['subscriptions'],
      summary: 'List subscriptions',
      requestParams: { header },
      responses: {
        200: ok('All that your API key can use.', subscriptionList, {
          subscriptions: [STATE],
        }),
        ...problemResponses('store-unavailable', 'not-replicated', 'draining'),
      },
    },
  },
  '/v1/subscriptions/{name}': {
    get: {
      operationId: 'getSubscription',
      tags: ['subscriptions'],
      summary: 'How far a subscription is',
      requestParams: inSubscription,
      responses: { 200: ok('Its state.', state, STATE), ...problemResponses(...READ_CODES) },
    },
    delete: {
      operationId: 'deleteSubscription',
      tags: ['subscriptions'],
      summary: 'Delete a subscription',
      description: 'Deletes its position and its parked items. First remove it from the subscriptions file.',
      requestParams: inSubscription,
      responses: {
        204: { description: 'Deleted.', headers: headersOf([]) },
        ...problemResponses(...READ_CODES, 'subscription-in-use'),
      },
    },
  },
  '/v1/subscriptions/{name}/pull': {
    post: {
      operationId: 'pullItems',
      tags: ['subscriptions'],
      summary: 'Take the next items',
      description:
        'Nobody else gets these items until their lease ends. Confirm them with `done`, here or in a settle request; otherwise they come again.',
      requestParams: inSubscription,
      requestBody: {
        required: true,
        content: jsonOf(pullBody, { wait: { max: 10, waitSeconds: 20 }, next: { done: [RECEIPT] } }),
      },
      responses: {
        200: ok('The items; none if nothing is due. `results` is present if the request has `done`.', pulled, {
          deliveries: [{ receipt: RECEIPT, attempt: 1, leasedUntil: '2025-11-21T08:00:31.000Z', item: ITEM }],
          leaseSeconds: 30,
        }),
        ...problemResponses(...BODY_CODES, ...READ_CODES, 'subscription-in-use'),
      },
    },
  },
  '/v1/subscriptions/{name}/settle': {
    post: {
      operationId: 'settleItems',
      tags: ['subscriptions'],
      summary: 'Say what became of items',
      requestParams: inSubscription,
      requestBody: {
        required: true,
        content: jsonOf(settleBody, {
          done: { done: [RECEIPT] },
          retry: { retry: [{ receipt: RECEIPT, afterSeconds: 60, error: 'the database is down' }] },
        }),
      },
      responses: {
        200: ok('An outcome for each receipt.', settled, {
          results: [{ receipt: RECEIPT, outcome: 'settled' }],
        }),
        ...problemResponses(...BODY_CODES, ...READ_CODES),
      },
    },
  },
  '/v1/subscriptions/{name}/content': {
    post: {
      operationId: 'getPushedContent',
      tags: ['subscriptions'],
      summary: 'Fetch a large item for a push',
      description: 'Only for the push workers of the service, which pull large items without their contents.',
      requestParams: inSubscription,
      requestBody: { required: true, content: jsonOf(contentBody, { body: { receipt: RECEIPT, part: 'body' } }) },
      responses: {
        200: {
          description: 'The bytes.',
          headers: headersOf(['Cache-Control']),
          content: { 'application/octet-stream': { schema: z.unknown() } },
        },
        204: {
          description: 'The content is gone, or the subscription is paused.',
          headers: headersOf(['Cache-Control']),
        },
        ...problemResponses(...BODY_CODES, ...READ_CODES),
      },
    },
  },
  '/v1/subscriptions/{name}/parked': {
    get: {
      operationId: 'listParked',
      tags: ['subscriptions'],
      summary: 'List parked items',
      requestParams: { ...inSubscription, query: parkedQuery },
      responses: {
        200: ok('A page, in the order in which the items were saved.', parkedPage, {
          parked: [PARKED],
          nextCursor: null,
          next: null,
        }),
        ...problemResponses('validation-failed', ...READ_CODES),
      },
    },
  },
  '/v1/subscriptions/{name}/matches': {
    get: {
      operationId: 'countMatches',
      tags: ['subscriptions'],
      summary: 'Count past items that meet the filter',
      description:
        'Shows what a changed filter would have selected, before you deliver these items with a seek request.',
      requestParams: { ...inSubscription, query: matchesQuery },
      responses: {
        200: ok(
          'The number. If `countedUntil` is not null, continue with it as `since`, and add up the numbers.',
          matchCount,
          { matching: 17, countedUntil: null },
        ),
        ...problemResponses('validation-failed', ...READ_CODES),
      },
    },
  },
  '/v1/subscriptions/{name}/parked/retry': {
    post: {
      operationId: 'retryParked',
      tags: ['subscriptions'],
      summary: 'Deliver parked items again',
      requestParams: inSubscription,
      requestBody: { required: true, content: jsonOf(retryBody, { all: { all: true }, some: { ids: [ITEM.id] } }) },
      responses: {
        200: ok('The number of items that are due again.', retried, { retried: 1 }),
        ...problemResponses(...BODY_CODES, ...READ_CODES),
      },
    },
  },
  '/v1/subscriptions/{name}/parked/{id}': {
    delete: {
      operationId: 'dropParked',
      tags: ['subscriptions'],
      summary: 'Drop a parked item',
      description: 'The subscription never delivers it. The item itself stays.',
      requestParams: { path: z.object({ name, id: itemId }), header },
      responses: {
        204: { description: 'Dropped.', headers: headersOf([]) },
        ...problemResponses(...READ_CODES, 'item-not-found'),
      },
    },
  },
  '/v1/subscriptions/{name}/receiver': {
    put: {
      operationId: 'reportReceiver',
      tags: ['subscriptions'],
      summary: 'Report a problem of the endpoint',
      description: 'Only for the push workers of the service.',
      requestParams: inSubscription,
      requestBody: {
        required: true,
        content: jsonOf(endpointBody, { down: { problem: 'The endpoint is down.' } }),
      },
      responses: {
        204: { description: 'Noted.', headers: headersOf([]) },
        ...problemResponses(...BODY_CODES, ...READ_CODES),
      },
    },
  },
  '/v1/receivers': {
    put: {
      operationId: 'reportReceivers',
      tags: ['subscriptions'],
      summary: 'Report the state of several endpoints',
      description: 'Only for the push workers of the service. If one subscription is unknown, nothing is noted.',
      requestBody: {
        required: true,
        content: jsonOf(endpointsBody, {
          down: { receivers: [{ name: 'billing', problem: 'The endpoint is down.' }] },
        }),
      },
      responses: {
        204: { description: 'Noted.', headers: headersOf([]) },
        ...problemResponses(...BODY_CODES, ...READ_CODES),
      },
    },
  },
  '/v1/receivers/token': {
    put: {
      operationId: 'shareToken',
      tags: ['subscriptions'],
      summary: 'Share an encrypted OAuth 2 token',
      description: 'Only for the push workers of the service. Stores `next` if there is no value, or if it is `known`.',
      requestBody: {
        required: true,
        content: jsonOf(tokenBody, { read: { id: '0'.repeat(32), known: '', next: '', forSeconds: 1 } }),
      },
      responses: {
        200: ok('The value that is stored now.', sharedToken, { value: '' }),
        ...problemResponses(...BODY_CODES, ...READ_CODES),
      },
    },
  },
  '/v1/subscriptions/{name}/resend': {
    post: {
      operationId: 'resendItems',
      tags: ['subscriptions'],
      summary: 'Deliver items again now',
      description:
        'With `ids`: these items, whether they wait, are parked or are finished. With `unfinished`: those of these items that still wait or are parked, so none is delivered twice. With `group`: the items of this group of errors. With `all`: all that wait for a retry; it also ends the pause of a worker.',
      requestParams: {
        ...inSubscription,
        header: header.extend({
          'Idempotency-Key': z.string().optional().meta({
            description: 'With `ids` or `unfinished`: a repetition of this request within a day sends no item twice.',
          }),
        }),
      },
      requestBody: { required: true, content: jsonOf(resendBody, { some: { ids: [ITEM.id] }, all: { all: true } }) },
      responses: {
        200: ok('How many are due now. `results` is present if the request has `ids`.', resent, {
          resent: 1,
          results: [{ id: ITEM.id, outcome: 'resent' }],
        }),
        ...problemResponses(...BODY_CODES, ...READ_CODES),
      },
    },
  },
  '/v1/subscriptions/{name}/park': setAside('park', 'parked', 'Sets items aside that wait for their next attempt.'),
  '/v1/subscriptions/{name}/drop': setAside(
    'drop',
    'dropped',
    'Gives up items that are unread, wait or are parked. The items themselves stay, and a resend request can still deliver them.',
  ),
  '/v1/subscriptions/{name}/seek': {
    post: {
      operationId: 'seekSubscription',
      tags: ['subscriptions'],
      summary: 'Continue from another time, or replay a span of time',
      description:
        'Later items are delivered again, whatever became of them. Earlier ones that are unfinished stay, but a step forward skips those that no worker has had, and so needs `now` or `acceptLoss`. With `until`, only the items of that span are delivered again, and none is skipped. Other subscriptions notice nothing.',
      requestParams: inSubscription,
      requestBody: {
        required: true,
        content: jsonOf(seekBody, {
          time: { to: '2027-01-01T00:00:00Z' },
          all: { to: 'beginning' },
          span: { to: '2027-01-01T10:00:00Z', until: '2027-01-01T11:00:00Z' },
        }),
      },
      responses: {
        200: ok('Its state.', state, STATE),
        ...problemResponses(...BODY_CODES, ...READ_CODES, 'subscription-in-use'),
      },
    },
  },
  '/v1/subscriptions/{name}/pause': switching(
    'pause',
    'Pause a subscription',
    'No item is pulled or pushed until the end in `for` or `until`, or until it is resumed. Items wait meanwhile, and workers finish those that they have. A second request only replaces the end.',
    { ...STATE, state: 'paused', pausedAt: ITEM.createdAt, pausedBy: 'support' },
    { requestBody: { required: false, content: jsonOf(pauseBody, { hour: { for: '1h' }, open: {} }) } },
  ),
  '/v1/subscriptions/{name}/resume': switching(
    'resume',
    'Resume a paused subscription',
    'It continues where it was, within three seconds. This also ends a pause that a worker or an endpoint has asked for.',
    STATE,
  ),
  '/v1/subscriptions/{name}/versions': {
    delete: {
      operationId: 'forgetVersions',
      tags: ['subscriptions'],
      summary: 'Forget the confirmed versions',
      description:
        'For a subscription with `outdated`. No item is outdated by what was confirmed before. Skipped items come only with a seek or resend request.',
      requestParams: inSubscription,
      responses: { 204: { description: 'Forgotten.', headers: headersOf([]) }, ...problemResponses(...READ_CODES) },
    },
  },
  '/v1/subscriptions/{name}/missed': {
    delete: {
      operationId: 'dismissMissed',
      tags: ['subscriptions'],
      summary: 'Dismiss the missed items',
      description:
        'Ends the problem `items-missed` until the subscription misses another item. The count `missed` stays.',
      requestParams: inSubscription,
      responses: { 204: { description: 'Dismissed.', headers: headersOf([]) }, ...problemResponses(...READ_CODES) },
    },
  },
  '/v1/items/search': {
    post: {
      operationId: 'searchItems',
      tags: ['subscriptions'],
      summary: 'Find items of any sender, and what became of them',
      requestParams: { header },
      requestBody: { required: true, content: jsonOf(searchBody, { key: { text: 'evt_17' } }) },
      responses: {
        200: ok('The history of each item that has this id, deduplication key or content.', histories, {
          items: [HISTORY],
        }),
        ...problemResponses(...BODY_CODES, 'store-unavailable', 'not-replicated', 'draining'),
      },
    },
  },
  '/v1/items/{id}/deliveries': {
    get: {
      operationId: 'getItemDeliveries',
      tags: ['subscriptions'],
      summary: 'How often an item was sent again, and what became of it in each subscription',
      requestParams: { path: z.object({ id: itemId }), header },
      responses: {
        200: ok('Its history.', history, HISTORY),
        ...problemResponses('item-not-found', 'store-unavailable', 'not-replicated', 'draining'),
      },
    },
  },
};
