// The limits of the routes that read items, deliver them, and change the configuration.
import { MAX_ANSWER_LENGTH } from '../../../src/features/history/attempts.ts';
import { ENDLESS_TIMES, MAX_BODY_BYTES, MAX_LISTED_CLIENTS } from '../../../src/http/server/limits.ts';
import { MAX_ERASED_IDS } from '../../../src/http/routes/items/erase-routes.ts';
import { MAX_STATUS_VIEWERS } from '../../../src/http/routes/pages/status-routes.ts';
import { MAX_LIMIT } from '../../../src/http/server/request/queries.ts';
import { HISTORY_PAGE, MAX_HISTORY_PAGE_LENGTH, SETUP_BODY } from '../../../src/http/routes/setup/setup-routes.ts';
import { MAX_WAIT_MS } from '../../../src/http/routes/subscriptions/pull-routes.ts';
import { MAX_REPLAYED } from '../../../src/http/routes/subscriptions/replay-span.ts';
import * as bodies from '../../../src/http/routes/subscriptions/subscription-bodies.ts';
import { MAX_PULLS } from '../../../src/http/routes/subscriptions/waiting-pulls.ts';
import { PAGE_BYTES } from '../../../src/features/items/redis/read/item-list.ts';
import { MAX_WAITING_LISTINGS } from '../../../src/features/items/redis/read/item-store.ts';
import { MAX_STORED_LENGTH } from '../../../src/features/setup/entry-rules.ts';
import { MAX_SECRET_LENGTH, MAX_SECRETS } from '../../../src/features/setup/next-secrets.ts';
import { MAX_SOURCES } from '../../../src/features/sources/source-schema.ts';
import {
  MAX_LEASE_SECONDS,
  MAX_NAMED_SPACES,
  MAX_SUBSCRIPTIONS,
} from '../../../src/features/delivery/subscription-file.ts';
import { MAX_VALUES } from '../../../src/http/server/request/json-body.ts';
import { bytes, count, DEFAULTS, type LimitGroup, seconds } from './limit.ts';

const form = ['findItem'];

export const reads: LimitGroup = {
  title: 'Lists, the feed and pages',
  limits: [
    {
      what: '`limit` of a list of items, an export, or a list of parked items',
      value: count(MAX_LIMIT),
      beyond: '422',
    },
    {
      what: 'Size of the items on such a page',
      value: `${bytes(PAGE_BYTES)}, and one more item`,
      beyond: 'The page ends early, with a `nextCursor`',
    },
    { what: 'Lists that wait in one instance', value: count(MAX_WAITING_LISTINGS), beyond: '503 `overloaded`' },
    { what: 'Clients in `GET /v1/clients`', value: count(MAX_LISTED_CLIENTS), beyond: 'The others are left out' },
    {
      what: 'Open feeds at one instance',
      value: count(DEFAULTS.MAX_FEED_CONSUMERS),
      setBy: 'MAX_FEED_CONSUMERS',
      beyond: '503 `overloaded`',
    },
    {
      what: 'Viewers of the status page at one instance',
      value: count(MAX_STATUS_VIEWERS),
      beyond: '503 `overloaded`',
    },
    {
      what: 'Pause in reading the feed or the status page',
      value: seconds(ENDLESS_TIMES.stallMs),
      beyond: 'The connection is closed',
    },
    {
      what: 'Size of the form of `POST /item`',
      value: bytes(MAX_BODY_BYTES),
      beyond: '413',
      body: { kind: 'size', operationIds: form },
    },
    {
      what: 'Fields of that form',
      value: 'the first `text`',
      beyond: 'The others are not read',
      body: { kind: 'fields', operationIds: form },
    },
  ],
};

/** Those that use `readBody`. */
const actions = [
  'acceptKeptWebhooks',
  'dropItems',
  'eraseItems',
  'getPushedContent',
  'parkItems',
  'pauseSubscription',
  'pullItems',
  'reportReceiver',
  'reportReceivers',
  'resendItems',
  'retryParked',
  'seekSubscription',
  'settleItems',
  'shareToken',
];

export const deliveries: LimitGroup = {
  title: 'Pulls and other actions',
  limits: [
    {
      what: 'Size of a body',
      value: bytes(MAX_BODY_BYTES),
      beyond: '413',
      body: { kind: 'size', operationIds: actions },
    },
    {
      what: 'Values in a body',
      value: count(MAX_VALUES),
      beyond: '413',
      body: { kind: 'fields', operationIds: actions },
    },
    {
      what: 'Levels in a body, each of which is a value',
      value: count(MAX_VALUES),
      beyond: '413',
      body: { kind: 'nesting', operationIds: actions },
    },
    { what: '`max` of a pull', value: count(bodies.MAX_TAKEN), beyond: '422' },
    {
      what: '`waitSeconds` of a pull',
      value: `${bodies.MAX_WAIT_SECONDS}, of which it waits ${seconds(MAX_WAIT_MS)}`,
      beyond: '422',
    },
    { what: '`leaseSeconds`', value: count(MAX_LEASE_SECONDS), beyond: '422' },
    {
      what: 'Open pulls at one instance. One client can have three quarters of them',
      value: count(MAX_PULLS),
      beyond: '503 `overloaded`',
    },
    {
      what: 'Receipts in a pull or in `settle`, and ids in `parked/retry`',
      value: count(bodies.MAX_RECEIPTS),
      beyond: '422',
    },
    { what: 'Characters of an `error`', value: count(bodies.MAX_REASON_LENGTH), beyond: 'The rest is not stored' },
    {
      what: 'Characters of an `answer`',
      value: `${count(MAX_ANSWER_LENGTH.failure)}, or ${count(MAX_ANSWER_LENGTH.success)} after a success`,
      beyond: 'The rest is not stored',
    },
    { what: 'Ids in `POST /v1/items/erase`', value: count(MAX_ERASED_IDS), beyond: '422' },
    { what: 'Ids in `resend`, `park` and `drop`', value: count(bodies.MAX_IDS), beyond: '422' },
    {
      what: 'Items that one `seek` with `until` replays',
      value: `about ${count(MAX_REPLAYED)}`,
      beyond: '`replayedUntil` says where to continue',
    },
  ],
};

const changes = ['putSourceSetup', 'putSourceSecrets', 'putSubscriptionSetup', 'putSubscriptionSecrets'];

export const configuration: LimitGroup = {
  title: 'Configuration',
  limits: [
    {
      what: 'Size of a body for `/v1/setup`',
      value: bytes(SETUP_BODY.maxBytes),
      beyond: '413',
      body: { kind: 'size', operationIds: changes },
    },
    {
      what: 'Levels in such a body',
      value: count(SETUP_BODY.maxLevels),
      beyond: '422',
      body: { kind: 'nesting', operationIds: changes },
    },
    {
      what: 'Values in such a body',
      value: count(SETUP_BODY.maxValues),
      beyond: '422',
      body: { kind: 'fields', operationIds: changes },
    },
    { what: 'Sources', value: count(MAX_SOURCES), beyond: '422, or the file is invalid' },
    { what: 'Subscriptions', value: count(MAX_SUBSCRIPTIONS), beyond: '422, or the file is invalid' },
    {
      what: 'Names in `spaces` of a subscription',
      value: count(MAX_NAMED_SPACES),
      beyond: '422, or the file is invalid',
    },
    { what: 'Size of all that are configured in the console or API', value: bytes(MAX_STORED_LENGTH), beyond: '422' },
    {
      what: 'Changes on a page of the history',
      value: `${HISTORY_PAGE}, or about ${bytes(MAX_HISTORY_PAGE_LENGTH)}`,
      beyond: 'The page ends, with a `nextCursor`',
    },
    { what: 'Secrets of a source. Most schemes take two', value: count(MAX_SECRETS), beyond: '422' },
    { what: 'Characters of a secret', value: count(MAX_SECRET_LENGTH), beyond: '422' },
    {
      what: 'Lists and numbers in single fields',
      value: 'see docs/reference/fields.md',
      beyond: '422, or the file is invalid',
    },
  ],
};
