// The ids that clients and proxies give their requests.
import { expect, test } from 'vitest';
import { attemptIdOf, requestIdOf } from '../../../../src/http/server/request/request-headers.ts';

test.each([
  ['of AWS', 'Root=1-67891233-abcdef012345678912345678'],
  ['in Base64', 'q+Zx/0A='],
  ['with a host and a port', 'job_7@shop.example:8080'],
  ['of 128 characters', 'x'.repeat(128)],
])('an X-Request-Id %s is kept', (_name, id) => {
  expect(requestIdOf({ 'x-request-id': id })).toBe(id);
});

test.each(['', 'a b', '<a>', 'a\\', '\u00e9'])('the X-Request-Id %j is replaced', (id) => {
  expect(requestIdOf({ 'x-request-id': id })).toMatch(/^[0-9a-f-]{36}$/);
});

test.each(['8E03978E-40d5-43dd-bc93-6894a57f9324', 'f'.repeat(64)])('%s can be the id of an attempt', (id) => {
  expect(attemptIdOf({ 'x-attempt-id': id })).toBe(id);
});
