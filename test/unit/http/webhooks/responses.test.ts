// A source describes the responses to its events and checks. None of them helps to forge a webhook.
import { createHmac, hash } from 'node:crypto';
import fc from 'fast-check';
import type { InjectOptions } from 'fastify';
import { beforeEach, expect, test, vi } from 'vitest';
import { Recorder } from '../../../../src/features/history/recorder.ts';
import { ServiceFailure } from '../../../../src/model/errors.ts';
import { answerToCheck } from '../../../../src/features/sources/echo.ts';
import { NO_HISTORY } from '../../../support/no-history.ts';
import { secretOf, sourcesIn, sourceWith, webhook } from '../../../support/sources.ts';
import { sharedTestApp } from '../../../support/test-app.ts';

const SECRET = 'a-secret-of-the-sender';
const TOKEN = 'the-verification-token-of-the-market';
const open = (more: object) => ({ verify: 'none', ...more });
const hmacSource = { verify: { scheme: 'hmac', header: 'x-signature', encoding: 'hex', secretFile: 'secret' } };
const CRC = { body: '{hmac}', hmac: { of: '{query:crc}', encoding: 'hex' } };
const entries = {
  json: open({ response: { status: 202, body: { id: '{body:/id}', at: '{nowMs}', note: 'at {nowMs}' } } }),
  xml: open({ response: { type: 'text/xml', body: '<Ack id="{body:/id}"/>' } }),
  header: open({ response: { status: 204, headers: { 'X-Hook-Secret': '{body:/id}' } } }),
  text: open({ response: '{body:/id}' }),
  ping: open({ checks: [{ when: { 'body:/type': 0 }, allow: ['body:/app'], status: 204 }] }),
  market: open({
    checks: [
      {
        body: { challengeResponse: '{hash}' },
        hash: { of: '{query:challenge_code}{secret}{url}', encoding: 'hex' },
        secretFile: 'token',
      },
    ],
  }),
  crc: { ...hmacSource, checks: [CRC] },
  sibling: hmacSource,
  signed: { ...hmacSource, checks: [{ body: '{body:/challenge}' }] },
  slack: { verify: { scheme: 'slack', secretFile: 'secret' }, checks: [{ body: '{query:own}' }] },
};
const sources = sourcesIn(JSON.stringify({ sources: entries }), { '/etc/secret': SECRET, '/etc/token': TOKEN });
const recorder = new Recorder(NO_HISTORY, Date.now);
const recorded = vi.spyOn(recorder, 'rejected');
const service = await sharedTestApp({ sources, allowedHosts: ['*'], history: { recorder, store: NO_HISTORY } });
beforeEach(() => void recorded.mockClear());

const FORM = { 'content-type': 'application/x-www-form-urlencoded' };
const hmac = (text: string) => createHmac('sha256', SECRET).update(text).digest('hex');

async function send(path: string, payload?: string | object, headers = {}) {
  const method = payload === undefined ? 'GET' : 'POST';
  const answer = await service.app.inject({ method, url: `/v1/sources/${path}`, payload, headers } as InjectOptions);
  const checks = recorded.mock.calls.filter(([list]) => list.endsWith(':checks')).map(([, , note]) => note().status);
  return {
    status: answer.statusCode,
    body: answer.body,
    headers: answer.headers,
    saved: service.items.saves.length,
    checks,
  };
}

test('an event is saved, and gets JSON in which a value of the request stays a text', async () => {
  const id = '","admin":"\n{nowMs}';
  const answer = await send('json', { id });
  expect(answer).toMatchObject({
    status: 202,
    saved: 1,
    headers: { 'content-type': 'application/json; charset=utf-8' },
  });
  expect(JSON.parse(answer.body)).toEqual({ id, at: expect.any(Number), note: expect.stringMatching(/^at \d{13}$/) });
});

test('a value in XML is escaped, and no browser runs it', async () => {
  expect(await send('xml', { id: '"/><a>&' })).toMatchObject({
    body: '<Ack id="&#34;/&#62;&#60;a&#62;&#38;"/>',
    headers: { 'content-type': 'text/xml', 'content-security-policy': 'sandbox' },
  });
});

test.each([
  [{ id: 'a7' }, 'a7'],
  [{ id: 'a\r\nb: c' }, undefined],
  [{}, undefined],
])('the event %j gets 204 with the header %s', async (body, value) => {
  const { status, saved, headers } = await send('header', body);
  expect([status, saved, headers['x-hook-secret']]).toEqual([204, 1, value]);
});

test('a response that is only a text has no placeholders', async () => {
  expect(await send('text', { id: 7 })).toMatchObject({ status: 200, body: '{body:/id}' });
});

test('an event that is not saved does not get the response', async () => {
  service.items.onSave = () => Promise.reject(new ServiceFailure('not-replicated', 'no replica'));
  expect((await send('header', { id: 'a7' })).status).toBe(503);
});

test.each([
  ['ping', { type: 0, app: { id: 7 } }, {}, 204],
  ['slack', 'ssl_check=1&token=abc', FORM, 200],
  ['slack?own=abc', undefined, {}, 200],
  ['signed', '{"challenge":"a"}', { 'x-signature': hmac('{"challenge":"a"}') }, 200],
])('a check of %s is listed, and not saved', async (path, body, headers, status) => {
  expect(await send(path, body, headers)).toMatchObject({ status, saved: 0, checks: [status] });
});

test.each([
  ['ping', { type: 0, app: 7, event: { id: 1 } }, {}, 201],
  ['ping', { type: 1 }, {}, 201],
  ['market?challenge_code=a&order=17', undefined, {}, 201],
  ['market?challenge_code=a', { order: 17 }, {}, 201],
  ['slack', 'ssl_check=1&token=abc&command=%2Fdeploy', FORM, 401],
  ['signed', '{"challenge":"a"}', {}, 401],
])(
  'a request to %s with more than a check, or without its signature, is an event (%#)',
  async (path, body, headers, status) => {
    expect(await send(path, body, headers)).toMatchObject({ status, saved: status === 201 ? 1 : 0, checks: [] });
  },
);

test.each([
  ['hooks.example.com', '', 'https://hooks.example.com/v1/sources/market'],
  ['hooks.example.com', 'token=t&', 'https://hooks.example.com/v1/sources/market?token=t'],
  ['127.0.0.1:8080', '', 'http://127.0.0.1:8080/v1/sources/market'],
])('a hash has the address that the sender was given: %s %s', async (host, query, url) => {
  const { body, saved } = await send(`market?${query}challenge_code=a1`, undefined, { host });
  expect([JSON.parse(body), saved]).toEqual([{ challengeResponse: hash('sha256', `a1${TOKEN}${url}`) }, 0]);
});

test('a check gets the HMAC of its token, and a signed event is saved', async () => {
  expect(await send('crc?crc=YWJj%2B%2F%3D&nonce=1')).toMatchObject({ body: hmac('YWJj+/='), saved: 0 });
  expect((await send('crc', '{"id":1}', { 'x-signature': hmac('{"id":1}') })).status).toBe(201);
});

test('no text is both signed by a check and accepted as a webhook, also by another source with that secret', () => {
  const texts = fc.oneof(
    fc.stringMatching(/^[\w+/=.:&-]{1,20}$/),
    fc.json(),
    fc.string({ unit: 'grapheme' }),
    fc.constantFrom('a'.repeat(512), 'a'.repeat(513), 'a\n'),
  );
  fc.assert(
    fc.property(texts, fc.constantFrom('crc', 'sibling'), (text, name) => {
      const asked = webhook({ method: 'GET', query: `crc=${encodeURIComponent(text)}` });
      const isRevealed = answerToCheck(sources.get('crc')!, asked, null)?.body === hmac(text);
      const forged = webhook({ body: text, headers: { 'x-signature': hmac(text) } });
      expect(secretOf(sources.get(name)!, forged, 0) === null).toBe(isRevealed);
    }),
  );
});

test('an HMAC of a text that the sender has signed limits no source', () => {
  const of = (more: object) =>
    sourceWith(
      { ...hmacSource, checks: [{ body: '{hmac}', hmac: { of: '{body:/a}', encoding: 'hex' }, ...more }] },
      SECRET,
    );
  const sent = webhook({ body: 'abc', headers: { 'x-signature': hmac('abc') } });
  expect([secretOf(of({}), sent, 0), secretOf(of({ unsigned: true }), sent, 0)]).toEqual([SECRET, null]);
});

const HASHED = { body: '{hash}', hash: { of: '{secret}{query:a}', encoding: 'hex' } };

test.each([
  [open({ response: { status: 302 } }), 'response.status: must be 200, 201, 202 or 204'],
  [open({ response: { status: 204, body: 'a' } }), 'response.body: must be empty'],
  [open({ response: { body: '{secret}' } }), 'response.body: must be a text of at most'],
  [open({ response: { bdoy: '' } }), 'bdoy'],
  [open({ response: { body: '{hmac}' } }), 'needs the field hmac'],
  [open({ response: { headers: { 'X-Accel-Redirect': '/' } } }), 'is set by the service'],
  [open({ response: 17 }), 'must be a text or an object'],
  [open({ checks: [{ body: 'OK' }] }), 'needs when, or a placeholder'],
  [open({ checks: [{ when: { type: 1 } }] }), 'must be like body:/type'],
  [open({ checks: [CRC] }), 'checks.0: needs secretFile'],
  [open({ checks: [{ ...CRC, secretFile: 'gone' }] }), 'checks.0.secretFile: it cannot be read'],
  [{ verify: { ...hmacSource.verify, signs: '{secret}{body}' }, checks: [HASHED] }, 'anybody could forge'],
])('a mistake is named: %j', (entry, message) => {
  expect(() => sourceWith(entry)).toThrow(message);
});
