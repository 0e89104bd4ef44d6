// Which requests of a browser may change a subscription.
import type { FastifyRequest } from 'fastify';
import { expect, test } from 'vitest';
import { rejectOtherWebsites } from '../../../../src/http/admission/access/other-websites.ts';

const OURS = 'https://shop.example';
const host = 'items.example';
const crossSite = (origin: string) => ({ host, origin, 'sec-fetch-site': 'cross-site' });

test.each([
  ['a website that CORS_ORIGINS names may', crossSite(OURS), [OURS], null, true],
  ['another one may not', crossSite('https://other.example'), [OURS], null, false],
  ['* names none', crossSite(OURS), '*', null, false],
  ['with a key, any may', crossSite(OURS), '*', { client: 'acme' }, true],
  ['behind a proxy that drops the port, our own page may', { host, origin: `http://${host}:8080` }, '*', null, true],
  ['a program, which names no origin, may', { host }, '*', null, true],
  ['without *, the preflight decides, so a proxy can change the host', { host: 'api', origin: OURS }, null, null, true],
] as const)('%s', (_name, headers, origins, caller, isAllowed) => {
  const request = { headers, caller } as unknown as FastifyRequest;
  const outcome = Promise.try(() => rejectOtherWebsites(request, origins)).then(
    () => 'allowed',
    ({ code }) => code,
  );
  return expect(outcome).resolves.toBe(isAllowed ? 'allowed' : 'bad-request');
});
