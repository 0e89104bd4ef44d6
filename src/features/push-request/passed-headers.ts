// Decides which stored headers a handler gets. A push is a first attempt, and takes another way than the webhook did.
// `items listen` uses it too, so it imports no package.

/** What proxies, CDNs, tunnels and platforms add. */
const OF_PROXIES = [
  // Standards and habits.
  'cdn-loop max-forwards early-data surrogate-capability proxy-.* x-forwarded x-original-(?:host|proto|for|forwarded-.*)',
  '(?:x-)?(?:true-|cluster-)?client-(?:ip|port) x-real-port x-scheme x-url-scheme front-end-https x-(?:request|queue)-start',
  'client-cert(?:-chain)? (?:x-)?ssl-client-.* x-auth-request-.*',
  // Cloudflare, Fastly and Varnish, Akamai, Bunny, Imperva, Sucuri.
  'cf-.* fastly-.* x-varnish x-timer (?:x-)?akamai-.* incap-.* x-sucuri-.*',
  'cdn-(?:host|serverid|serverzone|pullzoneid|requestid|requestcountrycode|connectionid|mobiledevice|proxyver|loopcount)',
  // AWS.
  'cloudfront-.* x-amz-cf-id x-amzn-(?:trace-id|vpce?-.*|m?tls-.*|oidc-.*|waf-.*|apigateway-.*)',
  // Azure.
  'x-azure-(?:clientip|socketip|ref|fdid|requestchain.*|ja4-.*) x-fd-.* x-arr-.* x-appgw-.* x-appservice-proto',
  'x-ms-client-principal.* x-waws-.* x-site-deployment-id disguised-host was-default-hostname',
  // Google Cloud.
  'x-cloud-trace-context x-goog-(?:iap|authenticated-user)-.* x-appengine-(?:country|region|city|citylatlong|user-ip)',
  // Envoy, tunnels, and platforms.
  'x-envoy-.* ngrok-.* tailscale-.* fly-.* x-nf-.* x-railway-.* do-connecting-ip rndr-id render-proxy-ttl',
  'x-vercel-(?:id|ip-.*|forwarded-for|proxied-for|proxy-.*|deployment-url|ja\\d-.*) connect-time total-route-time',
];
const OF_PROXY = new RegExp(`^(?:${OF_PROXIES.join(' ').replaceAll(' ', '|')})$`);
/** Some senders have the name of a proxy: `CF-Webhook-Auth`, `Tailscale-Webhook-Signature`, `X-Envoy-Signature`. */
const OF_SENDER = /^(?!x-vercel-proxy-).*(?:signature|hmac|webhook)/;

/** Such as `X-Slack-Retry-Num` and `X-Atlassian-Webhook-Retry`. An id, as in `X-Payment-Attempt-Id`, is data. */
const OF_RETRY =
  /(?:(?:^|[-_])(?:retry|retries|retried|attempts?|redelivery|redelivered)(?:[-_]?(?:num|number|no|count|reason))?|delivery[-_]?count|task(?:retryreason|previousresponse))$/;

/** These senders count from the first attempt on, so a handler can rely on the header. */
const IN_FIRST_ATTEMPT: ReadonlyMap<string, string> = new Map([
  ['aeg-delivery-count', '0'],
  ['twitch-eventsub-message-retry', '0'],
  ['upstash-retried', '0'],
  ['x-appengine-taskexecutioncount', '0'],
  ['x-appengine-taskretrycount', '0'],
  ['x-attempt-number', '1'],
  ['x-cloudtasks-taskexecutioncount', '0'],
  ['x-cloudtasks-taskretrycount', '0'],
  ['x-hookdeck-attempt-count', '1'],
]);

/**
 * Shopify's signature of RFC 9421 expires after five minutes, and covers a header that is not stored. Its library checks the
 * HMAC only if `Signature` and `Signature-Input` are both missing.
 */
const OF_SHOPIFY = /;\s*tag="shopify-webhook-/;
const OF_MESSAGE_SIGNATURE = /^signature(?:-input)?$/;

/** Names are in lower case. `isNeeded` is true for a header that passes as it is, whatever its name says. */
export function passedHeaders(
  headers: Readonly<Record<string, string>>,
  isNeeded: (name: string) => boolean,
): Record<string, string> {
  const isOfShopify = OF_SHOPIFY.test(headers['signature-input'] ?? '');
  const passed = Object.entries(headers).flatMap(([name, value]) => {
    const first = IN_FIRST_ATTEMPT.get(name);
    const isOfProxy = OF_PROXY.test(name) && !OF_SENDER.test(name);
    const isStale = OF_RETRY.test(name) || (isOfShopify && OF_MESSAGE_SIGNATURE.test(name));
    const isUsual = first === undefined && !isOfProxy && !isStale;
    if (isUsual || isNeeded(name)) return [[name, value] as const];
    return first === undefined ? [] : [[name, first] as const];
  });
  return Object.fromEntries(passed);
}
