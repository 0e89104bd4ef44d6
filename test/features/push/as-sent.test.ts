// A handler gets what the sender would have sent: from the request at a source to the request at the endpoint.
import { createHmac } from 'node:crypto';
import { once } from 'node:events';
import { Agent, type IncomingMessage, request as httpRequest } from 'node:http';
import { EventWebhook } from '@sendgrid/eventwebhook';
import fc from 'fast-check';
import { Webhook } from 'standardwebhooks';
import { Stripe } from 'stripe';
import { describe, expect, test } from 'vitest';
import { urlOf } from '../../../src/http/app.ts';
import { pulledOriginalOf } from '../../../src/http/routes/subscriptions/pulled-original.ts';
import { spelled, spellingOf } from '../../../src/model/header-case.ts';
import type { Item } from '../../../src/model/item.ts';
import { credentialsOf, lackingIn, requestFor } from '../../../src/features/push-request/outgoing-request.ts';
import { Connection } from '../../../src/push/connection.ts';
import { packWebhook, unpackWebhook } from '../../../src/features/sources/rejected-webhook.ts';
import { itemsOf } from '../../../src/features/sources/webhook-items.ts';
import { startEndpoint } from '../../support/push.ts';
import { SECRETS, sentBy } from '../../support/senders.ts';
import { sourcesIn, sourceWith, webhook } from '../../support/sources.ts';
import { sharedTestApp } from '../../support/test-app.ts';

const [OLD, NEW, OURS] = ['old', 'new', 'our'].map((word) => btoa(`the ${word} secret of 24 bytes`)) as [
  string,
  string,
  string,
];
const rolled = (verify: object) => ({ verify: { ...verify, secretFile: 'both' } });
const own = (more: object) => rolled({ scheme: 'hmac', encoding: 'hex', ...more });
const entries = {
  open: { verify: 'none' },
  naming: { verify: 'none', headers: ['cf-ipcountry', 'verif-hash', 'shop.token'], parameters: ['code'] },
  stripe: rolled({ scheme: 'stripe' }),
  standard: rolled({ scheme: 'standard-webhooks' }),
  paddle: rolled({ scheme: 'paddle' }),
  docusign: rolled({ scheme: 'docusign' }),
  github: rolled({ scheme: 'github' }),
  shopify: rolled({ scheme: 'shopify' }),
  pager: own({ header: 'x-signature', prefix: 'v1=' }),
  stream: own({ header: 'webhook-signature', prefix: 'sig1=', signs: '{time}.{body}' }),
  counted: own({ header: 'cf-signature', signs: '{header:x-attempt}{body}' }),
  mail: { items: 'none', verify: { scheme: 'sendgrid', secretFile: 'sendgrid' } },
};
const files = { '/etc/both': `${OLD}\n${NEW}`, '/etc/sendgrid': SECRETS['sendgrid'] ?? '' };
const sources = sourcesIn(JSON.stringify({ sources: entries }), files);
const service = await sharedTestApp({ sources });
await service.app.listen({ host: '127.0.0.1', port: 0 });

type Headers = Record<string, string>;
const BODY = '{"id":"evt_1"}';
const seconds = (): string => String(Math.floor(Date.now() / 1_000));
const hmac = (secret: string, text: string, encoding: 'hex' | 'base64' = 'hex'): string =>
  createHmac('sha256', secret).update(text).digest(encoding);

/** Over a socket, because `inject` writes the names in lower case. */
async function saved(path: string, headers: Headers, body = BODY): Promise<Item> {
  const request = httpRequest(`${urlOf(service.app)}/v1/sources/${path}`, { method: 'POST', headers, agent: false });
  const [response] = (await once(request.end(body), 'response')) as [IncomingMessage];
  expect(response.resume().statusCode).toBeLessThan(300);
  return (await service.items.store.list('desc', 1)).items[0] as Item;
}

const pulled = (item: Item) => ({
  ...item.details,
  id: item.id,
  source: item.source,
  json: Buffer.alloc(0),
  original: pulledOriginalOf(item, sources),
});

function pushed(item: Item, { url = 'https://app.example/hooks', keys = [OURS], nowMs = Date.now() } = {}) {
  const signerOf = () => sources.get(item.source)?.signer ?? null;
  const destination = { url: new URL(url), keys: keys.map((key) => Buffer.from(key, 'base64')), headers: {}, signerOf };
  return requestFor(pulled(item), destination, nowMs);
}

const standardHeaders = (secrets: readonly string[], time = seconds()): Headers => ({
  'webhook-id': 'msg_1',
  'webhook-timestamp': time,
  'webhook-signature': secrets.map((one) => new Webhook(one).sign('msg_1', new Date(+time * 1_000), BODY)).join(' '),
});
const verifies = (secret: string, headers: Headers): unknown => new Webhook(secret).verify(BODY, headers);

describe('while a secret is rolled', () => {
  test.each([[[OLD]], [[NEW, OLD]]])('handlers of Stripe accept the push with either, after %j', async (secrets) => {
    const t = seconds();
    const header = [`t=${t}`, ...secrets.map((one) => `v1=${hmac(one, `${t}.${BODY}`)}`), 'v0=00'].join();
    const signature = pushed(await saved('stripe', { 'stripe-signature': header })).headers['stripe-signature'] ?? '';
    expect(signature).toMatch(/^t=\d+,v1=\w+,v1=\w+,v0=00$/);
    for (const one of [OLD, NEW]) expect(Stripe.webhooks.constructEvent(BODY, signature, one).id).toBe('evt_1');
  });

  test.each([[[OLD]], [[NEW, OLD]]])('so do those of Standard Webhooks, after %j', async (secrets) => {
    const { headers } = pushed(await saved('standard', standardHeaders(secrets)));
    for (const one of [OLD, NEW, OURS]) expect(verifies(one, headers)).toEqual({ id: 'evt_1' });
  });

  describe.each([[[OLD]], [[NEW]], [[OLD, NEW]], [[NEW, OLD]]])(
    'the push has the signatures of %j in their order',
    (secrets) => {
      test('for Paddle, whose package reads only the last', async () => {
        const ts = seconds();
        const sent = {
          'paddle-signature': [`ts=${ts}`, ...secrets.map((one) => `h1=${hmac(one, `${ts}:${BODY}`)}`)].join(';'),
        };
        expect(pushed(await saved('paddle', sent), { nowMs: +ts * 1_000 }).headers).toMatchObject(sent);
      });

      test.each([',', ', ', ' '])('for a scheme of the file, with %j between them', async (separator) => {
        const sent = { 'x-signature': secrets.map((one) => `v1=${hmac(one, BODY)}`).join(separator) };
        expect(pushed(await saved('pager', sent)).headers).toMatchObject(sent);
      });

      test('for Docusign, which has a header for each', async () => {
        const sent = Object.fromEntries(
          secrets.map((one, i) => [`x-docusign-signature-${i + 1}`, hmac(one, BODY, 'base64')]),
        );
        expect(pushed(await saved('docusign', sent)).headers).toMatchObject(sent);
      });
    },
  );

  test('a format without room has the signature of the secret that the sender used', async () => {
    const sent = { 'x-hub-signature-256': `sha256=${hmac(NEW, BODY)}` };
    expect(pushed(await saved('github', sent)).headers).toMatchObject(sent);
  });
});

const withValue = (names: string, value: string): Headers =>
  Object.fromEntries(names.split(' ').map((name) => [name, value]));

describe('headers', () => {
  test.each([
    'cf-connecting-ip cf-ray cf-visitor cf-ipcountry cdn-loop true-client-ip fastly-client-ip x-varnish akamai-origin-hop',
    'x-amz-cf-id cloudfront-viewer-country x-amzn-trace-id x-azure-ref x-arr-log-id x-cloud-trace-context x-envoy-internal',
    'tailscale-user-login x-vercel-proxy-signature',
    'fly-client-ip x-vercel-id x-vercel-ip-country x-nf-request-id ngrok-trace-id x-original-host x-ms-client-principal-name',
    'x-slack-retry-num x-slack-retry-reason x-atlassian-webhook-retry x-webhook-attempt x-retry-count x-delivery-count',
  ])('of proxies and of retries are stored, but not pushed: %s', async (names) => {
    const item = await saved('open', withValue(names, '2'));
    expect(item.original?.headers).toMatchObject(withValue(names, '2'));
    expect(names.split(' ').filter((name) => name in pushed(item).headers)).toEqual([]);
  });

  test.each([
    'paypal-auth-algo paypal-auth-version i-twilio-idempotency-token x-auth-signature x-auth-timestamp x-api-key-id',
    'tailscale-webhook-signature x-envoy-signature fastly-hmac-sha256',
    'x-vercel-signature x-amz-sns-message-type x-goog-resource-state x-request-id traceparent x-payment-attempt-id x.y*z',
  ])('of senders arrive: %s', async (names) => {
    expect(pushed(await saved('open', withValue(names, '2'))).headers).toMatchObject(withValue(names, '2'));
  });

  test.each([
    ['shopify-webhook-v1', []],
    ['of-a-proxy', ['signature', 'signature-input']],
  ])('of RFC 9421 are left out if Shopify would check them in place of the HMAC: tag %s', async (tag, names) => {
    const signed = { 'x-shopify-hmac-sha256': hmac(OLD, BODY, 'base64') };
    const input = `sig1=("content-digest" "shopify-api-key");created=1;expires=301;tag="${tag}"`;
    const { headers } = pushed(
      await saved('shopify', { ...signed, signature: 'sig1=:AA==:', 'signature-input': input }),
    );
    expect(headers).toMatchObject(signed);
    expect(Object.keys(headers).filter((name) => name.startsWith('signature'))).toEqual(names);
  });

  test('that count from the first attempt on say that it is the first', async () => {
    const item = await saved('open', withValue('x-attempt-number twitch-eventsub-message-retry', '3'));
    expect(pushed(item).headers).toMatchObject({ 'x-attempt-number': '1', 'twitch-eventsub-message-retry': '0' });
  });

  test('arrive whatever their names are, if the signature needs them or the source lists them', async () => {
    const signed = { 'x-attempt': '2', 'cf-signature': hmac(OLD, `2${BODY}`) };
    expect(pushed(await saved('counted', signed)).headers).toMatchObject(signed);
    const listed = { 'cf-ipcountry': 'DE', 'verif-hash': 'of the sender', 'shop.token': '1' };
    const { headers, url } = pushed(await saved('naming?code=SUMMER27&token=a-secret', listed));
    expect([headers, url.search]).toMatchObject([listed, '?code=SUMMER27']);
  });

  test('are spelled as the sender did, also those that are made anew', async () => {
    const sent = {
      'X-GitHub-Event': 'push',
      'x-lower': '1',
      'PAYPAL-AUTH-ALGO': 'a',
      'Content-Type': 'application/json',
    };
    const item = await saved('github', { ...sent, 'X-Hub-Signature-256': `sha256=${hmac(OLD, BODY)}` });
    using to = await startEndpoint();
    const arriving = once(to.server, 'request') as Promise<[IncomingMessage]>;
    await new Connection(new Agent(), 300).send(pushed(item, { url: to.url }));
    const names = [...Object.keys(sent), 'X-Hub-Signature-256', 'Content-Length', 'webhook-id'];
    expect((await arriving)[0].rawHeaders).toEqual(expect.arrayContaining(names));
  });

  test('every spelling comes back, and the usual one takes no memory', () => {
    const names = fc.uniqueArray(fc.stringMatching(/^[aAbB1_.-]{1,6}$/), { selector: (name) => name.toLowerCase() });
    fc.assert(
      fc.property(names, (all) => {
        expect(all.map((name) => spelled(name.toLowerCase(), spellingOf(all)))).toEqual(all);
      }),
    );
    expect([spellingOf(['Content-Type', 'X-Hub-Signature-256']), spellingOf(['Host', 'accept'])]).toEqual([
      [],
      undefined,
    ]);
  });
});

describe('our signature', () => {
  test('joins that of a sender whom the source does not verify', async () => {
    const sent = standardHeaders([OLD]);
    const { headers } = pushed(await saved('open', sent), {
      nowMs: Number(sent['webhook-timestamp']) * 1_000 + 60_000,
    });
    expect(headers).toMatchObject({ 'webhook-id': 'msg_1', 'webhook-timestamp': sent['webhook-timestamp'] });
    for (const one of [OLD, OURS]) expect(verifies(one, headers)).toEqual({ id: 'evt_1' });
  });

  test('gets a new time once that of the sender is too old; without it, nothing is changed', async () => {
    const sent = standardHeaders([OLD], String(+seconds() - 3_600));
    const item = await saved('open', sent);
    expect(verifies(OURS, pushed(item).headers)).toEqual({ id: 'evt_1' });
    expect(pushed(item).headers['webhook-id']).toBe('msg_1');
    expect(pushed(item, { keys: [] }).headers).toMatchObject(sent);
  });

  test.each(['open', 'stream'])('moves to other headers if a sender of %s has another format there', async (source) => {
    const time = seconds();
    const sent = { 'webhook-signature': `time=${time},sig1=${hmac(OLD, `${time}.${BODY}`)}` };
    const item = await saved(source, sent);
    const { headers } = pushed(item, { nowMs: +time * 1_000 });
    expect(headers).toMatchObject(sent);
    const ours = ['id', 'timestamp', 'signature'].map((name) => [
      `webhook-${name}`,
      headers[`item-integration-${name}`],
    ]);
    expect(verifies(OURS, Object.fromEntries(ours) as Headers)).toEqual({ id: 'evt_1' });
  });
});

test('with "items": "none", a list that SendGrid has signed is one item, and its package accepts the push', async () => {
  const sent = sentBy('sendgrid', '[{"sg_event_id":"e1"},\r\n{"sg_event_id":"e2"}]\r\n');
  const item = await saved('mail', sent.headers, sent.body);
  const { headers, url, body } = pushed(item);
  const request = { method: 'POST', url: url.href, headers, body: String(body) };
  expect(request.body).toBe(sent.body);
  const sendgrid = new EventWebhook();
  const key = sendgrid.convertPublicKeyToECDSA(SECRETS['sendgrid'] ?? '');
  const header = (name: string): string => request.headers[`x-twilio-email-event-webhook-${name}`] ?? '';
  expect(sendgrid.verifySignature(key, request.body, header('signature'), header('timestamp'))).toBe(true);
  expect(sources.get('mail')).toMatchObject({ items: null, key: null });
  expect((await saved('mail', sent.headers, sent.body)).id).toBe(item.id);
});

describe('credentials', () => {
  test('that are missing in a push are named, and those that it restores are not', async () => {
    const item = await saved('github?code=k3Jx9Qp2', {
      'verif-hash': 'a',
      'x-hub-signature-256': `sha256=${hmac(OLD, BODY)}`,
    });
    expect(lackingIn(pushed(item), pulled(item))).toEqual(['header:verif-hash', 'query:code']);
  });

  test('that 0.4.0 has stored are pushed as it did, and withheld from the answer', async () => {
    const original = { method: 'POST', query: 'sig=c2lnbmVk&a=1', headers: { 'verif-hash': 'of the sender' } };
    const item = { ...(await saved('open', {})), original };
    const { headers, url, spell } = pushed(item);
    expect([headers, url.search, spell?.('verif-hash')]).toMatchObject([
      original.headers,
      `?${original.query}`,
      'verif-hash',
    ]);
    expect(credentialsOf(pulled(item))).toEqual(['of the sender', 'c2lnbmVk']);
  });
});

test('a rejected webhook that is accepted later has the same request as one that is saved at once', () => {
  const source = sourceWith({ verify: { scheme: 'github', secretFile: 'secret' } }, OLD);
  const headers = { 'x-github-event': 'push', 'x-api-key': 'a', 'x-copy': OLD, 'x-hub-signature-256': 'sha256=00' };
  const headerNames = ['X-GitHub-Event', 'X-API-Key', 'X-Copy', 'X-Hub-Signature-256'];
  const sent = { ...webhook({ body: BODY, headers, query: 'code=k3Jx9Qp2&a=1' }), headerNames };
  const kept = unpackWebhook(packWebhook({ webhook: sent, receivedMs: 1 }, source));
  const [atOnce] = itemsOf(source, sent);
  expect(atOnce?.item.original).toMatchObject({ query: 'a=1', spelling: ['X-GitHub-Event', 'X-API-Key'] });
  expect(kept && itemsOf(source, kept.webhook)[0]?.item.original).toEqual(atOnce?.item.original);
});
