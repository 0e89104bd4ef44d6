// An instance that is not ready leaves the requests of nginx to others.
import { beforeEach, expect, test } from 'vitest';
import { urlOf } from '../../../../src/http/app.ts';
import { Readiness } from '../../../../src/lib/observability/readiness.ts';
import { createTestApp } from '../../../support/test-app.ts';

const TOLERANCE_MS = 15_000;
const FROM_NGINX = { 'x-attempt-id': 'a1' };
const LAST = { ...FROM_NGINX, 'x-last-attempt': '1' };

let nowMs = 0;
let readiness: Readiness;
let url: string;
let isTrusted = true;
beforeEach(async () => {
  readiness = new Readiness(TOLERANCE_MS, () => nowMs);
  isTrusted = true;
  const { app } = await createTestApp({ readiness, isTrustedProxy: () => isTrusted });
  await app.listen();
  url = urlOf(app);
  return () => app.close();
});

/** The status of a save, or "closed" if the connection was closed without a response. */
async function save(headers: Record<string, string> = {}): Promise<number | 'closed'> {
  const body = JSON.stringify({ content: Math.random() });
  const init = { method: 'POST', headers: { 'content-type': 'application/json', ...headers }, body };
  return fetch(`${url}/v1/items`, init).then(
    ({ status }) => status,
    () => 'closed',
  );
}

function start(): void {
  readiness.storeResponded(true);
  readiness.started();
}

test('a request is left to another instance until this one is ready, also while it is being stopped', async () => {
  expect(await save(FROM_NGINX)).toBe('closed');
  readiness.drain();
  expect(await save(FROM_NGINX)).toBe('closed');
});

test('a ready instance serves requests until the end of its shutdown', async () => {
  start();
  expect(await save(FROM_NGINX)).toBe(201);
  readiness.drain();
  expect(await save(FROM_NGINX)).toBe(201);
});

test('one that has lost Redis, or could lose items, leaves requests to others', async () => {
  start();
  nowMs += TOLERANCE_MS + 1;
  expect(await save(FROM_NGINX)).toBe('closed');
  readiness.storeResponded(true);
  expect(await save(FROM_NGINX)).toBe(201);
  readiness.obstructedBy([{ effect: 'forbids', text: 'the master evicts keys' }]);
  expect(await save(FROM_NGINX)).toBe('closed');
});

test('the last attempt gets a response, at once if this instance cannot become ready', async () => {
  expect(await save(LAST)).toBe(201);
  readiness.obstructedBy([{ effect: 'prevents', text: 'a Sentinel rejects the user' }]);
  expect(await save(LAST)).toBe(503);
  expect((await fetch(`${url}/livez`, { headers: LAST })).status).toBe(200);
});

test('other clients always get a response', async () => {
  expect(await save()).toBe(201);
  expect((await fetch(`${url}/readyz`)).status).toBe(503);
  isTrusted = false;
  expect(await save(FROM_NGINX)).toBe(201);
});
