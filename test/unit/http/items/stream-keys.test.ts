// A stream whose key is revoked saves nothing more.
import { beforeEach, expect, test } from 'vitest';
import { RateLimit } from '../../../../src/http/admission/limits/rate-limit.ts';
import { itemAt } from '../../../../src/model/item.ts';
import { createTestApp, sharedTestApp } from '../../../support/test-app.ts';

const caller = { client: 'acme', keyId: 'a'.repeat(12), scopes: new Set(['items:write'] as const) };
let isValid = true;
const keys = { callerOf: () => caller, areRequired: () => true, isStillValid: () => isValid };
const service = await sharedTestApp({ keys });
beforeEach(() => {
  isValid = true;
});

test('all later lines fail with 401, and earlier ones keep their results', async () => {
  service.items.onSave = async (request) => {
    // Revoked while the second line is being saved.
    if (service.items.saves.length === 2) isValid = false;
    return {
      kind: 'saved',
      item: itemAt({ ms: 1, seq: 0, partition: 0 }, request.item, 'acme'),
    };
  };
  const lines = ['a', 'b', 'c', 'd'].map((content) => `${JSON.stringify({ content })}\n`).join('');
  const results = await stream(service, lines);
  expect(results.map(({ status }) => status)).toEqual([201, 201, 401, 401]);
  expect(results.at(-1)).toMatchObject({ code: 'unauthorized', detail: 'this API key is no longer valid' });
  expect(service.items.saves).toHaveLength(2);
});

test('a line that was delayed by a limit until then fails, too', async () => {
  // The second line is over the limit and waits until the test releases it.
  const rateLimit = new RateLimit({ perSecond: 1, burst: 2, maxConcurrent: null, nowMs: () => 0 });
  await using limited = await createTestApp({ keys, rateLimit });
  limited.items.onSave = async (request) => {
    isValid = false;
    rateLimit.release();
    return {
      kind: 'saved',
      item: itemAt({ ms: 1, seq: 0, partition: 0 }, request.item, 'acme'),
    };
  };
  const results = await stream(limited, '{"content":"a"}\n{"content":"b"}\n');
  expect(results.map(({ status }) => status)).toEqual([201, 401]);
  expect(limited.items.saves).toHaveLength(1);
});

type Result = { readonly status: number; readonly code?: string };

async function stream({ app }: Pick<typeof service, 'app'>, payload: string): Promise<Result[]> {
  const headers = { 'content-type': 'application/x-ndjson' };
  const answer = await app.inject({ method: 'POST', url: '/v1/items/batch', headers, payload });
  expect(answer.statusCode).toBe(401);
  return answer.json<{ results: Result[] }>().results;
}
