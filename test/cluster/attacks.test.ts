// Attacks on nginx: ambiguous requests, and ways to reach internal URLs.
import { describe, expect, inject, test } from 'vitest';
import { CLIENT_REQUESTS } from '../support/client-requests.ts';
import { HIDDEN, REFUSED, REFUSED_BY_INSTANCES, statusesOf, TAKEN } from '../support/hostile-requests.ts';

const url = inject('stackUrl');

describe('an ambiguous request', () => {
  test.each(Object.entries(REFUSED))('%s is rejected, and the connection is closed', async (_name, raw) => {
    expect(await statusesOf(url, raw)).toEqual({ statuses: [400], hasEnded: true });
  });

  test.each(Object.entries({ ...TAKEN, ...REFUSED_BY_INSTANCES }))(
    '%s gets one response, and the request after it its own',
    async (_name, raw) => {
      const { statuses } = await statusesOf(url, raw.endsWith(HIDDEN) ? raw : raw + HIDDEN);
      expect([200, 201, 409]).toContain(statuses[0]);
      expect(statuses.slice(1)).toEqual([404]);
    },
  );
});

test.each(Object.entries(CLIENT_REQUESTS))(
  'accepted as real clients send it: %s',
  async (_name, [raw, ...statuses]) => {
    expect((await statusesOf(url, raw())).statuses).toEqual(statuses);
  },
);

const stream = (head: string) =>
  `POST /v1/items/batch HTTP/1.1\r\n${head}\r\nContent-Type: application/x-ndjson\r\nContent-Length: 0\r\nConnection: close\r\n\r\n`;

// nginx forwards them over HTTP/2, which rejects more than HTTP/1.1.
describe('a stream', () => {
  test.each([
    'Host: [::1]:80',
    'Host: a.local:',
    'Host: x\r\nProxy-Connection: keep-alive',
    'Host: x\r\nX-A: \x01\xff',
  ])('with %j is accepted', async (head) => {
    expect((await statusesOf(url, stream(head))).statuses).toEqual([200]);
  });
  test.each(['\xff', 'a"b', 'a@b', 'a\\b', '{a', 'a b', ''])('an invalid host %j is rejected', async (host) => {
    expect((await statusesOf(url, stream(`Host: ${host}`))).statuses).toEqual([400]);
  });
});

describe('/metrics is not reachable in any spelling', () => {
  test.each([
    '/metrics',
    '/metrics?x',
    '/metrics#x',
    '/%6detrics',
    '//metrics',
    '/./metrics',
    '/v1/../metrics',
    '/v1/%2e%2e/metrics',
    '/metrics/',
    '/metrics;a',
    '/Metrics',
    '/metrics%00',
    '/metrics%0a',
    'http://x/metrics',
  ])('%s', async (target) => {
    for (const method of ['GET', 'HEAD', 'POST']) {
      const { statuses } = await statusesOf(
        url,
        `${method} ${target} HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n`,
      );
      expect([400, 404, 405], method).toContain(statuses[0]);
    }
  });
});

test('internal locations of nginx are not reachable', async () => {
  for (const path of ['/problem/bad-gateway', '/batch-as-json', '/nginx_status', '/problem/']) {
    expect((await fetch(`${url}${path}`)).status, path).toBe(404);
  }
});

const postForged = (forged: object = { 'x-attempt-id': 'mine' }) =>
  fetch(`${url}/v1/items`, {
    method: 'POST',
    headers: { 'content-type': 'application/json', ...forged },
    body: '{"content":"forged"}',
  });

test('forged proxy headers of a client are removed', async () => {
  expect((await postForged()).status).toBe(201);
  // If the attempt id reached the service, the second one would be a replay: 201.
  expect((await postForged()).status).toBe(409);
  // This deployment has no API keys.
  expect((await postForged({ 'x-forwarded-for': '127.0.0.1' })).status).toBe(401);
});
