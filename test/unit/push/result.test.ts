import { expect, test } from 'vitest';
import { measuredOf, resultOf } from '../../../src/push/result.ts';

test.each([
  ['text/plain; charset=iso-8859-1', 'latin1'],
  ['text/plain; charset=unknown', 'utf8'],
  [undefined, 'utf8'],
] as const)('an answer of the type %s is read as %s', (type, encoding) => {
  const answer = { status: 422, retryAfter: undefined, body: Buffer.from('Ungültige Straße', encoding), type };
  expect(measuredOf(answer, resultOf(answer, []), 1, []).answer).toBe('Ungültige Straße');
});

test('a credential is withheld each time that an answer quotes it', () => {
  const answer = { status: 401, retryAfter: undefined, body: Buffer.from('our-token is wrong; X-Token: our-token') };
  expect(measuredOf(answer, resultOf(answer, []), 1, ['our-token']).answer).toBe(
    '(withheld) is wrong; X-Token: (withheld)',
  );
});
