// Handlers as users write them, each with the package of its sender. None of them uses the network.
import { Signature as HubSpot } from '@hubspot/api-client';
import { LinearWebhookClient } from '@linear/sdk/webhooks';
import { verifyWebhookSignature as verifyNotion } from '@notionhq/client';
import { verify as verifyGitHub } from '@octokit/webhooks-methods';
import { Paddle } from '@paddle/paddle-node-sdk';
import { EventWebhook } from '@sendgrid/eventwebhook';
import { ApiVersion, LogSeverity, shopifyApi } from '@shopify/shopify-api';
// oxlint-disable-next-line import/no-unassigned-import
import '@shopify/shopify-api/adapters/node';
import { isValidSlackRequest } from '@slack/bolt';
import { WebhooksHelper as Square } from 'square';
import { Webhook } from 'standardwebhooks';
import { Stripe } from 'stripe';
import { Webhook as Svix } from 'svix';
import twilio from 'twilio';
import { type Sent, sentBy } from './senders.ts';

/** `url` is the whole address. */
export type Handled = {
  readonly method: string;
  readonly url: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string;
};

/** Returns false or throws if it rejects the request. */
type Handler = (request: Handled, secret: string) => unknown;

const HANDLERS: Readonly<Record<string, Handler>> = {
  github: ({ body, headers }, secret) => verifyGitHub(secret, body, headers['x-hub-signature-256'] ?? ''),
  gitlab: ({ body, headers }, secret) => new Svix(secret).verify(body, headers),
  hubspot: ({ method, url, headers, body }, clientSecret) =>
    HubSpot.isValid({
      signatureVersion: 'v3',
      signature: headers['x-hubspot-signature-v3'] ?? '',
      timestamp: Number(headers['x-hubspot-request-timestamp']),
      requestBody: body,
      clientSecret,
      method,
      url,
    }),
  linear: ({ body, headers }, secret) =>
    new LinearWebhookClient(secret).verify(Buffer.from(body), headers['linear-signature'] ?? ''),
  notion: ({ body, headers }, verificationToken) =>
    verifyNotion({ body, signature: headers['x-notion-signature'], verificationToken }),
  paddle: ({ body, headers }, secret) =>
    new Paddle('key').webhooks.isSignatureValid(body, secret, headers['paddle-signature'] ?? ''),
  sendgrid({ body, headers }, publicKey) {
    const events = new EventWebhook();
    return events.verifySignature(
      events.convertPublicKeyToECDSA(publicKey),
      body,
      headers['x-twilio-email-event-webhook-signature'] ?? '',
      headers['x-twilio-email-event-webhook-timestamp'] ?? '',
    );
  },
  async shopify({ method, url, headers, body }, apiSecretKey) {
    const config = { apiKey: 'key', apiSecretKey, hostName: 'shop.example', isEmbeddedApp: false };
    const { webhooks } = shopifyApi({
      ...config,
      apiVersion: ApiVersion.Unstable,
      logger: { level: LogSeverity.Error },
    });
    const rawRequest = { method, url: new URL(url).pathname, headers };
    return (await webhooks.validate({ rawBody: body, rawRequest })).valid;
  },
  slack: ({ body, headers }, signingSecret) =>
    isValidSlackRequest({
      signingSecret,
      body,
      headers: {
        'x-slack-signature': headers['x-slack-signature'] ?? '',
        'x-slack-request-timestamp': Number(headers['x-slack-request-timestamp']),
      },
    }),
  square: ({ url, headers, body }, signatureKey) =>
    Square.verifySignature({
      requestBody: body,
      signatureHeader: headers['x-square-hmacsha256-signature'] ?? '',
      signatureKey,
      notificationUrl: url,
    }),
  'standard-webhooks': ({ body, headers }, secret) => new Webhook(secret).verify(body, headers),
  stripe: ({ body, headers }, secret) =>
    Stripe.webhooks.constructEvent(body, headers['stripe-signature'] ?? '', secret),
  twilio: ({ url, headers, body }, secret) =>
    twilio.validateRequest(
      secret,
      headers['x-twilio-signature'] ?? '',
      url,
      Object.fromEntries(new URLSearchParams(body)),
    ),
};

export const WITH_HANDLERS = Object.keys(HANDLERS);

/** Whether the handler for this sender accepts the request. */
export async function accepts(sender: string, request: Handled, secret: string): Promise<boolean> {
  const handler = HANDLERS[sender];
  if (handler === undefined) throw new Error(`there is no handler for ${sender}`);
  try {
    return (await handler(request, secret)) !== false;
  } catch {
    return false;
  }
}

const EVENT = '{ "id": "evt_1",\n "name": "Jürgen 😀", "n": 1.0 }';
const OF_SHOPIFY = { 'x-shopify-topic': 'orders/paid', 'x-shopify-shop-domain': 'a', 'x-shopify-api-version': '1' };

/** A webhook at the present time with all that its handler needs. Parsing and writing its JSON would change it. */
export function eventOf(sender: string, url?: string): Sent {
  const events: Readonly<Record<string, string>> = {
    hubspot: `[${EVENT}]`,
    linear: EVENT.replace('"n"', `"webhookTimestamp": ${Date.now()}, "n"`),
    sendgrid: `[${EVENT.replace('"id"', '"sg_event_id"')}]\r\n`,
    twilio: 'SmsStatus=received&MessageSid=SM1&Body=a+%2B+b',
  };
  const sent = sentBy(sender, events[sender] ?? EVENT, url);
  return { ...sent, headers: { ...sent.headers, ...(sender === 'shopify' && OF_SHOPIFY) } };
}
