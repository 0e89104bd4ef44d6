// Where a sender wants the URL, and where it has the secret. `npm run docs` writes the secrets into the manual.

export type Guide = {
  readonly address: string;
  readonly secret: string;
  /** How to make it send an event. */
  readonly trigger: string;
  /** The user chooses the secret, and gives it to the sender. */
  readonly isOwnSecret?: true;
  /** The secret is a parameter of the address. */
  readonly query?: string;
};

/** These are offered first, in this order. */
export const GUIDES: Readonly<Record<string, Guide>> = {
  stripe: {
    address:
      'In Stripe, open Workbench → Webhooks, and edit or create a destination of the type “Webhook endpoint”. Choose snapshot events, unless your handler is written for thin ones.',
    secret:
      'It begins with whsec_. Stripe shows it on the page of the destination, and “stripe listen” prints its own.',
    trigger: 'Make a test payment, or run “stripe trigger payment_intent.succeeded”.',
  },
  shopify: {
    address: 'In the Shopify admin, open Settings → Notifications → Webhooks, and create a webhook in the format JSON.',
    secret:
      'Shopify shows the signing secret under Settings → Notifications → Webhooks. For the webhooks of an app, use its client secret.',
    trigger: 'Choose “Send test” beside the webhook in Shopify.',
  },
  github: {
    address:
      'In the repository, open Settings → Webhooks → Add webhook. Enter it as “Payload URL”, and choose application/json.',
    secret: 'You choose it. Enter the same text as “Secret” in GitHub.',
    trigger: 'GitHub sends a ping when you add the webhook. Under “Recent Deliveries”, you can send it again.',
    isOwnSecret: true,
  },
  paddle: {
    address: 'In Paddle, open Notifications, and create a destination with this URL.',
    secret: 'Open the notification destination in Paddle, and copy its secret key.',
    trigger:
      'Make a payment in Paddle’s sandbox, or run a simulation. For that, the usage type of the destination must include simulations.',
  },
  slack: {
    address: 'In the settings of your Slack app, enter it under Event Subscriptions as “Request URL”.',
    secret:
      'It is under Basic Information → Signing Secret. Save it before you give Slack the URL, because Slack verifies the URL at once.',
    trigger: 'Do something in Slack that the app has subscribed to.',
  },
  woocommerce: {
    address: 'In WordPress, open WooCommerce → Settings → Advanced → Webhooks, and add one with this “Delivery URL”.',
    secret: 'You choose it. Enter the same text as “Secret” in WooCommerce.',
    trigger: 'Set the webhook to “Active”, and cause its topic, for example with an order.',
    isOwnSecret: true,
  },
  gitlab: {
    address: 'In the project, open Settings → Webhooks → Add new webhook, and enter it as “URL”.',
    secret:
      'Generate a signing token in GitLab’s form for the webhook, and copy it. An older GitLab has a secret token of your choice.',
    trigger: 'Choose “Test” beside the webhook in GitLab.',
  },
};

const USUAL: Guide = {
  address: 'Enter it as the URL of a webhook in the sender’s settings.',
  secret: 'The signing secret, which the sender usually shows beside the webhook.',
  trigger: 'Let the sender send an event.',
};
const OWN = { secret: 'You choose it. Enter the same text at the sender.', isOwnSecret: true } as const;
const inAddress = (query: string) =>
  ({
    secret: `You choose it. Put it into the URL, in place of SECRET in ?${query}=SECRET.`,
    isOwnSecret: true,
    query,
  }) as const;
const the = (what: string) => ({ secret: `The ${what}.` });

const SECRETS: Readonly<Record<string, Partial<Guide>>> = {
  'acrobat-sign': inAddress('token'),
  adyen: the('HMAC key, or user:password, or both as two secrets'),
  asana: the('X-Hook-Secret that Asana returns when you create the webhook'),
  basic: { secret: 'The user and the password, as user:password.' },
  bitbucket: OWN,
  calendly: OWN,
  discord: the('public key of the app'),
  'discord-interactions': the('public key of the app'),
  dropbox: the('app secret'),
  firehose: OWN,
  google: the('token of the channel'),
  hubspot: the('client secret of the app'),
  intercom: the('client secret of the app'),
  jira: OWN,
  meta: the('app secret'),
  'microsoft-graph': the('clientState of the subscription, or one secret for each subscription'),
  monday: inAddress('token'),
  notion: { secret: 'The verification_token that Notion posts first. A new source in the console takes it by itself.' },
  okta: OWN,
  'public-key': the('public key of the sender'),
  pubsub: inAddress('token'),
  sendgrid: the('verification key of the event webhook'),
  sns: inAddress('token'),
  'standard-webhooks': the('signing secret, which begins with whsec_'),
  telegram: OWN,
  token: OWN,
  twilio: the('auth token of the account, or the shared key'),
  twitch: OWN,
  typeform: OWN,
  x: the('consumer secret of the app'),
  zoom: the('secret token of the app'),
};

/** `tokenField` is the field `verify.in`. */
export function guideOf(scheme: string, tokenField = ''): Guide {
  const [, query] = /^query:(.+)/.exec(tokenField) ?? [];
  return GUIDES[scheme] ?? { ...USUAL, ...(scheme === 'token' && query ? inAddress(query) : SECRETS[scheme]) };
}

/** Only they can sign, so a push has their own signature. */
export const signsWithPrivateKey = (scheme: string): boolean =>
  ['discord', 'discord-interactions', 'public-key', 'sendgrid'].includes(scheme);

/** No sender on the internet reaches such a host. */
export const isLocalHost = (hostname: string): boolean =>
  /^(?:127\.|10\.|192\.168\.|172\.(?:1[6-9]|2\d|3[01])\.)[\d.]+$|^\[::1\]$|^[^.:]+$|\.(?:localhost|local|internal|test)$/.test(
    hostname,
  );
