// Requests that bend HTTP are saved, or are among the rejections of their source.
import { beforeEach, expect, test, vi } from 'vitest';
import { Recorder } from '../../../../src/features/history/recorder.ts';
import { NO_HISTORY } from '../../../support/no-history.ts';
import { CLOSE, parse, sharedSocketApp, soon } from '../../../support/raw-socket.ts';
import { sourcesIn } from '../../../support/sources.ts';

const recorder = new Recorder(NO_HISTORY, Date.now);
const recorded = vi.spyOn(recorder, 'rejected');
const { service, open, exchange, expectAllClosed } = await sharedSocketApp({
  sources: sourcesIn('{"sources":{"meter":{"verify":"none"}}}'),
  history: { recorder, store: NO_HISTORY },
});
beforeEach(() => void recorded.mockClear());
const rejections = () => recorded.mock.calls.map(([source, reason]) => `${source} ${reason}`);
const counted = async () =>
  Number(/source="meter",outcome="invalid"} (\d+)/.exec(await service.metrics.registry.metrics())?.[1] ?? 0);
const saved = () => service.items.saves.map(({ item }) => item);
const head = (start: string, more = '') => `${start} HTTP/1.1\r\nHost: x\r\n${more}\r\n`;

test.each([
  ['?room=Küche&kwh=17', 'utf8', { query: 'room=K%C3%BCche&kwh=17' }],
  ['?room=Küche', 'latin1', { query: 'room=K%FCche' }],
  ['?json={power: 200}&at=HTTP/1.1 x', 'utf8', { query: 'json={power:%20200}&at=HTTP/1.1%20x' }],
  ['/Küche 2?on=1', 'utf8', { path: '/K%C3%BCche%202', query: 'on=1' }],
] as const)('the address %s in %s is saved with escapes', async (rest, charset, original) => {
  const { statusCode } = await exchange(Buffer.from(head(`GET /v1/sources/meter${rest}`), charset));
  expect([statusCode, rejections()]).toEqual([201, []]);
  expect(saved()).toMatchObject([{ original }]);
});

test('also on a connection that was used before, and with a body that comes later', async () => {
  const { socket, received, ended } = await open(head('GET /v1/sources/meter?a=1'));
  await soon(() => expect(received()).toContain('"id"'));
  const before = received().length;
  const body = 'ü '.repeat(20_000);
  socket.write(head('POST /v1/sources/meter?a=ü', 'Expect: 100-continue\r\nContent-Length: 60000\r\n'));
  await soon(() => expect(received()).toContain('100 Continue'));
  socket.write(body);
  await ended;
  expect(received().slice(before)).toContain('201 Created');
  expect(saved()[1]?.content.text).toBe(body);
  socket.end();
  await expectAllClosed();
});

test.each(['a[b]', 'x/y', '(ü)'])('a header named %s is left out, and its webhook is saved', async (name) => {
  const headers = `X-Before: 1\r\n${name}: 2\r\nX-After: 3\r\nContent-Length: 12\r\n`;
  const { statusCode } = await exchange(`${head('POST /v1/sources/meter', headers)}\r\nb[c]: 4\r\n.`);
  expect([statusCode, rejections()]).toEqual([201, []]);
  expect(saved()[0]?.original?.headers).toEqual({ host: 'x', 'x-before': '1', 'x-after': '3' });
  expect(saved()[0]?.content.text).toBe('\r\nb[c]: 4\r\n.');
});

test('other routes still reject such an address', async () => {
  expect((await exchange(head('GET /v1/items?q=ü'))).statusCode).toBe(400);
  expect((await exchange(head('GET /v1/sources/unknown?q=ü'))).statusCode).toBe(400);
  expect(rejections()).toEqual([]);
});

test.each([
  [405, 'method-not-allowed', head('DELETE /v1/sources/meter/7', CLOSE)],
  [400, 'bad-request', head('POST /v1/sources/meter', 'A header: 1\r\n')],
  [400, 'bad-request', head('POST /v1/sources/meter?a=ü', 'A header: 1\r\n')],
  [400, 'bad-request', 'GET /v1/sources/meter?a=1 HTTP/9\r\n\r\n'],
  [400, 'bad-request', head('POST /v1/sources/meter/../../items', CLOSE)],
  [400, 'bad-request', `${head('POST /v1/sources/meter', 'Transfer-Encoding: chunked\r\n')}no chunk\r\n`],
  [431, 'headers-too-large', head('POST /v1/sources/meter', `A: ${'a'.repeat(33_000)}\r\n`)],
  [413, 'payload-too-large', head('POST /v1/sources/meter', `Content-Length: 8388609\r\n${CLOSE}`)],
  [
    415,
    'unsupported-media-type',
    `${head('POST /v1/sources/meter', `Content-Encoding: lzma\r\nContent-Length: 1\r\n${CLOSE}`)}a`,
  ],
])('a request that gets %i is counted, and listed as %s (%#)', async (status, reason, request) => {
  const before = await counted();
  const { socket, received, ended } = await open(request);
  await ended;
  socket.end();
  expect([parse(received()).statusCode, saved()]).toEqual([status, []]);
  await soon(() => expect(rejections()).toEqual([`meter ${reason}`]));
  expect(await counted()).toBe(before + 1);
});

test.each([
  ['ISO-8859-1', Buffer.from('{"room":"Küche"}', 'latin1'), 'Küche'],
  ['ISO-8859-1', Buffer.from('{"room":"Küche"}'), 'Küche'],
  ['windows-1251', Buffer.from('{"room":"\xe7\xe0\xeb"}', 'latin1'), 'зал'],
  ['UTF-16LE', Buffer.from('{"room":"a"}', 'utf16le'), 'a'],
  ['US-ASCII', Buffer.from('{"room":"a"}'), 'a'],
])('a body with the Content-Encoding %s is read (%#)', async (coding, body, room) => {
  expect((await service.post(body, { 'content-encoding': coding }, '/v1/sources/meter')).statusCode).toBe(201);
  expect(saved()[0]?.content.text).toBe(JSON.stringify({ room }));
  expect(saved()[0]?.details.hasRawBytes).toBeUndefined();
});
