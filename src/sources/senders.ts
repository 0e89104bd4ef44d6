// Well-known senders with a built-in check. Their sources need only a secret. More are in senders.json.
import { createHmac, hash } from 'node:crypto';
import { hasMoreValues } from '../items/json/json-scan.ts';
import type { KeyPlace } from './dedup-key.ts';
import { type Webhook, headerOf } from './webhook.ts';
import { type Check, hmacSignature, sharedToken, standardWebhooks } from './signatures.ts';
import { templateOf } from './signed-text.ts';

/** Text or JSON. */
type Answer = string | object;

export type Sender = {
  readonly check: Check;
  /** The default deduplication key. */
  readonly dedupKey?: readonly KeyPlace[];
  /** Whether a webhook only reports that something changed. Such webhooks can be equal, so each counts as new. */
  readonly isNotice?: (json: string) => boolean;
  /** How long the sender waits for a response. */
  readonly timeoutMs?: number;
  /** How many secrets the file can have; by default two. */
  readonly maxSecrets?: number;
  /** The headers that are stored by default. */
  readonly headers?: readonly string[];
  /** The default text of the response to a webhook. */
  readonly response?: string;
  /** The response to a URL verification; undefined for other requests. */
  readonly handshake?: {
    /** Whether the verification request is signed. */
    readonly isSigned: boolean;
    /** `secret` is the one that signed the request; empty if none did. */
    readonly responseTo: (webhook: Webhook, secret: string) => Answer | undefined;
  };
};

/** An HMAC in the header `name`. */
const hmacIn = (name: string, prefix = '', signs = '{body}', encoding: 'hex' | 'base64' = 'hex'): Check =>
  hmacSignature({ in: { place: 'header', name }, prefix, encoding, signs: templateOf(signs) ?? [] });

const hubSignature = hmacIn('x-hub-signature-256', 'sha256=');

export const SENDERS = {
  'standard-webhooks': { check: standardWebhooks },
  // https://docs.stripe.com/webhooks/signature
  stripe: { check: hmacIn('stripe-signature', 'v1=', '{t}.{body}'), dedupKey: [{ path: ['id'] }] },
  // https://docs.github.com/webhooks: X-GitHub-Delivery stays the same when an event is delivered again, which happens only
  // on request.
  github: {
    check: hubSignature,
    dedupKey: [{ header: 'x-github-delivery' }],
    headers: ['x-github-event'],
    timeoutMs: 10_000,
  },
  // https://shopify.dev/docs/apps/build/webhooks/verify-deliveries; events have the same headers without `X-`.
  shopify: {
    check: hmacIn('x-shopify-hmac-sha256', '', '{body}', 'base64'),
    dedupKey: [{ header: 'x-shopify-webhook-id' }],
    headers: ['x-shopify-topic', 'x-shopify-shop-domain'],
  },
  // WooCommerce sends only the id of what was deleted, so different events look the same. It never delivers an event again.
  // Before the first one, it posts only `webhook_id=…`, without a signature (deliver_ping in
  // https://github.com/woocommerce/woocommerce).
  woocommerce: {
    check: hmacIn('x-wc-webhook-signature', '', '{body}', 'base64'),
    dedupKey: [{ isWebhookId: true }],
    headers: ['x-wc-webhook-topic', 'x-wc-webhook-source'],
    timeoutMs: 60_000,
    handshake: {
      isSigned: false,
      responseTo: ({ body }) => (/^webhook_id=\d+$/.test(body.toString()) ? 'OK' : undefined),
    },
  },
  // https://docs.slack.dev/authentication/verifying-requests-from-slack and /reference/events/url_verification
  slack: {
    check: hmacIn('x-slack-signature', 'v0=', 'v0:{header:x-slack-request-timestamp}:{body}'),
    dedupKey: [{ path: ['event_id'] }],
    timeoutMs: 3_000,
    handshake: {
      isSigned: true,
      responseTo({ body }) {
        const event = objectIn(body);
        return event['type'] === 'url_verification' ? textOf(event['challenge']) : undefined;
      },
    },
  },
  // https://developers.zoom.us/docs/api/webhooks: accepts only 200 and 204.
  zoom: {
    check: hmacIn('x-zm-signature', 'v0=', 'v0:{header:x-zm-request-timestamp}:{body}'),
    response: '',
    timeoutMs: 3_000,
    handshake: {
      isSigned: true,
      responseTo({ body }, secret) {
        const { event, payload } = objectIn(body);
        const plainToken = textOf((payload as Members | undefined)?.['plainToken']);
        if (event !== 'endpoint.url_validation' || plainToken === undefined) return undefined;
        return { plainToken, encryptedToken: createHmac('sha256', secret).update(plainToken).digest('hex') };
      },
    },
  },
  // https://developers.facebook.com/docs/graph-api/webhooks/getting-started. Accept any verify token. An unknown app
  // gains nothing, because it signs with another secret.
  meta: {
    check: hubSignature,
    response: '',
    handshake: {
      isSigned: false,
      responseTo: ({ method, query }) =>
        method === 'GET' && query.get('hub.mode') === 'subscribe' ? textOf(query.get('hub.challenge')) : undefined,
    },
  },
  // https://learn.microsoft.com/graph/change-notifications-delivery-webhooks: no signature. Each notification contains
  // the secret of its subscription. Slow responses make Graph drop notifications.
  'microsoft-graph': {
    check(secrets, { body }) {
      const { value } = objectIn(body);
      if (!Array.isArray(value) || value.length === 0) return undefined;
      // Hashes, so that the time of a lookup reveals nothing about a secret.
      const hashes = new Set(secrets.map((secret) => hash('sha256', secret)));
      const isGenuine = (notice: Members | null) => hashes.has(hash('sha256', textOf(notice?.['clientState']) ?? ''));
      return value.every(isGenuine) ? secrets[0] : undefined;
    },
    isNotice: (json) => noticesIn(JSON.parse(json) as Members).some((notice) => !hasVersion(notice)),
    maxSecrets: 1_000,
    timeoutMs: 3_000,
    handshake: {
      isSigned: false,
      // Lists of SharePoint use lower case.
      responseTo: ({ query }) => textOf(query.get('validationToken') ?? query.get('validationtoken')),
    },
  },
  // https://www.dropbox.com/developers/reference/webhooks: only the accounts that have changes.
  dropbox: {
    check: hmacIn('x-dropbox-signature'),
    dedupKey: [{ isWebhookId: true }],
    timeoutMs: 10_000,
  },
  // https://developers.google.com/workspace/drive/api/guides/push and /calendar/api/guides/push: no body. The secret is the
  // token of the channel.
  google: {
    check: sharedToken('header', 'x-goog-channel-token'),
    dedupKey: [{ header: 'x-goog-channel-id' }, { header: 'x-goog-message-number' }],
    headers: ['channel-id', 'message-number', 'resource-id', 'resource-state', 'resource-uri', 'changed'].map(
      (name) => `x-goog-${name}`,
    ),
  },
} as const satisfies Readonly<Record<string, Sender>>;

/** What Dropbox and others expect back when they check an address. Undefined for other requests. */
export function echoFor({ method, query }: Webhook, secretParameter: string | null): string | undefined {
  if (method !== 'GET') return undefined;
  const isAlone = [...query.keys()].every((name) => name === 'challenge' || name === secretParameter);
  return isAlone ? textOf(query.get('challenge')) : undefined;
}

/**
 * What Azure Event Grid expects back when it checks an address. Undefined for other requests.
 * https://learn.microsoft.com/azure/event-grid/end-point-validation-event-grid-events-schema
 */
export function gridValidationFor(webhook: Webhook): Answer | undefined {
  if (headerOf(webhook, 'aeg-event-type') !== 'SubscriptionValidation') return undefined;
  const event = objectIn(webhook.body)['0'] as { readonly data?: Members } | null | undefined;
  const validationResponse = textOf(event?.data?.['validationCode']);
  return validationResponse === undefined ? undefined : { validationResponse };
}

/** Members, elements, objects and arrays in a body. */
const MAX_VALUES = 65_536;

type Members = { readonly [name: string]: unknown };

/** The notifications of a webhook of Microsoft Graph, or a single one. */
function noticesIn(body: Members): Members[] {
  const { value = [body] } = body;
  return Array.isArray(value) ? value.filter((one) => typeof one === 'object' && one !== null) : [];
}

/** Whether another notification about the same resource would differ. Those of OneDrive and SharePoint do not. */
function hasVersion({ id, changeType, encryptedContent, resourceData }: Members): boolean {
  const data = (resourceData ?? {}) as Members;
  const happensOnce = changeType !== 'updated' && data['id'] !== undefined;
  const version = id ?? encryptedContent ?? data['@odata.etag'] ?? data['sequenceNumber'];
  return happensOnce || version !== undefined;
}

const textOf = (value: unknown): string | undefined => (typeof value === 'string' ? value : undefined);

/** The members of a JSON object or array; empty for any other body. */
function objectIn(body: Buffer): Members {
  try {
    const text = body.toString();
    // Some senders put the secret into the body, so it is parsed before the sender is known.
    return hasMoreValues(text, MAX_VALUES) ? {} : ((JSON.parse(text) as Members | null) ?? {});
  } catch {
    return {};
  }
}
