// The senders' own packages sign webhooks that their presets accept, and accept what is signed anew three days later.
import { parse } from 'node:querystring';
import * as github from '@octokit/webhooks-methods';
import { Stripe } from 'stripe';
import twilio from 'twilio';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import type { NewItem } from '../../../src/items/content.ts';
import { requestOf } from '../../../src/items/original.ts';
import { signAnew, type SignedRequest } from '../../../src/sources/signing/sign-anew.ts';
import { FORM, HOST, NOW_MS, requestTo, SECRET, type Sent, senderSources } from '../../support/senders.ts';
import { sharedTestApp } from '../../support/test-app.ts';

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

/** With the signature that calculateHmac of @adyen/api-library 32.3.0 gives for a value of 1130. */
const payment = (value: number) => ({
  NotificationRequestItem: {
    additionalData: { hmacSignature: 'coqCmt/IZ4E3CzPvMY8zTjQVL5hYJUiBRg8UU+iCWo0=' },
    amount: { value, currency: 'EUR' },
    pspReference: '7914073381342284',
    eventCode: 'AUTHORISATION',
    merchantAccountCode: 'TestMerchant',
    merchantReference: 'TestPayment-1407325143704',
    success: 'true',
  },
});
const ofAdyen = (...values: number[]) => ({
  body: JSON.stringify({ notificationItems: values.map(payment) }),
  headers: {},
  query: '',
});

test('Adyen signs each payment in the body', async () => {
  for (const values of [[1], [1_130, 1], []]) expect(await statusOf('adyen', ofAdyen(...values))).toBe(401);
  const { body, headers, unsigned } = await forwarded('adyen', ofAdyen(1_130));
  expect([body.toString(), headers['authorization'], unsigned]).toEqual([ofAdyen(1_130).body, undefined, null]);
});
