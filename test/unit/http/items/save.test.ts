// POST /v1/items: the status, headers and body of every outcome, and what makes a request a retry.
import { describe, expect, test, vi } from 'vitest';
import { Recorder } from '../../../../src/features/history/recorder.ts';
import { type FailureCode, ServiceFailure } from '../../../../src/model/errors.ts';
import { problemOf } from '../../../support/problem-of.ts';
import {
  createTestApp,
  type Headers,
  PROXY_ADDRESS,
  SAVE_DEADLINE_MS,
  sharedTestApp,
} from '../../../support/test-app.ts';

const service = await sharedTestApp();

const ID = '1763712000000-0-7';
const ITEM = { id: ID, content: 'hello', source: 'anonymous', createdAt: '2025-11-21T08:00:00.000Z' };

describe('outcomes', () => {
  test('200 for existing content with Prefer: handling=lenient, with the original and Preference-Applied', async () => {
    const first = await service.save('hello', { prefer: 'handling=lenient' });
    expect(first.statusCode).toBe(201);
    expect(first.headers).not.toHaveProperty('preference-applied');
    const answer = await service.save('hello', { prefer: 'handling=lenient' });
    expect(answer.statusCode).toBe(200);
    expect(answer.headers).toMatchObject({
      location: `/v1/items/${ID}`,
      etag: `"${ID}"`,
      'content-type': 'application/json; charset=utf-8',
      'preference-applied': 'handling=lenient',
    });
    expect(answer.headers).not.toHaveProperty('idempotent-replayed');
    expect(answer.json()).toEqual(ITEM);
  });

  // RFC 7240.
  test.each([
    'HANDLING="lenient"',
    'handling\t= lenient; a; b=c;; d="x, handling=strict"',
    ', ,respond-async, wait=10,handling=lenient,',
    'foo="a,b;c\\"=d", return=representation, handling=lenient, handling=strict',
  ])('200 for existing content with Prefer: %s', async (prefer) => {
    await service.save('hello');
    expect((await service.save('hello', { prefer })).statusCode).toBe(200);
  });

  test.each([
    'handling',
    'handling=""',
    'handling=strict, handling=lenient',
    'handling=lenient2',
    'xhandling=lenient',
    'a; handling=lenient',
    'a="handling=lenient"',
    'handling=lenient strict',
  ])('409 for existing content with Prefer: %s', async (prefer) => {
    await service.save('hello');
    problemOf(await service.save('hello', { prefer }), 409, 'duplicate-item');
  });

  test('409 with Retry-After while another instance saves the content', async () => {
    service.items.onSave = async () => ({ kind: 'busy' });
    const answer = await service.save('hello');
    problemOf(answer, 409, 'save-in-progress');
    expect(answer.headers['retry-after']).toBe('1');
  });

  test('a save has the configured deadline', async () => {
    let nowMs = 1_000;
    await using clocked = await createTestApp({ nowMs: () => nowMs });
    await clocked.save('hello');
    nowMs = 5_000;
    await clocked.save('hello');
    const deadlines = clocked.items.saves.map(({ deadlineMs }) => deadlineMs - SAVE_DEADLINE_MS);
    expect(deadlines).toEqual([1_000, 5_000]);
  });

  test.each<[FailureCode, number]>([
    ['store-unavailable', 503],
    ['not-replicated', 503],
    ['overloaded', 503],
    ['draining', 503],
    ['storage-full', 507],
  ])('%s is a %d that can be retried', async (code, status) => {
    service.items.onSave = () => Promise.reject(new ServiceFailure(code, 'short_wait at 10.1.2.3:6379'));
    const answer = await service.save('hello');
    problemOf(answer, status, code);
    expect(answer.headers['retry-after']).toBe('1');
    expect(answer.body).not.toMatch(/short_wait|10\.1\.2\.3/);
  });

  test('500 for an error that claims to be a status, without internal details', async () => {
    service.items.onSave = () => Promise.reject(Object.assign(new Error('/src/secret.ts'), { statusCode: 502 }));
    const answer = await service.save('hello');
    problemOf(answer, 500, 'internal-error');
    expect(answer.body).not.toMatch(/Error:|secret|\.ts| at /);
  });
});

/** The request tokens of saves with these keys. */
const tokensOf = async (...keys: string[]) => {
  for (const key of keys) expect((await service.save(`for ${key}`, { 'idempotency-key': key })).statusCode).toBe(201);
  expect(service.items.saves.every(({ tokenKind }) => tokenKind === 'key')).toBe(true);
  return service.items.saves.map(({ token }) => token);
};

describe('Idempotency-Key', () => {
  test.each(['abc', 'k'.repeat(255), '8e03978e-40d5-43dd-bc93-6894a57f9324'])(
    'bare and quoted is the same key: %s',
    async (key) => {
      const [bare, quoted] = await tokensOf(key, `"${key}"`);
      expect(bare).toBe(quoted);
    },
  );

  test('keys differ by case and escapes, which do not count for the length', async () => {
    const tokens = await tokensOf(
      'abc',
      'abC',
      'a b',
      '"a\\"b"',
      '"a\\\\b"',
      'k'.repeat(254),
      `"${'\\"'.repeat(255)}"`,
    );
    expect(new Set(tokens).size).toBe(tokens.length);
  });

  test.each([
    ['empty', '', '""'],
    ['of 256 characters', 'k'.repeat(256), `"${'k'.repeat(256)}"`],
    ['two keys', 'a, b', '"a", "b"', 'a,b'],
    ['with a wrong quote or escape', '"a', 'a"b', '"a\\nb"'],
    ['not ASCII', 'caf\u00e9', '"caf\u00e9"', '"a\tb"'],
  ])('400 for a key that is %s, and nothing is saved', async (_name, ...keys) => {
    for (const key of keys) {
      const answer = await service.save('hello', { 'idempotency-key': key });
      expect(problemOf(answer, 400, 'bad-request').detail).toMatch(/Idempotency-Key/);
    }
    expect(service.items.saves).toEqual([]);
  });
});

/** The status of the second of two equal requests. */
const statusOfSecond = async (remoteAddress: string, headers: Headers) => {
  const request = {
    method: 'POST',
    url: '/v1/items',
    remoteAddress,
    headers,
    payload: { content: 'hello' },
  } as const;
  await service.app.inject(request);
  return (await service.app.inject(request)).statusCode;
};

describe('X-Attempt-Id', () => {
  test("makes the proxy's second attempt the same request", async () => {
    expect(await statusOfSecond(PROXY_ADDRESS, { 'x-attempt-id': 'c0ffee' })).toBe(201);
    expect(service.items.saves[0]?.tokenKind).toBe('attempt');
  });

  test.each(['127.0.0.1', '192.0.2.1', '::1'])('means nothing from %s', async (address) => {
    // Nor do headers with which a client claims another address.
    const headers = { 'x-attempt-id': 'c0ffee', 'x-forwarded-for': PROXY_ADDRESS, forwarded: `for=${PROXY_ADDRESS}` };
    expect(await statusOfSecond(address, headers)).toBe(409);
  });

  test.each(['', 'a b', 'a,b', 'x'.repeat(65), '\u00e9'])('means nothing when it is %j', async (id) => {
    expect(await statusOfSecond(PROXY_ADDRESS, { 'x-attempt-id': id })).toBe(409);
  });
});

test('each request is counted once, and only a mistake of its client as invalid', async () => {
  await using own = await createTestApp();
  for (const body of ['{"content":1}', '{"content":1}', '{']) await own.post(body);
  own.items.onSave = () => Promise.reject(new ServiceFailure('not-replicated', 'no replica'));
  await own.save(2);
  expect((await own.metrics.itemSaves.get()).values.filter(({ value }) => value > 0)).toEqual(
    ['saved', 'duplicate', 'invalid', 'failed'].map((outcome) => ({ labels: { outcome, mode: 'single' }, value: 1 })),
  );
});

test('only a duplicate with another content is compared for the timeline of its item', async () => {
  using repeated = vi.spyOn(Recorder.prototype, 'repeated').mockReturnValue();
  for (const content of ['a', 'a', 'b']) await service.post(JSON.stringify({ content, dedupKey: 'k' }));
  expect(repeated.mock.calls).toMatchObject([[{ content: { text: 'a' } }, { content: { text: 'b' } }, false]]);
});
