// The order of the checks before a route, and how one of them ends a request.
import Fastify from 'fastify';
import { expect, onTestFinished, test } from 'vitest';
import { type Check, installChecks } from '../../../src/http/server/checks.ts';

const rejects: Check = () => {
  throw Object.assign(new Error('no key'), { statusCode: 401 });
};
const responds: Check = (_request, reply) => void reply.hijack().raw.writeHead(204).end();

test.each([
  ['is off', null, 200, ['first', 'last', 'route']],
  ['throws', rejects, 401, ['first']],
  ['ends the request itself', responds, 204, ['first']],
])('what runs around a check that %s', async (_what, check, status, expected) => {
  const app = Fastify();
  onTestFinished(() => app.close());
  const ran: string[] = [];
  installChecks(app, [() => ran.push('first'), check, () => ran.push('last')]);
  app.get('/', async () => ran.push('route'));
  expect([(await app.inject('/')).statusCode, ran]).toEqual([status, expected]);
});
