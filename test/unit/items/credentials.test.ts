// The names of headers and parameters whose values are never stored.
import { expect, test } from 'vitest';
import { isCredentialName } from '../../../src/items/credentials.ts';

test.each(['clientSecret', 'client_secret', 'refreshToken', 'X-Functions-Key'])('%s is a credential', (name) => {
  expect(isCredentialName(name)).toBe(true);
});

test.each(['Idempotency-Key', 'eventKey', 'author'])('%s is none', (name) => {
  expect(isCredentialName(name)).toBe(false);
});
