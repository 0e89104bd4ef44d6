// One log line for each request with its outcome, and without data of the client.
import { describe, expect, test } from 'vitest';
import { PUSH_CALLER } from '../../../../src/features/auth/keyring.ts';
import { ServiceFailure } from '../../../../src/model/errors.ts';
import { itemAt } from '../../../../src/model/item.ts';
import type { SaveOutcome } from '../../../../src/model/save.ts';
import { identityOfContent, newItem } from '../../../support/new-item.ts';
import { createTestApp, type LogLine, sharedTestApp } from '../../../support/test-app.ts';

const service = await sharedTestApp();

const REQUEST_ID = { 'x-request-id': 'caller-1' };
const COMMON = { requestId: 'caller-1', msg: 'request', durationMs: expect.any(Number) as number };
const HELLO = identityOfContent('hello').hex;

/** The log line of a single request. */
function theLine(): LogLine {
  const lines = service.lines();
  expect(lines).toHaveLength(1);
  return lines[0] as LogLine;
}

const item = itemAt({ ms: 1, seq: 0, partition: 0 }, newItem('hello'), 'anonymous');
test.each<[SaveOutcome, number]>([
  [{ kind: 'saved', item }, 201],
  [{ kind: 'replayed', item }, 201],
  [{ kind: 'duplicate', item }, 409],
  [{ kind: 'busy' }, 409],
  [{ kind: 'key_reused' }, 422],
])('a save has its outcome and the digest of the content: %o', async (outcome, status) => {
  service.items.onSave = async () => outcome;
  await service.save('hello', REQUEST_ID);
  const result = { status, outcome: outcome.kind, digest: HELLO };
  expect(theLine()).toMatchObject({ ...COMMON, level: 'info', method: 'POST', route: '/v1/items', ...result });
});

test.each([
  ['store-unavailable', 503],
  ['storage-full', 507],
] as const)('a save that fails with %s is a warning with the reason', async (code, status) => {
  const reason = 'not confirmed: short_wait';
  service.items.onSave = () => Promise.reject(new ServiceFailure(code, reason));
  await service.save('hello');
  expect(theLine()).toMatchObject({ level: 'warn', status, outcome: 'failed', digest: HELLO, reason });
});

test.each([
  ['{"content":', 400],
  ['{}', 422],
  [' '.repeat(9_000_000), 413],
])('an invalid save has a reason and no digest: %.12s', async (body, status) => {
  await service.post(body);
  const line = theLine();
  expect(line).toMatchObject({ level: 'info', status, outcome: 'invalid', reason: expect.any(String) as string });
  expect(line).not.toHaveProperty('digest');
});

test.each([
  ['GET', '/v1/items/1-0-0', '/v1/items/:id', 404],
  ['GET', '/v1/items?limit=0', '/v1/items', 422],
  ['HEAD', '/v1/items', '/v1/items', 200],
  ['PUT', '/v1/items/1-0-0', '/v1/items/:id', 405],
  ['OPTIONS', '/v1/items', '/v1/items', 204],
  ['GET', '/nothing/here', 'unknown', 404],
  ['GET', '/%zz', 'unknown', 400],
  ['GET', '/problems/overloaded', '/problems/:slug', 200],
] as const)('%s %s has its pattern and status', async (method, url, route, status) => {
  await service.app.inject({ method, url, headers: REQUEST_ID });
  expect(theLine()).toMatchObject({ ...COMMON, level: 'info', method, route, status });
});

test('probes are not logged', async () => {
  await Promise.all(['/livez', '/readyz', '/metrics'].map((url) => service.get(url)));
  expect(service.lines().filter(({ level }) => level !== 'debug')).toEqual([]);
});

test('a bug is logged once, as an error, with its stack, which the client does not get', async () => {
  service.items.onSave = () => Promise.reject(new TypeError('x is not a function'));
  const answer = await service.save('hello', REQUEST_ID);
  expect(answer.statusCode).toBe(500);
  expect(answer.body).not.toMatch(/TypeError|not a function| at /);
  expect(theLine()).toMatchObject({
    ...COMMON,
    level: 'error',
    status: 500,
    outcome: 'failed',
    err: {
      type: 'TypeError',
      message: 'x is not a function',
      stack: expect.stringContaining('request-log.test.ts') as string,
    },
  });
});

test('a bug that throws something else than an Error is logged, too', async () => {
  // oxlint-disable-next-line prefer-promise-reject-errors
  service.items.onRead = () => Promise.reject('a string');
  expect((await service.get('/v1/items')).statusCode).toBe(500);
  expect(theLine()).toMatchObject({ level: 'error', status: 500 });
});

describe('nothing that a client sent is in the log', () => {
  const MARK = 'hunter2';
  const SECRETS = { authorization: `Bearer ${MARK}`, cookie: MARK, 'idempotency-key': MARK, 'x-attempt-id': MARK };

  test.each<[string, string | Buffer, Record<string, string>?]>([
    ['JSON that is cut off', `{"content":"${MARK}`],
    ['a bare word', `{"content":${MARK}}`],
    ['bytes that are not UTF-8', Buffer.from([...Buffer.from(MARK), 0xff])],
    ['an unknown field', `{"content":"a","${MARK}":"${MARK}"}`],
    ['a content type', '{"content":"a"}', { 'content-type': `text/${MARK}` }],
    ['a content encoding', '{"content":"a"}', { 'content-encoding': MARK }],
    ['a bad key', '{"content":"a"}', { 'idempotency-key': `"${MARK}` }],
    ['a bad request id', '{"content":"a"}', { 'x-request-id': `${MARK} "` }],
    ['any header', '{"content":"a"}', { 'x-custom': MARK, 'user-agent': MARK, referer: MARK, [MARK]: MARK }],
  ])('%s', async (_name, body, headers) => {
    await service.post(body, { ...SECRETS, ...headers });
    expect(service.lines().length).toBeGreaterThan(0);
    expect(service.log()).not.toContain(MARK);
  });

  test('addresses', async () => {
    for (const url of [
      `/v1/items/${MARK}`,
      `/v1/items?cursor=${MARK}`,
      `/v1/items?${MARK}=1`,
      `/${MARK}`,
      `/%zz${MARK}`,
    ]) {
      for (const method of ['GET', 'PUT'] as const) await service.app.inject({ method, url, headers: SECRETS });
    }
    expect(service.lines()).toHaveLength(10);
    expect(service.log()).not.toContain(MARK);
  });

  test('a content that is saved, a duplicate, a replay and every failure', async () => {
    for (const headers of [SECRETS, SECRETS, {}]) await service.save(MARK, headers);
    for (const code of ['store-unavailable', 'not-replicated', 'overloaded', 'draining', 'storage-full'] as const) {
      service.items.onSave = () => Promise.reject(new ServiceFailure(code, code));
      await service.save(MARK, SECRETS);
    }
    expect(service.lines()).toHaveLength(8);
    expect(service.log()).not.toContain(MARK);
  });
});

test('of the requests of the push workers, only failures are logged above the level debug', async () => {
  const keys = { areRequired: () => false, isStillValid: () => true, callerOf: () => PUSH_CALLER };
  await using own = await createTestApp({ keys });
  for (const url of ['/v1/items', '/v1/items/1-0-0'])
    await own.app.inject({ url, headers: { authorization: 'Bearer a' } });
  await own.app.inject({ url: '/v1/items' });
  expect(own.lines()).toMatchObject([
    { client: 'push', status: 200, level: 'debug' },
    { client: 'push', status: 404, level: 'info' },
    { status: 200, level: 'info' },
  ]);
});
