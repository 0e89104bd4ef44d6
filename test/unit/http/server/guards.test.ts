// Small limits and checks of the server that no test of a route reaches.
import { EventEmitter } from 'node:events';
import type { ServerResponse } from 'node:http';
import { gzipSync } from 'node:zlib';
import type { FastifyReply, FastifyRequest } from 'fastify';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { MAX_BODY_BYTES } from '../../../../src/http/server/limits.ts';
import { limitBodies, MemoryShare } from '../../../../src/http/server/memory-share.ts';
import { contentCodingOf } from '../../../../src/http/server/request/content-coding.ts';
import { cursorsFor } from '../../../../src/http/server/request/cursors.ts';
import { preferenceApplied, readPreferences } from '../../../../src/http/server/request/prefer.ts';
import { originForm } from '../../../../src/http/server/request/request-headers.ts';
import { parseBody } from '../../../../src/http/server/request/validation.ts';
import { toProblem } from '../../../../src/http/server/response/error-handler.ts';
import { proxyAttemptOf } from '../../../../src/http/admission/access/forwarded.ts';
import type { AppDeps } from '../../../../src/http/app.ts';
import { problemOf } from '../../../support/problem-of.ts';
import { createTestApp, keysFor } from '../../../support/test-app.ts';

const responseThat = (destroyed: boolean) => Object.assign(new EventEmitter(), { destroyed }) as ServerResponse;

test('until it is known whether API keys are required, only probes are served', async () => {
  const keys = { ...keysFor({}), areRequired: () => false, isUndecided: () => true };
  await using service = await createTestApp({ keys });
  for (const headers of [{}, { authorization: 'Bearer any' }]) {
    problemOf(await service.save('any', headers), 503, 'store-unavailable');
    expect((await service.get('/livez', headers)).statusCode).toBe(200);
  }
});

test('a key does no harm while none is required', async () => {
  await using service = await createTestApp({ keys: { ...keysFor({}), areRequired: () => false } });
  expect((await service.save('any', { authorization: 'Bearer any' })).statusCode).toBe(201);
});

test('while unread responses fill their share, no page is read and no large response is sent', async () => {
  await using service = await createTestApp();
  const { id } = (await service.save('\n'.repeat(60_000))).json<{ id: string }>();
  const unread = responseThat(false);
  service.app.responseShare.hold(134_217_728, unread);
  let reads = 0;
  service.items.onRead = async () => void reads++;
  problemOf(await service.get('/v1/items'), 503, 'overloaded');
  expect(reads).toBe(0);
  const refused = await service.get(`/v1/items/${id}`);
  problemOf(refused, 503, 'overloaded');
  // With the ETag of the item, a client would get 304 later, and keep the problem.
  expect(refused.headers).not.toHaveProperty('etag');
  expect((await service.get('/v1/stats')).statusCode).toBe(200);
  unread.emit('close');
  expect((await service.get(`/v1/items/${id}`)).statusCode).toBe(200);
});

test('a page for which the share has no room is a 503, without a link that would skip the page', async () => {
  await using service = await createTestApp();
  for (const start of ['a', 'b']) await service.save(start.padEnd(60_000, '\n'));
  service.app.responseShare.hold(134_217_728 - 1_000, responseThat(false));
  const refused = await service.get('/v1/items?limit=1');
  problemOf(refused, 503, 'overloaded');
  expect(refused.headers).not.toHaveProperty('link');
});

test('a save whose response has no room does not claim that it was not started', async () => {
  await using service = await createTestApp();
  service.app.responseShare.hold(134_217_728, responseThat(false));
  const single = await service.save('\n'.repeat(60_000));
  problemOf(single, 503, 'store-unavailable');
  expect(single.headers).not.toHaveProperty('location');
  const items = Array.from({ length: 1_000 }, (_, n) => ({ content: `item ${n}` }));
  const batch = await service.app.inject({ method: 'POST', url: '/v1/items/batch', payload: { items } });
  problemOf(batch, 503, 'store-unavailable');
  // A duplicate has changed nothing.
  problemOf(await service.save('\n'.repeat(60_000)), 503, 'overloaded');
});

test.each([
  ['of the proxy', '127.0.0.1', '1'],
  ['that has ended, and so has no address', undefined, '1'],
  ['of another client', '192.0.2.1', undefined],
])('the id of an attempt over a connection %s', (_name, remoteAddress, id) => {
  const request = { socket: { remoteAddress }, headers: { 'x-attempt-id': '1' } } as unknown as FastifyRequest;
  const deps = { isTrustedProxy: (address: string) => address === '127.0.0.1' } as unknown as AppDeps;
  expect(proxyAttemptOf(request, deps)).toBe(id);
});

test('a body in chunks counts as the largest one, because its length is not known', () => {
  const share = new MemoryShare(MAX_BODY_BYTES);
  const request = {
    headers: { 'transfer-encoding': 'chunked' },
    routeOptions: { config: { bodyShareOf: () => share } },
  } as unknown as FastifyRequest;
  limitBodies()(request, { raw: responseThat(false) } as FastifyReply);
  expect(() => share.rejectWhenFull()).toThrow('too much memory');
});

test('a client that has left holds no memory', () => {
  const share = new MemoryShare(10);
  share.hold(10, responseThat(true));
  expect(() => share.rejectWhenFull(10)).not.toThrow();
});

test('a small compressed body counts with its unpacked size', () => {
  const headers = { 'content-encoding': 'gzip', 'content-length': String(gzipSync('x').length) };
  const request = {
    headers,
    routeOptions: { config: { bodyShareOf: () => new MemoryShare(10) } },
  } as unknown as FastifyRequest;
  limitBodies()(request, { raw: responseThat(false) } as FastifyReply);
  expect(() => request.holdMemory?.(11)).toThrow('too much memory');
});

test('a cursor of a space keeps every position, and no other text is one', async () => {
  const { encode, decode } = await cursorsFor(
    'acme',
    () => 2,
    async () => Buffer.alloc(32, 1),
  );
  const cursor = { order: 'desc', positions: [null, { ms: 1_800_000_000_000, seq: 7 }] } as const;
  expect(decode(encode(cursor))).toEqual(cursor);
  expect(['', 'abc', encode({ ...cursor, positions: [null] })].map(decode)).toEqual([null, null, null]);
});

test.each([
  [399, 'internal-error'],
  [400, 'bad-request'],
  [499, 'bad-request'],
  [500, 'internal-error'],
])('an unknown error with the status %i is %s', (statusCode, code) => {
  expect(toProblem(Object.assign(new Error('any'), { statusCode })).code).toBe(code);
});

test('a body has one coding at most, and `identity` is none', () => {
  expect(contentCodingOf({ headers: { 'content-encoding': 'identity' } })).toBeNull();
  expect(() => contentCodingOf({ headers: { 'content-encoding': 'gzip, br' } })).toThrow('must be one of');
});

test('preferences are read in any case, and only applied ones are named', () => {
  expect(preferenceApplied(readPreferences({ prefer: 'Return=Minimal' }))).toBe('return=minimal');
  expect(preferenceApplied({ lenient: true, each: true })).toBe('handling=lenient, results=each');
});

test('the host of an absolute address replaces the Host header', () => {
  const request = { url: 'http://other.example/v1/items?limit=1', headers: { host: 'localhost' } };
  expect([originForm(request), request.headers.host]).toEqual(['/v1/items?limit=1', 'other.example']);
});

test('a problem names 20 mistakes at most, with short names', () => {
  const body = Object.fromEntries(Array.from({ length: 50 }, (_, n) => [`${n}`.padStart(200, 'x'), 1]));
  let thrown: unknown;
  try {
    parseBody(z.strictObject({}), body);
  } catch (error) {
    thrown = error;
  }
  expect(JSON.stringify(thrown).match(/"\/x+"/g)).toEqual(Array.from({ length: 20 }, () => `"/${'x'.repeat(100)}"`));
});

const withSecret = (byte: number) =>
  cursorsFor(
    'acme',
    () => 1,
    async () => Buffer.alloc(32, byte),
  );

test('a cursor of a space cannot be read without the secret of its service', async () => {
  const text = (await withSecret(1)).encode({ order: 'asc', positions: [null] });
  expect((await withSecret(2)).decode(text)).toBeNull();
});
