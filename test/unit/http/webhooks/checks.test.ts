// A request gets a success only if it is saved, or if it is a check and nothing else. Checks are recorded.
import { createHmac } from 'node:crypto';
import type { InjectOptions } from 'fastify';
import { beforeEach, expect, test, vi } from 'vitest';
import { Recorder } from '../../../../src/features/history/recorder.ts';
import { ServiceFailure } from '../../../../src/model/errors.ts';
import { NO_HISTORY } from '../../../support/no-history.ts';
import { sourcesIn } from '../../../support/sources.ts';
import { sharedTestApp } from '../../../support/test-app.ts';

const SECRET = 'a-secret-of-the-sender';
const by = (scheme: string, more = {}) => ({ verify: { scheme, secretFile: 'secret', ...more } });
const token = by('token', { in: 'query:token' });
const hmac = by('hmac', { header: 'x-signature', encoding: 'hex' });
const entries = {
  header: { ...token, echo: 'header:x-hook-secret' },
  keyed: { ...token, echo: 'header:x-hook-secret', dedupKey: 'header:x-event' },
  worded: { ...token, echo: 'header:x-hook-secret', response: 'thanks' },
  body: { ...token, echo: 'body:/challenge' },
  nested: { ...token, echo: 'body:/data/code' },
  query: { ...token, echo: 'query:hub.challenge' },
  signed: { ...hmac, echo: 'header:x-hook-secret' },
  plain: token,
  ...Object.fromEntries(
    ['monday', 'smartsheet', 'microsoft-graph', 'woocommerce', 'github'].map((name) => [name, by(name)]),
  ),
  twitch: by('twitch', { header: 'x-signature', prefix: '', signs: '{body}' }),
};
const recorder = new Recorder(NO_HISTORY, Date.now);
const recorded = vi.spyOn(recorder, 'rejected');
const service = await sharedTestApp({
  sources: sourcesIn(JSON.stringify({ sources: entries }), { '/etc/secret': SECRET }),
  history: { recorder, store: NO_HISTORY },
});
beforeEach(() => void recorded.mockClear());
const checks = () => recorded.mock.calls.filter(([list]) => list.endsWith(':checks')).map(([, reason]) => reason);

const T = `token=${SECRET}`;
const ECHO = { 'x-hook-secret': 'xyz' };
const request = (method: string, path: string, headers = {}, body: object | string = '') =>
  ({ method, url: `/v1/sources/${path}`, headers, payload: body }) as InjectOptions;
const get = (path: string, headers = {}) => request('GET', path, headers);
const post = (path: string, body: object | string, headers = {}) => request('POST', path, headers, body);
function signedPost(path: string, body: object, headers = {}, header = 'x-signature') {
  return post(path, body, {
    ...headers,
    [header]: createHmac('sha256', SECRET).update(JSON.stringify(body)).digest('hex'),
  });
}
const GRID = { 'aeg-event-type': 'SubscriptionValidation' };
const CODE = { data: { validationCode: 'xyz' } };
const SHEET = { 'smartsheet-hook-challenge': 'xyz' };
const ofSheet = (body: object) => signedPost('smartsheet', body, SHEET, 'smartsheet-hmac-sha256');

async function send(sent: InjectOptions) {
  const { statusCode, body, headers } = await service.app.inject(sent);
  const hasChallenge = [body, headers['x-hook-secret'], headers['smartsheet-hook-response']].join().includes('xyz');
  return { statusCode, hasChallenge, saved: service.items.saves.length, checks: checks() };
}

test.each([
  ['a header in a GET', get('header', ECHO)],
  ['a header without a body', post(`header?${T}`, '', ECHO)],
  ['a header with an empty object', post(`header?${T}`, {}, ECHO)],
  ['a header with an empty list of events', post('signed', { events: [] }, ECHO)],
  ['a field', post(`body?${T}&shop=7`, { challenge: 'xyz' })],
  ['a field of a form', post(`body?${T}`, 'challenge=xyz')],
  ['a nested field', post(`nested?${T}`, { data: { code: 'xyz' } })],
  ['a parameter with its family', get(`query?${T}&hub.mode=subscribe&hub.challenge=xyz&verify_token=x`)],
  ['a parameter among others, without the token', get('query?hub.challenge=xyz&time=17')],
  ['a header that an unsigned body repeats', post('signed', { challenge: 'xyz', hook: 7 }, ECHO)],
  ['that of Smartsheet', ofSheet({ challenge: 'xyz', webhookId: 7 })],
  ['that of Twitch', signedPost('twitch', { challenge: 'xyz', subscription: { id: 's1' } })],
  ['that of Microsoft Graph', post('microsoft-graph?validationToken=xyz', '')],
  ['that of Event Grid', post(`plain?${T}`, [CODE], GRID)],
])('a check is answered and recorded, and not saved: %s', async (_name, sent) => {
  expect(await send(sent)).toEqual({ statusCode: 200, hasChallenge: true, saved: 0, checks: ['challenge'] });
});

test.each([
  ['JSON', post(`header?${T}`, { event: 'signed' }, ECHO)],
  ['a text', post(`header?${T}`, 'signed', ECHO)],
  ['a list', post(`header?${T}`, [1], ECHO)],
  ['the query of a GET', get(`header?${T}&order=17`, ECHO)],
  ['the query of a POST', post(`header?${T}&order=17`, '', ECHO)],
  ['the header of its key', post(`keyed?${T}`, '', { ...ECHO, 'x-event': 'e1' })],
  ['a source with its own response', post(`worded?${T}`, { event: 'signed' }, ECHO)],
  ['a field beside the challenge', post(`body?${T}`, { challenge: 'xyz', player: 7 })],
  ['a field beside a nested one', post(`nested?${T}`, { data: { code: 'xyz', total: 7 } })],
  ['a field beside the challenge', post(`body?${T}`, 'challenge=xyz&player=7')],
  ['a parameter beside the challenge', get(`query?${T}&hub.challenge=xyz&player=7`)],
  ['a signed body', signedPost('signed', { events: [{ id: 1 }] }, ECHO)],
  ['a signed body that repeats the header', signedPost('signed', { request: 'xyz', total: 7 }, ECHO)],
  ['monday', post(`monday?${T}`, { challenge: 'xyz', event: { id: 1 } })],
  ['Smartsheet', ofSheet({ webhookId: 7, events: [{ id: 1 }] })],
  ['Twitch', signedPost('twitch', { challenge: 'xyz', subscription: {}, event: { id: 1 } })],
  ['Event Grid', post(`plain?${T}`, [CODE, { id: 'e1' }], GRID)],
])('an event with a challenge is saved, and gets the challenge back: %s', async (_name, sent) => {
  expect(await send(sent)).toEqual({ statusCode: 200, hasChallenge: true, saved: 1, checks: [] });
});

test('a notification of Microsoft Graph is saved although its address has a validation token', async () => {
  const sent = post('microsoft-graph?validationToken=xyz', { value: [{ id: 'n1', clientState: SECRET }] });
  expect(await send(sent)).toMatchObject({ statusCode: 201, saved: 1, checks: [] });
});

test.each([
  ['no signature', 401, post('signed', { events: [{ id: 1 }] }, ECHO)],
  ['a wrong signature', 401, post('signed', { request: 'xyz', total: 7 }, { ...ECHO, 'x-signature': '00' })],
  ['a wrong token', 401, get('query?token=wrong&hub.challenge=xyz&player=7')],
  ['its body in a GET', 400, request('GET', `plain?${T}`, {}, { order: 17 })],
  ['its body in a GET with a challenge', 400, request('GET', `header?${T}`, ECHO, { order: 17 })],
  ['a query that its signature does not cover', 400, get('signed?order=17', { 'x-signature': '00' })],
])('an event with %s gets %i', async (_name, statusCode, sent) => {
  expect(await send(sent)).toEqual({ statusCode, hasChallenge: false, saved: 0, checks: [] });
});

test('an event that is not saved does not get its challenge back', async () => {
  service.items.onSave = () => Promise.reject(new ServiceFailure('not-replicated', 'no replica'));
  const answer = await send(post(`header?${T}`, { event: 'signed' }, ECHO));
  expect(answer).toMatchObject({ statusCode: 503, hasChallenge: false });
});

test.each([
  ['no-event', 200, get(`plain?${T}`)],
  ['no-event', 200, request('HEAD', 'plain')],
  ['query-ignored', 200, request('HEAD', `plain?${T}&order=17`)],
  ['query-ignored', 200, get('github?order=17')],
  ['challenge', 200, post('woocommerce', 'webhook_id=17')],
  ['options', 204, request('OPTIONS', 'plain')],
])('other successes without an item are recorded, too: %s (%#)', async (reason, statusCode, sent) => {
  expect(await send(sent)).toMatchObject({ statusCode, saved: 0, checks: [reason] });
  const described = recorded.mock.calls[0]?.[2]();
  expect(described).toMatchObject({ status: statusCode, method: sent.method });
  expect(JSON.stringify(described)).not.toContain(SECRET);
});

test('Amazon Data Firehose gets its request id and a time, also for a repeat', async () => {
  const sent = post(
    `plain?${T}`,
    { requestId: 'r1', records: [{ data: 'MTc=' }] },
    { 'x-amz-firehose-request-id': 'r1' },
  );
  for (const saves of [1, 2]) {
    const answer = await service.app.inject(sent);
    expect([answer.statusCode, answer.json()]).toEqual([200, { requestId: 'r1', timestamp: expect.any(Number) }]);
    expect(service.items.saves).toHaveLength(saves);
  }
});
