// Recognises what people paste in place of the secret of a source: the id of the webhook, an API key, or the URL.

type Mistake = readonly [pattern: RegExp, what: string];

const OF_ANY_SENDER: readonly Mistake[] = [
  [/^https?:\/\//, 'a URL'],
  [/^items_[a-z\d]{12}_/, 'an API key of this service'],
  [/^(?:sha\d+|v[01])=[\da-f]{40}|^ts?=\d{10}[,;]/, 'the signature of one request'],
  [/^(?:whsec_)?(?:x*|(?:your|my)[_-]\w*(?:secret|key|token)(?:_here)?)$/i, 'a placeholder'],
];

const ID = 'the id of the webhook';
const API_KEY = 'an API key or access token';

/** `wanted` is the sender's own word for the secret. `form`: all its secrets look like that. */
type Known = { readonly wanted: string; readonly form?: RegExp; readonly mistakes: readonly Mistake[] };

const SENDERS: Readonly<Record<string, Known>> = {
  hubspot: { wanted: 'the client secret of the app', mistakes: [[/^pat-[a-z]{2}\d-/, API_KEY]] },
  github: { wanted: 'the secret of the webhook', mistakes: [[/^(?:gh[pousr]_|github_pat_)/, API_KEY]] },
  gitlab: { wanted: 'the signing token or secret token of the webhook', mistakes: [[/^glpat-/, API_KEY]] },
  linear: { wanted: 'the signing secret of the webhook', mistakes: [[/^lin_(?:api|oauth)_/, API_KEY]] },
  meta: {
    wanted: 'the app secret',
    mistakes: [
      [/^EAA\w{40}/, API_KEY],
      [/^\d{13,17}$/, 'the id of the app'],
    ],
  },
  notion: { wanted: 'the verification_token', mistakes: [[/^ntn_/, API_KEY]] },
  paddle: {
    wanted: 'the secret key of the destination, which begins with pdl_ntfset_',
    form: /^pdl_ntfset_/,
    mistakes: [
      [/^ntfset_/, ID],
      [/^pdl_(?:live|sdbx)_apikey_/, API_KEY],
    ],
  },
  shopify: {
    wanted: 'the key on the page of the webhooks, or the client secret of the app',
    mistakes: [[/^shp(?:at|ca|pa|ua)_/, API_KEY]],
  },
  slack: {
    wanted: 'the signing secret of the app',
    mistakes: [
      [/^x(?:ox[a-z]|app)-/, API_KEY],
      [/^\d+\.\d+$/, 'the client id'],
    ],
  },
  square: {
    wanted: 'the signature key of the webhook',
    mistakes: [
      [/^wbhk_/, ID],
      [/^EAAA.{40}|^(?:sandbox-)?sq0\w{3}-/, API_KEY],
    ],
  },
  stripe: {
    wanted: 'the signing secret of the destination, which begins with whsec_',
    form: /^whsec_/,
    mistakes: [
      [/^(?:we|ed)_/, ID],
      [/^[srp]k_(?:live|test)_/, API_KEY],
      [/^(?:acct|evt)_/, 'an id'],
    ],
  },
  telegram: { wanted: 'the secret_token of setWebhook', mistakes: [[/^\d{6,}:[\w-]{30,}$/, 'the token of the bot']] },
  twilio: { wanted: 'the auth token', mistakes: [[/^(?:AC|SK)[\da-f]{32}$/, 'the SID of an account or API key']] },
  typeform: { wanted: 'the secret of the webhook', mistakes: [[/^tfp_/, API_KEY]] },
  woocommerce: { wanted: 'the secret of the webhook', mistakes: [[/^c[ks]_[\da-f]{40}$/, API_KEY]] },
};

const knownOf = (sender: unknown): Known | undefined =>
  typeof sender === 'string' && Object.hasOwn(SENDERS, sender) ? SENDERS[sender] : undefined;

const mistakeIn = (sender: unknown, secret: string): string | undefined =>
  [...(knownOf(sender)?.mistakes ?? []), ...OF_ANY_SENDER].find(([pattern]) => pattern.test(secret))?.[1];

/** Warnings that never quote a secret. `sender` is the scheme of a sender with a preset, if any. */
export function mistakenSecrets(sender: unknown, secrets: readonly string[]): string[] {
  const { wanted = 'the secret that the sender signs or logs in with' } = knownOf(sender) ?? {};
  const found = new Set(secrets.flatMap((secret) => mistakeIn(sender, secret) ?? []));
  return [...found].map((what) => `a secret looks like ${what}; enter ${wanted}`);
}

/** For a secret that is being entered, and is none of the known mistakes. In a file, it can be made up for a test. */
export function doubtAboutForm(sender: unknown, secret: string): string | undefined {
  const { wanted, form } = knownOf(sender) ?? {};
  const isDoubtful = form?.test(secret) === false && mistakeIn(sender, secret) === undefined;
  return isDoubtful ? `enter ${wanted}` : undefined;
}
