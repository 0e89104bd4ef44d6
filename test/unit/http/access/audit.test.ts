// The audit log: client, action and digest, but no content.
import { beforeEach, expect, test } from 'vitest';
import { ServiceFailure } from '../../../../src/model/errors.ts';
import type { AuditEvent } from '../../../../src/lib/observability/audit-log.ts';
import { createTestApp, keysFor, PROXY_ADDRESS, sharedTestApp } from '../../../support/test-app.ts';

const events: AuditEvent[] = [];
const service = await sharedTestApp({
  keys: keysFor({ all: ['items:write', 'items:read', 'items:delete'], reader: ['items:read'] }),
  auditLog: { record: (event) => void events.push(event), close: async () => {} },
});
beforeEach(() => void events.splice(0));

const SECRET = 'the content, which is nobody’s business';
const ALL = { authorization: 'all' };
const who = { client: 'acme', keyId: 'a'.repeat(12), address: '127.0.0.1' };

test('a save, a duplicate, a replay and a failure have a line each, with the digest and the item', async () => {
  const saved = await service.save(SECRET, { ...ALL, 'idempotency-key': 'k', 'x-request-id': 'mine' });
  await service.save(SECRET, ALL);
  await service.save(SECRET, { ...ALL, 'idempotency-key': 'k' });
  service.items.onSave = () => Promise.reject(new ServiceFailure('not-replicated', 'no'));
  await service.save(SECRET, ALL);
  const { id: itemId } = saved.json<{ id: string }>();
  const one = { event: 'save', digest: expect.stringMatching(/^[0-9a-f]{40}$/) as string, ...who };
  expect(events).toMatchObject([
    { ...one, outcome: 'saved', itemId, requestId: 'mine' },
    { ...one, outcome: 'duplicate', itemId },
    { ...one, outcome: 'replayed', itemId },
    { ...one, outcome: 'failed' },
  ]);
  expect(new Set(events.map(({ digest }) => digest)).size).toBe(1);
  expect(JSON.stringify(events)).not.toContain('nobody');
});

test('each item of a batch or stream has a line; reads and invalid requests have none', async () => {
  const items = [{ content: 'a' }, { content: 'b' }, { content: 'a' }];
  await service.post(JSON.stringify({ items }), ALL, '/v1/items/batch');
  await service.post('{"content":"b"}\n', { ...ALL, 'content-type': 'application/x-ndjson' }, '/v1/items/batch');
  await service.get('/v1/items', ALL);
  await service.post('{', ALL);
  expect(events.map(({ outcome }) => outcome)).toEqual(['saved', 'saved', 'duplicate', 'duplicate']);
  expect(new Set(events.map(({ requestId }) => requestId)).size).toBe(2);
});

test('an erasure has a line, whether the item existed or not; invalid ids are not logged', async () => {
  const { id } = (await service.save('x', ALL)).json<{ id: string }>();
  for (const item of [id, id, 'nonsense']) {
    await service.app.inject({ method: 'DELETE', url: `/v1/items/${item}`, headers: ALL });
  }
  expect(events.slice(1)).toMatchObject([
    { event: 'erase', outcome: 'erased', itemId: id, ...who },
    { event: 'erase', outcome: 'absent', itemId: id, ...who },
    { event: 'erase', outcome: 'absent', ...who },
  ]);
  expect(events[3]?.itemId).toBeUndefined();
});

test('a rejected key and a missing scope have a line, without the key', async () => {
  for (const [remoteAddress, authorization] of [
    ['192.0.2.1', 'items_wrong'],
    [PROXY_ADDRESS, 'items_wrong'],
    ['192.0.2.1', 'reader'],
  ] as const) {
    const headers = { authorization, 'x-forwarded-for': '203.0.113.5' };
    await service.app.inject({ method: 'POST', url: '/v1/items', remoteAddress, headers });
  }
  expect(events).toMatchObject([
    { event: 'authentication', outcome: 'rejected', address: '192.0.2.1' },
    { event: 'authentication', outcome: 'rejected', address: '203.0.113.5' },
    { event: 'authentication', outcome: 'forbidden', client: 'acme' },
  ]);
  expect(JSON.stringify(events)).not.toContain('items_wrong');
});

test('wrong keys that get 429 have no line, so that they cannot fill the disk', async () => {
  const auditLog = { record: (event: AuditEvent) => void events.push(event), close: async () => {} };
  await using own = await createTestApp({ keys: keysFor({}), auditLog, nowMs: () => 0 });
  for (let n = 0; n < 55; n++) await own.get('/v1/items', { authorization: 'wrong' });
  expect(events).toHaveLength(50);
});
