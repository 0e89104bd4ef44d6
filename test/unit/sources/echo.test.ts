// An event is not taken for the check of an address, because it would be answered and not saved.
import { expect, test } from 'vitest';
import { answerToCheck } from '../../../src/sources/echo.ts';
import { sourceWith, webhook } from '../../support/sources.ts';

const answerTo = (query: string) =>
  answerToCheck(sourceWith({ verify: 'none' }), webhook({ method: 'GET', query }), null);

test('a GET with a challenge is a check only if it has no other parameters', () => {
  expect(answerTo('challenge=abc')?.body).toBe('abc');
  expect(answerTo('challenge=abc&player=7')).toBeUndefined();
});

test('a POST without a proof gets its header back only from a source that checks signatures', () => {
  const sent = webhook({ headers: { 'x-hook-secret': 'abc' } });
  const answerOf = (scheme: string) =>
    answerToCheck(
      sourceWith({ echo: 'header:x-hook-secret', verify: { scheme, secretFile: 'secret' } }, 'user:pass'),
      sent,
      null,
    );
  expect(answerOf('github')?.headers).toEqual({ 'x-hook-secret': 'abc' });
  expect(answerOf('basic')).toBeUndefined();
});

test('a POST with a challenge in its address is an event', () => {
  const sent = webhook({ method: 'POST', query: 'challenge=abc' });
  expect(answerToCheck(sourceWith({ verify: 'none' }), sent, null)).toBeUndefined();
});
