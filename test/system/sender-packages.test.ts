// The senders' own packages sign webhooks that their presets accept, and accept what is signed anew three days later.
import { parse } from 'node:querystring';
import { hmacValidator as AdyenHmac, type Types as Adyen } from '@adyen/api-library';
import { Signature as HubSpot } from '@hubspot/api-client';
import { LINEAR_WEBHOOK_TS_HEADER } from '@linear/sdk/webhooks';
import { signWebhookPayload as signNotion } from '@notionhq/client';
import * as github from '@octokit/webhooks-methods';
import { Stripe } from 'stripe';
import { Webhook as Svix } from 'svix';
import twilio from 'twilio';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import type { NewItem } from '../../src/model/content.ts';
import { requestOf } from '../../src/model/original.ts';
import { signAnew, type SignedRequest } from '../../src/features/sources/signing/sign-anew.ts';
import { accepts, eventOf, WITH_HANDLERS } from '../support/sender-handlers.ts';
import { FORM, HOST, NOW_MS, requestTo, SECRET, SECRETS, type Sent, senderSources } from '../support/senders.ts';
import { sharedTestApp } from '../support/test-app.ts';

const ADYEN_KEY = '44782DEF547AAA06C910C43932B1EB0C71FC68D9D0C057550C48EC2ACF6BA056';
const sources = senderSources({ adyen: `user:${SECRET}\n${ADYEN_KEY}` });
const service = await sharedTestApp({ sources });
const EVENT = '{"id": "evt_1", "name": "Müller 📦"}';

beforeEach(() => void vi.useFakeTimers({ toFake: ['Date'], now: NOW_MS }));
afterEach(() => void vi.useRealTimers());

const statusOf = async (name: string, sent: Sent, method?: 'GET') =>
  (await service.app.inject(requestTo(name, sent, method))).statusCode;

/** Saves the webhook, and returns what a handler gets after three days. */
async function forwarded(name: string, sent: Sent, method?: 'GET'): Promise<SignedRequest> {
  expect(await statusOf(name, sent, method)).toBeLessThan(300);
  vi.setSystemTime(NOW_MS + 3 * 86_400_000);
  const request = requestOf(service.items.saves[0]?.item as NewItem);
  return signAnew(request, sources.get(name)?.signer ?? null, {
    url: 'https://app.example.com/hooks',
    nowMs: Date.now(),
  });
}

describe.each(WITH_HANDLERS)('%s: the preset and the package', (name) => {
  const secret = SECRETS[name] ?? SECRET;
  async function verdicts(sent: Sent) {
    const url = `https://${HOST}/v1/sources/${name}${sent.query}`;
    const handled = { method: 'POST', url, headers: sent.headers as Record<string, string>, body: sent.body };
    return { preset: (await statusOf(name, sent)) < 300, package: await accepts(name, handled, secret) };
  }

  test('accept a genuine webhook, also at an address with a query', async () => {
    const query = '?shop=a%20b';
    for (const sent of [eventOf(name), { ...eventOf(name, `https://${HOST}/v1/sources/${name}${query}`), query }])
      expect(await verdicts(sent)).toEqual({ preset: true, package: true });
  });

  test('reject a changed body', async () => {
    const sent = eventOf(name);
    const body = sent.body.replace(/evt_1|SM1/, 'other');
    expect(await verdicts({ ...sent, body })).toEqual({ preset: false, package: false });
  });

  test('agree on a webhook that is an hour old', async () => {
    const sent = eventOf(name);
    vi.setSystemTime(NOW_MS + 3_600_000);
    const { preset, package: ofPackage } = await verdicts(sent);
    expect(preset).toBe(ofPackage);
  });

  test('accept what is forwarded after three days', async () => {
    const { body, ...request } = await forwarded(name, eventOf(name));
    expect(await accepts(name, { ...request, body: String(body) }, secret)).toBe(true);
  });
});

test('Stripe', async () => {
  const signature = Stripe.webhooks.generateTestHeaderString({ payload: EVENT, secret: SECRET });
  const { body, headers } = await forwarded('stripe', {
    body: EVENT,
    headers: { 'stripe-signature': signature },
    query: '',
  });
  expect(() => Stripe.webhooks.constructEvent(body, signature, SECRET)).toThrow('Timestamp');
  expect(Stripe.webhooks.constructEvent(body, headers['stripe-signature'] ?? '', SECRET).id).toBe('evt_1');
});

test('GitHub', async () => {
  const signature = await github.sign(SECRET, EVENT);
  const { body, headers } = await forwarded('github', {
    body: EVENT,
    headers: { 'x-hub-signature-256': signature },
    query: '',
  });
  expect(await github.verify(SECRET, body.toString(), headers['x-hub-signature-256'] ?? '')).toBe(true);
});

test('Notion', async () => {
  const headers = { 'x-notion-signature': await signNotion({ body: EVENT, verificationToken: SECRET }) };
  expect((await forwarded('notion', { body: EVENT, headers, query: '' })).headers).toMatchObject(headers);
});

test('Svix, with the names of its own headers', async () => {
  const svix = new Svix(SECRETS['standard-webhooks'] ?? '');
  const signed = {
    'svix-id': 'msg_1',
    'svix-timestamp': String(NOW_MS / 1_000),
    'svix-signature': svix.sign('msg_1', new Date(), EVENT),
  };
  const { body, headers } = await forwarded('standard-webhooks', { body: EVENT, headers: signed, query: '' });
  expect(() => svix.verify(body, signed)).toThrow('too old');
  expect(() => svix.verify(body, headers)).not.toThrow();
  expect(headers['svix-id']).toBe('msg_1');
});

test('Linear has its time also in a header, which handlers check', async () => {
  const sent = eventOf('linear');
  const old = { ...sent.headers, [LINEAR_WEBHOOK_TS_HEADER]: String(NOW_MS) };
  const { headers } = await forwarded('linear', { ...sent, headers: old });
  expect(headers[LINEAR_WEBHOOK_TS_HEADER]).toBe(String(Date.now()));
});

test.each(['v1', 'v2'])('HubSpot: %s is renewed beside v3, and is not enough alone', async (signatureVersion) => {
  const requestBody = `[${EVENT}]`;
  const options = { url: `https://${HOST}/v1/sources/hubspot`, clientSecret: SECRET, requestBody, signature: '' };
  const older = {
    'x-hubspot-signature-version': signatureVersion,
    'x-hubspot-signature': HubSpot.getSignature('POST', signatureVersion, options),
  };
  const v3 = {
    'x-hubspot-request-timestamp': String(NOW_MS),
    'x-hubspot-signature-v3': HubSpot.getSignature('POST', 'v3', { ...options, timestamp: NOW_MS }),
  };
  expect(await statusOf('hubspot', { body: requestBody, headers: older, query: '' })).toBe(401);
  const { url, headers } = await forwarded('hubspot', { body: requestBody, headers: { ...older, ...v3 }, query: '' });
  const signature = headers['x-hubspot-signature'] ?? '';
  expect(HubSpot.isValid({ ...options, url, signature, signatureVersion })).toBe(true);
});

const PATH = '/v1/sources/twilio';
const signedByTwilio = (url: string, form = '', algorithm = 'HMAC_SHA1') => ({
  'x-twilio-signature': twilio.getExpectedTwilioSignature(SECRET, url, parse(form), algorithm),
});

describe('Twilio', () => {
  test.each([
    ['a form', 'Body=Gr%C3%BC%C3%9Fe+%2B&MessageSid=SM1', HOST, HOST, 'HMAC_SHA1'],
    ['a field that comes several times', 'To=2&To=1&To=2&A=', HOST, HOST, 'HMAC_SHA1'],
    ['an address without its port', 'A=1', `${HOST}:8443`, HOST, 'HMAC_SHA1'],
    ['an address with the usual port', 'A=1', HOST, `${HOST}:443`, 'HMAC_SHA1'],
    ['a shared key', 'A=1', HOST, HOST, 'HMAC_SHA256'],
  ])('%s', async (_name, form, host, signedHost, algorithm) => {
    const signed = signedByTwilio(`https://${signedHost}${PATH}?shop=1`, form, algorithm);
    const { url, headers } = await forwarded('twilio', {
      body: form,
      headers: { ...FORM, host, ...signed },
      query: '?shop=1',
    });
    expect(twilio.validateRequest(SECRET, headers['x-twilio-signature'] ?? '', url, parse(form), algorithm)).toBe(true);
  });

  test('an event in the query of a GET, and no other one', async () => {
    const query = '?MessageSid=SM1&SmsStatus=received&From=%2B1501';
    const sent = { body: '', headers: signedByTwilio(`https://${HOST}${PATH}${query}`), query };
    expect(await statusOf('twilio', { ...sent, query: `${query}7` }, 'GET')).toBe(401);
    const { method, url, headers } = await forwarded('twilio', sent, 'GET');
    expect([method, url]).toEqual(['GET', `https://app.example.com/hooks${query}`]);
    expect(twilio.validateRequest(SECRET, headers['x-twilio-signature'] ?? '', url, {})).toBe(true);
  });

  test('JSON, and no other body', async () => {
    const query = `?bodySHA256=${twilio.getExpectedBodyHash(EVENT)}`;
    const sent = { body: EVENT, headers: signedByTwilio(`https://${HOST}${PATH}${query}`), query };
    for (const body of ['{"id":"other"}', '']) expect(await statusOf('twilio', { ...sent, body })).toBe(401);
    const { url, headers, body } = await forwarded('twilio', sent);
    expect(twilio.validateRequestWithBody(SECRET, headers['x-twilio-signature'] ?? '', url, body.toString())).toBe(
      true,
    );
  });
});

describe('Adyen', () => {
  type Payment = Readonly<Adyen.notification.NotificationRequestItem>;
  const adyen = new AdyenHmac();
  const PAYMENT = {
    amount: { value: 1_130, currency: 'EUR' },
    pspReference: '7914073381342284',
    eventCode: 'AUTHORISATION',
    merchantAccountCode: 'TestMerchant',
    merchantReference: 'TestPayment-1407325143704',
    success: 'true',
  };
  function signed(fields: object = {}): Payment {
    const payment = { ...PAYMENT, ...fields } as unknown as Payment;
    return { ...payment, additionalData: { hmacSignature: adyen.calculateHmac(payment, ADYEN_KEY) } };
  }
  const webhookOf = (...payments: Payment[]): Sent => ({
    body: JSON.stringify({ notificationItems: payments.map((one) => ({ NotificationRequestItem: one })) }),
    headers: {},
    query: '',
  });

  test.each<[string, object]>([
    ['an ordinary payment', {}],
    ['colons, backslashes and other letters', { merchantReference: 'a:b\\c "Müller" 📦' }],
    ['a refund', { originalReference: '8313842560770001', eventCode: 'REFUND' }],
    ['references that are null or empty', { originalReference: null, merchantReference: '' }],
    ['an amount of zero', { amount: { value: 0, currency: 'JPY' } }],
    ['digits as a reference', { merchantReference: '007' }],
  ])('signs each payment in the body: %s', async (_name, fields) => {
    const sent = webhookOf(signed(fields));
    const { body, headers, unsigned } = await forwarded('adyen', sent);
    expect([String(body), headers['authorization'], unsigned]).toEqual([sent.body, undefined, null]);
  });

  test('a webhook is rejected if one of its payments was changed, or if it has none', async () => {
    const changed = { ...signed(), amount: { value: 1, currency: 'EUR' } };
    expect(adyen.validateHMAC(changed, ADYEN_KEY)).toBe(false);
    for (const payments of [[changed], [signed(), changed], []])
      expect(await statusOf('adyen', webhookOf(...payments))).toBe(401);
  });

  test('one of several payments keeps a valid signature', async () => {
    const { body } = await forwarded('adyen', webhookOf(signed(), signed({ pspReference: '2' })));
    const { notificationItems } = JSON.parse(String(body)) as {
      notificationItems: { NotificationRequestItem: Payment }[];
    };
    expect(notificationItems.map((one) => adyen.validateHMAC(one.NotificationRequestItem, ADYEN_KEY))).toEqual([true]);
  });

  test('signs its other webhooks in a header', async () => {
    const sent = { body: EVENT, headers: { hmacsignature: adyen.calculateHmac(EVENT, ADYEN_KEY) }, query: '' };
    expect(await statusOf('adyen', { ...sent, body: '{}' })).toBe(401);
    const { body, headers } = await forwarded('adyen', sent);
    expect(adyen.validateHMACSignature(ADYEN_KEY, headers['hmacsignature'] ?? '', String(body))).toBe(true);
  });
});
