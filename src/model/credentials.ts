// Recognises headers, query parameters and parts of a path that carry credentials. A sender's headers and parameters with one are never stored.

const WORDS =
  /-(?:tokens?|secret|password|passwd|passphrase|pwd|pass|auth|authorization|authentication|credentials?|jwt|assertion|cookie|(?:api|auth|access)(?:key|token))-/;
/** Not every name with `key`: `Idempotency-Key` and `X-Event-Key` describe the event. */
const KEYS =
  /^-(?:x-)?key-$|-(?:api|access|private|functions|subscription|sas|app|application|client|license|shared|webhook)-key-/;
/** Words that are written together, such as `clientsecret`, and what products have named in their own way. */
const JOINED =
  /(?:secret|password|passwd|token|api-?key)\d*-|-(?:bearer|passcode|passkey|psk|jsessionid|phpsessid|oidc-data|verif-hash)-/;
const MORE_KEYS =
  /-x?(?:access|auth|private|secret|signing|master|admin|security|encryption|functions?|subscription|app|client|license|shared|webhook)-?key\d*-(?!id-)/;
/** A name with such a last word says something about a credential, and is none: `PAYPAL-AUTH-ALGO`, `token_type`. */
const DESCRIBES =
  /-(?:alg|algo|algorithm|type|kind|method|scheme|mode|version|format|name|user|username|email|provider|issuer|scopes?|status|results?|required|count|amount|currency|symbol|time|timestamp|ts|date|at|expires|expires-in|expiry|expiration|ttl|event|topic|action|through|nonce|content-sha256|(?:signature|hmac)(?:-(?:sha|v)?\d+)?|(?<!secret-)(?:id|identifier))-$/;
/** Tokens that name a request or a page, such as `I-Twilio-Idempotency-Token`. */
const NAMING_TOKEN = /(?:idempotency|idempotence|dedup|deduplication|correlation|continuation|page)-?token-/g;
/** Azure has its keys in these. With other words they are data, as in `country_code`. */
const PARAMETERS = /^(?:code|sig)$/i;
/** Such as a status or a country. */
const MAX_PLAIN_CODE_LENGTH = 5;
/** Beside one of these, `sig` is the signature of one request. A key of Azure comes with a version in `sv` instead. */
const OF_ONE_REQUEST = /(?:^|&)(?:t|ts|time|timestamp|nonce)=/i;
const OF_AZURE = /(?:^|&)sv=/i;

/** Each webhook has about the same twenty names. */
const known = new Map<string, boolean>();
const MAX_KNOWN_NAMES = 1_000;

/** Also for `accessToken` and `access_token`. */
export function isCredentialName(name: string): boolean {
  const isCredential = known.get(name) ?? hasCredentialWord(name);
  if (known.size < MAX_KNOWN_NAMES && name.length <= 100) known.set(name, isCredential);
  return isCredential;
}

/** `query` is the whole one. A header with one of the short names is a signature, which the handler may check. */
export function isCredentialParameter(name: string, value: string, query = ''): boolean {
  if (!PARAMETERS.test(name)) return isCredentialName(name);
  return value.length > MAX_PLAIN_CODE_LENGTH && !(/^sig$/i.test(name) && signsOneRequest(query));
}

/** A query can have thousands of parameters with that name, and each asks. */
const last = { query: '', signsOneRequest: false };

function signsOneRequest(query: string): boolean {
  if (last.query !== query) last.signsOneRequest = OF_ONE_REQUEST.test(query) && !OF_AZURE.test(query);
  // Also an equal one, because only the very same string is compared at once.
  last.query = query;
  return last.signsOneRequest;
}

/** Proxies repeat the URL in these headers, with the tokens of its query. */
export const repeatsUrl = (header: string): boolean =>
  /^referer$|(?:original|forwarded|rewrite|waws-unencoded)-(?:uri|url|path)$/.test(header);

function hasCredentialWord(name: string): boolean {
  const words = name
    .replaceAll(/([a-z])([A-Z])/g, '$1-$2')
    .replaceAll(/[^a-z0-9]/gi, '-')
    .toLowerCase();
  const text = `-${words}-`.replaceAll(NAMING_TOKEN, 'request-');
  return !DESCRIBES.test(text) && [WORDS, KEYS, JOINED, MORE_KEYS].some((pattern) => pattern.test(text));
}

/** Like `v2`, `orders`, `order-paid`, `stripeWebhook` or `index.php`. */
const PLAIN_SEGMENT = /^(?:v\d{1,2}|[A-Z]?[a-z]{1,13}(?:(?:[-_.][a-z]|[A-Z])[a-z]{1,12})?|)$/;
/** Random letters cannot be pronounced. */
const UNSPEAKABLE = /[b-df-hj-np-tv-xz]{5}/i;
const NAMES_SECRET = /token|key|secret|pass|pwd|auth|sig|code|private/i;

/**
 * Many endpoints have their secret in the path, with no sign of it. So only plain words are shown, and nothing after the first
 * other segment: a short secret often follows an account number. Infinity if all are plain.
 */
export function firstSecretSegment(segments: readonly string[]): number {
  const first = segments.findIndex(
    (one) => !PLAIN_SEGMENT.test(one) || UNSPEAKABLE.test(one) || NAMES_SECRET.test(one),
  );
  return first === -1 ? Infinity : first;
}
