// An event is not taken for the check of an address, because it would be answered and not saved.
import { expect, test } from 'vitest';
import { answerToCheck } from '../../../src/features/sources/echo.ts';
import { sourceWith, webhook } from '../../support/sources.ts';

const answerTo = (query: string) =>
  answerToCheck(sourceWith({ verify: 'none' }), webhook({ method: 'GET', query }), null);

test('a GET with a challenge is a check only if it has no other parameters', () => {
  expect(answerTo('challenge=abc')?.body).toBe('abc');
  expect(answerTo('challenge=abc&player=7')).toBeUndefined();
});

test('a POST without a proof gets its header back only from a source that checks signatures', () => {
  const sent = webhook({ headers: { 'x-hook-secret': 'abc' } });
  const answerOf = (scheme: string, more = {}) =>
    answerToCheck(
      sourceWith({ echo: 'header:x-hook-secret', verify: { scheme, secretFile: 'secret', ...more } }, 'user:pass'),
      sent,
      null,
    );
  expect(answerOf('github')?.headers).toEqual({ 'x-hook-secret': 'abc' });
  expect([answerOf('basic'), answerOf('token', { in: 'header:x-token' })]).toEqual([undefined, undefined]);
});

test('a POST with a challenge in its address is an event', () => {
  const sent = webhook({ method: 'POST', query: 'challenge=abc' });
  expect(answerToCheck(sourceWith({ verify: 'none' }), sent, null)).toBeUndefined();
});

test.each([
  ['slack', 'url_verification', (type: string) => ({ body: JSON.stringify({ type, challenge: 'abc' }) })],
  [
    'zoom',
    'endpoint.url_validation',
    (event: string) => ({ body: JSON.stringify({ event, payload: { plainToken: 'abc' } }) }),
  ],
  [
    'github',
    'SubscriptionValidation',
    (type: string) => ({ headers: { 'aeg-event-type': type }, body: '[{"data":{"validationCode":"abc"}}]' }),
  ],
])('for %s, only %s is a check, although other events can have the same fields', (scheme, type, sentAs) => {
  const source = sourceWith({ verify: { scheme, secretFile: 'secret' } });
  const answers = [type, 'paid'].map((one) => answerToCheck(source, webhook(sentAs(one)), 'a-secret'));
  expect(answers.map((answer) => answer !== undefined)).toEqual([true, false]);
});

test.each([
  ['GET', 'subscribe', 'abc'],
  ['GET', 'unsubscribe', undefined],
  ['POST', 'subscribe', undefined],
])('for Meta, %s with the mode %s gets the challenge %s', (method, mode, challenge) => {
  const sent = webhook({ method, query: `hub.mode=${mode}&hub.challenge=abc` });
  expect(answerToCheck(sourceWith({ verify: { scheme: 'meta', secretFile: 'secret' } }), sent, null)?.body).toBe(
    challenge,
  );
});

test.each([
  ['query:check', 'check=abc', { headers: {}, body: 'abc' }],
  [{ from: 'query:check', to: 'query:code' }, 'check=abc', { headers: {}, body: 'abc' }],
  [{ from: 'query:check', to: 'body:/data/code' }, 'check=abc', { headers: {}, body: { data: { code: 'abc' } } }],
  [{ from: 'query:check', to: 'header:x-check' }, 'check=a%0Ab', undefined],
  ['query:check', `check=${'a'.repeat(4_097)}`, undefined],
])('an echo returns a short line of text at its place (%#)', (echo, query, expected) => {
  expect(answerToCheck(sourceWith({ echo }), webhook({ method: 'GET', query }), null)).toEqual(expected);
});

test('an event of Mandrill is not its empty list', () => {
  const source = sourceWith({ verify: { scheme: 'mandrill', secretFile: 'secret' } });
  const bodies = ['mandrill_events=[]', 'mandrill_events=[{"a":1}]', 'mandrill_events=[]&a=1'];
  expect(bodies.map((body) => answerToCheck(source, webhook({ body }), null)?.body)).toEqual([
    'OK',
    undefined,
    undefined,
  ]);
});

test('a request of Event Grid without a code is an event, whatever its header says', () => {
  const sent = webhook({ headers: { 'aeg-event-type': 'SubscriptionValidation' }, body: '[{"data":{}}]' });
  expect(answerToCheck(sourceWith({ verify: 'none' }), sent, 'a-secret')).toBeUndefined();
});
